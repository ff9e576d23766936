#include "server/collection/collection_keys.h"

#include "server/catalog/catalog_command.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings.h"

/* The command that adds the key, or drops it. */
static enum shoal_err print_command(struct directory *d, struct catalog_key k, bool add,
                                    struct buf *command, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    const struct catalog_collection *c = catalog_map_resolve(m, k.collection);
    if (c == NULL) {
        return refuse_no_collection(why, k.collection);
    }
    k.collection = slice_from_str(c->name);
    if (!add) {
        return catalog_command_drop_key(command, k.collection, k.key);
    }
    if (k.shards_len == 0) { /* as many as the collection wants for each key */
        SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
        struct collection_settings s;
        TRY(settings_parse(slice_from_str(c->settings), &arena, &s, why));
        k.shards_len = s.shards == 0 ? 1 : (size_t)s.shards;
    }
    return catalog_command_add_key(command, &k);
}

enum shoal_err collection_change_key(struct directory *d, const struct catalog_key *key, bool add,
                                     uint64_t deadline_ns, struct errbuf *why)
{
    SCOPED(buf_release) struct buf command = buf_make(CATALOG_COMMAND_MAX);
    uint64_t value = 0;
    TRY(print_command(d, *key, add, &command, why));
    return directory_propose(d, buf_slice(&command), deadline_ns, &value, why);
}
