#include "rag/ingest/documents_head.h"

#include "base/hash_map.h"
#include "base/json/json_literal.h"
#include "base/point/hidden_members.h"
#include "query/own.h"
#include "query/own_id.h"
#include "query/readers.h"
#include "rag/migrate/unit_move.h"
#include "server/auth/caller.h"
#include "server/documents/payload.h"
#include "shard/field/datetime.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define US_PER_S 1000000

/* --- ids ------------------------------------------------------------------------------------ */

/* A chunk's id begins with so many bytes of its head's. */
#define PREFIX_LEN 3

static struct slice owner_of(const struct collection *c)
{
    return c == NULL ? (struct slice){ 0 } : collection_owner(c);
}

struct point_id documents_head_id(const struct collection *c, struct slice key)
{
    return documents_key_id(owner_of(c), key);
}

static int compare_stems(const void *a, const void *b)
{
    return memcmp(((const struct point_id *)a)->value.uuid,
                  ((const struct point_id *)b)->value.uuid, DOCUMENTS_STEM_LEN);
}

/* Adds one of `ids` to a map that has room. Returns false if one with its stem is there. */
static bool add_stem(struct hash_map *stems, const struct point_id *ids, const struct point_id *id)
{
    const uint64_t hash = hash64(id->value.uuid, DOCUMENTS_STEM_LEN);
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
    const uint64_t slot = documents_slot(&head);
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
        if (kept != NULL && documents_slot(kept) == slot) {
            *id = *kept;
            continue;
        }
        memcpy(bytes, head.value.uuid, PREFIX_LEN);
        for (;;) {
            if (owner.len > 0) {
                own_id_sign(owner, id);
            }
            if (documents_move_to_slot(id, slot) && add_stem(&stems, ids, id)) {
                break;
            }
            (void)(++bytes[PREFIX_LEN] || ++bytes[PREFIX_LEN + 1] || ++bytes[PREFIX_LEN + 2]);
        }
    }
    return SHOAL_OK;
}

struct point_id documents_chunk_id(const uint64_t id[2])
{
    return documents_uuid(id[0], id[1]);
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

static enum shoal_err take_time(struct json_reader *r, struct json_value v, void *us_out)
{
    struct slice text;
    (void)r;
    (void)(json_string(v, &text) && datetime_parse(text, us_out));
    return SHOAL_OK;
}

static enum shoal_err take_expiry(struct json_reader *r, struct json_value v, void *seconds_out)
{
    int64_t us = INT64_MAX;
    TRY(take_time(r, v, &us));
    *(uint64_t *)seconds_out = us == INT64_MAX ? 0 : us < US_PER_S ? 1 : (uint64_t)us / US_PER_S;
    return SHOAL_OK;
}

#define FIELD(key, member) JSON_FIELD(key, struct documents_head, member)
#define RAW(key, member) JSON_FIELD_AS(key, struct documents_head, member, json_raw_type)
static const struct json_key head_keys[] = {
    { FIELD(PAYLOAD_DOCUMENT, document) },
    { FIELD(TENANT_MEMBER, tenant) },
    { FIELD("title", title) },
    { FIELD(PAYLOAD_SOURCE, source) },
    { FIELD(DOCUMENT_SET_MEMBER, set) },
    { FIELD(DOCUMENT_VERSION_MEMBER, record_version), .max = UINT64_MAX },
    { FIELD(DOCUMENT_CREATED_MEMBER, created_us), .take = take_time },
    { FIELD(DOCUMENT_UPDATED_MEMBER, updated_us), .take = take_time },
    { FIELD("stored", stored_us), .take = take_time },
    { FIELD(EXPIRES_MEMBER, expires_at), .take = take_expiry },
    { JSON_FIELD_LIST(DOCUMENT_REVISIONS_MEMBER, struct documents_head, revisions, revisions_len,
                      json_slice_type) },
    { FIELD("hash", hash) },
    { FIELD("part_hash", part_hash) },
    { FIELD("embedder", embedder) },
    { FIELD("reading_hash", reading_hash) },
    { FIELD("type", type) },
    { FIELD("chunk_words", chunk_words) },
    { FIELD("deferred", was_deferred) },
    { FIELD("request", request) },
    { FIELD(REVISION_MEMBER, own_revision) },
    { FIELD("parts", parts), .min = 2 },
    { FIELD("file_follows", awaits_file) },
    { RAW("metadata", metadata.all) },
    { RAW(DOCUMENT_GIVEN_FIELDS, metadata.given_fields) },
    { RAW(DOCUMENT_FILE_METADATA, metadata.file) },
    { RAW(READERS_MEMBER, readers) },
    { JSON_BY("next", take_next) },
};
static const struct json_type head_type = { JSON_OBJECT_TYPE(struct documents_head, head_keys) };

/* A payload that cannot be read is that of somebody else's point. */
enum shoal_err documents_head_read(struct slice payload, struct arena *arena,
                                   struct documents_head *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value file;
    struct named_points named;
    out->is_there = true;
    out->payload = payload;
    out->document = out->tenant = out->title = out->hash = out->part_hash = out->embedder =
        SLICE_LIT("");
    TRY(payload_parse(payload, &doc));
    if (json_decode(&head_type, json_root(doc), arena, out, NULL) == SHOAL_ENOMEM) {
        return SHOAL_ENOMEM;
    }
    TRY(former_points_read(json_root(doc), arena, &named));
    out->points = named.list;
    out->points_len = named.len;
    out->record_version = out->record_version > 0 ? out->record_version : 1;
    out->created_us = out->created_us > 0 ? out->created_us : out->stored_us;
    out->updated_us = out->updated_us > 0 ? out->updated_us : out->stored_us;
    out->has_file = json_get(json_root(doc), "file", &file);
    out->awaits_file = out->awaits_file && !out->has_file;
    return SHOAL_OK;
}

uint64_t documents_next_version(const struct documents_head *head, uint64_t now_ns)
{
    const uint64_t now_us = now_ns / 1000;
    return now_us > head->record_version ? now_us : head->record_version + 1;
}

void documents_put_time(struct json_writer *w, const char *key, uint64_t us)
{
    char seconds[JSON_TIME_MAX];
    char text[JSON_TIME_MAX + sizeof(".000000")];
    json_print_time(us / US_PER_S, seconds);
    (void)snprintf(text, sizeof(text), "%.*s.%06uZ", (int)strlen(seconds) - 1, seconds,
                   (unsigned)(us % US_PER_S));
    JSON_ADD(w, KV(key, text));
}

void documents_put_version(struct json_writer *w, uint64_t version)
{
    json_member_u64(w, DOCUMENT_VERSION_MEMBER, version);
    documents_put_time(w, DOCUMENT_UPDATED_MEMBER, version);
}

enum shoal_err documents_check_version(const struct document_in *d,
                                       const struct documents_head *head, struct errbuf *why)
{
    const uint64_t version = head->is_there ? head->record_version : 0;
    if (!d->has_if_version || d->if_version == version) {
        return SHOAL_OK;
    }
    const enum shoal_err rc =
        version == 0 ? err_set(why, SHOAL_ECONFLICT, "if_version: no document `%.*s` is stored",
                               (int)d->id.len, d->id.data)
                     : err_set(why, SHOAL_ECONFLICT,
                               "if_version: `%.*s` has the version %" PRIu64 ", not %" PRIu64,
                               (int)d->id.len, d->id.data, version, d->if_version);
    return err_because(why, ERR_CAUSE_VERSION, rc);
}

static enum shoal_err read_found(const struct found_head *found, struct arena *arena,
                                 struct documents_head *out)
{
    *out = (struct documents_head){ .id = found->id, .version = found->version, .parts = 1 };
    return found->version == 0 ? SHOAL_OK : documents_head_read(found->payload, arena, out);
}

static enum shoal_err fetch(const struct collection *c, struct slice owner,
                            const struct query_context *ctx, const struct slice *keys, size_t len,
                            struct documents_head *out, struct errbuf *why)
{
    struct found_head *found = arena_array(ctx->arena, len, sizeof(*found));
    TRY_ALLOC(found);
    TRY(former_heads_fetch(c, owner, ctx, keys, len, found, why));
    for (size_t i = 0; i < len; i++) {
        TRY(read_found(&found[i], ctx->arena, &out[i]));
    }
    return SHOAL_OK;
}

enum shoal_err documents_head_fetch_to_write(struct gateway *g, const struct collection *c,
                                             const struct query_context *ctx,
                                             const struct slice *keys, size_t len,
                                             struct documents_head *out, struct errbuf *why)
{
    struct found_head *found = arena_array(ctx->arena, len, sizeof(*found));
    TRY_ALLOC(found);
    TRY(unit_move_fetch(g, c, ctx, keys, len, found, why));
    for (size_t i = 0; i < len; i++) {
        TRY(read_found(&found[i], ctx->arena, &out[i]));
    }
    return SHOAL_OK;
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

enum shoal_err documents_head_fetch_ids(const struct collection *c, const struct query_context *ctx,
                                        const struct point_id *ids, size_t len,
                                        struct documents_head *out, struct errbuf *why)
{
    const struct shard_fetch what = { .with_payload = true };
    struct query_records found;
    TRY(query_fetch(c, ctx, ids, len, &what, &found, why));
    const struct shard_record *r = found.records;
    for (size_t i = 0; i < len; i++) {
        struct found_head head = { .id = ids[i] };
        if (r < found.records + found.len && point_id_compare(&r->id, &ids[i]) == 0) {
            head.version = r->version;
            head.payload = r++->payload;
        }
        TRY(read_found(&head, ctx->arena, &out[i]));
    }
    return SHOAL_OK;
}

enum shoal_err documents_confirm(const struct collection *c, const struct query_context *ctx,
                                 struct document_stamp stamp, const struct query_records *found,
                                 size_t wanted, struct errbuf *why)
{
    struct documents_head now;
    bool is_in_doubt = found->len < wanted;
    for (size_t i = 0; i < found->len; i++) {
        const struct shard_record *r = &found->records[i];
        is_in_doubt |= point_id_compare(&r->id, &stamp.head) == 0 &&
                       r->version != stamp.point_version;
    }
    if (!is_in_doubt || stamp.point_version == 0) {
        return SHOAL_OK;
    }
    TRY(documents_head_fetch_ids(c, ctx, &stamp.head, 1, &now, why));
    if (now.is_there && now.record_version == stamp.record_version) {
        return SHOAL_OK;
    }
    if (ctx->stats != NULL) {
        atomic_store(&ctx->stats->met_change, true);
    }
    return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE,
                         "a document has changed while it was read; repeat the request");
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
    TRY_ALLOC(key.data);
    if (part == 0 || part >= first->revisions_len) {
        return documents_head_fetch_of(c, tenant, ctx, &key, 1, out, why);
    }
    const struct slice owner = tenant.len > 0 ? caller_tenant_members(tenant, ctx->arena)
                                              : owner_of(c);
    if (tenant.len > 0 && owner.len == 0) {
        return SHOAL_ENOMEM;
    }
    const struct point_id id = documents_part_id(owner, &first->id, first->revisions[part]);
    const struct document_stamp stamp = documents_stamp(first);
    TRY(documents_head_fetch_ids(c, ctx, &id, 1, out, why));
    return documents_confirm(c, ctx, stamp, &(struct query_records){ .len = 0 }, !out->is_there,
                             why);
}
