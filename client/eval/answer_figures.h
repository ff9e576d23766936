/* Answer figures: how the answers of one side did, in each set and in all.
 *
 * Threads: pure functions. */
#ifndef SHOAL_CLIENT_EVAL_ANSWER_FIGURES_H
#define SHOAL_CLIENT_EVAL_ANSWER_FIGURES_H

#include "client/eval/run.h"

struct eval_share {
    size_t count;
    size_t of;
};

struct eval_figures {
    struct eval_share right;          /* of the questions with an answer */
    struct eval_share wrong;          /* of all questions */
    struct eval_share verified_right; /* of the verified answers */
    struct eval_share refused;        /* of the questions without an answer */
    double first_words_s;             /* the median */
    struct eval_share begins_right;   /* of the questions with an answer */
    struct eval_share written;        /* of the questions with an answer */
    struct eval_share written_right;  /* first sentences, of the written answers */
    struct eval_share hits_right;     /* of the questions whose answer a passage can state */
    struct eval_share stated_right;   /* answers, of the same questions */
    size_t ranked;                    /* questions with an answer that name their documents */
    double ndcg, recall;              /* sums over these */
};

struct eval_answer_figures {
    struct eval_figures sets[EVAL_SETS_MAX];
    struct eval_figures all;
    size_t worst; /* EVAL_SETS_MAX if no question has an answer */
};

static inline double eval_share_ratio(struct eval_share share)
{
    return (double)share.count / (double)share.of;
}

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err eval_answer_figures(const struct eval_run *run, size_t side,
                                                    struct eval_answer_figures *out);
/* Writes the members "all", "sets" and "worst_set". */
void eval_put_answer_figures(struct json_writer *w, const struct eval_questions *qs,
                             const struct eval_answer_figures *f);

#endif
