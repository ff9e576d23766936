#include "rag/migrate/former_ids.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/json/json_members.h"
#include "query/own_id.h"
#include "rag/document_keys.h"
#include "server/documents/payload.h"

struct point_id former_head_id(struct slice owner, struct slice key)
{
    const struct point_id unowned = documents_key_id(SLICE_LIT(""), key);
    if (owner.len == 0) {
        return unowned;
    }
    const uint64_t high = bytes_get_be64(unowned.value.uuid);
    const uint64_t low = bytes_get_be64(unowned.value.uuid + 8);
    return documents_uuid(hash64_seeded(owner.data, owner.len, high),
                          hash64_seeded(owner.data, owner.len, ~low));
}

bool former_id_fits(struct slice owner, const struct point_id *head, const struct point_id *id)
{
    return documents_slot(id) == documents_slot(head) && (owner.len == 0 || own_id_is_owned(id));
}

bool former_head_is_marked(struct json_value head)
{
    return slice_is(json_string_or(head, "revision", ""), MOVE_REVISION);
}

enum shoal_err former_points_read(struct json_value head, struct arena *arena,
                                  struct named_points *out)
{
    struct json_value list;
    struct json_value v;
    struct slice text;
    size_t len = 0;
    *out = (struct named_points){ .is_moving = former_head_is_marked(head) ||
                                               json_get(head, MOVE_VERSION, &v) ||
                                               json_get(head, MOVE_SPARE, &v) };
    if (!json_get(head, "chunk_ids", &list)) {
        return SHOAL_OK;
    }
    TRY_ALLOC(out->list = arena_array(arena, json_len(list), sizeof(*out->list)));
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        len += json_string(v, &text) && point_id_parse_uuid(text, &out->list[len]) == SHOAL_OK;
    }
    const uint64_t spare = json_u64_or(head, MOVE_SPARE, 0);
    out->spare = spare < len ? spare : 0;
    out->len = len - out->spare;
    return SHOAL_OK;
}

bool former_layout_remains(struct slice owner, const struct point_id *head,
                           const struct named_points *points)
{
    for (size_t i = 0; i < points->len; i++) {
        if (!former_id_fits(owner, head, &points->list[i])) {
            return true;
        }
    }
    return points->is_moving;
}

/* A write of a part reserves the place of its head with a blank, too. */
bool former_head_is_awaited(struct json_value head)
{
    struct json_value list;
    return former_head_is_marked(head) || !json_get(head, "chunk_ids", &list);
}

/* The head under today's id is a later version, unless it awaits this one. */
static enum shoal_err take_former(const struct shard_record *r, struct found_head *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(payload_parse(out->payload, &doc));
    if (former_head_is_awaited(json_root(doc))) {
        *out = (struct found_head){ .id = r->id, .version = r->version, .payload = r->payload };
    }
    out->has_former = true;
    return SHOAL_OK;
}

enum shoal_err former_heads_fetch(const struct collection *c, struct slice owner,
                                  const struct query_context *ctx, const struct slice *keys,
                                  size_t len, struct found_head *out, struct errbuf *why)
{
    const struct shard_fetch what = { .with_payload = true };
    const size_t ids_len = owner.len > 0 ? 2 * len : len;
    struct query_records found = { 0 };
    struct point_id *ids = arena_array(ctx->arena, ids_len, sizeof(*ids));
    TRY_ALLOC(ids);
    for (size_t i = 0; i < len; i++) {
        ids[i] = documents_key_id(owner, keys[i]);
        out[i] = (struct found_head){ .id = ids[i] };
    }
    for (size_t i = len; i < ids_len; i++) {
        ids[i] = former_head_id(owner, keys[i - len]);
    }
    TRY(len == 0 ? SHOAL_OK : query_fetch(c, ctx, ids, ids_len, &what, &found, why));
    /* Found are those that are there, in the order asked; of a key that comes again, the first. */
    for (size_t i = 0, f = 0; i < ids_len && f < found.len; i++) {
        const struct shard_record *r = &found.records[f];
        if (point_id_compare(&ids[i], &r->id) != 0) {
            continue;
        }
        f++;
        if (i < len) {
            out[i].version = r->version;
            out[i].payload = r->payload;
        } else {
            TRY(take_former(r, &out[i - len]));
        }
    }
    return SHOAL_OK;
}
