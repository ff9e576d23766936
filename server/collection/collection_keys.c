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
