/* Collection tallies: how many requests each collection had, by route and status, and how long they
 * took. Only requests count that found their collection, so that names which clients make up cost
 * nothing.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_SERVICE_COLLECTION_TALLIES_H
#define SHOAL_SERVER_SERVICE_COLLECTION_TALLIES_H

#include "base/err.h"
#include "server/service/operation.h"

#include <stdbool.h>
#include <stdint.h>

/* Of all collections. When there are so many, requests that would need another one are not counted
 * until some are dropped. */
#define COLLECTION_TALLIES_MAX 8192u

struct collection_tallies;

struct collection_tally {
    const char *collection;
    const struct operation *route;
    unsigned status;
    uint64_t count; /* 1.. */
    uint64_t total_us;
};

SHOAL_MUST_CHECK enum shoal_err collection_tallies_new(struct collection_tallies **out);
void collection_tallies_free(struct collection_tallies *t); /* NULL is fine */

/* One request. Without memory it is not counted. */
void collection_tallies_add(struct collection_tallies *t, const char *collection,
                            const struct operation *route, unsigned status, uint64_t took_ns);
/* Calls `each` for all, in no order, under a lock that requests wait for. Those for which it
 * returns false are dropped. */
typedef bool collection_tally_fn(void *arg, const struct collection_tally *tally);
void collection_tallies_each(struct collection_tallies *t, collection_tally_fn *each, void *arg);

#endif
