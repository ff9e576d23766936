/* Pass: a search that takes the next best rows until enough of them are accepted.
 *
 * A lazy filter (filter_rows.h), excluded ids and groups (groups.h) can only judge a row once it is
 * ranked. So a step ranks all rows that may match, and then judges them in their order. If too few
 * are accepted, the next step ranks more. The dense indexes continue where they were
 * (index/progress.h), and a row that was rejected is not read again. Sparse vectors, scorers and
 * growing rows are ranked anew. Texts have a new scope in each step, so they are also judged anew.
 *
 * Where matches lie far from the query, a pass would soon cost more than to test every row. It
 * then ends, and the search starts over with an eager filter. So it never returns fewer hits.
 *
 * Threads: a pass belongs to one search. */
#ifndef SHOAL_SHARD_SEARCH_PASS_H
#define SHOAL_SHARD_SEARCH_PASS_H

#include "shard/search/step.h"

/* The work that the steps in one scope do not repeat. Zeroed for texts, and before a first step. */
struct search_pass {
    struct index_progress **indexes; /* of each segment */
    size_t indexes_len;
    struct row_set rejected;
};

/* --- for the scope and the plan --------------------------------------------------------------- */

/* Sets the sample that lets the filter stay lazy. */
void search__allow_lazy(const struct shard_query *q, const struct search_aim *aim,
                        struct filter_forms *forms);
/* Makes a filter lazy that excludes a few ids and needs no payloads. Returns whether it did. */
bool search__excludes_lazily(const struct shard_query *q, uint64_t points,
                             struct filter_result *out);
/* How many rows the next step ranks. */
uint32_t search__pass_depth(const struct search_scope *scope, const struct search_aim *aim);

/* --- for the step ----------------------------------------------------------------------------- */

/* Before each step. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err search__pass_prepare(struct search_pass *pass,
                                                     const struct search_scope *scope,
                                                     struct errbuf *why);
/* Before its scope is closed. It is zeroed afterwards. */
void search__pass_release(struct search_pass *pass);

/* Judges the ranked rows in their order until enough are accepted, and moves these to the front.
 * The step's outcome says whether the pass goes on. SHOAL_EPARSE: the key of groups is no path;
 * SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err search__judge(struct search_step *step, size_t *accepted,
                                              struct errbuf *why);

#endif
