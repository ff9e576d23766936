#include "rag/service/documents/point_import.h"

#include "base/array.h"
#include "base/json/json_members.h"
#include "rag/document_keys.h"
#include "rag/migrate/import_record.h"
#include "rag/migrate/stored_point.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_lookup.h"
#include "shard/state/kept_readers.h"

#include <stdlib.h>

/* The passages of an op. */
struct imported {
    uint32_t *places;
    struct point_id *heads; /* of their documents */
    size_t len;
};

static enum shoal_err add_if_passage(const struct op *op, uint32_t place, struct imported *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    const struct point_id *id = &op->points[place];
    if (!stored_id_may_be_ours(id)) {
        return SHOAL_OK;
    }
    TRY(payload_parse(op->payloads[place], &doc));
    if (stored_point_is_passage(id, json_root(doc))) {
        (void)stored_point_find_owner(id, json_root(doc), &owner);
        out->places[out->len] = place;
        out->heads[out->len++] = documents_key_id(
            buf_slice(&owner), json_string_or(json_root(doc), PAYLOAD_DOCUMENT, ""));
    }
    return owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK;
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

static enum shoal_err close_like_heads(const struct collection *c, const struct query_context *ctx,
                                       const struct imported *passages, struct op *op,
                                       struct point_guards *guards, struct errbuf *why)
{
    const struct shard_fetch what = { .with_payload = true };
    struct query_records heads;
    TRY(query_fetch(c, ctx, passages->heads, passages->len, &what, &heads, why));
    if (heads.len == 0) {
        return SHOAL_OK;
    }
    struct slice *payloads = arena_array(ctx->arena, op->points_len, sizeof(*payloads));
    TRY_ALLOC(payloads);
    memcpy(payloads, op->payloads, op->points_len * sizeof(*payloads));
    op->payloads = payloads;
    qsort(heads.records, heads.len, sizeof(*heads.records), compare_records);
    for (size_t i = 0; i < passages->len; i++) {
        const struct shard_record key = { .id = passages->heads[i] };
        const struct shard_record *head = bsearch(&key, heads.records, heads.len, sizeof(key),
                                                  compare_records);
        TRY(head == NULL
                ? SHOAL_OK
                : take_readers(head->payload, ctx->arena, &payloads[passages->places[i]], why));
    }
    for (const struct shard_record *r = heads.records; r < heads.records + heads.len; r++) {
        TRY(ARRAY_PUSH(ctx->arena, guards->list, guards->len, &guards->cap,
                       (struct shard_guard){ .id = r->id, .version = r->version }));
    }
    return SHOAL_OK;
}

enum shoal_err point_import_prepare(struct gateway *g, const struct collection *c,
                                    const struct query_context *ctx, struct op *op,
                                    struct point_guards *guards, struct errbuf *why)
{
    struct imported passages = {
        .places = arena_array(ctx->arena, op->points_len, sizeof(*passages.places)),
        .heads = arena_array(ctx->arena, op->points_len, sizeof(*passages.heads)),
    };
    TRY_ALLOC(passages.places);
    TRY_ALLOC(passages.heads);
    for (uint32_t i = 0; i < op->points_len; i++) {
        TRY(add_if_passage(op, i, &passages));
    }
    if (passages.len == 0) {
        return SHOAL_OK;
    }
    TRY(c->embedder[0] != '\0' ? import_record_renew(g, c->name, ctx->deadline_ns, why) : SHOAL_OK);
    return c->has_readers ? close_like_heads(c, ctx, &passages, op, guards, why) : SHOAL_OK;
}
