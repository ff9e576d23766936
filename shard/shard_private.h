/* Core of the shard: struct shard, and the files that change what is in it. Files that only read
 * include shard_view.h instead.
 *
 *     shard.c           opening, closing, removing; options; publishing a generation
 *     shard_load.c      makes the first generation from state.mdb
 *     shard_view.c      what reads begin with: a generation and a transaction that agree
 *     shard_write.c     admits a write and proposes it to the log
 *     shard_machine.c   applies batches of log entries, each as one transaction
 *     shard_overlay.c   keeps small batches in memory, and flushes them
 *     shard_apply*.c    what an entry does to state.mdb and to the next generation
 *     shard_fill.c      fills new payload indexes
 *     shard_build.c     the shard's side of upkeep/builder.h
 *     shard_publish.c   one build: gathers rows, builds a segment, publishes it
 *     word_upkeep.c     builds and publishes word segments
 *     shard_sample.c    the shard's side of recall_sampler.h
 *     shard_scrub.c     the shard's side of upkeep/scrubber.h
 *     shard_erase.c     makes removed data leave the files
 *     shard_attachments.c  unlinks, converts and scrubs the files of attachments
 *     shard_verify.c    full check
 *     shard_divergence.c  a replica that differs from the others; hash of the content
 *     shard_info.c      size, status, what there is to build
 *     shard_metrics.c   the metrics of a shard
 *     snapshot*.c       copies a shard, and makes a shard from a copy
 *     shard_copy.c      copies a shard point by point to others that take over
 *
 * How a change is made. Two threads make new generations: the log's applies entries, and a
 * builder's publishes segments. Both hold `writer` and take the same three steps:
 *     1. copy the current generation and change the copy, and make the same change to state.mdb in
 *        one transaction; the transaction may run more than once, each time with a fresh copy
 *     2. the transaction commits
 *     3. shard__publish makes the copy the current generation
 * When a step fails, the copy is dropped and nothing has changed. Between steps 2 and 3 state.mdb
 * is ahead of the generation; shard__view_begin gives readers two that agree.
 *
 * Lock order: writer, then the store's own, then lock, then the locks of the embedded objects.
 * `writer` is held over a commit. The others are held for a few instructions. A thread that has a
 * read transaction of state.mdb open may take neither `writer` nor another transaction (store.h).
 *
 * When a segment cannot be opened, its vectors are lost, but state.mdb still has the ids, versions
 * and payloads of its points. The shard then opens red and read-only: it neither replays the log
 * nor takes writes nor builds, so that nothing changes until the file is back or the replica is
 * made anew. Fetch, scroll and count answer, without the lost vectors, if state.mdb has all that
 * was applied. A search would silently
 * leave points out, so it is refused (shard__check_health). */
#ifndef SHOAL_SHARD_SHARD_PRIVATE_H
#define SHOAL_SHARD_SHARD_PRIVATE_H

#include "base/thread.h"
#include "shard/filter/range_cache.h"
#include "shard/hiding.h"
#include "shard/log/rlog.h"
#include "shard/recall_sampler.h"
#include "shard/row_set_cache.h"
#include "shard/segment/current.h"
#include "shard/shard.h"
#include "shard/shard_attachments.h"
#include "shard/shard_overlay.h"
#include "shard/shard_view.h"
#include "shard/state/state.h"
#include "shard/upkeep/admission.h"
#include "shard/upkeep/builder.h"
#include "shard/upkeep/health.h"
#include "shard/upkeep/pacer.h"
#include "shard/upkeep/scrubber.h"
#include "shard/upkeep/write_gate.h"
#include "shard/word_upkeep.h"

struct shard_metrics {
    struct metric_counter *applied_ops;
    struct metric_counter *refused_ops;
    struct metric_gauge *points;
    struct metric_gauge *status;       /* enum shard_status */
    struct metric_gauge *pending_rows; /* growing, to be sealed */
    struct metric_gauge *pending_segments;
    struct metric_gauge *disk_bytes;
    struct metric_histogram *pace_seconds;  /* one write that was held back */
    struct metric_histogram *apply_seconds; /* one transaction */
    struct metric_counter *reads;
    struct metric_counter *recall_sampled; /* true neighbours looked for */
    struct metric_counter *recall_found;   /* and found by the search */
    struct metric_gauge *effort_factor;
    struct metric_counter *scrub_bytes;
    struct metric_counter *scrub_damaged; /* segments in which scrubbing found damage */
    struct metric_gauge *scrub_complete;  /* Unix time */
};

/* What is kept for whoever copies the shard (shard_copy.h). */
struct copied_op;
struct copy_queue {
    struct mutex mutex;
    struct cond taken;
    bool is_on;
    bool is_short;  /* some operation found no memory */
    uint64_t since; /* what was applied up to here is in no operation that is kept */
    struct copied_op *first, *last;
    size_t bytes, bytes_max;
};

#define SHARD_CLOSED_TEXT "the shard was split; repeat the request"

/* One that is closed takes only what concerns itself. */
static inline bool shard__takes(const struct generation *g, enum op_kind kind)
{
    return !generation_is_closed(g) || kind == OP_SET_CLOSED || kind == OP_SET_SCHEMA;
}

struct shard {
    /* Immutable once open. */
    struct shard_config config; /* dir is ours; schema and map_bytes_max filled in */
    char *dir;
    char *segments_dir;
    struct state *state;
    struct rlog *rlog;                 /* NULL while a segment is missing: read only */
    const struct sealed_calls *sealed; /* NULL unless it is sealed; then it has no log either */
    struct rlog_machine machine;
    struct shard_metrics metrics;

    struct mutex writer;    /* held by whoever makes the next generation, from copy to swap */
    struct current current; /* generation */

    atomic_bool closing; /* searches end early, above all those of `sampler` */
    /* The process is stopping, and long work ends at this time. 0: it is not stopping. */
    _Atomic uint64_t stop_ns;

    struct mutex lock;            /* guards the options */
    struct shard_options options; /* defaults filled in */

    /* Each guards itself. */
    struct health health;
    struct hiding hiding;
    struct row_set_cache row_sets;
    struct range_cache ranges; /* of filters */
    struct word_upkeep words;
    struct builder builder;
    struct scrubber scrubber;
    struct attachment_upkeep attachments;
    struct shard_overlay overlay;
    struct job filler;       /* of payload indexes */
    struct job converter;    /* of old payloads (payload_converter.h) */
    atomic_bool batch_waits; /* for `writer` */
    struct recall_sampler sampler;
    struct effort_feedback feedback; /* the sampler's job adds to it */
    uint32_t samples_tried;          /* by that job */
    struct pacer pacer;              /* of writes */
    struct admission admission;
    _Atomic enum shard_admitter admitter;
    struct write_gate gate;
    atomic_bool has_caught_up;   /* with the other replicas, once since the opening */
    _Atomic uint64_t lease_ns;   /* Until then it need not catch up again (shard_fresh.h). */
    atomic_bool may_be_replaced; /* as shard_renew_lease was told last */
    atomic_bool is_following;    /* shard_follow has asked the leader, which has not answered yet */
    _Atomic uint64_t reads;      /* since the opening, which was at the next */
    uint64_t opened_ns;
    _Atomic uint64_t removed_index; /* of the last entry since the opening that removed data */
    atomic_bool interrupts_erasure;
    atomic_bool is_outvoted;        /* by shard_outvote */
    _Atomic(const char *) aside_on; /* as shard_note_aside has it */
    struct copy_queue copying;
    atomic_uint closing_writes; /* entries that close the shard are on their way, perhaps */
};

/* --- shard_copy.c ----------------------------------------------------------------------------- */

void copy_queue_init(struct copy_queue *c);
void copy_queue_release(struct copy_queue *c);
/* An operation that was applied. */
void copy_queue_add(struct copy_queue *c, uint64_t index, struct slice op);
/* Holds a write back while too many wait to be copied. SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err copy_queue_wait_room(struct copy_queue *c,
                                                     const struct clock *clock,
                                                     uint64_t deadline_ns, struct errbuf *why);

/* --- shard.c ---------------------------------------------------------------------------------- */

/* As shard_open, but without the log, builders and the removal of strays: to look at a directory
 * that is no shard of this process yet. Only shard_verify and shard_close may be called with it. */
SHOAL_MUST_CHECK enum shoal_err shard__open_offline(const struct shard_config *config,
                                                    struct shard **out, struct errbuf *why);

/* Makes a shard that has neither a state nor a generation yet. *out is to be closed after a failure
 * too. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err shard__new(const struct shard_config *config, struct shard **out,
                                           struct errbuf *why);
/* SHOAL_EINVAL: no shard can have these vectors. */
SHOAL_MUST_CHECK enum shoal_err shard__check_schema(const struct schema *schema,
                                                    struct errbuf *why);

/* Makes g the current generation and takes over its reference. The caller holds `writer`. */
void shard__publish(struct shard *s, struct generation *g);

/* The options in force. */
void shard__options(struct shard *s, struct shard_options *out);

/* --- shard_divergence.c ----------------------------------------------------------------------- */

/* Adds to the status and the trouble what there is to tell of replicas that differ. */
void shard__tell_divergence(struct shard *s, struct shard_info *out);

/* --- shard_load.c ----------------------------------------------------------------------------- */

/* Makes the generation that state.mdb describes the current one. Segments that cannot be opened are
 * left out, and s->health tells of them. SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err shard__load(struct shard *s, const struct state_meta *meta,
                                            struct errbuf *why);
/* Removes files of the segments' directory that state.mdb does not name: a build that did not
 * finish, a retired segment whose unlinking was cut short. Durable state first. */
SHOAL_MUST_CHECK enum shoal_err shard__remove_strays(struct shard *s, struct errbuf *why);

/* --- shard_machine.c -------------------------------------------------------------------------- */

void shard__machine_init(struct shard *s);

/* --- shard_apply.c ---------------------------------------------------------------------------- */

/* An op without an id may be applied twice. */
bool shard__op_has_id(const struct op *op);

/* --- shard_sample.c --------------------------------------------------------------------------- */

/* Makes the sampler. */
void shard__sample_init(struct shard *s, const struct shard_config *config);

/* --- shard_scrub.c ---------------------------------------------------------------------------- */

/* Nothing when it is not configured. SHOAL_ENOMEM, SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err shard__scrub_start(struct shard *s, struct errbuf *why);
/* scrubber_host.checked; `arg` is the shard. What is spoilt is built anew; where the truth is
 * damaged, the shard is red, and the segment out of service. */
void shard__segment_checked(void *arg, struct segment *segment, bool newly_spoilt,
                            enum shoal_err rc, const struct errbuf *why);

/* --- shard_metrics.c -------------------------------------------------------------------------- */

/* Once state.mdb is open: while it is, no other shard of this process has the same series. */
void shard__metrics_open(struct shard *s);
void shard__metrics_close(struct shard *s);

/* --- shard_build.c ---------------------------------------------------------------------------- */

/* Makes the builder, which does nothing until it is woken. */
void shard__build_init(struct shard *s, const struct shard_config *config);

/* --- shard_info.c ----------------------------------------------------------------------------- */

/* Tells the metrics what there is to build, and the status. */
void shard__tell_metrics(struct shard *s);

/* --- shard_publish.c -------------------------------------------------------------------------- */

/* builder_host.build; `arg` is the shard. */
SHOAL_MUST_CHECK enum shoal_err shard__build_run(void *arg, const struct generation *from,
                                                 const struct build_plan *plan,
                                                 const struct shard_options *options,
                                                 struct errbuf *why);
/* Tells the budget how large the shard's files are now. */
void shard__count_disk(struct shard *s);

#endif
