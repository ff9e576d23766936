/* Recall sampler: measures the recall of users' own searches.
 *
 *     a search was answered by an index -> now and then it is kept, with the scores that it found
 *     a job of the builders' pool       -> repeats the search by a scan, and compares
 *
 * The result is recall@10 for what users really search, filters included: found / sampled. A search
 * whose effort follows the live recall is also tried at the levels of effort_feedback.h, from the
 * lowest to the first that misses nothing. These trials are compared with the same scan.
 *
 * One search is kept at a time, at most one in a second, and so few that their scans take 2 % of a
 * core. Scans of rows on the disk slow searches down, and get a tenth of that.
 *
 * The scan sees the rows of a later time. Points that were written or deleted in between are left
 * out of both answers, and the others are compared. So a sample that waits holds no rows in memory.
 *
 * The job runs in the pool of the builders, whose threads have low priority. When the pool is busy
 * the sample waits, and when the queue is full it is dropped.
 *
 * Threads: any. The host is called on a thread of the pool, without a lock. */
#ifndef SHOAL_SHARD_RECALL_SAMPLER_H
#define SHOAL_SHARD_RECALL_SAMPLER_H

#include "base/clock.h"
#include "base/pool.h"
#include "base/thread.h"
#include "shard/effort_feedback.h"
#include "shard/shard.h"

#include <stdatomic.h>

struct recall_truth {
    struct shard_hit hits[EFFORT_K_MAX];
    size_t len;
    uint64_t applied; /* The scan saw no write after this log index. */
    bool on_disk;     /* The rows did not fit in memory. */
};

/* What the sampler needs of its shard. */
struct recall_host {
    /* Answers the query by comparing all rows. *out is zero before. */
    enum shoal_err (*scan)(void *arg, const struct shard_query *q, struct recall_truth *out);
    /* The search has found `found` of the true neighbours. */
    void (*count)(void *arg, uint64_t neighbours, uint64_t found);
    /* The next three are for a search that gives feedback. This one returns the sample's number. */
    uint32_t (*begin_trials)(void *arg);
    /* Answers the query with this factor on the effort of its class. `hits` has room for k. */
    enum shoal_err (*try_effort)(void *arg, const struct shard_query *q, enum effort_class of,
                                 float factor, struct shard_hit *hits, size_t *n_out);
    void (*feed_back)(void *arg, const struct effort_sample *sample);
    void *arg;
};

/* Embedded in its shard. */
struct recall_sampler {
    const struct clock *clock;
    struct pool *pool;
    struct recall_host host;
    _Atomic uint64_t next_ns; /* the next search is kept after this */
    struct mutex lock;
    /* Guarded by `lock`. */
    bool active; /* a search is kept or being compared */
    bool stopping;
    struct cond idle;
};

/* Clock and pool outlive the sampler. */
void recall_sampler_init(struct recall_sampler *r, const struct clock *clock, struct pool *pool,
                         const struct recall_host *host);
/* After recall_sampler_stop. */
void recall_sampler_release(struct recall_sampler *r);

/* A search and its answer. */
struct recall_answer {
    const struct shard_query *q; /* borrowed for the call, as are the hits */
    size_t vector_bytes;
    enum distance distance; /* of the scores */
    const struct shard_hit *hits;
    size_t len;
    uint32_t depth_max;      /* No more hits than these are compared; 0: no such limit. */
    uint64_t applied;        /* log index of the generation that was searched */
    bool gives_feedback;     /* then q->k is at most EFFORT_K_MAX */
    struct effort_kind kind; /* for the feedback, as is the next */
    float hardness;
};
/* Called after each search that an index answered. Keeps it or not. */
void recall_sampler_offer(struct recall_sampler *r, const struct recall_answer *answer);
/* Waits until the kept search, if any, was compared. */
void recall_sampler_wait(struct recall_sampler *r);
/* Keeps no more searches, and waits. Twice is fine. */
void recall_sampler_stop(struct recall_sampler *r);

#endif
