/* Effort: how hard a search looks in each segment.
 *
 * A query or its collection may name ef or nprobe, and gets just that. Every other search is
 * promised a recall, stated or the default, and three things keep the promise:
 *
 *     the curve   the effort that the segment's own rows needed for it (segment/recall.h)
 *     feedback    a factor on that effort, by what real queries need (effort_feedback.h)
 *     patience    a search for which the curve says nothing goes on until no more hits come
 *                 (index/patience.h)
 *
 * A search is repeated with patience if its hits show that the query is unlike the rows
 * (segment/contrast.h). One with a miss_weight is patient at once, since it needs a recall that the
 * few questions of a curve cannot measure.
 *
 * Threads: as plan.h. */
#ifndef SHOAL_SHARD_SEARCH_EFFORT_H
#define SHOAL_SHARD_SEARCH_EFFORT_H

#include "shard/search/step.h"

/* A patient search looks for so many hits at least: fewer come too rarely to judge by. */
#define SEARCH_PATIENT_K_MIN 10U

/* Whether the query or the collection sets an effort or a recall. */
bool search__names_effort(const struct search_scope *s);
/* The recall that is stated, or else the default; 0 if ef or nprobe decide. */
float search__promised_recall(const struct search_scope *s);
bool search__begins_patient(const struct search_scope *s);

/* --- for a plan that is being made, and has its k, depth and patience ------------------------- */

/* Sets the plan's advice, which all below go by. */
void search__take_advice(struct search_plan *plan, const struct search_aim *aim);
/* If a recall is stated: sets the effort that the segment needs for it, or a scan. */
void search__stated_effort(const struct search_plan *plan, struct search_read *read);
/* Sets nprobe for a search that has none. */
void search__lists_effort(const struct search_plan *plan, const struct segment *segment,
                          struct index_query *iq);
/* The ef for a search that has none. `segment` is NULL for a graph without a curve. */
uint32_t search__graph_effort(const struct search_plan *plan, const struct segment *segment,
                              uint64_t live, uint64_t rows);
/* The share of the neighbours that may lie outside the lists that a remote segment is read by. */
float search__remote_misses(const struct search_plan *plan, const struct search_read *read);
/* Changes what a patient search asks of an index. */
void search__be_patient(const struct search_plan *plan, struct index_query *iq);

/* --- after a step ----------------------------------------------------------------------------- */

/* Says whether the rows in `top`, which is not finished yet, call for a repetition with patience or
 * without a discount. Hardness is the flatness of the last of them (segment/contrast.h). */
SHOAL_MUST_CHECK enum shoal_err search__judge_query(const struct search_plan *plan,
                                                    const struct topk *top,
                                                    struct search_outcome *outcome,
                                                    struct errbuf *why);
struct effort_kind search__effort_kind(const struct search_plan *plan);
/* Whether the recall of this plan's hits tells if the effort of its class is right. */
bool search__gives_feedback(const struct search_plan *plan);

#endif
