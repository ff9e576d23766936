/* shoal_mirror(): records are stored as by shoal_add(), and then the server is told which to keep.
 * A folder is an ingest that names its set. */
#include "base/json/json_literal.h"
#include "base/order.h"
#include "base/scope.h"
#include "base/shard_key.h"
#include "client/handle.h"
#include "client/ingest/collection_store.h"
#include "client/ingest/ingest.h"
#include "client/ingest/rows.h"
#include "sync/ingest.h"

#include <stdlib.h>

#define RECORDS_BYTES_MAX (UINT64_C(64) << 30)
/* Each request reads the whole set, so it has many ids. */
#define KEPT_BYTES_MAX (4U << 20)
#define BODY_MAX (32U << 20)

/* Gives the ids in the order of their bytes. */
static enum shoal_err sort_ids(const struct shoal_mirror *what, struct arena *arena,
                               struct slice **out, struct errbuf *why)
{
    struct slice *ids = arena_array(arena, what->len + 1, sizeof(*ids));
    TRY_ALLOC(*out = ids);
    for (size_t i = 0; i < what->len; i++) {
        ids[i] = slice_from_str(what->records[i].id != NULL ? what->records[i].id : "");
    }
    qsort(ids, what->len, sizeof(*ids), order_slice);
    for (size_t i = 1; i < what->len; i++) {
        if (slice_equal(ids[i - 1], ids[i])) {
            return err_set(why, SHOAL_EINVAL, "two records have the id `%s`", ids[i].data);
        }
    }
    return SHOAL_OK;
}

/* Each request covers the range of its ids, up to the first of the next. */
static enum shoal_err delete_rest(const struct document_store *in, const struct slice *ids,
                                  size_t len, uint64_t *deleted, struct errbuf *why)
{
    size_t end = 0;
    do {
        SCOPED(buf_release) struct buf body = buf_make(BODY_MAX);
        SCOPED(json_free) struct json_doc *doc = NULL;
        struct json_value reply;
        const size_t first = end;
        for (size_t bytes = 0; end < len && bytes < KEPT_BYTES_MAX; end++) {
            bytes += ids[end].len + strlen("\"\",");
        }
        (void)JSON_BUILD(&body, KV("set", in->set), KV_RAW("documents", SLICE_LIT("[]")),
                         KV_LIST("keep", ids + first, end - first, json_slice_type),
                         KV_IF(first > 0, KV("from", ids[first])),
                         KV_IF(end < len, KV("before", ids[end])),
                         KV("allow_empty", (bool)(len == 0)), shard_key_member(in->shard_key));
        TRY(in->call(in, STORE_MIRROR, &body, &doc, &reply, why));
        *deleted += json_u64_or(reply, "deleted", 0);
    } while (end < len);
    return SHOAL_OK;
}

static enum shoal_err mirror_records(struct collection_store *to, struct shoal_mirror what,
                                     struct ingest_listener listener, struct ingest_sums *sums,
                                     struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(RECORDS_BYTES_MAX);
    struct slice *ids = NULL;
    bool is_there = true;
    what.len = what.records != NULL ? what.len : 0;
    TRY(what.rows != NULL ? rows_read(&what, &arena, why) : SHOAL_OK);
    if (what.len == 0 && !what.allow_empty) {
        return err_set(why, SHOAL_EINVAL,
                       "there are no records; to delete the whole set, allow an empty input");
    }
    TRY(sort_ids(&what, &arena, &ids, why));
    to->store.set = what.set;
    const struct shoal_add add = { what.records, what.len, what.shard_key, what.flags,
                                   what.encoding };
    TRY(what.len > 0
            ? ingest__add(to->db, to->store.collection, what.set, &add, listener, sums, why)
            : to->store.find(&to->store, &is_there, why));
    return is_there ? delete_rest(&to->store, ids, what.len, &sums->removed, why) : SHOAL_OK;
}

static enum shoal_err mirror_folder(struct collection_store *to, const struct shoal_mirror *what,
                                    struct ingest_listener listener, struct ingest_sums *sums,
                                    struct errbuf *why)
{
    to->store.defers = (what->flags & SHOAL_INGEST_DEFER) != 0;
    struct ingest in = { .config = {
                             .store = &to->store,
                             .paths = &what->folder,
                             .paths_len = 1,
                             .set = what->set,
                             .link = what->link,
                             .sync = true,
                             .allows_empty = what->allow_empty,
                             .metadata = what->labels.metadata,
                             .readers = what->labels.readers,
                             .keep_originals = (what->flags & SHOAL_INGEST_KEEP_ORIGINALS) != 0,
                             .include = what->include,
                             .exclude = what->exclude,
                             .encoding = what->encoding,
                             .event = listener.event == NULL ? NULL : ingest__pass_on,
                             .arg = &listener,
                         } };
    const enum shoal_err rc = ingest_pass(&in, why);
    *sums = in.sums;
    ingest_release(&in);
    return rc;
}

static enum shoal_err mirror(struct shoal *db, const char *collection,
                             const struct shoal_mirror *what, struct ingest_listener listener,
                             struct ingest_sums *sums, struct errbuf *why)
{
    struct shoal patient = *db;
    patient.timeout_ms = (uint32_t)max_u64(db->timeout_ms, STORE_TIMEOUT_MS);
    struct collection_store to = collection_store_of(&patient, collection, what->shard_key, 0);
    if (what->set == NULL || what->set[0] == '\0' ||
        (what->records != NULL) + (what->rows != NULL) + (what->folder != NULL) > 1) {
        return err_set(why, SHOAL_EINVAL,
                       "a mirror needs the name of a set, and one of records, rows and folder");
    }
    if (what->folder == NULL && (what->include != NULL || what->exclude != NULL)) {
        return err_set(why, SHOAL_EINVAL, "include and exclude are for a folder");
    }
    if (what->records != NULL &&
        (what->link != NULL || what->labels.readers != NULL || what->labels.metadata != NULL)) {
        return err_set(why, SHOAL_EINVAL, "each record has its own link and labels");
    }
    TRY(ingest__check(&what->labels, NULL, why));
    return what->folder != NULL ? mirror_folder(&to, what, listener, sums, why)
                                : mirror_records(&to, *what, listener, sums, why);
}

int shoal_mirror(struct shoal *db, const char *collection, const struct shoal_mirror *what,
                 bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg,
                 struct shoal_mirrored *out, char *why)
{
    struct errbuf err = { 0 };
    struct ingest_sums s = { 0 };
    const enum shoal_err rc = mirror(db, collection, what, (struct ingest_listener){ event, arg },
                                     &s, &err);
    if (out != NULL) {
        *out = (struct shoal_mirrored){ s.added, s.replaced, s.unchanged + s.same, s.removed,
                                        s.failed };
    }
    return handle__finish(rc, &err, why);
}
