/* Snapshots in the store of a server's backups, or of a data directory's. */
#include "base/json/json_literal.h"
#include "base/scope.h"
#include "client/handle.h"

#include <stdio.h>
#include <string.h>

/* They take as long as the data needs, which a call's usual time says nothing about. */
#define SNAPSHOT_TIMEOUT_MS (UINT32_C(24) * 3600 * 1000)

/* `member` is the only one of the body, or KV_NONE. */
static enum shoal_err call(struct shoal *db, const char *method, const char *path,
                           struct json_kv member, char **json, struct errbuf *why)
{
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    TRY(JSON_BUILD(&body, member));
    return db->backend->ops->call(db->backend, method, path, buf_slice(&body),
                                  handle__terms(db, SNAPSHOT_TIMEOUT_MS), json, why);
}

static struct json_kv only(const char *collection)
{
    return KV_IF(collection != NULL, KV("collection", collection));
}

static int post(struct shoal *db, const char *path, struct json_kv member, char **json, char *why)
{
    struct errbuf err = { 0 };
    *json = NULL;
    return handle__finish(call(db, "POST", path, member, json, &err), &err, why);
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
    const enum shoal_err rc = call(db, method, path, only(collection), &json, &err);
    shoal_text_free(json);
    return handle__finish(rc, &err, why);
}

int shoal_snapshot_create(struct shoal *db, const char *collection, bool partial, char **json,
                          char *why)
{
    return post(db, "/v1/snapshots",
                partial && collection == NULL ? KV_BOOL("partial", true) : only(collection), json,
                why);
}

int shoal_snapshot_verify(struct shoal *db, char **json, char *why)
{
    return post(db, "/v1/snapshots/verify", KV_NONE, json, why);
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
