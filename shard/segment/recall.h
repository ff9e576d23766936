/* Recall: the share of the true nearest neighbours that a segment's index finds, for each effort of
 * the search. So a query can ask for a recall instead of an effort (ef for HNSW, nprobe for IVF).
 *
 * The curve is measured once, when the segment is built: the index searches for some of the
 * segment's own vectors, and an exact scan says what it should have found. Each vector is searched
 * for as if it were not in the segment. Otherwise the graph, which links every row to its nearest,
 * makes these searches easier than real ones: on GloVe they reach .99 where other words reach .94.
 *
 * It is measured for up to 100 hits. For more, the effort is extrapolated. It says nothing of a
 * query that is unlike the rows; contrast.h tells those apart.
 *
 * The curve also holds with dead rows and under filters, where a search of a graph goes on until it
 * has met as many allowed rows as it would without (index/hnsw/hnsw.c).
 *
 * Threads: pure functions over an open segment. */
#ifndef SHOAL_SHARD_RECALL_H
#define SHOAL_SHARD_RECALL_H

#include "index/scan.h"
#include "shard/segment/segment.h"

/* The fewest hits that a curve is measured with. */
#define RECALL_DEPTH_MIN 10u

/* Effort of a step. */
uint32_t recall_effort(enum index_kind kind, size_t step);
bool recall_is_measured(const struct recall_curve *c);
/* Whether k hits are more than curves are measured with. */
bool recall_is_extrapolated(uint32_t k);

/* Draws `len` rows that have a vector in the dense space, the same each time. Writes their ordinals
 * and their vectors, as queries have them. */
void recall_draw_rows(const struct segment *s, const struct segment_space *space, size_t len,
                      uint32_t *rows, float *vectors);
/* The curve of one dense space; others have none. Reads the vectors once, in order, for all its
 * questions. SHOAL_ECANCELED, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err recall_measure(const struct segment *s, uint32_t space,
                                               const atomic_bool *cancel, struct recall_curve *out,
                                               struct errbuf *why);

/* `neighbours` go by position, the nearest first. The question's own row is not among them. */
typedef enum shoal_err recall_question_fn(void *arg, const float *vector,
                                          const struct scan_hit *neighbours);
/* Calls `each` with the questions of a curve and so many true neighbours, which are fewer than the
 * dense space has rows. Errors as recall_measure, and those of `each`. */
SHOAL_MUST_CHECK enum shoal_err recall_each_question(const struct segment *s, uint32_t space,
                                                     uint32_t neighbours, const atomic_bool *cancel,
                                                     recall_question_fn *each, void *arg,
                                                     struct errbuf *why);

/* The greatest share of k neighbours that any effort found. */
float recall_greatest(const struct recall_curve *c, uint32_t k);
/* The share that was found with the greatest effort up to this one; 0 if none was measured. */
float recall_found_with(enum index_kind kind, const struct recall_curve *c, uint32_t k,
                        uint32_t effort);
/* The least effort that found this share of k neighbours, and what it found; 0 when none did, or
 * nothing was measured: only a scan will do. */
uint32_t recall_effort_for(enum index_kind kind, const struct recall_curve *c, uint32_t k,
                           float recall, float *expected);
/* The nprobe at which a curve of lists passes this recall, between two steps. If it never does,
 * that of the last step. */
float recall_nprobe_for(const struct recall_curve *c, uint32_t k, float recall);

/* The number of the first sample of live recall that the segment has taken part in; 0: none. */
uint32_t recall_first_sample(const struct segment *s);
/* One thread at a time. */
void recall_note_sample(struct segment *s, uint32_t number);

#endif
