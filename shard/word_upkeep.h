/* Word upkeep: the background work on a shard's word indexes (state/word_index.h).
 *
 * A step carries out one plan (segment/word_plan.h) and publishes its segment as any change is made
 * (shard_private.h). It then removes the files that the generation no longer lists. state.mdb is
 * not synced before that: if a power loss brings an older list back, the rows of its missing files
 * are indexed again. When no plan is left, steps remove old postings (migrate/old_postings.h).
 *
 * Steps are jobs of the builders' pool. Searches read the payloads of pending rows, and could
 * starve a thread of low priority, so those rows are indexed at ordinary priority. A step that
 * fails is tried again after a second, then two, and so on up to a minute.
 *
 * Threads: any. One step runs at a time. Lock order: the upkeep's, then the generation's and the
 * pool's. */
#ifndef SHOAL_SHARD_WORD_UPKEEP_H
#define SHOAL_SHARD_WORD_UPKEEP_H

#include "base/pool.h"
#include "base/thread.h"
#include "shard/segment/word_segment.h"
#include "shard/store/store_wipe.h"

struct shard;
struct shard_info;

/* Embedded in its shard. */
struct word_upkeep {
    struct word_files files; /* immutable once the shard is open */
    struct pool_job job;
    _Atomic uint64_t claimed; /* A step may be merging the parts up to this serial number. */
    _Atomic uint64_t swept;   /* word_parts.dropped when unlisted files were last removed */
    atomic_bool has_old_postings;
    uint64_t scrubbed, scrub_due_ns; /* the scrubber's: the last part of its pass; the next pass */
    struct mutex lock;               /* guards the rest */
    struct cond ended;
    struct pool *pool; /* that has the job; NULL: it is neither queued nor running */
    bool is_open;      /* Jobs may be submitted. */
    bool is_stepping;
    uint64_t retry_ns; /* the wait before the next step; 0: the last one has not failed */
    struct errbuf why; /* why it has */
};

void word_upkeep_init(struct shard *s);
/* Removes the files that a killed process has left, and allows jobs. SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err word_upkeep_start(struct shard *s, struct errbuf *why);
/* Allows no more jobs, and waits for the one that runs. */
void word_upkeep_stop(struct shard *s);
void word_upkeep_release(struct shard *s);
/* Submits the job if there is work. Called after each change of the generation. */
void word_upkeep_wake(struct shard *s);
/* Adds the work that is left to the status and the trouble. */
void word_upkeep_report(struct shard *s, struct shard_info *out);
/* For the scrubber: checks the next file if a pass over all is due, and returns its bytes, or 0
 * behind the last one. The first pass is due at once. A damaged file is rebuilt. */
size_t word_upkeep_scrub(struct shard *s, uint64_t every_ms);

/* Whether words of deleted or changed texts remain in memory, in a file or in old postings. While
 * a step runs they may, since it has read the texts before. */
bool word_upkeep_has_dead(struct shard *s);
/* Rewrites every segment that has such words now, seals what is in memory, and removes the replaced
 * files. It works on the caller's thread, which has entered the shard and has no transaction open.
 * SHOAL_ETIMEOUT, SHOAL_ECANCELED, SHOAL_EFULL, SHOAL_EIO, SHOAL_ENOMEM,
 * SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err word_upkeep_compact(struct shard *s, const struct wipe_wait *wait,
                                                    struct errbuf *why);

#endif
