/* Answers: judges an answer by the accepted texts, and finds the step that has failed.
 *
 * Threads: pure functions. */
#ifndef SHOAL_CLIENT_EVAL_ANSWERS_H
#define SHOAL_CLIENT_EVAL_ANSWERS_H

#include "client/eval/questions.h"

struct eval_answer {
    struct slice text;
    bool abstained;
    bool is_verified;
    bool is_generated;
    bool begins_right;        /* Its first sentence is right by itself. */
    bool hits_are_right;      /* The first three hits, read whole, have an accepted text. */
    struct eval_ranks ranks;  /* of the documents of its passages */
    struct slice failed_step; /* empty if the answer or the refusal is right */
    double first_words_s;
};

/* Sets all but the ranks and the time. `documents` scores all passages of the response. The texts
 * are kept in the arena. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err eval_judge_answer(const struct eval_question *q,
                                                  struct json_value response,
                                                  const struct eval_ranks *documents,
                                                  struct arena *arena, struct eval_answer *out);

#endif
