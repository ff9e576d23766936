/* Groups: the best hits of a plan, gathered by the values of a field: the best chapters of the best
 * books. A point with several values is in several groups; one without any is in none. What is
 * neither a text nor an integer names no group, nor does a point that has such a value beside
 * others.
 *
 * How it goes. For a plan with one ranking, each shard takes its next best rows as long as these
 * add to its best groups (shard/search/pass.h). If that leaves groups missing or short, the plan is
 * asked again, without the points that are known and the groups that are full, and then for the
 * groups that are best and lack hits. The rounds are bounded: a group may come with fewer hits than
 * there are, as the servers have it that clients know this from.
 *
 * Threads: as query/query.h. */
#ifndef SHOAL_QUERY_GROUPS_H
#define SHOAL_QUERY_GROUPS_H

#include "query/query.h"

struct query_groups {
    struct query_plan plan; /* of the hits; its root's limit is that of the groups; no offset */
    struct slice key;       /* a path */
    uint32_t size;          /* hits of one group: 1.. */
    /* Where points are looked up whose ids are the groups' values; NULL: nowhere. */
    const struct collection *lookup;
    struct shard_fetch lookup_what;
};

struct query_group {
    struct scalar id;                 /* TEXT or INTEGER */
    const struct query_hit **hits;    /* best first */
    size_t len;                       /* 1.. */
    const struct shard_record *found; /* by the lookup; NULL: there is none */
};

struct query_grouped {
    struct query_group *groups; /* by their best hits */
    size_t len;
    struct query_coverage coverage;
};

/* Results live in the context's arena. Errors as query_run. */
SHOAL_MUST_CHECK enum shoal_err query_group(const struct collection *c,
                                            const struct query_context *ctx,
                                            const struct query_groups *q, struct query_grouped *out,
                                            struct errbuf *why);

#endif
