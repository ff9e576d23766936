/* Coverage: which shards of a collection an answer speaks for. A shard that failed in any step of
 * several is missing, and is missing once, however often it failed.
 *
 * Threads: a coverage is a plain value. The threads of a request share its missing shards. */
#ifndef SHOAL_QUERY_COVERAGE_H
#define SHOAL_QUERY_COVERAGE_H

#include "base/json/json_type.h"
#include "query/collection.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Of the missing shards so many are named. */
#define COVERAGE_NAMED_MAX 8

struct query_coverage {
    uint32_t asked; /* all shards of the collection; 0: nothing was begun */
    uint32_t answered;
    uint32_t missing[COVERAGE_NAMED_MAX]; /* the numbers of the others */
    size_t missing_len;
    uint64_t lost[COLLECTION_SHARDS_MAX / 64]; /* the same, a bit each by place; query/'s own */
};

/* The shards that have failed in any read of one request. Zeroed, it is empty. */
struct missing_shards {
    _Atomic uint64_t ids[COLLECTION_SHARDS_MAX]; /* The first 0 ends them. */
};

void missing_shards_add(struct missing_shards *m, uint64_t id);
/* Returns the coverage of a request that has read the collection. NULL: no shard is missing. */
struct query_coverage coverage_of(const struct collection *c, const struct missing_shards *m);

static inline bool coverage_is_partial(const struct query_coverage *c)
{
    return c->answered < c->asked;
}

void coverage_begin(struct query_coverage *c, const struct collection *of);
void coverage_lose(struct query_coverage *c, size_t shard);
void coverage_join(struct query_coverage *c, const struct query_coverage *other);
void coverage_end(struct query_coverage *c, const struct collection *of); /* names the missing */
extern const struct json_type coverage_type;

#endif
