#include "server/collection/collection_keys.h"

#include "server/catalog/catalog_command.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings.h"

/* How many shards the collection wants for each key. */
static enum shoal_err read_shards(const struct catalog_collection *c, size_t *out,
                                  struct errbuf *why)
{
    struct arena arena;
    struct collection_settings s;
    arena_init(&arena, SETTINGS_ARENA_MAX);
    const enum shoal_err rc = settings_parse(slice_from_str(c->settings), &arena, &s, why);
    *out = s.shards == 0 ? 1 : (size_t)s.shards;
    arena_release(&arena);
    return rc;
}

/* The command that adds the key, or drops it. */
static enum shoal_err print_command(const struct catalog_map *m, const struct catalog_key *key,
                                    bool add, struct buf *command, struct errbuf *why)
{
    const struct catalog_collection *c = catalog_map_resolve(m, key->collection);
    struct catalog_key k = *key;
    if (c == NULL) {
        return refuse_no_collection(why, key->collection);
    }
    k.collection = slice_from_str(c->name);
    if (!add) {
        return catalog_command_drop_key(command, k.collection, k.key);
    }
    const enum shoal_err rc = k.shards_len == 0 ? read_shards(c, &k.shards_len, why) : SHOAL_OK;
    return rc == SHOAL_OK ? catalog_command_add_key(command, &k) : rc;
}

static enum shoal_err change(struct directory *d, const struct catalog_key *key, bool add,
                             uint64_t deadline_ns, struct errbuf *why)
{
    struct buf command;
    uint64_t value = 0;
    buf_init(&command, CATALOG_COMMAND_MAX);
    struct catalog_map *m = directory_map(d);
    enum shoal_err rc = print_command(m, key, add, &command, why);
    catalog_map_unref(m);
    if (rc == SHOAL_OK) {
        rc = directory_propose(d, buf_slice(&command), deadline_ns, &value, why);
    }
    buf_release(&command);
    return rc;
}

enum shoal_err collection_add_key(struct directory *d, const struct catalog_key *key,
                                  uint64_t deadline_ns, struct errbuf *why)
{
    return change(d, key, true, deadline_ns, why);
}

enum shoal_err collection_drop_key(struct directory *d, const struct catalog_key *key,
                                   uint64_t deadline_ns, struct errbuf *why)
{
    return change(d, key, false, deadline_ns, why);
}

/* --- payload indexes -------------------------------------------------------------------------- */

enum shoal_err collection_index_payload(const struct shard_field *field, struct arena *arena,
                                        const struct slice **out)
{
    struct buf text;
    struct json_writer w;
    struct slice *payload = arena_alloc(arena, sizeof(*payload));
    *out = payload;
    if (payload == NULL) {
        return SHOAL_ENOMEM;
    }
    buf_init(&text, arena->max);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_string(&w, "field_name", field->name);
    json_member_raw(&w, "field_schema", field->schema);
    json_end_object(&w);
    return buf_keep(&text, arena, payload) == SHOAL_OK ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err make_index(const struct collection *c, const struct query_context *ctx,
                                 const struct shard_field *field, struct errbuf *why)
{
    struct query_written written;
    struct op op = { .kind = OP_CREATE_INDEX };
    const enum shoal_err rc = collection_index_payload(field, ctx->arena, &op.payloads);
    return rc == SHOAL_OK ? query_write(c, ctx, &op, SHARD_VISIBLE, &written, why) : rc;
}

enum shoal_err collection_index_key(const struct collection *c, const struct query_context *ctx,
                                    struct slice key, struct errbuf *why)
{
    const struct collection_keys keys = { .list = &key, .len = 1 };
    const struct collection *part = NULL;
    const enum shoal_err rc = collection_choose(c, &keys, ctx->arena, &part, why);
    return rc == SHOAL_OK ? collection_index_all(c, part, ctx, why) : rc;
}

enum shoal_err collection_index_all(const struct collection *c, const struct collection *part,
                                    const struct query_context *ctx, struct errbuf *why)
{
    struct query_info info;
    enum shoal_err rc = query_info(c, ctx, &info, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < info.fields_len; i++) {
        rc = make_index(part, ctx, &info.fields[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}
