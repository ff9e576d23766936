/* Write survey: finds out before the log what a write will cost when it is applied.
 *
 * Applying an entry holds up all other writes of the shard, has no deadline, and happens again on
 * each replica. So the leader evaluates a filter first, beside the other writes and under the
 * request's deadline. A filter that proves cheap is logged as it is. A costly one is *resolved*:
 * the entry gets a has_id condition with the points that match. Replicas of every version apply
 * such an entry alike.
 *
 * Points may change while the filter is evaluated. The leader evaluates the filter again for the
 * found points that have changed, the last time while no other write can reach the log
 * (upkeep/write_gate.h). So a write never touches a point that does not match at its place in the
 * log. A point that another write makes match meanwhile counts as written after this one.
 *
 * A guarded filter that requires one of some revisions is always resolved, by the marks
 * (state/marks.h), which no filter of an entry can use. It gets all points that match at its place.
 *
 * An edit of payloads cannot be made cheaper in this way. It is refused when its work is out of
 * proportion to the points that it changes.
 *
 * Threads: a survey belongs to one write, whose thread has a work meter (base/work.h). */
#ifndef SHOAL_SHARD_WRITE_SURVEY_H
#define SHOAL_SHARD_WRITE_SURVEY_H

#include "base/buf.h"
#include "shard/shard.h"
#include "shard/state/payload_edit.h"

struct write_survey {
    bool is_guarded;  /* The caller sets it: the write is the server's own, and knows of marks. */
    bool is_joined;   /* The filter has asked the head of a point (filter_join.h). */
    bool is_counted;  /* `matches` is known */
    uint64_t matches; /* points that the filter has chosen */
    bool is_resolved; /* the entry must come from write_survey_encode */

    /* write_survey.c's own */
    struct shard *shard;
    const struct op *op;
    struct arena arena;
    struct buf candidates;         /* struct surveyed_point */
    uint64_t applied;              /* the candidates were evaluated at this index */
    const struct slice *revisions; /* of which the filter requires one, if the write is guarded */
    size_t revisions_len;
    uint64_t next_row; /* when their rows were listed */
    struct payload_edit edit;
    bool has_costly_edit;
    uint64_t edit_credit; /* steps that edits may still take */
};

/* `op` has passed op_check and outlives the survey. */
void write_survey_init(struct write_survey *v, struct shard *s, const struct op *op);
void write_survey_release(struct write_survey *v);

/* False: the op is cheap whatever the shard has. */
bool write_survey_is_needed(const struct write_survey *v);
/* Blocks. SHOAL_ETOOBIG: the write is refused. Also the errors of the meter and of reads. */
SHOAL_MUST_CHECK enum shoal_err write_survey_run(struct write_survey *v, uint64_t deadline_ns,
                                                 struct errbuf *why);
/* Evaluates a resolved filter again for the points that have changed. With `is_brief` it gives up
 * after about a tenth of a second; *is_done says whether it came to the end. */
SHOAL_MUST_CHECK enum shoal_err write_survey_refresh(struct write_survey *v, bool is_brief,
                                                     bool *is_done, struct errbuf *why);
/* Appends the op with its resolved filter. SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err write_survey_encode(const struct write_survey *v, struct buf *out,
                                                    struct errbuf *why);

#endif
