#include "rag/service/documents/point_import.h"

#include "base/array.h"
#include "base/json/json_members.h"
#include "base/point/hidden_members.h"
#include "rag/backlog.h"
#include "rag/document_keys.h"
#include "rag/migrate/import_record.h"
#include "rag/migrate/stored_point.h"
#include "rag/service/documents/point_stage.h"
#include "server/auth/ticket.h"
#include "server/documents/layout.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_lookup.h"
#include "shard/state/kept_readers.h"

#include <stdlib.h>

/* The passages of an op. */
struct imported {
    uint32_t *places;
    struct point_id *heads; /* of their documents */
    size_t len;
    struct staged_passage *staged;
    size_t staged_len, staged_cap;
    struct slice *payloads; /* the op's, which may be changed */
    struct slice ticket;    /* of the caller; empty until one is needed */
};

/* --- added points ----------------------------------------------------------------------------- */

static bool is_unconditional(const struct op *op)
{
    return op->mode == OP_MODE_UPSERT && op->filter == NULL;
}

size_t point_import_room(const struct point_import *import)
{
    const struct op *op = import->op;
    return is_unconditional(op) ? OP_POINTS_MAX - op->points_len - import->len : 0;
}

enum shoal_err point_import_add(struct point_import *import, struct point_id id,
                                struct slice payload)
{
    struct arena *arena = import->ctx->arena;
    size_t len = import->len;
    if (point_import_room(import) == 0) {
        return err_set(import->why, SHOAL_ETOOBIG, "too many passages of documents in one upsert");
    }
    TRY(ARRAY_PUSH(arena, import->ids, len, &import->ids_cap, id));
    return ARRAY_PUSH(arena, import->payloads, import->len, &import->payloads_cap, payload);
}

enum shoal_err point_import_guard(struct point_import *import, const struct shard_record *stored)
{
    struct point_guards *guards = import->guards;
    return ARRAY_PUSH(import->ctx->arena, guards->list, guards->len, &guards->cap,
                      (struct shard_guard){ .id = stored->id, .version = stored->version });
}

enum shoal_err point_import_finish(struct point_import *import)
{
    struct arena *arena = import->ctx->arena;
    struct op *op = import->op;
    const size_t added = import->len;
    size_t len = added;
    if (added == 0) {
        return SHOAL_OK;
    }
    struct vectors *vectors = arena_array(arena, added + op->points_len, sizeof(*vectors));
    TRY_ALLOC(vectors);
    if (op->vectors != NULL) {
        memcpy(vectors + added, op->vectors, op->points_len * sizeof(*vectors));
    }
    TRY(ARRAY_SPLICE(arena, import->ids, len, &import->ids_cap, added, op->points, op->points_len));
    TRY(ARRAY_SPLICE(arena, import->payloads, import->len, &import->payloads_cap, added,
                     op->payloads, op->points_len));
    op->points = import->ids;
    op->payloads = import->payloads;
    op->vectors = vectors;
    op->points_len = (uint32_t)len;
    return SHOAL_OK;
}

/* --- the backlog ------------------------------------------------------------------------------ */

static enum shoal_err is_own_ticket(const struct point_import *import, struct slice ticket,
                                    bool *out)
{
    SCOPED(arena_release) struct arena arena = arena_make(import->ctx->arena->max);
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(import->call->gateway);
    struct slice key = { .len = 0 };
    struct slice owner;
    struct caller payer;
    TRY(backlog_key(import->call->gateway, import->collection->name, &arena, &key, import->why));
    const enum shoal_err rc = key.len == 0
                                  ? SHOAL_EDENIED
                                  : ticket_read(key, ticket, m, &arena, &payer, &owner, NULL);
    *out = rc == SHOAL_OK;
    return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
}

static enum shoal_err renew_ticket(struct point_import *import, struct imported *passages,
                                   uint32_t place, struct json_value payload)
{
    SCOPED(buf_release) struct buf text = buf_make(import->ctx->arena->max);
    const struct collection *c = import->collection;
    const struct vectors *vectors = import->op->vectors;
    struct slice ticket;
    uint32_t space = 0;
    bool is_own = false;
    if (c->embedder[0] == '\0' || !json_get_string(payload, BACKLOG_MEMBER, &ticket) ||
        passages_space(c, &space, NULL) != SHOAL_OK ||
        (vectors != NULL && vectors[place].of[space] != NULL)) {
        return SHOAL_OK;
    }
    import->has_pending = true;
    TRY(is_own_ticket(import, ticket, &is_own));
    if (is_own) {
        return SHOAL_OK;
    }
    if (passages->ticket.len == 0) {
        TRY(backlog_open(import->call->gateway, c, import->ctx, import->call->caller,
                         &passages->ticket, import->why));
    }
    struct json_writer w;
    struct slice key;
    struct json_value v;
    json_writer_init(&w, &text);
    json_begin_object(&w);
    for (struct json_iter it = json_iter(payload); json_next(&it, &key, &v);) {
        json_key_slice(&w, key);
        if (slice_is(key, BACKLOG_MEMBER)) {
            json_put_string(&w, passages->ticket);
        } else {
            json_put_value(&w, v);
        }
    }
    json_end_object(&w);
    return buf_keep(&text, import->ctx->arena, &passages->payloads[place]);
}

/* --- passages --------------------------------------------------------------------------------- */

static enum shoal_err add_if_passage(struct point_import *import, uint32_t place,
                                     struct imported *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    struct arena *arena = import->ctx->arena;
    const struct point_id *id = &import->op->points[place];
    if (!stored_id_may_be_ours(id)) {
        return SHOAL_OK;
    }
    TRY(payload_parse(out->payloads[place], &doc));
    const struct json_value payload = json_root(doc);
    if (!stored_point_is_passage(id, payload)) {
        return SHOAL_OK;
    }
    (void)stored_point_find_owner(id, payload, &owner);
    TRY(owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK);
    struct staged_passage staged = {
        .head = documents_key_id(buf_slice(&owner), json_string_or(payload, PAYLOAD_DOCUMENT, "")),
        .revision = json_string_or(payload, REVISION_MEMBER, ""),
    };
    out->places[out->len] = place;
    out->heads[out->len++] = staged.head;
    if (staged.revision.len > 0) {
        staged.head_payload = point_id_compare(id, &staged.head) == 0 ? out->payloads[place]
                                                                      : SLICE_LIT("");
        TRY(owner.len == 0 ? SHOAL_OK : buf_keep(&owner, arena, &staged.owner));
        TRY_ALLOC(
            staged.revision.data = arena_strndup(arena, staged.revision.data, staged.revision.len));
        TRY(ARRAY_PUSH(arena, out->staged, out->staged_len, &out->staged_cap, staged));
    }
    return renew_ticket(import, out, place, payload);
}

static int compare_records(const void *a, const void *b)
{
    return point_id_compare(&((const struct shard_record *)a)->id,
                            &((const struct shard_record *)b)->id);
}

static enum shoal_err take_readers(struct slice head, struct arena *arena, struct slice *payload,
                                   struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(arena->max);
    TRY(kept_readers_add(head, payload, &text, why));
    return text.len == 0 ? SHOAL_OK : buf_keep(&text, arena, payload);
}

static enum shoal_err close_like_heads(struct point_import *import, const struct imported *passages)
{
    const struct query_context *ctx = import->ctx;
    const struct shard_fetch what = { .with_payload = true };
    struct query_records heads;
    TRY(query_fetch(import->collection, ctx, passages->heads, passages->len, &what, &heads,
                    import->why));
    if (heads.len == 0) {
        return SHOAL_OK;
    }
    qsort(heads.records, heads.len, sizeof(*heads.records), compare_records);
    for (size_t i = 0; i < passages->len; i++) {
        const struct shard_record key = { .id = passages->heads[i] };
        const struct shard_record *head = bsearch(&key, heads.records, heads.len, sizeof(key),
                                                  compare_records);
        TRY(head == NULL ? SHOAL_OK
                         : take_readers(head->payload, ctx->arena,
                                        &passages->payloads[passages->places[i]], import->why));
    }
    for (const struct shard_record *r = heads.records; r < heads.records + heads.len; r++) {
        TRY(point_import_guard(import, r));
    }
    return SHOAL_OK;
}

enum shoal_err point_import_prepare(struct point_import *import)
{
    const struct collection *c = import->collection;
    struct arena *arena = import->ctx->arena;
    struct op *op = import->op;
    struct imported passages = {
        .places = arena_array(arena, op->points_len, sizeof(*passages.places)),
        .heads = arena_array(arena, op->points_len, sizeof(*passages.heads)),
        .payloads = arena_array(arena, op->points_len, sizeof(*passages.payloads)),
    };
    if (passages.places == NULL || passages.heads == NULL || passages.payloads == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(passages.payloads, op->payloads, op->points_len * sizeof(*op->payloads));
    op->payloads = passages.payloads;
    for (uint32_t i = 0; i < op->points_len; i++) {
        TRY(add_if_passage(import, i, &passages));
    }
    if (passages.len > 0 && import->has_new_points) {
        TRY(c->embedder[0] == '\0' ? SHOAL_OK
                                   : import_record_renew(import->call->gateway, c->name,
                                                         import->ctx->deadline_ns, import->why));
        TRY(c->has_readers ? close_like_heads(import, &passages) : SHOAL_OK);
    }
    return is_unconditional(op) ? point_stage_prepare(import, passages.staged, passages.staged_len)
                                : SHOAL_OK;
}
