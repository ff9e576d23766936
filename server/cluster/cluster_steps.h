/* Steps: the moves of replicas and the splits of shards, by the names that operators know. The
 * catalog has them by ids.
 *
 * Threads: as cluster_view.h. Lists lie in the arena; functions fail only with SHOAL_ENOMEM. */
#ifndef SHOAL_SERVER_CLUSTER_CLUSTER_STEPS_H
#define SHOAL_SERVER_CLUSTER_CLUSTER_STEPS_H

#include "server/cluster/cluster_view.h"

struct cluster_step {
    const char *collection;
    size_t shard;
    const char *from; /* NULL: a copy is made, and none goes */
    const char *to;   /* NULL: a copy goes, and none is made */
    uint64_t bytes;
};

struct cluster_steps {
    struct cluster_step *list;
    size_t len;
};

/* Names the steps. One whose shard is gone is left out. */
SHOAL_MUST_CHECK enum shoal_err cluster_steps_name(const struct cluster_view *v,
                                                   const struct catalog_step *steps, size_t len,
                                                   struct arena *arena, struct cluster_steps *out);
/* Lists the steps that are under way. */
SHOAL_MUST_CHECK enum shoal_err cluster_steps_moving(const struct cluster_view *v,
                                                     struct arena *arena,
                                                     struct cluster_steps *out);

enum cluster_split_state {
    CLUSTER_SPLIT_ADVISED, /* Nobody has asked for it. */
    CLUSTER_SPLIT_PLANNED,
    CLUSTER_SPLIT_COPYING
};

struct cluster_split {
    const char *collection;
    size_t shard;
    size_t parts;
    uint64_t bytes;
    enum cluster_split_state state;
};

struct cluster_splits {
    struct cluster_split *list;
    size_t len;
};

/* Describes a split that was asked for. It takes places in the map. */
struct cluster_split cluster_split_of(const struct cluster_view *v, size_t collection, size_t shard,
                                      size_t parts);
/* Lists the splits that were asked for and have not ended. */
SHOAL_MUST_CHECK enum shoal_err cluster_splits_open(const struct cluster_view *v,
                                                    struct arena *arena,
                                                    struct cluster_splits *out);

#endif
