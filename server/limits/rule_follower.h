/* Rule follower: tells this process's limiter and owner of each change of limits in the catalog, so
 * that shares return and usage moves to the new rules without waiting for a request
 * (limit/rule_change.h).
 *
 * Threads: a job runs for each new map. */
#ifndef SHOAL_SERVER_LIMITS_RULE_FOLLOWER_H
#define SHOAL_SERVER_LIMITS_RULE_FOLLOWER_H

#include "base/job.h"
#include "server/limits/usage.h"

struct catalog_tenant;

struct rule_follower {
    const struct usage_sources *sources;
    struct catalog_map *followed; /* The job alone uses it. */
    struct job job;
};

/* `f` is zeroed, and `sources` outlives it. The errors are those of job_start. */
SHOAL_MUST_CHECK enum shoal_err rule_follower_start(struct rule_follower *f,
                                                    const struct usage_sources *sources,
                                                    struct errbuf *why);
/* Waits for the job. A follower that is zeroed, or has failed to start, is fine. */
void rule_follower_stop(struct rule_follower *f);

/* Tells the limiter of the rules that the tenant has in the map of that epoch. Any thread may call
 * this before the job does. */
void rule_follower_tell(const struct usage_sources *sources, const struct catalog_tenant *tenant,
                        uint64_t epoch);
/* As rule_follower_tell, for a tenant that the map of that epoch no longer has. */
void rule_follower_tell_deleted(const struct usage_sources *sources, struct slice tenant,
                                uint64_t epoch);
/* Waits until this process has returned what it had borrowed under the tenant's earlier rules, but
 * at most a second. After that the shares return by themselves. */
void rule_follower_await(const struct usage_sources *sources, struct slice tenant);

#endif
