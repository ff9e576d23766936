#include "server/collection/collection_keys.h"

#include "base/log.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings.h"

#include <string.h>

/* Shards that are lost must not hold up the restore of another one for longer. */
#define OTHERS_WAIT_NS UINT64_C(10000000000)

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

static enum shoal_err write_index(const struct collection *c, const struct query_context *ctx,
                                  enum op_kind kind, const struct shard_field *field,
                                  struct errbuf *why)
{
    struct query_written written;
    struct op op = { .kind = kind };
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
        rc = write_index(part, ctx, OP_CREATE_INDEX, &info.fields[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Shows the shards of the group, which are counted in `shards`, as a collection that lives as long
 * as `c`. It is good only for requests that go to all shards. */
static void view_shards(const struct collection *c, struct collection_shard *shards,
                        struct collection_group *group, struct collection *view)
{
    memcpy(view, c, offsetof(struct collection, refs)); /* Other threads change the count. */
    atomic_init(&view->refs, 0);
    view->shards = shards;
    view->shards_len = group->len;
    view->groups = group;
    view->groups_len = 1;
    view->source = (struct collection_source){ .renew = NULL };
}

/* Writes an operation for each index of `of` that `besides` has not with the same definition. */
static enum shoal_err write_difference(const struct collection *c, const struct query_context *ctx,
                                       enum op_kind kind, const struct query_info *of,
                                       const struct query_info *besides, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < of->fields_len && rc == SHOAL_OK; i++) {
        const struct shard_field *f = &of->fields[i];
        bool is_there = false;
        for (size_t k = 0; k < besides->fields_len && !is_there; k++) {
            is_there = slice_equal(f->name, besides->fields[k].name) &&
                       slice_equal(f->schema, besides->fields[k].schema);
        }
        rc = is_there ? SHOAL_OK : write_index(c, ctx, kind, f, why);
    }
    return rc;
}

enum shoal_err collection_index_like_others(const struct collection *c, uint64_t shard,
                                            const struct query_context *ctx, struct errbuf *why)
{
    struct collection_shard shards[COLLECTION_SHARDS_MAX + 1]; /* That shard stands first. */
    struct collection_group groups[2] = { { .len = 0 }, { .len = 0 } };
    for (size_t i = 0; i < c->shards_len; i++) {
        const bool is_other = c->shards[i].id != shard;
        shards[is_other + groups[is_other].len++] = c->shards[i];
    }
    if (groups[0].len == 0 || groups[1].len == 0) {
        return err_set(why, SHOAL_ECONFLICT, "the collection has other shards by now");
    }
    struct collection own;
    struct collection others;
    view_shards(c, shards, &groups[0], &own);
    view_shards(c, shards + 1, &groups[1], &others);
    struct query_info has;
    struct query_info wanted;
    uint64_t points = 0;
    enum shoal_err rc = query_count(&own, ctx, NULL, &points, why); /* It waits for the shard. */
    rc = rc == SHOAL_OK ? query_info(&own, ctx, &has, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct query_context brief = *ctx;
    const uint64_t soon_ns = clock_mono_ns(ctx->clock) + OTHERS_WAIT_NS;
    brief.deadline_ns = soon_ns < ctx->deadline_ns ? soon_ns : ctx->deadline_ns;
    rc = query_info(&others, &brief, &wanted, why);
    if (rc == SHOAL_EUNAVAILABLE || (rc == SHOAL_ETIMEOUT && soon_ns < ctx->deadline_ns)) {
        log_warn("a shard keeps its payload indexes, since no other shard answers",
                 LOG_U64("shard", shard), LOG_ERR(rc, why));
        err_clear(why);
        return SHOAL_OK;
    }
    rc = rc == SHOAL_OK ? write_difference(&own, ctx, OP_DELETE_INDEX, &has, &wanted, why) : rc;
    return rc == SHOAL_OK ? write_difference(&own, ctx, OP_CREATE_INDEX, &wanted, &has, why) : rc;
}
