/* Groups: which rows of a pass (pass.h) can be in the coordinator's groups, and when a shard has
 * found enough. The rules for keys are those of query/groups.h.
 *
 * A row is rejected if all its groups have enough better rows. A shard that has all points also
 * rejects the rows of groups that are worse than the best ones. Keys are known by their hashes.
 *
 * If the key has an index, the pass only finds the groups. The coordinator then fills them by a
 * filter, which is cheap wherever their rows lie.
 *
 * Threads: they belong to one step. */
#ifndef SHOAL_SHARD_SEARCH_GROUPS_H
#define SHOAL_SHARD_SEARCH_GROUPS_H

#include "base/hash_map.h"
#include "shard/shard_view.h"

/* The groups of the rows that one step has accepted. It does not move once it is begun. */
struct search_groups {
    const struct shard_groups *q;
    uint32_t enough; /* rows of each of the best groups */
    struct arena arena;
    struct json_path path;
    struct hash_map places;     /* in `counts`, by key */
    struct group_count *counts; /* by their best rows */
    size_t len, cap;
    uint32_t rows; /* that were judged */
    uint64_t held; /* rows of the best groups, up to enough of each */
};

/* `enough` stands for the query's, and becomes 1 if the key has an index. The caller ends the
 * groups whatever the result. SHOAL_EPARSE: the key is no path. */
SHOAL_MUST_CHECK enum shoal_err search__groups_begin(struct search_groups *g,
                                                     const struct shard_groups *q, uint32_t enough,
                                                     const struct state *state,
                                                     struct store_txn *txn, struct errbuf *why);
/* Takes the rows best first. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err search__groups_judge(struct search_groups *g, struct slice payload,
                                                     bool *is_accepted, struct errbuf *why);
void search__groups_end(struct search_groups *g); /* zeroed ones are fine */
SCOPE_VALUE(struct search_groups, search__groups_end);

static inline bool search__groups_are_full(const struct search_groups *g)
{
    return g->held == (uint64_t)g->q->limit * g->enough;
}

#endif
