#include "server/gateway/protected_point.h"

#include "base/json/json_members.h"
#include "base/json/json_read.h"
#include "base/order.h"
#include "base/point/hidden_members.h"
#include "query/own_id.h"
#include "query/readers.h"

/* Each kind of name is hashed within its own key. */
enum { OF_POINTS = 1, OF_DOCUMENTS = 2 };

uint64_t protected_point_key(struct slice shard_key, const struct point_id *id)
{
    uint8_t bytes[POINT_ID_KEY_MAX];
    const size_t len = point_id_key(id, bytes);
    return protection_key(protection_key(OF_POINTS, shard_key), slice_make(bytes, len));
}

uint64_t protected_document_key(struct slice shard_key, struct slice tenant, struct slice id)
{
    return protection_key(protection_key(protection_key(OF_DOCUMENTS, shard_key), tenant), id);
}

/* Owners who are no tenants are told apart by the slots in which they have a document. */
static void name_document(struct slice shard_key, const struct point_id *id, struct slice tenant,
                          struct slice document, struct protected_point *out)
{
    const bool is_owned = own_id_is_owned(id);
    out->document = protected_document_key(shard_key, is_owned ? tenant : SLICE_LIT(""), document);
    if (is_owned && tenant.len == 0) {
        out->document += 1 + (point_id_hash(id) % COLLECTION_SLOTS);
    } else if (!is_owned && tenant.len > 0) {
        out->tenants_document = protected_document_key(shard_key, tenant, document);
    }
}

enum shoal_err protected_point_read(const struct collection *c, const struct shard_record *record,
                                    struct arena *arena, struct protected_point *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    /* After a split, the record may be of a later state of the collection. */
    const size_t shard = c->groups_len > 1 ? min_u64(record->shard, c->shards_len - 1) : 0;
    const struct slice shard_key = slice_from_str(c->shards[shard].key);
    struct json_value v;
    struct slice document;
    uint64_t chunk = 0;
    *out = (struct protected_point){ .point = protected_point_key(shard_key, &record->id),
                                     .readers = SLICE_LIT("null") };
    TRY(json_parse(record->payload.len > 0 ? record->payload : SLICE_LIT("{}"), &doc, NULL));
    const struct json_value payload = json_root(doc);
    const struct slice tenant = json_string_or(payload, READERS_TENANT, "");
    out->is_draft = json_get(payload, HIDES_MEMBER, &v);
    out->has_tenant_list = json_get(payload, READERS_TENANT, &v) && json_kind(v) == JSON_ARRAY;
    out->tenant = tenant.len == 0 ? 0 : protection_key(0, tenant);
    if (json_get_string(payload, "document", &document) && json_get_u64(payload, "chunk", &chunk)) {
        name_document(shard_key, &record->id, tenant, document, out);
        out->is_head = chunk == 0 && json_get(payload, "chunk_ids", &v);
    }
    return json_get(payload, READERS_MEMBER, &v)
               ? json_keep(&(struct json_reader){ .arena = arena }, v, &out->readers)
               : SHOAL_OK;
}

enum shoal_err protected_points_add(struct protections *p, const struct collection *c,
                                    const struct query_records *points, uint64_t time_us,
                                    struct arena *scratch)
{
    SCOPED(protections_release) struct protections heads = protections_make();
    const uint64_t scope = protection_scope(PROTECT_READERS, slice_from_str(c->name));
    struct protected_point *list = arena_array(scratch, points->len + 1, sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < points->len; i++) {
        TRY(protected_point_read(c, &points->records[i], scratch, &list[i]));
        const struct protection entry = { scope, list[i].document, time_us, list[i].readers };
        TRY(list[i].is_head ? protections_add(&heads, entry) : SHOAL_OK);
        TRY(list[i].is_head ? protections_add(p, entry) : SHOAL_OK);
    }
    protections_index(&heads, 0);
    for (size_t i = 0; i < points->len; i++) {
        const struct protection *head = protections_find(&heads, scope, list[i].document);
        if (head == NULL || !slice_equal(head->value, list[i].readers)) {
            TRY(protections_add(
                p, (struct protection){ scope, list[i].point, time_us, list[i].readers }));
        }
    }
    return SHOAL_OK;
}

/* Returns whether `c` lacks the shard, although it has others of that shard key. */
static bool misses(const struct collection *c, const struct catalog_shard *shard)
{
    bool has_key = false;
    for (size_t i = 0; i < c->shards_len; i++) {
        if (c->shards[i].id == shard->id) {
            return false;
        }
        has_key = has_key ||
                  slice_equal(slice_from_str(c->shards[i].key), slice_from_str(shard->key));
    }
    return has_key;
}

/* A restore reads the log after it has put its shards in place. So it sees these entries, or its
 * shards are seen here. */
enum shoal_err protected_points_check(struct directory *d, const struct collection *c,
                                      struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    const struct catalog_collection *now = catalog_map_find(m, slice_from_str(c->name));
    for (size_t i = 0; now != NULL && i < now->shards_len; i++) {
        if (now->shards[i].restored && misses(c, &now->shards[i])) {
            return err_set(why, SHOAL_EUNAVAILABLE,
                           "the collection was restored meanwhile; repeat the request");
        }
    }
    return SHOAL_OK;
}
