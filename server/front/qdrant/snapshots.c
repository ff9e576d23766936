/* Routes of snapshots. Those of one collection and those of all differ in the pattern alone: a
 * route without a part in braces is about all. The snapshots of a collection's only shard are
 * those of the collection. */
#include "server/snapshot/snapshots.h"
#include "base/json/json_view.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "server/catalog/refusals.h"
#include "server/front/http/args.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/http/upload.h"
#include "server/front/qdrant/schemas.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Of a request that does not say: a snapshot takes as long as it takes. */
#define WAIT_NS (CALL_TIMEOUT_S_MAX * UINT64_C(1000000000))

static bool is_of_collection(const struct rest_call *call)
{
    return strncmp(call->base.operation->path, "/collections/", 13) == 0;
}

/* Of an alias the collection that it stands for. A name that is neither stays as it is. */
static struct slice collection_of(const struct rest_call *call)
{
    if (!is_of_collection(call)) {
        return SLICE_LIT("");
    }
    struct slice name = call->base.names[0];
    struct catalog_map *m = gateway_map(call->base.gateway);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    const char *copy = c == NULL ? NULL : arena_strndup(call->base.arena, c->name, strlen(c->name));
    catalog_map_unref(m);
    return copy == NULL ? name : slice_from_str(copy);
}

static bool is_of_shard(const struct rest_call *call)
{
    return strstr(call->base.operation->path, "/shards/") != NULL;
}

static struct slice name_of(const struct rest_call *call)
{
    return call->base.names[is_of_shard(call) ? 2 : is_of_collection(call) ? 1 : 0];
}

/* What a request is about. */
struct snapshot_subject {
    struct snapshots *snapshots;
    struct slice collection; /* empty: all */
    size_t shard;            /* its number, or SNAPSHOT_WHOLE */
};

static enum shoal_err find_shard(struct rest_call *call, size_t *out)
{
    const struct slice name = call->base.names[0];
    const struct slice shard = call->base.names[1];
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->base.gateway);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    if (c == NULL) {
        return refuse_no_collection(&call->base.why, name);
    }
    const size_t len = catalog_serving_len(c);
    uint64_t number = 0;
    if (!rest_read_number(shard, len > 0 ? len - 1 : 0, &number) ||
        (len > 1 && c->keyed && number == 0)) {
        return err_set(&call->base.why, SHOAL_ENOTFOUND, "Shard %.*s not found", (int)shard.len,
                       shard.data);
    }
    *out = len > 1 ? (size_t)number : SNAPSHOT_WHOLE;
    return SHOAL_OK;
}

static enum shoal_err find_subject(struct rest_call *call, struct snapshot_subject *out)
{
    *out = (struct snapshot_subject){ .snapshots = call->base.service->config.snapshots,
                                      .collection = collection_of(call),
                                      .shard = SNAPSHOT_WHOLE };
    if (out->snapshots == NULL) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED, "this process keeps no snapshots");
    }
    return is_of_shard(call) ? find_shard(call, &out->shard) : SHOAL_OK;
}

/* The routes of the collection reach the files of its shards too, since a shard may be gone. */
static enum shoal_err find_named_subject(struct rest_call *call, struct snapshot_subject *out)
{
    const struct slice name = name_of(call);
    TRY(find_subject(call, out));
    if (out->shard != SNAPSHOT_WHOLE && out->shard != snapshots_shard_of(name)) {
        return err_set(&call->base.why, SHOAL_ENOTFOUND, "shard %zu has no snapshot %.*s",
                       out->shard, (int)(name.len < JSON_QUOTE_MAX ? name.len : JSON_QUOTE_MAX),
                       name.data);
    }
    return SHOAL_OK;
}

/* Qdrant's clients expect no zone behind the time. */
static void write_creation(struct json_writer *w, const void *file)
{
    char text[JSON_TIME_MAX];
    json_print_time(((const struct snapshot_file *)file)->created_s, text);
    json_put_string(w, slice_make(text, strcspn(text, "Z")));
}

static const struct json_key file_keys[] = {
    { JSON_FIELD("name", struct snapshot_file, name), .description = "The file's name." },
    { JSON_COMPUTED("creation_time", &json_slice_type, write_creation),
      .description = "When it was made, in UTC." },
    { JSON_FIELD("size", struct snapshot_file, bytes), .description = "In bytes." },
    { JSON_FIELD("checksum", struct snapshot_file, sha256), .if_empty = JSON_AS_NULL,
      .description = "The file's SHA-256, if it is known." },
};
const struct json_type qdrant_snapshot_type = { .name = "Snapshot", JSON_KEYS(file_keys) };

/* A uint64_t, which stands beside the result. */
const struct json_type qdrant_recovered_type = {
    JSON_MEMBERS({ JSON_FIELD_BY_OPT("shards_short_of_copies", json_u64_type),
                   .description = "How many shards still lack replicas, if any do." }),
};

/* --- in the background ------------------------------------------------------------------------ */

struct later {
    struct snapshots_job base;
    struct snapshots *snapshots;
    const struct clock *clock;
    char *collection;
    size_t shard;
    char *path; /* to recover from; NULL: take one */
    char sha256[DIGEST_HEX_LEN + 1];
};

static void later_free(struct later *l)
{
    mem_free(l->collection);
    mem_free(l->path);
    mem_free(l);
}
SCOPE_POINTER(struct later, later_free);

static void run_later(struct snapshots_job *job)
{
    struct later *l = (struct later *)job;
    struct errbuf why = { 0 };
    struct warning warning = { .text = "" };
    struct snapshot_file file;
    const struct slice collection = slice_from_str(l->collection);
    const uint64_t deadline_ns = clock_mono_ns(l->clock) + WAIT_NS;
    const enum shoal_err rc =
        l->path == NULL
            ? snapshots_create(l->snapshots, collection, l->shard, deadline_ns, &file, &why)
            : snapshots_recover(l->snapshots, collection, l->shard, l->path,
                                slice_from_str(l->sha256), deadline_ns, &warning, &why);
    if (rc != SHOAL_OK) {
        log_error("a snapshot's work in the background failed",
                  LOG_STR("collection", l->collection), LOG_ERR(rc, &why));
    } else if (warning.text[0] != '\0') {
        log_warn("a restore in the background has a warning", LOG_STR("collection", l->collection),
                 LOG_STR("warning", warning.text));
    }
    later_free(l);
}

static enum shoal_err accept_later(struct rest_call *call, const struct snapshot_subject *of,
                                   const char *path, struct slice sha256)
{
    SCOPED(later_free) struct later *l = mem_calloc(1, sizeof(*l));
    TRY_ALLOC(l);
    l->base.run = run_later;
    l->snapshots = of->snapshots;
    l->shard = of->shard;
    l->clock = call->base.ctx.clock;
    l->collection = mem_strndup(of->collection.data, of->collection.len);
    l->path = path == NULL ? NULL : mem_strdup(path);
    (void)snprintf(l->sha256, sizeof(l->sha256), "%.*s", (int)sha256.len, sha256.data);
    if (l->collection == NULL || (path != NULL && l->path == NULL)) {
        return SHOAL_ENOMEM;
    }
    TRY(snapshots_submit(of->snapshots, &l->base));
    (void)TAKE(l); /* The job frees it. */
    rest_accepted(call);
    return SHOAL_OK;
}

/* --- routes ----------------------------------------------------------------------------------- */

enum shoal_err rest_create_snapshot(struct rest_call *call)
{
    struct snapshot_subject of;
    struct snapshot_file file;
    TRY(find_subject(call, &of));
    if (is_of_collection(call)) {
        TRY(call_collection(&call->base, &call->base.collection));
    }
    if (call->base.options.no_wait) {
        return accept_later(call, &of, NULL, SLICE_LIT(""));
    }
    TRY(snapshots_create(of.snapshots, of.collection, of.shard, call_patient_deadline(&call->base),
                         &file, &call->base.why));
    return rest_answer(call, &qdrant_snapshot_type, &file);
}

enum shoal_err rest_list_snapshots(struct rest_call *call)
{
    struct snapshot_subject of;
    struct snapshot_file *files = NULL;
    size_t len = 0;
    TRY(find_subject(call, &of));
    TRY(snapshots_list(of.snapshots, of.collection, call->base.arena, &files, &len,
                       &call->base.why));
    json_begin_array(&call->w);
    for (size_t i = 0; i < len; i++) {
        if (snapshots_shard_of(slice_from_str(files[i].name)) == of.shard) {
            json_type_write(&call->w, &qdrant_snapshot_type, &files[i]);
        }
    }
    json_end_array(&call->w);
    return SHOAL_OK;
}

enum shoal_err rest_delete_snapshot(struct rest_call *call)
{
    struct snapshot_subject of;
    TRY(find_named_subject(call, &of));
    TRY(snapshots_delete(of.snapshots, of.collection, name_of(call), &call->base.why));
    if (call->base.options.no_wait) { /* it is gone, but who does not wait expects this */
        rest_accepted(call);
    } else {
        json_put_bool(&call->w, true);
    }
    return SHOAL_OK;
}

static enum shoal_err answer_file(struct rest_call *call, const struct snapshot_subject *of,
                                  struct slice name)
{
    struct stat st;
    char path[DISK_PATH_MAX];
    TRY(snapshots_find(of->snapshots, of->collection, name, path, &call->base.why));
    char *disposition = arena_alloc(call->base.arena, SNAPSHOT_NAME_MAX + 40);
    TRY_ALLOC(disposition);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0 || fstat(fd, &st) != 0) {
        const enum shoal_err rc = err_errno(&call->base.why, errno, "cannot open the snapshot");
        if (fd >= 0) {
            close(fd);
        }
        return rc;
    }
    (void)snprintf(disposition, SNAPSHOT_NAME_MAX + 40, "attachment; filename=\"%.*s\"",
                   (int)name.len, name.data);
    http_response_field(call->res, "Content-Disposition", disposition);
    call->res->content_type = "application/x-tar";
    http_response_file(call->res, fd, (uint64_t)st.st_size);
    return SHOAL_OK;
}

enum shoal_err rest_get_snapshot(struct rest_call *call)
{
    struct snapshot_subject of;
    TRY(find_named_subject(call, &of));
    if (call->res == NULL) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED, "files are downloaded by HTTP");
    }
    return answer_file(call, &of, name_of(call));
}

/* One that is made for this answer, and gone with it. */
enum shoal_err rest_stream_snapshot(struct rest_call *call)
{
    struct snapshot_subject of;
    struct snapshot_file file;
    TRY(find_subject(call, &of));
    if (call->res == NULL) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED, "files are downloaded by HTTP");
    }
    TRY(snapshots_create(of.snapshots, of.collection, of.shard, call_patient_deadline(&call->base),
                         &file, &call->base.why));
    const struct slice name = slice_from_str(file.name);
    const enum shoal_err rc = answer_file(call, &of, name);
    const enum shoal_err deleted = snapshots_delete(of.snapshots, of.collection, name,
                                                    &call->base.why);
    return rc == SHOAL_OK ? deleted : rc;
}

static enum shoal_err recover(struct rest_call *call, const struct snapshot_subject *of,
                              const char *path, struct slice sha256, struct slice priority)
{
    struct warning warning = { .text = "" };
    if (priority.len > 0 && !slice_is(priority, "snapshot")) {
        warning_set(&warning, "priority: has no effect: the snapshot replaces every replica");
    }
    /* A tenant's zones reach a restore through the collection that it replaces. */
    if (call->base.caller->zones != NULL) {
        TRY_PREFIX(call_collection(&call->base, &call->base.collection), &call->base.why,
                   "a tenant with zones restores only into a collection within them");
    }
    const bool waits = !call->base.options.no_wait;
    const uint64_t deadline_ns = call_patient_deadline(&call->base);
    if (waits) {
        TRY(snapshots_recover(of->snapshots, of->collection, of->shard, path, sha256, deadline_ns,
                              &warning, &call->base.why));
    }
    if (warning.text[0] != '\0') {
        TRY(call_warn(&call->base, "%s", warning.text));
    }
    if (!waits) {
        return accept_later(call, of, path, sha256);
    }
    const uint64_t short_of_copies = snapshots_await_replicas(of->snapshots, &of->collection, 1,
                                                              deadline_ns);
    json_put_bool(&call->w, true);
    json_type_write_members(&call->w, &qdrant_recovered_type, &short_of_copies);
    return SHOAL_OK;
}

static enum shoal_err check_checksum(struct rest_call *call, struct slice sha256)
{
    return sha256.len == 0 || sha256.len == DIGEST_HEX_LEN
               ? SHOAL_OK
               : err_set(&call->base.why, SHOAL_EVALIDATION,
                         "checksum: must be %d hex digits (invalid_sha256_hash)", DIGEST_HEX_LEN);
}

static enum shoal_err optional_text(struct rest_call *call, struct json_value body, const char *key,
                                    struct slice *out)
{
    struct json_value v;
    *out = SLICE_LIT("");
    return !json_get(body, key, &v) || json_kind(v) == JSON_NULL || json_string(v, out)
               ? SHOAL_OK
               : err_refuse(&call->base.why, "%s: must be a string", key);
}

enum shoal_err rest_recover_snapshot(struct rest_call *call)
{
    struct snapshot_subject of;
    struct json_value body;
    struct slice location;
    struct slice sha256;
    struct slice priority;
    char path[DISK_PATH_MAX];
    TRY(find_subject(call, &of));
    TRY(rest_body(call, &body));
    TRY(optional_text(call, body, "location", &location));
    if (location.len == 0) {
        return err_refuse(&call->base.why, "location: a file:// URL is wanted");
    }
    TRY(optional_text(call, body, "checksum", &sha256));
    TRY(check_checksum(call, sha256));
    TRY(optional_text(call, body, "priority", &priority));
    priority = priority.len > 0 ? priority : call->base.options.priority;
    if (priority.len > 0 && !slice_is(priority, "no_sync") && !slice_is(priority, "snapshot") &&
        !slice_is(priority, "replica")) {
        return err_refuse(&call->base.why, "priority: must be no_sync, snapshot or replica");
    }
    /* Qdrant's clients may give a shard's snapshot by its name alone. */
    if (!is_of_shard(call) ||
        snapshots_find(of.snapshots, of.collection, location, path, NULL) != SHOAL_OK) {
        TRY(snapshots_locate(of.snapshots, location, path, &call->base.why));
    }
    return recover(call, &of, path, sha256, priority);
}

/* What cannot be recovered from is not kept, unless the client went on without waiting. */
enum shoal_err rest_upload_snapshot(struct rest_call *call)
{
    struct snapshot_subject of;
    char upload[DISK_PATH_MAX];
    char path[DISK_PATH_MAX];
    TRY(find_subject(call, &of));
    TRY(check_checksum(call, call->base.options.checksum));
    TRY(rest_upload_take(call->req, upload, &call->base.why));
    TRY(snapshots_keep_upload(of.snapshots, of.collection, of.shard, upload, path,
                              &call->base.why));
    const enum shoal_err rc = recover(call, &of, path, call->base.options.checksum,
                                      call->base.options.priority);
    if (rc == SHOAL_EINVAL) {
        (void)unlink(path);
    }
    return rc;
}
