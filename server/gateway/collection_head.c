#include "server/gateway/collection_head.h"

#include "base/bytes.h"
#include "base/json/json_codec.h"
#include "query/collection.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/settings_member.h"

#define MAGIC "SHOALCH1"
#define MAGIC_LEN 8U
#define PREFIX_LEN (MAGIC_LEN + sizeof(uint32_t))

static const struct json_key shard_keys[] = {
    { JSON_FIELD_AS("key", struct head_shard, key, catalog_key_type), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD("slots_end", struct head_shard, slots_end), .max = COLLECTION_SLOTS },
    { JSON_FIELD("bytes", struct head_shard, head.len), .required = true },
};
static const struct json_type shard_type = { JSON_OBJECT_TYPE(struct head_shard, shard_keys) };

/* The settings and the schema have codecs of their own. */
static const struct json_key head_keys[] = {
    { JSON_FIELD("name", struct collection_head, name), .required = true },
    { JSON_FIELD("keyed", struct collection_head, keyed) },
    { JSON_FIELD("taken_us", struct collection_head, taken_us) },
    { JSON_FIELD("cluster", struct collection_head, cluster) },
    { JSON_FIELD_LIST("shards", struct collection_head, shards, shards_len, shard_type),
      .required = true, .min = 1, .max = COLLECTION_SHARDS_MAX },
};
static const struct json_type head_type = { JSON_OBJECT_TYPE(struct collection_head, head_keys) };

enum shoal_err collection_head_encode(const struct collection_head *h, struct buf *out)
{
    SCOPED(buf_release) struct buf json = buf_make(COLLECTION_HEAD_ARENA_MAX);
    struct json_writer w;
    char len[sizeof(uint32_t)];
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_type_write_members(&w, &head_type, h);
    json_member_raw(&w, "settings", h->settings);
    json_key(&w, "schema");
    schema_print(&w, &h->schema);
    json_end_object(&w);
    TRY(json.failed);
    bytes_put_le32(len, (uint32_t)json.len);
    TRY(buf_append(out, MAGIC, MAGIC_LEN));
    TRY(buf_append(out, len, sizeof(len)));
    TRY(buf_append_slice(out, buf_slice(&json)));
    for (size_t i = 0; i < h->shards_len; i++) {
        TRY(buf_append_slice(out, h->shards[i].head));
    }
    return SHOAL_OK;
}

static enum shoal_err read_json(struct slice json, struct arena *arena, struct collection_head *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf settings = buf_make(CATALOG_COMMAND_MAX);
    struct json_value schema;
    TRY(json_parse(json, &doc, NULL));
    TRY(json_decode(&head_type, json_root(doc), arena, out, NULL));
    if (catalog_check_name(out->name, NULL) != SHOAL_OK ||
        !json_get(json_root(doc), "schema", &schema) || !schema_parse(schema, &out->schema)) {
        return SHOAL_ECORRUPT;
    }
    out->name.data = arena_strndup(arena, out->name.data, out->name.len);
    TRY_ALLOC(out->name.data);
    TRY(settings_member_get(json_root(doc), &settings, NULL));
    return buf_keep(&settings, arena, &out->settings);
}

/* Gives each shard its part of `heads`. */
static bool take_shards(struct slice heads, struct collection_head *h)
{
    struct catalog_shard shards[COLLECTION_SHARDS_MAX];
    if (h->shards_len == 0 || h->shards_len > COLLECTION_SHARDS_MAX) {
        return false;
    }
    for (size_t i = 0; i < h->shards_len; i++) {
        struct head_shard *s = &h->shards[i];
        if (s->head.len > heads.len) {
            return false;
        }
        s->head.data = heads.data;
        heads = slice_make(heads.data + s->head.len, heads.len - s->head.len);
        shards[i] = (struct catalog_shard){ .key = s->key, .slots_end = s->slots_end };
    }
    return heads.len == 0 && catalog_keys_fit(shards, h->shards_len, h->keyed) &&
           catalog_slots_fit(shards, h->shards_len);
}

static enum shoal_err refuse_damaged(struct errbuf *why)
{
    return err_set(why, SHOAL_ECORRUPT, "the head of the collection is damaged");
}

enum shoal_err collection_head_decode(struct slice bytes, struct arena *arena,
                                      struct collection_head *out, struct errbuf *why)
{
    *out = (struct collection_head){ .shards = NULL };
    if (bytes.len < PREFIX_LEN || memcmp(bytes.data, MAGIC, MAGIC_LEN - 1) != 0) {
        return refuse_damaged(why);
    }
    if (memcmp(bytes.data, MAGIC, MAGIC_LEN) != 0) {
        return err_set(why, SHOAL_EUNSUPPORTED, "a later version has sealed the collection");
    }
    const size_t json_len = bytes_get_le32(bytes.data + MAGIC_LEN);
    if (json_len > bytes.len - PREFIX_LEN || json_len > COLLECTION_HEAD_ARENA_MAX) {
        return refuse_damaged(why);
    }
    const enum shoal_err rc = read_json(slice_make(bytes.data + PREFIX_LEN, json_len), arena, out);
    if (rc == SHOAL_ENOMEM) {
        return rc;
    }
    const size_t heads_at = PREFIX_LEN + json_len;
    return rc == SHOAL_OK &&
                   take_shards(slice_make(bytes.data + heads_at, bytes.len - heads_at), out)
               ? SHOAL_OK
               : refuse_damaged(why);
}
