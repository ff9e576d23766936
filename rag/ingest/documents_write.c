#include "rag/ingest/documents_write.h"

#include "base/hash.h"
#include "query/own.h"
#include "query/readers.h"
#include "rag/ingest/documents_cache.h"
#include "rag/ingest/documents_payload.h"
#include "shard/filter/filter_lookup.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

/* When the same guards fail so often, the head that they name is hidden from the caller. */
#define REFUSALS_MAX 16u
/* A chunk takes about so many bytes in an op, beside its texts and its vector. */
#define CHUNK_BYTES 512u

void documents_writer_init(struct documents_writer *w, const struct documents_batch *b,
                           const struct collection *c, const uint8_t op_id[OP_ID_LEN])
{
    *w = (struct documents_writer){ .batch = b, .collection = c, .ctx = *b->ctx };
    assert(c->groups_len == 1);
    arena_init(&w->scratch, b->ctx->arena->max);
    w->ctx.arena = &w->scratch;
    w->ctx.latest = true;
    memcpy(w->op_id, op_id, OP_ID_LEN);
    for (size_t i = 0; i < OP_ID_LEN; i++) {
        (void)snprintf(w->revision + 2 * i, 3, "%02x", op_id[i]);
    }
}

void documents_writer_release(struct documents_writer *w)
{
    arena_release(&w->scratch);
}

enum shoal_err documents_retry(struct documents_writer *w, documents_attempt_fn *attempt, void *arg,
                               struct errbuf *why)
{
    while (clock_mono_ns(w->ctx.clock) < w->ctx.deadline_ns) {
        arena_reset(&w->scratch);
        const enum shoal_err rc = attempt(w, arg, why);
        if (rc != SHOAL_EEXISTS) {
            return rc;
        }
        if (w->refusals >= REFUSALS_MAX) {
            return err_set(why, SHOAL_ECONFLICT,
                           "the id of the document's first point is taken in this collection");
        }
        err_clear(why);
    }
    return err_set(why, SHOAL_ETIMEOUT, "the deadline passed before the documents were written");
}

/* --- ops -------------------------------------------------------------------------------------- */

struct guard_list {
    const struct shard_guard *list;
    size_t len;
};

static enum shoal_err list_guards(struct documents_writer *w, const struct document_unit *units,
                                  size_t len, struct guard_list *out)
{
    struct shard_guard *list = arena_array(&w->scratch, len, sizeof(*list));
    for (size_t i = 0; list != NULL && i < len; i++) {
        list[i] = units[i].guard;
    }
    *out = (struct guard_list){ .list = list, .len = len };
    return list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* `id` NULL: the op gets a random one. */
static enum shoal_err write_op(struct documents_writer *w, struct op op, const uint8_t *id,
                               struct guard_list guards, struct errbuf *why)
{
    struct query_written written;
    const struct rand_source *r = gateway_rand(w->batch->gateway);
    if (id != NULL) {
        memcpy(op.id, id, sizeof(op.id));
    } else {
        r->fill(r->arg, op.id, sizeof(op.id));
    }
    const enum shoal_err rc = query_write_guarded(w->collection, &w->ctx, &op, guards.list,
                                                  guards.len, &written, why);
    if (rc == SHOAL_EEXISTS) {
        uint64_t hash = 0;
        for (size_t i = 0; i < guards.len; i++) {
            hash = hash64_seeded(&guards.list[i].version, sizeof(uint64_t), hash);
        }
        w->refusals = hash == w->refused_guards ? w->refusals + 1 : 1;
        w->refused_guards = hash;
    }
    return rc;
}

enum shoal_err documents_set_members(struct documents_writer *w, const struct documents_head *head,
                                     struct slice json, struct errbuf *why)
{
    const struct shard_guard guard = { .id = head->id, .version = head->version };
    const struct op op = {
        .kind = OP_SET_PAYLOAD, .points_len = 1, .points = &head->id, .payloads = &json
    };
    return write_op(w, op, NULL, (struct guard_list){ .list = &guard, .len = 1 }, why);
}

/* A filter chooses the points, since an unfinished head also names some that are gone. */
enum shoal_err documents_set_in_units(struct documents_writer *w,
                                      const struct documents_head *heads, size_t len,
                                      struct slice json, struct errbuf *why)
{
    struct op op = { .kind = OP_SET_PAYLOAD, .payloads = &json };
    struct shard_guard *guards = arena_array(&w->scratch, len, sizeof(*guards));
    struct buf ids;
    buf_init(&ids, w->scratch.max);
    for (size_t i = 0; guards != NULL && i < len; i++) {
        const struct documents_head *h = &heads[i];
        guards[i] = (struct shard_guard){ .id = h->id, .version = h->version };
        (void)buf_append(&ids, &h->id, sizeof(h->id));
        (void)buf_append(&ids, h->points, h->points_len * sizeof(h->id));
    }
    const enum shoal_err rc = guards == NULL || ids.failed != SHOAL_OK
                                  ? SHOAL_ENOMEM
                                  : filter_has_id((const void *)ids.data,
                                                  ids.len / sizeof(heads->id), &w->scratch,
                                                  &op.filter);
    buf_release(&ids);
    return rc == SHOAL_OK ? write_op(w, op, NULL, (struct guard_list){ guards, len }, why) : rc;
}

enum shoal_err documents_blank(struct slice readers, struct arena *arena, struct slice *out)
{
    struct buf text;
    *out = slice_make(NULL, 0);
    if (readers.len == 0) {
        return SHOAL_OK;
    }
    buf_init(&text, arena->max);
    (void)buf_printf(&text, READERS_BLANK "%.*s}", (int)readers.len, readers.data);
    return buf_keep(&text, arena, out);
}

enum shoal_err documents_attach(struct documents_writer *w, const struct documents_head *head,
                                struct slice bytes, struct errbuf *why)
{
    const struct shard_guard guard = { .id = head->id, .version = head->version };
    const struct op op = {
        .kind = OP_ATTACH, .points_len = 1, .points = &head->id, .payloads = &bytes
    };
    return write_op(w, op, NULL, (struct guard_list){ .list = &guard, .len = 1 }, why);
}

enum shoal_err documents_reserve(struct documents_writer *w, struct point_id id,
                                 struct slice readers, struct errbuf *why)
{
    static const struct vectors no_vectors;
    struct slice blank;
    if (documents_blank(readers, &w->scratch, &blank) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const struct shard_guard absent = { .id = id };
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = 1,
                           .points = &id,
                           .vectors = &no_vectors,
                           .payloads = &blank };
    return write_op(w, op, NULL, (struct guard_list){ .list = &absent, .len = 1 }, why);
}

/* The points of an upsert; the arrays are zeroed, so a point with only an id is blank. */
struct upsert_points {
    struct point_id *ids;
    struct slice *payloads;
    struct vectors *vectors;
    uint32_t len;
};

static enum shoal_err upsert_init(struct documents_writer *w, size_t room,
                                  struct upsert_points *out)
{
    *out =
        (struct upsert_points){ .ids = arena_array(&w->scratch, room, sizeof(*out->ids)),
                                .payloads = arena_array(&w->scratch, room, sizeof(*out->payloads)),
                                .vectors = arena_array(&w->scratch, room, sizeof(*out->vectors)) };
    return out->ids == NULL || out->payloads == NULL || out->vectors == NULL ? SHOAL_ENOMEM
                                                                             : SHOAL_OK;
}

/* `head` counts for chunk 0 only. */
static enum shoal_err upsert_add(struct documents_writer *w, struct upsert_points *u,
                                 const struct document_unit *unit, size_t chunk,
                                 const struct head_state *head)
{
    const struct document_in *d = unit->next;
    const uint32_t at = u->len++;
    u->ids[at] = d->points[chunk];
    u->vectors[at].of[w->batch->space] = d->vectors[chunk];
    if (d->standby_vectors != NULL) {
        u->vectors[at].of[w->batch->standby_space] = d->standby_vectors[chunk];
    }
    return documents_payload(w->batch, d, chunk, head, unit->readers, &unit->metadata, &w->scratch,
                             &u->payloads[at]);
}

static enum shoal_err upsert_write(struct documents_writer *w, const struct upsert_points *u,
                                   const uint8_t *id, struct guard_list guards, struct errbuf *why)
{
    struct op op = { .kind = OP_UPSERT,
                     .points_len = u->len,
                     .points = u->ids,
                     .vectors = u->vectors,
                     .payloads = u->payloads };
    op.of[w->batch->standby_space].dim = w->batch->standby_dim;
    op.of[w->batch->space].dim = w->batch->dim;
    return write_op(w, op, id, guards, why);
}

static enum shoal_err delete_points(struct documents_writer *w, const struct point_id *ids,
                                    size_t len, struct guard_list guards, struct errbuf *why)
{
    for (size_t at = 0; at < len; at += OP_POINTS_MAX) {
        const size_t n = len - at < OP_POINTS_MAX ? len - at : OP_POINTS_MAX;
        const struct op op = { .kind = OP_DELETE, .points_len = (uint32_t)n, .points = ids + at };
        TRY(write_op(w, op, NULL, guards, why));
    }
    return SHOAL_OK;
}

/* --- plans ------------------------------------------------------------------------------------ */

enum shoal_err documents_read_heads(struct documents_writer *w, const struct slice *keys,
                                    size_t len, struct documents_head *out, struct errbuf *why)
{
    return documents_head_fetch_to_write(w->batch->gateway, w->collection, &w->ctx, keys, len, out,
                                         why);
}

struct slice documents_next_readers(const struct document_in *d, const struct documents_head *head)
{
    if (d->readers.len == 0) {
        return head->readers;
    }
    return slice_is(d->readers, DOCUMENT_EVERYBODY) ? SLICE_LIT("") : d->readers;
}

enum shoal_err documents_plan(struct documents_writer *w, const struct document_in *next,
                              const struct documents_head *head, struct document_unit *out)
{
    const size_t kept_len = next != NULL ? next->chunks_len : 1;
    struct point_id *kept = arena_array(&w->scratch, kept_len, sizeof(*kept));
    *out = (struct document_unit){
        .next = next,
        .head = *head,
        /* A head that this writer has begun has the new readers and metadata, or newer ones. */
        .readers = next == NULL || documents_is_unfinished(w, head)
                       ? head->readers
                       : documents_next_readers(next, head),
        .metadata = head->metadata,
        .guard = { .id = head->id, .version = head->version },
        .old = arena_array(&w->scratch, head->points_len, sizeof(*out->old)),
    };
    if (kept == NULL || out->old == NULL ||
        (next != NULL && !documents_is_unfinished(w, head) &&
         documents_metadata_next(next, &head->metadata, &w->scratch, &out->metadata) != SHOAL_OK)) {
        return SHOAL_ENOMEM;
    }
    if (!documents_is_unfinished(w, head)) {
        documents_cache_save(w, head, next);
    }
    memcpy(kept, next != NULL ? next->points : &head->id, kept_len * sizeof(*kept));
    qsort(kept, kept_len, sizeof(*kept), filter_id_compare);
    for (const struct point_id *id = head->points; id < head->points + head->points_len; id++) {
        if (bsearch(id, kept, kept_len, sizeof(*kept), filter_id_compare) == NULL) {
            out->old[out->old_len++] = *id;
        }
    }
    return SHOAL_OK;
}

bool documents_is_unfinished(const struct documents_writer *w, const struct documents_head *head)
{
    return slice_is(head->revision, w->revision);
}

static size_t chunk_bytes(const struct documents_batch *b, const struct document_in *d, size_t k)
{
    const size_t texts = d->id.len + d->title.len + d->source.len + d->chunks[k].heading.len +
                         d->chunks[k].text.len;
    return CHUNK_BYTES + 2 * (texts + b->ticket.len) + d->metadata.len + d->readers_bytes +
           (b->dim + b->standby_dim) * sizeof(float);
}

size_t documents_bytes(const struct documents_batch *b, const struct document_in *d)
{
    size_t bytes = d->original.len + d->given_fields.len + d->file_metadata.len + d->blanks_bytes;
    for (size_t k = 0; k < d->chunks_len; k++) {
        bytes += chunk_bytes(b, d, k);
    }
    return bytes;
}

static bool fits_one_op(const struct documents_writer *w, const struct document_in *d)
{
    return documents_bytes(w->batch, d) <= DOCUMENTS_OP_BYTES_MAX;
}

/* The old points of all units; with `heads` these come last. NULL: out of memory. */
static struct point_id *list_old(struct documents_writer *w, const struct document_unit *units,
                                 size_t len, bool heads, size_t *out_len)
{
    size_t room = len;
    for (size_t i = 0; i < len; i++) {
        room += units[i].old_len;
    }
    struct point_id *ids = arena_array(&w->scratch, room, sizeof(*ids));
    *out_len = 0;
    for (size_t i = 0; ids != NULL && i < len; i++) {
        const size_t n = units[i].old_len;
        memcpy(ids + *out_len, units[i].old, n * sizeof(*ids));
        *out_len += n;
    }
    for (size_t i = 0; ids != NULL && heads && i < len; i++) {
        ids[(*out_len)++] = units[i].guard.id;
    }
    return ids;
}

/* --- the first op ----------------------------------------------------------------------------- */

/* Adds all that the first op can do for a unit. *blanks_left is how many more blanks it takes. */
static enum shoal_err add_unit(struct documents_writer *w, struct upsert_points *u,
                               const struct document_unit *unit, size_t *blanks_left, bool *is_done)
{
    const struct document_in *d = unit->next;
    const bool fits = fits_one_op(w, d);
    const bool blanks = fits && unit->old_len <= *blanks_left;
    const bool drops_parts = d->is_last && unit->head.parts > 1;
    const bool is_whole = blanks && !drops_parts;
    *is_done = is_whole && unit->old_len == 0;
    const struct head_state head = { .former = &unit->head,
                                     .is_whole = is_whole,
                                     .revision = *is_done ? NULL : w->revision,
                                     .old = unit->old,
                                     .old_len = unit->old_len };
    struct slice blank;
    /* A blank has no id by which a rule could hide it. */
    enum shoal_err rc = documents_blank(
        collection_readers_of(w->collection, d->id, unit->head.readers), &w->scratch, &blank);
    for (size_t k = 0; k < (fits ? d->chunks_len : 1) && rc == SHOAL_OK; k++) {
        rc = upsert_add(w, u, unit, k, &head);
    }
    for (size_t k = 0; blanks && k < unit->old_len; k++) {
        u->payloads[u->len] = blank;
        u->ids[u->len++] = unit->old[k];
        --*blanks_left;
    }
    return rc;
}

enum shoal_err documents_begin(struct documents_writer *w, const struct document_unit *units,
                               size_t len, bool *is_done, struct errbuf *why)
{
    struct upsert_points u;
    struct guard_list guards;
    size_t chunks = 0;
    size_t old = 0;
    for (size_t i = 0; i < len; i++) {
        chunks += units[i].next->chunks_len;
        old += units[i].old_len;
    }
    assert(chunks <= OP_POINTS_MAX);
    size_t blanks_left = old < OP_POINTS_MAX - chunks ? old : OP_POINTS_MAX - chunks;
    if (upsert_init(w, chunks + blanks_left, &u) != SHOAL_OK ||
        list_guards(w, units, len, &guards) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    *is_done = true;
    for (size_t i = 0; i < len; i++) {
        bool is_unit_done = false;
        TRY(add_unit(w, &u, &units[i], &blanks_left, &is_unit_done));
        *is_done = *is_done && is_unit_done;
    }
    return upsert_write(w, &u, w->op_id, guards, why);
}

enum shoal_err documents_begin_delete(struct documents_writer *w, const struct document_unit *units,
                                      size_t len, bool *is_done, struct errbuf *why)
{
    struct guard_list guards;
    size_t ids_len = 0;
    struct point_id *ids = list_old(w, units, len, true, &ids_len);
    if (ids == NULL || list_guards(w, units, len, &guards) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    *is_done = ids_len <= OP_POINTS_MAX;
    for (size_t i = 0; i < len; i++) {
        *is_done = *is_done && units[i].head.parts == 1;
    }
    if (*is_done) {
        const struct op op = { .kind = OP_DELETE, .points_len = (uint32_t)ids_len, .points = ids };
        return write_op(w, op, w->op_id, guards, why);
    }
    char text[64 + sizeof(w->revision)];
    (void)snprintf(text, sizeof(text), "{\"hash\":null,\"part_hash\":null,\"revision\":\"%s\"}",
                   w->revision);
    const struct slice json = slice_from_str(text);
    struct op mark = { .kind = OP_SET_PAYLOAD, .points = ids, .payloads = &json };
    for (size_t i = 0; i < len; i++) {
        if (units[i].head.is_there) {
            ids[mark.points_len++] = units[i].head.id;
        }
    }
    return write_op(w, mark, w->op_id, guards, why);
}

/* --- the other ops ---------------------------------------------------------------------------- */

/* Writes the chunks behind the head of a version that is too large for one op. */
static enum shoal_err write_bodies(struct documents_writer *w, const struct document_unit *unit,
                                   struct errbuf *why)
{
    const struct document_in *d = unit->next;
    struct upsert_points u;
    size_t bytes = 0;
    enum shoal_err rc = upsert_init(w, d->chunks_len, &u);
    for (size_t k = 1; k < d->chunks_len && rc == SHOAL_OK; k++) {
        rc = upsert_add(w, &u, unit, k, NULL);
        bytes += chunk_bytes(w->batch, d, k);
        if (rc == SHOAL_OK && (bytes > DOCUMENTS_OP_BYTES_MAX || k + 1 == d->chunks_len)) {
            rc = upsert_write(w, &u, NULL, (struct guard_list){ .list = &unit->guard, .len = 1 },
                              why);
            u.len = 0;
            bytes = 0;
        }
    }
    return rc;
}

static enum shoal_err complete_heads(struct documents_writer *w, const struct document_unit *units,
                                     size_t len, struct guard_list guards, struct errbuf *why)
{
    struct upsert_points u;
    enum shoal_err rc = upsert_init(w, len, &u);
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        const struct head_state head = { .former = &units[i].head, .is_whole = true };
        rc = upsert_add(w, &u, &units[i], 0, &head);
    }
    return rc == SHOAL_OK ? upsert_write(w, &u, NULL, guards, why) : rc;
}

enum shoal_err documents_finish(struct documents_writer *w, const struct document_unit *units,
                                size_t len, struct errbuf *why)
{
    const bool stores = units[0].next != NULL;
    struct guard_list guards;
    size_t old_len = 0;
    const struct point_id *old = list_old(w, units, len, !stores, &old_len);
    if (old == NULL || list_guards(w, units, len, &guards) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    if (stores && !fits_one_op(w, units[0].next)) { /* such a unit is written alone */
        TRY(write_bodies(w, &units[0], why));
    }
    TRY(delete_points(w, old, old_len, guards, why));
    return stores ? complete_heads(w, units, len, guards, why) : SHOAL_OK;
}

/* --- parts ------------------------------------------------------------------------------------ */

static enum shoal_err check_unchanged(struct documents_writer *w, const struct documents_head *head,
                                      struct errbuf *why)
{
    static const struct shard_fetch nothing;
    struct query_records found;
    const enum shoal_err rc = query_fetch(w->collection, &w->ctx, &head->id, 1, &nothing, &found,
                                          why);
    return rc != SHOAL_OK || (found.len == 1 && found.records[0].version == head->version)
               ? rc
               : SHOAL_EEXISTS;
}

/* The part is in another shard than the document's head, so no guard can cover both. The part is
 * read first. A request that wants to keep it changes the document's head and then the part. */
static enum shoal_err delete_part(struct documents_writer *w, struct slice key,
                                  const struct documents_head *document, struct errbuf *why)
{
    struct documents_head head;
    struct document_unit unit;
    TRY(documents_read_heads(w, &key, 1, &head, why));
    if (!head.is_there) {
        return SHOAL_OK;
    }
    TRY(check_unchanged(w, document, why));
    TRY(documents_plan(w, NULL, &head, &unit));
    return documents_finish(w, &unit, 1, why);
}

enum shoal_err documents_delete_parts(struct documents_writer *w, struct slice id,
                                      const struct documents_head *head, uint32_t first,
                                      uint32_t end, struct errbuf *why)
{
    for (; end > first; end--) {
        const struct slice key = documents_key(id, end - 1, &w->scratch);
        TRY_ALLOC(key.data);
        TRY(delete_part(w, key, head, why));
    }
    return SHOAL_OK;
}
