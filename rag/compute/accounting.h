/* Accounting: which words of a question may state a condition that a query does not apply.
 *
 * The lexicon lets a query do without small words, light verbs and words for money. Whether such a
 * word says nothing depends on the table: "us" may be a country, "owe" a status, and "euros"
 * another currency than that of the cells.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_ACCOUNTING_H
#define SHOAL_RAG_COMPUTE_ACCOUNTING_H

#include "rag/compute/planner.h"

/* Returns the terms of `unused` that the table could answer to. `found` has its candidates. */
term_set accounting_left_over(const struct planner_input *in, const struct link_candidates *found,
                              const struct table_query *query, term_set unused);

#endif
