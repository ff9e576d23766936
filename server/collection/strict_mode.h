/* Strict mode: what requests may ask of a collection at most, and how much of it in a minute, by
 * the collection's settings. A refusal says what was too much and what to do,
 * in the words that clients of the Qdrant API know.
 *
 * Rates are counted by the process that takes the requests, from a full minute on whenever the
 * collection's settings change. What a request costs, and which limit it is held to, is
 * strict_hold.h's.
 *
 * Threads: immutable, but for the counts, which take care of themselves. */
#ifndef SHOAL_SERVER_STRICT_MODE_H
#define SHOAL_SERVER_STRICT_MODE_H

#include "limit/limit.h"
#include "server/catalog/settings.h"
#include "shard/shard.h"

#include <stdbool.h>
#include <stdint.h>

enum strict_rate { STRICT_READS, STRICT_WRITES, STRICT_RATES_LEN };

struct strict_mode {
    uint64_t limits[STRICT_LIMITS_LEN]; /* STRICT_UNLIMITED: none */
    double oversampling_max;            /* INFINITY: none */
    bool allows_exact;
    bool allows_unindexed_reads, allows_unindexed_writes; /* by filters */
    bool needs_tenant;
    /* By space: vectors of a multivector, indices of a sparse one; 0: no bound. */
    uint64_t lengths_max[SPACES_MAX];
    uint32_t unindexed;                      /* dense spaces without a graph: a bit each */
    uint32_t untenanted;                     /* of these, those without graphs of tenants */
    struct limiter *rates[STRICT_RATES_LEN]; /* NULL: as often as you like */
};

/* *out is NULL when the settings do not switch it on, or are NULL. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err strict_mode_new(const struct limit_settings *settings,
                                                const struct schema *schema,
                                                const struct shard_options *options,
                                                struct strict_mode **out, struct errbuf *why);
void strict_mode_free(struct strict_mode *s); /* NULL is fine */
SCOPE_POINTER(struct strict_mode, strict_mode_free);

/* "Limit exceeded 9 > 5 for "<name>"", SHOAL_EINVAL, when the value is over the limit. */
SHOAL_MUST_CHECK enum shoal_err strict_mode_hold(const struct strict_mode *s,
                                                 enum strict_limit limit, uint64_t value,
                                                 const char *name, struct errbuf *why);
/* Takes a cost from the minute's. SHOAL_ELIMITED, with a retry time if it can ever pass. */
SHOAL_MUST_CHECK enum shoal_err strict_mode_take(const struct strict_mode *s, enum strict_rate rate,
                                                 uint64_t cost, uint64_t now_ns,
                                                 struct errbuf *why);

#endif
