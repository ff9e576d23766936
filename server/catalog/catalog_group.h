/* The catalog's own group: which processes have a copy of the catalog, as the map has it.
 *
 * A cluster begins with one copy, in the process that was started without others, and the map says
 * nothing of it. When there are three processes, their catalogs become a raft group, and the map
 * names its members like the replicas of a shard: some come, some leave, and are settled when the
 * group has got there. Who is to have a copy is decided in catalog_keeper.h.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_CATALOG_GROUP_H
#define SHOAL_SERVER_CATALOG_GROUP_H

#include "base/json/json_type.h"
#include "server/catalog/catalog.h"

/* Of the process that began with the catalog. */
#define CATALOG_FIRST_MEMBER 1u
/* The epoch jumps by so much when the catalog begins anew (catalog_recovery.h). */
#define CATALOG_EPOCH_JUMP (UINT64_C(1) << 32)

/* Returns the id of the cluster that the data directory with this identity begins. The cluster
 * keeps it for life, also when that process is gone. */
uint64_t catalog_cluster_id(const char *identity);

/* The copy of the process with this identity; NULL: it has none. */
const struct catalog_replica *catalog_group_seat(const struct catalog_map *m, const char *identity);
/* The process of a copy; NULL: it is no node any more. */
const char *catalog_group_identity(const struct catalog_map *m, const struct catalog_replica *seat);
const char *catalog_group_url(const struct catalog_map *m, const struct catalog_replica *seat);

enum catalog_news { CATALOG_NEWER, CATALOG_KNOWN, CATALOG_OLDER, CATALOG_FOREIGN };
/* Says what the map `is` means to a process of this cluster (0: of none yet) that has `was`. */
enum catalog_news catalog_news(uint64_t cluster, const struct catalog_map *was,
                               const struct catalog_map *is);
/* Says whether a process with the map `was` takes one of this epoch from any other process. */
bool catalog_is_worth_fetching(const struct catalog_map *was, uint64_t epoch);

/* Who votes in a group that is there already. Returns how many. */
size_t catalog_group_voters(const struct catalog_map *m, uint64_t voters[CATALOG_REPLICAS_MAX]);
/* As catalog_resign, to one of these members. */
void catalog_hand_over(struct catalog *c, const uint64_t *heirs, size_t len);

/* False: nobody is reached there from another machine, as by "any address". */
bool catalog_url_is_open(const char *url);

/* The group is to be this one, if it was not changed since `revision`: else SHOAL_ECONFLICT. */
enum shoal_err catalog_command_seats(struct buf *out, const struct catalog_group *group);

/* The catalog's own: */
catalog_apply_fn catalog_group_apply;
void catalog_group_release(struct catalog_group *g);
SHOAL_MUST_CHECK enum shoal_err catalog_group_copy(struct catalog_group *to,
                                                   const struct catalog_group *from);
extern const struct json_type catalog_group_type;
/* Checks what the type cannot, of a group that was read. */
bool catalog_group_is_sound(const struct catalog_group *g);

#endif
