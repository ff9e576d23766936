/* Table follow-up: the conditions that a question takes over from those before it.
 *
 * After "What is the total for Birch Cafe?", "How much of that is paid?" is about that customer. A
 * condition holds until a question names its column, or another value of it. A question that does
 * not plainly continue the last one takes nothing over, and is not verified if it could have.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_TABLE_FOLLOW_UP_H
#define SHOAL_RAG_COMPUTE_TABLE_FOLLOW_UP_H

#include "rag/compute/planner.h"
#include "rag/compute/table_answer.h"

/* It begins zeroed, but for the first member. */
struct table_follow_up {
    bool is_continued;           /* as in struct earlier_questions */
    struct table_selection rows; /* Only its conditions are set. */
    bool is_unsure;              /* These may not be all that the earlier questions have said. */
    bool has_ranking, has_arithmetic; /* An earlier result is more than its conditions say. */
};

/* Adds the table's answer to an earlier question. The latest comes first. */
void table_follow_up_add(struct table_follow_up *f, const struct table_answer *earlier);
/* Adds the conditions that hold to the plan. Returns what it has guessed, as a clause, or NULL. */
const char *table_follow_up_apply(const struct table_follow_up *f, const struct planner_input *in,
                                  struct planned_query *plan);

#endif
