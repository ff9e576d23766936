#include "rag/ingest/documents_head.h"

#include "base/bytes.h"
#include "base/hash_map.h"
#include "query/own.h"
#include "query/own_id.h"
#include "query/readers.h"
#include "server/auth/caller.h"
#include "server/documents/payload.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* --- ids ------------------------------------------------------------------------------------ */

/* Between a document's id and a part's number stands a byte that no text has. */
#define PART_MARK "\xff"
/* A chunk's id begins with so many bytes of its head's. Its *stem* is what move_to_slot keeps. */
#define PREFIX_LEN 3
#define STEM_LEN 14

struct slice documents_key(struct slice document, uint32_t part, struct arena *arena)
{
    if (part == 0) {
        return document;
    }
    const size_t room = document.len + sizeof(PART_MARK "4294967295");
    char *key = arena_alloc(arena, room);
    if (key == NULL) {
        return (struct slice){ NULL, 0 };
    }
    memcpy(key, document.data, document.len);
    const int n = snprintf(key + document.len, room - document.len, PART_MARK "%" PRIu32, part);
    return slice_make(key, document.len + (size_t)n);
}

static struct point_id uuid_of(uint64_t high, uint64_t low)
{
    struct point_id id = { .kind = POINT_ID_UUID };
    bytes_put_be64(id.value.uuid, high);
    bytes_put_be64(id.value.uuid + 8, low);
    id.value.uuid[6] = (uint8_t)((id.value.uuid[6] & 0x0f) | 0x80); /* version 8: our own making */
    id.value.uuid[8] = (uint8_t)((id.value.uuid[8] & 0x3f) | 0x80);
    return id;
}

static struct slice owner_of(const struct collection *c)
{
    return c == NULL ? (struct slice){ 0 } : collection_owner(c);
}

static struct point_id former_id(struct slice owner, struct point_id id)
{
    if (owner.len == 0) {
        return id;
    }
    const uint64_t high = bytes_get_be64(id.value.uuid);
    const uint64_t low = bytes_get_be64(id.value.uuid + 8);
    return uuid_of(hash64_seeded(owner.data, owner.len, high),
                   hash64_seeded(owner.data, owner.len, ~low));
}

struct point_id documents_former_id(const struct collection *c, struct point_id id)
{
    return former_id(owner_of(c), id);
}

static struct point_id head_id(struct slice owner, struct slice key)
{
    return owner.len > 0
               ? own_id_make(owner, key)
               : uuid_of(hash64_seeded(key.data, key.len, 1), hash64_seeded(key.data, key.len, 2));
}

struct point_id documents_head_id(const struct collection *c, struct slice key)
{
    return head_id(owner_of(c), key);
}

static uint64_t fold(uint64_t a, uint64_t b)
{
    const __uint128_t product = (__uint128_t)a * b;
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

/* Tries all values of the last two bytes. One id in nine million has none that fits. That takes
 * thousands of tries, so point_id_hash is spelled out: XXH3 of 17 bytes is a sum of two products,
 * and the last byte enters only one. Stored points depend on that hash, so it never changes. */
static bool move_to_slot(struct point_id *id, uint64_t slot)
{
    uint8_t key[POINT_ID_KEY_MAX];
    id->value.uuid[STEM_LEN] = id->value.uuid[STEM_LEN + 1] = 0;
    const uint64_t start = point_id_key(id, key) * UINT64_C(0x9e3779b185ebca87);
    const uint64_t a = bytes_get_le64(key) ^ UINT64_C(0xbe4ba423396cfeb8);
    const uint64_t b = bytes_get_le64(key + 8) ^ UINT64_C(0x1cad21f72c81017c);
    const uint64_t c = bytes_get_le64(key + 1) ^ UINT64_C(0xdb979083e96dd4de);
    const uint64_t d = bytes_get_le64(key + 9) ^ UINT64_C(0x1f67b3b7a4a44072);
    for (uint64_t first = 0; first <= UINT8_MAX; first++) {
        const uint64_t sum = start + fold(a, b ^ (first << 56));
        for (uint64_t last = 0; last <= UINT8_MAX; last++) {
            uint64_t hash = sum + fold(c, d ^ (first << 48) ^ (last << 56));
            hash = (hash ^ (hash >> 37)) * UINT64_C(0x165667919e3779f9);
            if ((hash ^ (hash >> 32)) % COLLECTION_SLOTS == slot) {
                id->value.uuid[STEM_LEN] = (uint8_t)first;
                id->value.uuid[STEM_LEN + 1] = (uint8_t)last;
                assert(point_id_hash(id) % COLLECTION_SLOTS == slot);
                return true;
            }
        }
    }
    return false;
}

static int compare_stems(const void *a, const void *b)
{
    return memcmp(((const struct point_id *)a)->value.uuid,
                  ((const struct point_id *)b)->value.uuid, STEM_LEN);
}

/* Adds one of `ids` to a map that has room. Returns false if one with its stem is there. */
static bool add_stem(struct hash_map *stems, const struct point_id *ids, const struct point_id *id)
{
    const uint64_t hash = hash64(id->value.uuid, STEM_LEN);
    for (struct hash_cursor c = hash_map_find(stems, hash); hash_map_next(&c);) {
        if (compare_stems(&ids[c.position], id) == 0) {
            return false;
        }
    }
    hash_map_add(stems, hash, (size_t)(id - ids));
    return true;
}

/* An owner's id has only three bytes behind the prefix, so two chunks may get the same. The later
 * one then takes the next value. */
enum shoal_err documents_place_ids(const struct collection *c, struct point_id head,
                                   struct documents_head *stored, struct arena *arena,
                                   struct point_id *ids, size_t len)
{
    const struct slice owner = collection_owner(c);
    const uint64_t slot = point_id_hash(&head) % COLLECTION_SLOTS;
    struct hash_map stems;
    TRY(hash_map_init(&stems, arena, len));
    if (stored->points_len > 0) {
        qsort(stored->points, stored->points_len, sizeof(head), compare_stems);
    }
    ids[0] = head;
    (void)add_stem(&stems, ids, ids);
    for (struct point_id *id = ids + 1; id < ids + len; id++) {
        uint8_t *bytes = id->value.uuid;
        *id = owner.len > 0 ? own_id_make(owner, slice_make(bytes, sizeof(id->value.uuid))) : *id;
        const struct point_id *kept = stored->points_len == 0
                                          ? NULL
                                          : bsearch(id, stored->points, stored->points_len,
                                                    sizeof(head), compare_stems);
        if (kept != NULL && point_id_hash(kept) % COLLECTION_SLOTS == slot) {
            *id = *kept;
            continue;
        }
        memcpy(bytes, head.value.uuid, PREFIX_LEN);
        for (;;) {
            if (owner.len > 0) {
                own_id_sign(owner, id);
            }
            if (move_to_slot(id, slot) && add_stem(&stems, ids, id)) {
                break;
            }
            (void)(++bytes[PREFIX_LEN] || ++bytes[PREFIX_LEN + 1] || ++bytes[PREFIX_LEN + 2]);
        }
    }
    return SHOAL_OK;
}

struct point_id documents_chunk_id(const uint64_t id[2])
{
    return uuid_of(id[0], id[1]);
}

/* --- reading -------------------------------------------------------------------------------- */

static enum shoal_err take_next(struct json_reader *r, struct json_value list, void *head)
{
    struct documents_head *out = head;
    uint64_t *const numbers[] = { &out->next_chunk, &out->next_begin };
    struct json_iter it = json_iter(list);
    struct json_value v;
    (void)r;
    for (size_t i = 0; i < 2 && json_next(&it, NULL, &v); i++) {
        (void)json_u64(v, numbers[i]);
    }
    return SHOAL_OK;
}

static enum shoal_err take_points(struct json_reader *r, struct json_value list, void *head)
{
    struct documents_head *out = head;
    struct json_value v;
    struct slice text;
    TRY_ALLOC(out->points = arena_array(r->arena, json_len(list), sizeof(*out->points)));
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        out->points_len += json_string(v, &text) &&
                           point_id_parse_uuid(text, &out->points[out->points_len]) == SHOAL_OK;
    }
    return SHOAL_OK;
}

#define FIELD(key, member) JSON_FIELD(key, struct documents_head, member)
#define RAW(key, member) JSON_FIELD_AS(key, struct documents_head, member, json_raw_type)
static const struct json_key head_keys[] = {
    { FIELD(PAYLOAD_DOCUMENT, document) },
    { FIELD(TENANT_MEMBER, tenant) },
    { FIELD("title", title) },
    { FIELD("hash", hash) },
    { FIELD("part_hash", part_hash) },
    { FIELD("embedder", embedder) },
    { FIELD("revision", revision) },
    { FIELD("uploads", uploads) },
    { FIELD("parts", parts), .min = 2 },
    { FIELD("file_follows", awaits_file) },
    { RAW("metadata", metadata.all) },
    { RAW(DOCUMENT_GIVEN_FIELDS, metadata.given_fields) },
    { RAW(DOCUMENT_FILE_METADATA, metadata.file) },
    { RAW(READERS_MEMBER, readers) },
    { JSON_BY("next", take_next) },
    { JSON_BY("chunk_ids", take_points) },
};
static const struct json_type head_type = { JSON_OBJECT_TYPE(struct documents_head, head_keys) };

/* A payload that cannot be read is that of somebody else's point. */
enum shoal_err documents_head_read(struct slice payload, struct arena *arena,
                                   struct documents_head *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value file;
    out->is_there = true;
    out->payload = payload;
    out->document = out->tenant = out->title = out->hash = out->part_hash = out->embedder =
        out->revision = out->uploads = SLICE_LIT("");
    TRY(payload_parse(payload, &doc));
    if (json_decode(&head_type, json_root(doc), arena, out, NULL) == SHOAL_ENOMEM) {
        return SHOAL_ENOMEM;
    }
    out->has_file = json_get(json_root(doc), "file", &file);
    out->awaits_file = out->awaits_file && !out->has_file;
    return SHOAL_OK;
}

/* Reads a head under its other id. The head that was read first, if there is one, hides it. */
static enum shoal_err read_other(const struct shard_record *r, struct arena *arena,
                                 struct documents_head *out)
{
    struct documents_head other = { .id = r->id, .version = r->version, .parts = 1 };
    const enum shoal_err rc = documents_head_read(r->payload, arena, &other);
    if (!out->is_there) {
        *out = other;
        return rc;
    }
    out->hidden = other.points;
    out->hidden_len = other.points_len;
    out->parts = other.parts > out->parts ? other.parts : out->parts;
    return rc;
}

static enum shoal_err fetch(const struct collection *c, struct slice owner,
                            const struct query_context *ctx, const struct slice *keys, size_t len,
                            struct documents_head *out, struct errbuf *why)
{
    const struct shard_fetch what = { .with_payload = true };
    const size_t ids_len = owner.len > 0 ? 2 * len : len;
    struct query_records found = { 0 };
    struct point_id *ids = arena_array(ctx->arena, ids_len, sizeof(*ids));
    if (ids == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        ids[i] = head_id(owner, keys[i]);
        out[i] = (struct documents_head){ .id = ids[i], .parts = 1 };
    }
    for (size_t i = len; i < ids_len; i++) {
        ids[i] = former_id(owner, documents_head_id(NULL, keys[i - len]));
    }
    enum shoal_err rc = len == 0 ? SHOAL_OK : query_fetch(c, ctx, ids, ids_len, &what, &found, why);
    /* Found are those that are there, in the order asked; of a key that comes again, the first. */
    for (size_t i = 0, f = 0; rc == SHOAL_OK && i < ids_len && f < found.len; i++) {
        const struct shard_record *r = &found.records[f];
        if (point_id_compare(&ids[i], &r->id) != 0) {
            continue;
        }
        f++;
        if (i < len) {
            out[i].version = r->version;
            rc = documents_head_read(r->payload, ctx->arena, &out[i]);
        } else {
            rc = read_other(r, ctx->arena, &out[i - len]);
        }
    }
    return rc;
}

enum shoal_err documents_head_fetch(const struct collection *c, const struct query_context *ctx,
                                    const struct slice *keys, size_t len,
                                    struct documents_head *out, struct errbuf *why)
{
    return fetch(c, owner_of(c), ctx, keys, len, out, why);
}

enum shoal_err documents_head_fetch_of(const struct collection *c, struct slice tenant,
                                       const struct query_context *ctx, const struct slice *keys,
                                       size_t len, struct documents_head *out, struct errbuf *why)
{
    const struct slice owner = tenant.len > 0 ? caller_tenant_members(tenant, ctx->arena)
                                              : owner_of(c);
    return tenant.len > 0 && owner.len == 0 ? SHOAL_ENOMEM
                                            : fetch(c, owner, ctx, keys, len, out, why);
}

/* A caller who sees all points finds the parts of a tenant's document under the tenant's ids. */
enum shoal_err documents_head_fetch_part(const struct collection *c,
                                         const struct query_context *ctx,
                                         const struct documents_head *first, uint32_t part,
                                         struct documents_head *out, struct errbuf *why)
{
    const struct point_id unowned = documents_head_id(NULL, first->document);
    const bool is_foreign = owner_of(c).len == 0 && point_id_compare(&first->id, &unowned) != 0;
    const struct slice tenant = is_foreign ? first->tenant : SLICE_LIT("");
    const struct slice key = documents_key(first->document, part, ctx->arena);
    return key.data == NULL ? SHOAL_ENOMEM
                            : documents_head_fetch_of(c, tenant, ctx, &key, 1, out, why);
}
