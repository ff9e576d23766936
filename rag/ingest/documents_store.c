#include "rag/ingest/documents_store.h"

#include "base/digest.h"
#include "query/own.h"
#include "rag/ingest/documents_original.h"
#include "rag/ingest/documents_parts.h"
#include "rag/ingest/documents_write.h"

/* --- documents that are changed together ------------------------------------------------------ */

/* Their heads lie in one shard, and all are stored or all are deleted. */
struct document_set {
    struct document_in **list;
    size_t len;
    bool stores;
    bool is_done;
};

/* With `unfinished` only the units that this writer has begun and that are still its own. */
static enum shoal_err read_units(struct documents_writer *w, const struct document_set *set,
                                 bool unfinished, struct document_unit **out, size_t *len,
                                 struct errbuf *why)
{
    struct slice *keys = arena_array(&w->scratch, set->len, sizeof(*keys));
    struct documents_head *heads = arena_array(&w->scratch, set->len, sizeof(*heads));
    *out = arena_array(&w->scratch, set->len, sizeof(**out));
    *len = 0;
    if (keys == NULL || heads == NULL || *out == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < set->len; i++) {
        keys[i] = set->list[i]->id;
    }
    enum shoal_err rc = documents_read_heads(w, keys, set->len, heads, why);
    for (size_t i = 0; i < set->len && rc == SHOAL_OK; i++) {
        if (!unfinished || documents_is_unfinished(w, &heads[i])) {
            rc = documents_plan(w, set->stores ? set->list[i] : NULL, &heads[i], &(*out)[*len]);
            (*out)[(*len)++].id = keys[i];
        }
    }
    return rc;
}

/* A head that seems absent may have other readers, and a guard on it would tell so. */
static enum shoal_err begin_delete(struct documents_writer *w, const struct document_unit *units,
                                   size_t len, bool *is_done, struct errbuf *why)
{
    const bool may_hide = w->collection->has_readers && collection_is_confined(w->collection);
    struct document_unit *seen = arena_array(&w->scratch, len, sizeof(*seen));
    size_t seen_len = 0;
    if (seen == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        if (units[i].head.is_there || !may_hide) {
            seen[seen_len++] = units[i];
        }
    }
    *is_done = true;
    return seen_len == 0 ? SHOAL_OK : documents_begin_delete(w, seen, seen_len, is_done, why);
}

static enum shoal_err begin_set(struct documents_writer *w, void *arg, struct errbuf *why)
{
    struct document_set *set = arg;
    struct document_unit *units = NULL;
    size_t len = 0;
    TRY(read_units(w, set, false, &units, &len, why));
    TRY(set->stores ? documents_begin(w, units, len, &set->is_done, why)
                    : begin_delete(w, units, len, &set->is_done, why));
    for (size_t i = 0; i < len; i++) {
        set->list[i]->was_there = set->list[i]->was_there || units[i].head.is_there;
    }
    return SHOAL_OK;
}

static enum shoal_err finish_set(struct documents_writer *w, void *arg, struct errbuf *why)
{
    struct document_unit *units = NULL;
    size_t len = 0;
    enum shoal_err rc = read_units(w, arg, true, &units, &len, why);
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        rc = documents_delete_parts(w, units[i].id, &units[i].head, 1, units[i].head.parts, why);
    }
    return rc == SHOAL_OK && len > 0 ? documents_finish(w, units, len, why) : rc;
}

/* A request may write several sets to one shard, so each gets an id of its own. */
static void make_op_id(const struct documents_batch *b, const struct document_set *set,
                       uint8_t out[OP_ID_LEN])
{
    uint8_t digest[DIGEST_LEN];
    memcpy(out, b->op_id, OP_ID_LEN);
    for (size_t i = 0; i < set->len; i++) {
        const struct slice names[] = { set->list[i]->id, set->list[i]->hash };
        for (size_t k = 0; k < 2 && names[k].len > 0; k++) {
            digest_keyed(slice_make(out, OP_ID_LEN), names[k], digest);
            memcpy(out, digest, OP_ID_LEN);
        }
    }
}

static enum shoal_err write_set(const struct documents_batch *b, const struct collection *c,
                                struct document_set *set, struct errbuf *why)
{
    struct documents_writer w;
    uint8_t op_id[OP_ID_LEN];
    make_op_id(b, set, op_id);
    documents_writer_init(&w, b, c, op_id);
    enum shoal_err rc = documents_retry(&w, begin_set, set, why);
    if (rc == SHOAL_OK && !set->is_done) {
        rc = documents_retry(&w, finish_set, set, why);
    }
    documents_writer_release(&w);
    return rc;
}

/* --- the batch -------------------------------------------------------------------------------- */

/* A version without chunks deletes the document, also when it is the first of several parts. */
static bool is_stored_as_part(const struct document_in *d)
{
    return d->is_part && (d->part > 0 || d->chunks_len > 0);
}

/* Writes the documents whose heads lie in one shard, in sets that fit an op. */
static enum shoal_err write_shard(const struct documents_batch *b, const struct collection *c,
                                  size_t shard, const size_t *shard_of, struct document_set *set,
                                  struct errbuf *why)
{
    size_t bytes = 0;
    set->len = 0;
    for (size_t i = 0; i < b->in.len; i++) {
        struct document_in *d = &b->in.list[i];
        if (shard_of[i] != shard || is_stored_as_part(d) || d->is_original_only ||
            (d->chunks_len > 0) != set->stores) {
            continue;
        }
        const size_t more = documents_bytes(b, d);
        if (set->len > 0 && bytes + more > DOCUMENTS_OP_BYTES_MAX) {
            TRY(write_set(b, c, set, why));
            set->len = 0;
            bytes = 0;
        }
        set->list[set->len++] = d;
        bytes += more;
    }
    return set->len > 0 ? write_set(b, c, set, why) : SHOAL_OK;
}

/* A part is known by its text when it comes again, so it needs no id of the request. */
static enum shoal_err write_part(const struct documents_batch *b, const struct collection *c,
                                 struct document_in *d, struct errbuf *why)
{
    struct documents_writer w;
    uint8_t op_id[OP_ID_LEN];
    const struct rand_source *r = gateway_rand(b->gateway);
    r->fill(r->arg, op_id, sizeof(op_id));
    documents_writer_init(&w, b, c, op_id);
    const enum shoal_err rc = documents_store_part(&w, d, why);
    documents_writer_release(&w);
    return rc;
}

/* Readers and metadata may be longer than a chunk, so the stored ones count when ops are planned.
 */
static enum shoal_err measure_readers(const struct documents_batch *b, const struct collection *c,
                                      struct errbuf *why)
{
    const size_t len = b->in.len;
    struct slice *keys = arena_array(b->ctx->arena, len, sizeof(*keys));
    struct documents_head *heads = arena_array(b->ctx->arena, len, sizeof(*heads));
    if (keys == NULL || heads == NULL) {
        return SHOAL_ENOMEM;
    }
    bool keeps_some = c->has_readers;
    for (size_t i = 0; i < len; i++) {
        keys[i] = b->in.list[i].id;
        keeps_some |= b->in.list[i].keeps_metadata;
    }
    const enum shoal_err rc = keeps_some ? documents_head_fetch(c, b->ctx, keys, len, heads, why)
                                         : SHOAL_OK;
    for (size_t i = 0; i < len; i++) {
        struct document_in *d = &b->in.list[i];
        d->readers_bytes = documents_next_readers(d, &heads[i]).len +
                           (d->keeps_metadata ? heads[i].metadata.all.len : 0);
        d->blanks_bytes = collection_readers_of(c, d->id, heads[i].readers).len *
                          heads[i].points_len;
    }
    return rc;
}

/* `c` has one group of shards. */
static enum shoal_err write_group(const struct documents_batch *b, const struct collection *c,
                                  struct errbuf *why)
{
    struct document_in **list = arena_array(b->ctx->arena, b->in.len, sizeof(struct document_in *));
    size_t *shard_of = arena_array(b->ctx->arena, b->in.len, sizeof(*shard_of));
    if (list == NULL || shard_of == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        const struct point_id head = documents_head_id(c, b->in.list[i].id);
        shard_of[i] = collection_shard_of(c, c->groups, &head);
    }
    enum shoal_err rc = measure_readers(b, c, why);
    for (size_t n = 0; n < 2 * c->shards_len && rc == SHOAL_OK; n++) {
        struct document_set set = { .list = list, .stores = n % 2 == 0 };
        rc = write_shard(b, c, n / 2, shard_of, &set, why);
    }
    for (size_t i = 0; i < b->in.len && rc == SHOAL_OK; i++) {
        rc = is_stored_as_part(&b->in.list[i]) ? write_part(b, c, &b->in.list[i], why) : SHOAL_OK;
    }
    for (size_t i = 0; i < b->in.len && rc == SHOAL_OK; i++) {
        rc = documents_keep_original(b, c, &b->in.list[i], why);
    }
    return rc;
}

/* Under each of several shard keys a document has points of its own. */
enum shoal_err documents_store(struct documents_batch *b, struct errbuf *why)
{
    const struct collection *all = b->collection;
    enum shoal_err rc = collection_check_key(all, why);
    for (size_t g = 0; g < all->groups_len && rc == SHOAL_OK; g++) {
        const struct collection *c = all;
        if (all->groups_len > 1) {
            const struct slice key = collection_group_key(all, g);
            const struct collection_keys keys = { .list = &key, .len = 1 };
            rc = collection_choose(all, &keys, b->ctx->arena, &c, why);
        }
        rc = rc == SHOAL_OK ? write_group(b, c, why) : rc;
    }
    return rc;
}

/* All points that the heads name count against the limits. */
static enum shoal_err hold_delete(struct documents_batch *b, struct errbuf *why)
{
    struct op op = { .kind = OP_DELETE };
    struct slice *keys = arena_array(b->ctx->arena, b->in.len, sizeof(*keys));
    struct documents_head *heads = arena_array(b->ctx->arena, b->in.len, sizeof(*heads));
    if (keys == NULL || heads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        keys[i] = b->in.list[i].id;
    }
    TRY(documents_head_fetch(b->collection, b->ctx, keys, b->in.len, heads, why));
    for (size_t i = 0; i < b->in.len; i++) {
        op.points_len += (uint32_t)heads[i].points_len;
    }
    return strict_hold_updates(b->request, &op, 1);
}

/* Taking away is storing a version without chunks. */
enum shoal_err documents_remove(struct documents_batch *b, uint64_t *deleted, struct errbuf *why)
{
    *deleted = 0;
    TRY(hold_delete(b, why));
    const enum shoal_err rc = documents_store(b, why);
    for (size_t i = 0; i < b->in.len; i++) {
        *deleted += b->in.list[i].was_there;
    }
    return rc;
}
