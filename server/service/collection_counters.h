/* Collection counters: how many requests each collection had, by operation and status, and how long
 * they took. Only requests count that found their collection, so that names which clients make up
 * cost nothing.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_SERVICE_COLLECTION_COUNTERS_H
#define SHOAL_SERVER_SERVICE_COLLECTION_COUNTERS_H

#include "base/err.h"
#include "server/service/operation.h"

#include <stdbool.h>
#include <stdint.h>

/* All collections together have at most so many counts. Then requests that would need another one
 * are not counted until some are dropped. */
#define COLLECTION_COUNTERS_MAX 8192u

struct collection_counters;

struct collection_count {
    const char *collection;
    const struct operation *operation;
    unsigned status;
    uint64_t count; /* 1.. */
    uint64_t total_us;
};

SHOAL_MUST_CHECK enum shoal_err collection_counters_new(struct collection_counters **out);
void collection_counters_free(struct collection_counters *t); /* NULL is fine */

/* Counts one request. Without memory it is not counted. */
void collection_counters_add(struct collection_counters *t, const char *collection,
                             const struct operation *operation, unsigned status, uint64_t took_ns);
/* Calls `each` for all, in no order, under a lock that requests wait for. Those for which it
 * returns false are dropped. */
typedef bool collection_count_fn(void *arg, const struct collection_count *counted);
void collection_counters_each(struct collection_counters *t, collection_count_fn *each, void *arg);

#endif
