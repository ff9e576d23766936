/* Scrubber: reads stored files again and again, slowly, to find damage while there may still be a
 * good copy.
 *
 *     pick the segment that was checked longest ago, if that is `every_ms` or more
 *     read it piece by piece, at `bytes_per_s` or less (segment_scrub)
 *     report the result to the host, which stores the time, so that a restart does not begin anew
 *
 * Every read of a value in state.mdb compares its checksum. But the pages of the tree that lead to
 * values have no checksums, and a damaged one can hide a value. So all pages of state.mdb are
 * checked (store_doubt.h): first soon after the shard was opened, and then as often as a segment.
 * This check runs in one piece, because it holds a transaction that keeps freed pages from being
 * used again. It takes long, so it waits for a turn among the merges (build_budget.h).
 *
 * Each step is a job of the builders' pool, submitted for the time when it is due.
 *
 * Threads: scrubber_step runs on one thread at a time, the rest on any. The host is called without
 * a lock. */
#ifndef SHOAL_SHARD_SCRUBBER_H
#define SHOAL_SHARD_SCRUBBER_H

#include "base/clock.h"
#include "base/metrics.h"
#include "base/pool.h"
#include "base/thread.h"
#include "shard/segment/generation.h"
#include "shard/upkeep/build_budget.h"

struct scrubber_limits {
    uint64_t bytes_per_s; /* 1.. */
    uint64_t every_ms;    /* between two checks of the same segment */
};

/* What the scrubber needs of its shard. */
struct scrubber_host {
    /* The current generation, with a reference for the caller. */
    struct generation *(*look)(void *arg);
    /* All bytes of a segment were compared with their checksums. rc: whether rows, ids and vectors
     * are intact. newly_spoilt: an index or codes are damaged, and were not before. */
    void (*checked)(void *arg, struct segment *segment, bool newly_spoilt, enum shoal_err rc,
                    const struct errbuf *why);
    /* Checks all pages of state.mdb. */
    void (*check_state)(void *arg);
    /* Reads some attachments or word segments if they are due, and returns their bytes, or 0 once
     * all are read. It may be NULL. */
    size_t (*check_files)(void *arg, uint64_t every_ms);
    void *arg;
};

struct scrubber_config {
    struct scrubber_limits limits;
    const struct clock *clock;
    struct pool *pool;             /* has the same clock */
    struct build_budget *budget;   /* NULL: no limits */
    struct metric_counter *bytes;  /* read so far; may be NULL, as may `complete` */
    struct metric_gauge *complete; /* Unix time of the oldest check, when all segments are intact */
    struct scrubber_host host;
};

/* Embedded in its shard; zeroed until it is started. */
struct scrubber {
    struct scrubber_config config;
    struct pool_job job;
    /* Used by scrubber_step alone. */
    struct segment_scrub *reading; /* the segment that is being read, or NULL */
    bool spoilt_before;            /* it was spoilt when reading began */
    uint64_t state_due_ms;         /* when state.mdb is checked next; wall time */
    /* Guarded by `lock`. */
    struct mutex lock;
    struct cond idle;
    bool active; /* the job is queued, parked or running */
    bool stopping;
};

/* The first step runs a second later. SHOAL_EBUSY, SHOAL_ENOMEM: the pool refused the job. */
SHOAL_MUST_CHECK enum shoal_err scrubber_start(struct scrubber *b,
                                               const struct scrubber_config *config,
                                               struct errbuf *why);
/* Waits until the running step has ended. Twice is fine, and without scrubber_start as well. */
void scrubber_stop(struct scrubber *b);

/* Reads the next piece if one is due, and returns when the next step is due (monotonic time). */
uint64_t scrubber_step(struct scrubber *b);

#endif
