/* Sleep: a collection gives up its shards, and lives on as a snapshot in a store.
 *
 *     AWAKE --close--> CLOSING --sleep--> ASLEEP --install--> WAKING --> AWAKE
 *       ^-----reopen------'
 *
 * "close" and "reopen" each draw a turn from the ids of shards, and every shard follows the last
 * turn (server/node/node_sleep.h). A closed shard takes no writes, so its snapshot has all that was
 * acknowledged. "sleep" holds only if nothing has changed the collection since "close". Whoever
 * wants to write meanwhile sends "reopen", which also mends what a dead process has begun.
 *
 * Waking is a restore. Its shards begin with one replica, so the collection is WAKING until a
 * majority of the replicas exists. Until then writes wait, and the snapshot is kept.
 *
 * "adopt" makes a collection that is ASLEEP from the start, of a snapshot that the store has.
 *
 * The map lists each snapshot that no collection needs any more, until "forget" says that it was
 * removed from the store.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_CATALOG_SLEEP_H
#define SHOAL_SERVER_CATALOG_CATALOG_SLEEP_H

#include "server/catalog/catalog.h"

/* No collection begins to sleep while so many snapshots wait to be removed. */
#define CATALOG_DISCARDED_MAX 10000u

/* Both are refused with SHOAL_ECONFLICT unless the collection has this revision. The value of
 * "close" is the new revision. "sleep" names a sealed copy, and needs CLUSTER_0_7. */
enum shoal_err catalog_command_close(struct buf *out, struct slice name, uint64_t revision,
                                     uint64_t object);
enum shoal_err catalog_command_sleep(struct buf *out, struct slice name, uint64_t revision,
                                     uint64_t points, const char *sha256);
/* It is refused with SHOAL_ECONFLICT unless the collection is closing for this object. */
enum shoal_err catalog_command_reopen(struct buf *out, struct slice name, uint64_t object);
enum shoal_err catalog_command_forget(struct buf *out, uint64_t object);
/* `text` is that of the collection which fell asleep, and `sleep` has the object, the points and
 * the sum. It is refused with SHOAL_EEXISTS if the name is taken. */
enum shoal_err catalog_command_adopt(struct buf *out, struct slice text,
                                     const struct catalog_sleep *sleep);

/* The rest is private to the catalog. */

catalog_apply_fn catalog_sleep_close;
catalog_apply_fn catalog_sleep_apply;
catalog_apply_fn catalog_sleep_reopen;
catalog_apply_fn catalog_sleep_forget;
catalog_apply_fn catalog_sleep_adopt;
/* Lists the object for removal, unless it is 0. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_sleep_discard(struct catalog_map *m, uint64_t object);
/* Takes the object off that list. */
void catalog_sleep_undiscard(struct catalog_map *m, uint64_t object);
/* Follows the install of a collection in the place of one that was in the state `was`. */
SHOAL_MUST_CHECK enum shoal_err catalog_sleep_replace(struct catalog_map *m, struct slice name,
                                                      const struct catalog_sleep *was);
/* Ends the waking of the collections that have their replicas. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err catalog_sleep_settle(struct catalog_map *m);

static inline bool catalog_sleep_has_begun(const struct catalog_sleep *s)
{
    return s->state != CATALOG_AWAKE || s->turn != 0;
}

#endif
