/* Snapshots in the store of a server's backups, or of a data directory's. */
#include "client/handle.h"

#include <stdio.h>
#include <string.h>

/* They take as long as the data needs, which a call's usual time says nothing about. */
#define SNAPSHOT_TIMEOUT_MS (UINT32_C(24) * 3600 * 1000)

/* {"collection": NAME}, or {} for all. */
static enum shoal_err call(struct shoal *db, const char *method, const char *path,
                           const char *collection, char **json, struct errbuf *why)
{
    struct buf body;
    struct json_writer w;
    json_begin_body(&w, &body, HANDLE_BODY_MAX);
    if (collection != NULL) {
        json_member_str(&w, "collection", collection);
    }
    json_end_object(&w);
    const enum shoal_err rc = body.failed != SHOAL_OK
                                  ? body.failed
                                  : db->backend->ops->call(db->backend, method, path,
                                                           buf_slice(&body), SNAPSHOT_TIMEOUT_MS,
                                                           json, why);
    buf_release(&body);
    return rc;
}

/* Of one that is there. Names are of digits, letters and '-', and need no escapes. */
static int change(struct shoal *db, const char *method, const char *snapshot, const char *rest,
                  const char *collection, char *why)
{
    struct errbuf err = { 0 };
    char path[HANDLE_PATH_MAX];
    char *json = NULL;
    const int len = snprintf(path, sizeof(path), "/v1/snapshots/%s%s",
                             snapshot == NULL ? "" : snapshot, rest);
    if (snapshot == NULL || snapshot[0] == '\0' || strpbrk(snapshot, "/?#% ") != NULL ||
        len >= (int)sizeof(path)) {
        return handle__finish(err_set(&err, SHOAL_ENOTFOUND, "no snapshot has such a name"), &err,
                              why);
    }
    const enum shoal_err rc = call(db, method, path, collection, &json, &err);
    shoal_text_free(json);
    return handle__finish(rc, &err, why);
}

int shoal_snapshot_create(struct shoal *db, const char *collection, char **json, char *why)
{
    struct errbuf err = { 0 };
    *json = NULL;
    return handle__finish(call(db, "POST", "/v1/snapshots", collection, json, &err), &err, why);
}

int shoal_snapshot_list(struct shoal *db, char **json, char *why)
{
    return shoal_call(db, "GET", "/v1/snapshots", NULL, json, why);
}

int shoal_snapshot_restore(struct shoal *db, const char *snapshot, const char *collection,
                           char *why)
{
    return change(db, "POST", snapshot, "/restore", collection, why);
}

int shoal_snapshot_delete(struct shoal *db, const char *snapshot, char *why)
{
    return change(db, "DELETE", snapshot, "", NULL, why);
}
