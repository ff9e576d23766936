/* Build budget: limits what all shards of a process use together to build segments: merges at a
 * time, memory, and disk space.
 *
 * A build takes its share before it starts. When others hold what it needs, its job is parked here,
 * and submitted again once something is given back. A build that exceeds the memory limit by itself
 * starts when no other one is running; plans are made so that this is rare (build_budget_rows_max).
 * No job is parked for disk space, which others may free at any time: the builder tries again
 * later.
 *
 * Long merges never take everything. Together they get seven eighths of the memory, and when they
 * hold all turns there is one more for a short merge. The last eighth is room for one short merge
 * and for sealing.
 *
 * Threads: any. Lock order: the caller's, then the budget's own, then a pool's. */
#ifndef SHOAL_SHARD_BUILD_BUDGET_H
#define SHOAL_SHARD_BUILD_BUDGET_H

#include "base/disk.h"
#include "base/err.h"
#include "base/pool.h"

#include <stdbool.h>
#include <stdint.h>

struct build_budget;

struct build_budget_config {
    unsigned merges_max;          /* long ones, and short ones; together one more. 0: no limit */
    uint64_t memory_bytes_max;    /* of all running builds; 0: no limit */
    uint64_t cache_bytes;         /* memory in which searches may find the files; 0: enough */
    uint64_t disk_bytes_max;      /* of the files of all shards, without the log; 0: no limit */
    uint64_t disk_free_bytes_min; /* that shards leave free on the file system */
};

/* What one build takes. */
struct build_cost {
    bool merge;
    bool is_long; /* of a merge */
    uint64_t memory_bytes;
};

SHOAL_MUST_CHECK enum shoal_err build_budget_new(const struct build_budget_config *config,
                                                 struct build_budget **out);
/* After all shares were given back and no job is parked. NULL is fine here and below: no limits. */
void build_budget_free(struct build_budget *b);

/* Takes the share of a build. SHOAL_EBUSY: `job` is parked and will be submitted to `pool`, and
 * `why` says what it waits for. */
SHOAL_MUST_CHECK enum shoal_err build_budget_take(struct build_budget *b,
                                                  const struct build_cost *cost, struct pool *pool,
                                                  struct pool_job *job, struct errbuf *why);
void build_budget_give(struct build_budget *b, const struct build_cost *cost);
/* Takes back a parked job, which will not be submitted. False when it is not parked. */
bool build_budget_unpark(struct build_budget *b, struct pool_job *job);

enum build_share {
    BUILD_SHARE_LONG,  /* of a long merge, which is the largest */
    BUILD_SHARE_SHORT, /* of a short merge */
    BUILD_SHARE_SEAL   /* what merges leave at this moment */
};
/* The most rows of one segment whose build stays within a share of the memory; `rows_min` or more.
 */
uint64_t build_budget_rows_max(struct build_budget *b, enum build_share share,
                               uint64_t bytes_per_row, uint64_t rows_min);

/* Reports that a shard's files have grown by so many bytes. */
void build_budget_count_disk(struct build_budget *b, int64_t bytes);
/* Adds to the bytes that are promised to the writes under way in all shards, and returns their sum.
 */
int64_t build_budget_count_promised(struct build_budget *b, int64_t bytes);
/* Whether the codes and sketches of all shards would crowd the cache if they were built for speed.
 */
bool build_budget_lacks_cache(struct build_budget *b);
/* How many bytes may still be written on the file system of `dir`; negative when a limit is
 * exceeded. SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err build_budget_disk_room(struct build_budget *b,
                                                       const struct disk *disk, const char *dir,
                                                       int64_t *out, struct errbuf *why);
/* Has the shards admit no writes that grow, for this reason, which is a static text. NULL ends
 * that. Builds go on. */
void build_budget_set_refusal(struct build_budget *b, const char *reason);
const char *build_budget_refusal(struct build_budget *b);
/* The disk space that merges may plan with for a large segment (shard/segment/segment.h). A new
 * budget has none. */
void build_budget_set_large_room(struct build_budget *b, uint64_t bytes);
uint64_t build_budget_large_room(struct build_budget *b);

#endif
