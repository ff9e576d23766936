#include "server/gateway/documents_store.h"

#include "base/hash.h"
#include "server/gateway/documents_cut.h"
#include "server/gateway/documents_head.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define PAYLOAD_MAX (8u << 20)

/* One step of storing; each finds what those before it have left. */
typedef enum shoal_err step_fn(struct documents_batch *b, struct errbuf *why);

/* --- the former version --------------------------------------------------------------------- */

static int compare_points(const void *a, const void *b)
{
    return point_id_compare(a, b);
}

/* Remembers the points of the former version that the present one has not. */
static enum shoal_err take_old(struct document_in *d, const struct documents_head *head,
                               struct arena *arena)
{
    struct point_id *kept = arena_array(arena, d->chunks_len, sizeof(*kept));
    d->old = arena_array(arena, head->points_len, sizeof(*d->old));
    if (kept == NULL || d->old == NULL) {
        return SHOAL_ENOMEM;
    }
    if (d->chunks_len > 0) {
        memcpy(kept, d->points, d->chunks_len * sizeof(*kept));
        qsort(kept, d->chunks_len, sizeof(*kept), compare_points);
    }
    for (size_t i = 0; i < head->points_len; i++) {
        const struct point_id *id = &head->points[i];
        if (d->chunks_len == 0 ||
            bsearch(id, kept, d->chunks_len, sizeof(*kept), compare_points) == NULL) {
            d->old[d->old_len++] = *id;
        }
    }
    return SHOAL_OK;
}

/* Of all that is stored of a part, but its vectors. */
static void hash_part(struct document_in *d)
{
    struct hash64_stream h;
    const struct slice texts[] = { d->text, d->type, d->title, d->metadata, d->source };
    const uint64_t begin[] = { d->first_chunk, d->first_begin, d->line };
    hash64_init(&h);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        hash64_update(&h, &texts[i].len, sizeof(texts[i].len));
        hash64_update(&h, texts[i].data, texts[i].len);
    }
    hash64_update(&h, begin, sizeof(begin));
    snprintf(d->part_hash, sizeof(d->part_hash), "%016" PRIx64, hash64_value(&h));
}

/* Where the part begins, what it has from the one before, and whether it is there as it is. *own is
 * its head. */
static enum shoal_err look_at_part(struct documents_batch *b, struct document_in *d,
                                   struct documents_head *own, struct errbuf *why)
{
    struct documents_head heads[2];
    const struct slice before = documents_key(d->id, d->part == 0 ? 0 : d->part - 1, b->ctx->arena);
    const struct slice keys[] = { d->key, before };
    if (before.data == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = documents_head_fetch(b->collection, b->ctx, keys, d->part == 0 ? 1 : 2,
                                             heads, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (d->part > 0 && heads[1].part_hash.len == 0) {
        return err_set(why, SHOAL_ECONFLICT,
                       "documents[%zu]: part %" PRIu32 " is not stored; send the parts in their "
                       "order, from 0",
                       d->place, d->part - 1);
    }
    if (d->part > 0) {
        d->first_chunk = heads[1].next_chunk;
        d->first_begin = heads[1].next_begin;
        d->title = d->title.len == 0 ? heads[1].title : d->title;
        rc = documents_merge(heads[1].metadata, d->metadata, b->ctx->arena, &d->metadata);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    hash_part(d);
    d->is_stored = d->chunks_len > 0 && slice_is(heads[0].part_hash, d->part_hash);
    *own = heads[0];
    return SHOAL_OK;
}

enum shoal_err documents_find_stored(struct documents_batch *b, struct errbuf *why)
{
    struct documents_head head;
    for (size_t i = 0; i < b->in.len; i++) {
        struct document_in *d = &b->in.list[i];
        enum shoal_err rc = d->is_part ? look_at_part(b, d, &head, why) : SHOAL_OK;
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* `head` is the document's. */
static enum shoal_err find_old(struct documents_batch *b, struct document_in *d,
                               const struct documents_head *head, struct errbuf *why)
{
    struct documents_head own = *head;
    d->was_whole = head->hash.len > 0;
    d->old_parts = head->parts;
    if (d->is_part) {
        const bool was_stored = d->is_stored;
        enum shoal_err rc = look_at_part(b, d, &own, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (was_stored && !d->is_stored) {
            return err_set(why, SHOAL_ECONFLICT,
                           "documents[%zu]: another request has changed the document; send it anew",
                           d->place);
        }
    }
    return d->is_stored ? SHOAL_OK : take_old(d, &own, b->ctx->arena);
}

static enum shoal_err find_former(struct documents_batch *b, struct errbuf *why)
{
    struct slice *keys = arena_array(b->ctx->arena, b->in.len, sizeof(*keys));
    struct documents_head *heads = arena_array(b->ctx->arena, b->in.len, sizeof(*heads));
    if (keys == NULL || heads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        keys[i] = b->in.list[i].id;
    }
    enum shoal_err rc = documents_head_fetch(b->collection, b->ctx, keys, b->in.len, heads, why);
    for (size_t i = 0; rc == SHOAL_OK && i < b->in.len; i++) {
        rc = find_old(b, &b->in.list[i], &heads[i], why);
    }
    return rc;
}

/* --- writes --------------------------------------------------------------------------------- */

static enum shoal_err write_op(struct documents_batch *b, struct op *op, struct errbuf *why)
{
    struct query_written written;
    const struct rand_source *r = gateway_rand(b->gateway);
    r->fill(r->arg, op->id, sizeof(op->id));
    return query_write(b->collection, b->ctx, op, SHARD_VISIBLE, &written, why);
}

static enum shoal_err delete_points(struct documents_batch *b, const struct point_id *ids,
                                    size_t len, struct errbuf *why)
{
    for (size_t at = 0; at < len; at += OP_POINTS_MAX) {
        const size_t n = len - at < OP_POINTS_MAX ? len - at : OP_POINTS_MAX;
        struct op op = { .kind = OP_DELETE, .points_len = (uint32_t)n, .points = ids + at };
        enum shoal_err rc = write_op(b, &op, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Members of the payloads of heads; null takes one away. */
static enum shoal_err set_members(struct documents_batch *b, const struct point_id *heads,
                                  size_t len, struct slice json, struct errbuf *why)
{
    struct op op = {
        .kind = OP_SET_PAYLOAD, .points_len = (uint32_t)len, .points = heads, .payloads = &json
    };
    return len == 0 ? SHOAL_OK : write_op(b, &op, why);
}

/* --- payloads ------------------------------------------------------------------------------- */

static void put_ids(struct json_writer *w, const struct point_id *ids, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        char text[POINT_ID_TEXT_MAX];
        json_put_string(w, slice_make(text, point_id_print(&ids[i], text)));
    }
}

/* What is known of a document once it is whole. */
static void put_whole(struct json_writer *w, const struct documents_batch *b,
                      const struct document_in *d)
{
    char stored[sizeof("2026-01-01T00:00:00Z")];
    const time_t now = (time_t)(clock_wall_ns(gateway_clock(b->gateway)) / 1000000000u);
    struct tm tm;
    json_member_string(w, "hash", d->hash);
    json_member_u64(w, "size", d->size);
    if (d->chunks_len > 0 && d->chunks[d->chunks_len - 1].page > 0) {
        json_member_u64(w, "pages", d->chunks[d->chunks_len - 1].page);
    }
    if (gmtime_r(&now, &tm) != NULL &&
        strftime(stored, sizeof(stored), "%Y-%m-%dT%H:%M:%SZ", &tm) > 0) {
        json_member_string(w, "stored", slice_from_str(stored));
    }
}

/* What one write stores of a batch. */
enum stage {
    STAGE_HEADS, /* with the points of former versions; whole if there is nothing else to do */
    STAGE_BODIES,
    STAGE_HEADS_AGAIN /* of the others, now whole */
};

static bool is_whole_at_once(const struct document_in *d)
{
    return d->chunks_len == 1 && d->old_len == 0 && (d->part > 0 || d->old_parts == 1);
}

static bool is_in_stage(const struct document_in *d, size_t chunk, enum stage stage)
{
    switch (stage) {
    case STAGE_HEADS: return chunk == 0;
    case STAGE_BODIES: return chunk > 0;
    case STAGE_HEADS_AGAIN: return chunk == 0 && !is_whole_at_once(d);
    }
    return false;
}

static void put_head(struct json_writer *w, const struct documents_batch *b,
                     const struct document_in *d, enum stage stage)
{
    const bool is_whole = stage == STAGE_HEADS_AGAIN || is_whole_at_once(d);
    if (is_whole && d->is_part) {
        json_member_string(w, "part_hash", slice_from_str(d->part_hash));
        json_key(w, "next");
        json_begin_array(w);
        json_put_u64(w, d->first_chunk + d->chunks_len);
        json_put_u64(w, d->first_begin + d->text_len);
        json_end_array(w);
    }
    if (is_whole && d->part == 0 && d->is_last) {
        put_whole(w, b, d);
    } else if (d->part == 0 && d->old_parts > 1) {
        json_member_u64(w, "parts", d->old_parts); /* they are still there */
    }
    if (d->original.len > 0) {
        json_member_raw(w, "original", d->original);
    }
    json_member_string(w, "embedder", b->embedder);
    json_key(w, "chunk_ids");
    json_begin_array(w);
    put_ids(w, d->points, d->chunks_len);
    put_ids(w, d->old, stage == STAGE_HEADS ? d->old_len : 0);
    json_end_array(w);
}

static enum shoal_err print_payload(const struct documents_batch *b, const struct document_in *d,
                                    size_t chunk, enum stage stage, struct slice *out)
{
    const struct text_chunk *c = &d->chunks[chunk];
    struct buf text;
    struct json_writer w;
    buf_init(&text, PAYLOAD_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_string(&w, "document", d->id);
    json_member_string(&w, "title", d->title);
    json_member_string(&w, "section", c->heading);
    json_member_string(&w, "text", c->text);
    json_member_u64(&w, "chunk", d->first_chunk + chunk);
    json_member_u64(&w, "chunks", d->first_chunk + d->chunks_len);
    json_member_u64(&w, "begin", d->first_begin + c->begin);
    json_member_u64(&w, "end", d->first_begin + c->end);
    if (c->page > 0) {
        json_member_u64(&w, "page", c->page);
    }
    if (c->line > 0) {
        json_member_u64(&w, "line", c->line);
    }
    if (d->source.len > 0) {
        json_member_string(&w, "source", d->source);
    }
    if (d->metadata.len > 0) {
        json_member_raw(&w, "metadata", d->metadata);
    }
    if (chunk == 0) {
        put_head(&w, b, d, stage);
    }
    json_end_object(&w);
    return buf_keep(&text, b->ctx->arena, out);
}

/* --- steps ---------------------------------------------------------------------------------- */

/* A document that is about to lose points, or to get others beside its first part, is not whole
 * from now on. */
static enum shoal_err mark_as_changing(struct documents_batch *b, struct errbuf *why)
{
    struct point_id *heads = arena_array(b->ctx->arena, b->in.len, sizeof(*heads));
    size_t len = 0;
    if (heads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        const struct document_in *d = &b->in.list[i];
        const bool goes = d->part == 0 && d->chunks_len == 0 &&
                          (d->old_len > 1 || d->old_parts > 1);
        if (d->was_whole && (d->part > 0 || d->is_stored || goes)) {
            heads[len++] = documents_head_id(b->collection, d->id);
        }
    }
    return set_members(b, heads, len, SLICE_LIT("{\"hash\":null}"), why);
}

/* Before a part is written, the document's head knows that it may be there. */
static enum shoal_err announce_parts(struct documents_batch *b, struct errbuf *why)
{
    for (size_t i = 0; i < b->in.len; i++) {
        const struct document_in *d = &b->in.list[i];
        if (d->part < d->old_parts || d->chunks_len == 0) {
            continue;
        }
        char json[48];
        const struct point_id head = documents_head_id(b->collection, d->id);
        const int n = snprintf(json, sizeof(json), "{\"parts\":%" PRIu32 "}", d->part + 1);
        enum shoal_err rc = set_members(b, &head, 1, slice_make(json, (size_t)n), why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err write_stage(struct documents_batch *b, enum stage stage, struct errbuf *why)
{
    const size_t room = b->in.chunks_len;
    struct point_id *ids = arena_array(b->ctx->arena, room, sizeof(*ids));
    struct slice *payloads = arena_array(b->ctx->arena, room, sizeof(*payloads));
    struct vectors *vectors = arena_array(b->ctx->arena, room, sizeof(*vectors));
    uint32_t n = 0;
    if (ids == NULL || payloads == NULL || vectors == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        const struct document_in *d = &b->in.list[i];
        for (size_t k = 0; k < d->chunks_len && !d->is_stored; k++) {
            if (!is_in_stage(d, k, stage)) {
                continue;
            }
            enum shoal_err rc = print_payload(b, d, k, stage, &payloads[n]);
            if (rc != SHOAL_OK) {
                return rc;
            }
            ids[n] = d->points[k];
            vectors[n++].of[b->space] = d->vectors[k];
        }
    }
    struct op op = {
        .kind = OP_UPSERT, .points_len = n, .points = ids, .vectors = vectors, .payloads = payloads
    };
    op.of[b->space].dim = b->dim;
    return n == 0 ? SHOAL_OK : write_op(b, &op, why);
}

static enum shoal_err write_heads(struct documents_batch *b, struct errbuf *why)
{
    return write_stage(b, STAGE_HEADS, why);
}

static enum shoal_err write_bodies(struct documents_batch *b, struct errbuf *why)
{
    return write_stage(b, STAGE_BODIES, why);
}

static enum shoal_err write_heads_again(struct documents_batch *b, struct errbuf *why)
{
    return write_stage(b, STAGE_HEADS_AGAIN, why);
}

/* The head, which names all others, goes last. */
static enum shoal_err delete_part(struct documents_batch *b, const struct document_in *d,
                                  uint32_t part, struct errbuf *why)
{
    struct documents_head head;
    const struct slice key = documents_key(d->id, part, b->ctx->arena);
    if (key.data == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = documents_head_fetch(b->collection, b->ctx, &key, 1, &head, why);
    if (rc != SHOAL_OK || !head.is_there) {
        return rc;
    }
    if (head.points_len > 1) {
        rc = delete_points(b, head.points + 1, head.points_len - 1, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    const struct point_id id = documents_head_id(b->collection, key);
    return delete_points(b, &id, 1, why);
}

/* Those behind the last of the present version. */
static enum shoal_err delete_old_parts(struct documents_batch *b, struct errbuf *why)
{
    for (size_t i = 0; i < b->in.len; i++) {
        const struct document_in *d = &b->in.list[i];
        for (uint32_t part = d->old_parts; d->is_last && part-- > d->part + 1;) {
            enum shoal_err rc = delete_part(b, d, part, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

/* Heads are among them where nothing of the document is left; they go last. */
static enum shoal_err delete_old(struct documents_batch *b, struct errbuf *why)
{
    size_t room = 0;
    for (size_t i = 0; i < b->in.len; i++) {
        room += b->in.list[i].old_len;
    }
    struct point_id *bodies = arena_array(b->ctx->arena, room, sizeof(*bodies));
    struct point_id *heads = arena_array(b->ctx->arena, b->in.len, sizeof(*heads));
    size_t bodies_len = 0;
    size_t heads_len = 0;
    if (bodies == NULL || heads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        const struct document_in *d = &b->in.list[i];
        const struct point_id head = documents_head_id(b->collection, d->key);
        for (size_t k = 0; k < d->old_len; k++) {
            if (point_id_compare(&d->old[k], &head) == 0) {
                heads[heads_len++] = head;
            } else {
                bodies[bodies_len++] = d->old[k];
            }
        }
    }
    enum shoal_err rc = delete_points(b, bodies, bodies_len, why);
    return rc == SHOAL_OK ? delete_points(b, heads, heads_len, why) : rc;
}

/* With its last part a document is whole. The head of one whose only part was written just now says
 * so itself. */
static enum shoal_err close_parts(struct documents_batch *b, struct errbuf *why)
{
    for (size_t i = 0; i < b->in.len; i++) {
        const struct document_in *d = &b->in.list[i];
        if (!d->is_last || (d->part == 0 && !d->is_stored)) {
            continue;
        }
        struct slice json;
        struct buf text;
        struct json_writer w;
        const struct point_id head = documents_head_id(b->collection, d->id);
        buf_init(&text, PAYLOAD_MAX);
        json_writer_init(&w, &text);
        json_begin_object(&w);
        put_whole(&w, b, d);
        json_member_u64(&w, "chunks", d->first_chunk + d->chunks_len);
        json_member_u64(&w, "parts", d->part + (d->chunks_len > 0));
        json_end_object(&w);
        enum shoal_err rc = buf_keep(&text, b->ctx->arena, &json);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = set_members(b, &head, 1, json, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err run_steps(struct documents_batch *b, step_fn *const *steps, size_t len,
                                struct errbuf *why)
{
    for (size_t i = 0; i < len; i++) {
        enum shoal_err rc = steps[i](b, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}
#define RUN_STEPS(b, steps, why) run_steps(b, steps, sizeof(steps) / sizeof((steps)[0]), why)

enum shoal_err documents_store(struct documents_batch *b, struct errbuf *why)
{
    static step_fn *const steps[] = { find_former, mark_as_changing,  announce_parts,
                                      write_heads, write_bodies,      delete_old_parts,
                                      delete_old,  write_heads_again, close_parts };
    return RUN_STEPS(b, steps, why);
}

/* All points that the heads name count. */
static enum shoal_err hold_delete(struct documents_batch *b, struct errbuf *why)
{
    struct op op = { .kind = OP_DELETE };
    (void)why; /* the request's, as it is told there */
    for (size_t i = 0; i < b->in.len; i++) {
        op.points_len += (uint32_t)b->in.list[i].old_len;
    }
    return strict_hold_updates(b->request, &op, 1);
}

/* Taking away is storing a version without chunks. */
enum shoal_err documents_remove(struct documents_batch *b, size_t *deleted, struct errbuf *why)
{
    static step_fn *const steps[] = { find_former, hold_delete, mark_as_changing, delete_old_parts,
                                      delete_old };
    *deleted = 0;
    enum shoal_err rc = RUN_STEPS(b, steps, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < b->in.len; i++) {
        *deleted += b->in.list[i].old_len > 0;
    }
    return SHOAL_OK;
}
