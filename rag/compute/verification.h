/* Verification: whether anything in an answer from a table was guessed. No score decides that.
 *
 * An answer is verified if its query accounts for every word of the question, if the other queries
 * that those words allow have the same result, and if the reader was sure of every cell and row
 * that the result depends on.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_VERIFICATION_H
#define SHOAL_RAG_COMPUTE_VERIFICATION_H

#include "rag/compute/planner.h"
#include "rag/compute/table_answer.h"

/* Sets a->guess and the mended words. The answer has its result and its doubts. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err verification_check(const struct planner_input *in,
                                                   const struct planned_query *plan,
                                                   struct table_answer *a);

#endif
