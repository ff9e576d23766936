/* Builder: seals growing rows into segments and merges segments, in the background.
 *
 *     builder_wake submits a job to the pool
 *         -> the job makes a plan over the current generation (build_plan.h)
 *         -> takes memory and a turn from the budget (build_budget.h)
 *         -> calls host.build, which builds one segment
 *         -> submits itself again while there is work
 *
 * Three lanes. Every search compares all growing rows and visits every segment, so neither sealing
 * nor small merges may wait for a merge that takes minutes. One lane seals and one merges. While
 * that one has a long merge, running or parked, the third makes short merges of the segments behind
 * it. The pool has two threads more than long merges may use. A job builds one segment and then
 * goes to the end of the pool's queue, so that shards take turns. A lane has one job at most, so
 * only the one sealing moves growing_begin. A merging lane claims the rows of its plan, and the
 * other one plans around them.
 *
 * Tidying. A merge that only makes searches faster would slow a load down, and be outdated at once.
 * So while rows pour in it is put off, a second at a time, unless the shard is searched and small.
 * A long one is always put off until the load has rested for three seconds.
 *
 * Deferring. Once a load has lasted some sealings without a search, indexing is put off in the same
 * way. A search ends that, and so does a bound on the bytes that the first one has to scan.
 *
 * Failures. A failed build is tried again after a second, then two, and so on up to a minute. After
 * a merge has met damaged bytes, sealing goes on but merging stops.
 *
 * A full disk. Deleted points free their room only when their segment is written again, which takes
 * room itself. So after a build has found the disk full, segments with dead rows come first, one at
 * a time, beginning with the one that has the fewest living rows. A delete that adds such work
 * shortens the wait for the next try.
 *
 * Waiting. A job for which there is no memory or turn is parked in the budget, which submits it
 * again. A job for which the disk has no room is tried again like a failure. builder_report gives
 * the reason.
 *
 * Threads: any. The host is called on a thread of the pool or of the builder's caller, without the
 * builder's lock. Lock order: the builder's, then the budget's, then the pool's. */
#ifndef SHOAL_SHARD_BUILDER_H
#define SHOAL_SHARD_BUILDER_H

#include "base/clock.h"
#include "base/pool.h"
#include "base/thread.h"
#include "shard/upkeep/build_budget.h"
#include "shard/upkeep/build_plan.h"

#include <stdatomic.h>

enum { BUILDER_SEALS, BUILDER_MERGES, BUILDER_BEHIND, BUILDER_LANES_LEN };

/* What the builder needs of its shard. */
struct builder_host {
    /* The current generation, with a reference for the caller, and the options in force. */
    struct generation *(*look)(void *arg, struct shard_options *options);
    /* Carries out a plan that was made over `from`. SHOAL_ECANCELED, SHOAL_EFULL, SHOAL_ECORRUPT,
     * SHOAL_EIO, SHOAL_ENOMEM. */
    enum shoal_err (*build)(void *arg, const struct generation *from, const struct build_plan *plan,
                            const struct shard_options *options, struct errbuf *why);
    /* Removes the postings of removed payload indexes, and tidies the files of attachments. */
    void (*trim)(void *arg);
    /* A job of a lane has ended with this result, which builder_report shows already. */
    void (*ended)(void *arg, int lane, enum shoal_err rc, const struct errbuf *why);
    void *arg;
};

struct builder_config {
    uint64_t shard; /* id, for the log */
    const struct clock *clock;
    struct pool *pool;    /* has the same clock, as has the next */
    struct pool *awaited; /* of ordinary priority: for builds that somebody waits for. A thread
                             cannot get its priority back. NULL: there is none */
    struct build_budget *budget; /* NULL: no limits */
    uint64_t deferred_bytes;     /* of segments whose indexing is put off, at most; 0: 384 MiB */
    struct builder_host host;
};

/* Sealing or merging. */
struct build_lane {
    struct builder *builder; /* immutable, as is the next */
    int number;
    struct pool_job job;
    /* Guarded by the builder's lock. */
    struct pool *pool; /* that was given the job last */
    bool active;       /* the job is queued, parked or running */
    bool again;        /* woken while active: the job makes one more plan before it ends */
    bool building;     /* host.build is running */
    bool waits;        /* for memory, a turn, or room on the disk */
    bool puts_off;     /* a tidying, until due_ns */
    uint32_t failures; /* in a row */
    uint64_t due_ns;   /* the job does not run before */
    enum shoal_err rc; /* result of the last job, or why it waits */
    struct errbuf why;
    struct build_plan claim; /* what it builds, or the long merge with which it is parked */
    uint64_t applied;        /* of the generation that it builds from */
    /* Of the last build. Used by the job alone. */
    uint64_t rows;
    uint64_t next_row;       /* of the generation, when a tidying was last looked at */
    uint64_t pours_until_ns; /* that look found rows pouring in, and counts until then; 0: not */
    bool few;                /* it sealed few rows */
    bool frees;              /* its purpose was to free room on the disk */
    bool yields;             /* the disk was full, so builds that free room come first */
};

/* Embedded in its shard. Guarded by `lock`, but for the atomics and the config. */
struct builder {
    struct builder_config config;
    struct mutex lock;
    struct build_lane lanes[BUILDER_LANES_LEN];
    bool stopping;      /* no new jobs */
    uint32_t finishing; /* calls of builder_finish: everything is merged */
    uint64_t seal_to;   /* for these calls: growing rows below are sealed even if they are few */
    uint32_t erasing, erasing_awaited; /* calls of builder_erase */
    uint64_t erase_index;  /* No build starts from a generation before this log index. */
    uint64_t erase_below;  /* as in struct build_rules */
    struct errbuf unfit;   /* the damage that a merge has met: no more merges; empty: none */
    bool short_of_room;    /* a build found the disk full: builds that free room come first */
    bool freeing_failed;   /* the last merge was to drop dead rows, and the disk was too full */
    uint64_t freeing_rows; /* rows of the last merge */
    uint64_t next_segment; /* for builder_segment_id */
    uint64_t claims;       /* changes of the merging lanes' claims */
    uint64_t load_row;     /* rows below were sealed when loaded_ns was set */
    uint64_t loaded_ns;    /* until then the shard counts as being loaded */
    uint64_t unsearched_row, unsearched_ns; /* where the load began, or was last searched */
    uint64_t rounds;                        /* jobs of all lanes that have ended */
    enum shoal_err rc;                      /* result of the last of them */
    struct errbuf why;
    struct cond ended;            /* a job has ended */
    atomic_bool cancel;           /* running builds must end early */
    atomic_bool trim;             /* host.trim has work */
    _Atomic uint64_t searched_ns; /* until then the shard counts as being searched */
};

void builder_init(struct builder *b, const struct builder_config *config);
/* After builder_stop. */
void builder_release(struct builder *b);
/* Starts a job in each lane that has work and no active job. Called after each change of the
 * generation or of the options. */
void builder_wake(struct builder *b);
/* Segments were searched; whether that was so within the last second or two. Neither takes a lock.
 */
void builder_note_search(struct builder *b);
bool builder_is_searched(const struct builder *b);
/* Makes the next job call host.trim. Call builder_wake afterwards. */
void builder_want_trim(struct builder *b);
/* An unused id for a new segment, `least` or more. */
uint64_t builder_segment_id(struct builder *b, uint64_t least);
/* Starts no more jobs, and tells those that run to end early. Does not wait. Twice is fine. */
void builder_cancel(struct builder *b);
/* Cancels, and waits until all jobs have ended. Twice is fine. */
void builder_stop(struct builder *b);

/* Seals all rows below `seal_to`, merges, and returns when nothing is left to do or the deadline
 * (0: none) has passed. SHOAL_ETIMEOUT, SHOAL_EBUSY (the pool's queue is full), SHOAL_ECORRUPT (a
 * damaged segment cannot be merged), or the failure of a build. */
SHOAL_MUST_CHECK enum shoal_err builder_finish(struct builder *b, uint64_t seal_to,
                                               uint64_t deadline_ns, struct errbuf *why);

/* The work that a generation needs, and what becomes of it. */
struct builder_report {
    struct build_plan plans[BUILDER_LANES_LEN]; /* being built, or as they would be made now */
    bool building[BUILDER_LANES_LEN];           /* a segment is being built */
    bool goes_on;                               /* a job runs or is queued; else work waits */
    char trouble[256]; /* why work waits or is tried again; empty: neither */
};
/* `options` as host.look gives them. */
void builder_report(struct builder *b, const struct generation *g,
                    const struct shard_options *options, struct builder_report *out);

#endif
