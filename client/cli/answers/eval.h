/* shoal eval: what its three files share. eval_questions.c reads the questions, eval.c asks and
 * judges them, and eval_report.c prints the result. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_EVAL_H
#define SHOAL_CLIENT_CLI_EVAL_H

#include "base/arena.h"
#include "client/cli/core/cli.h"
#include "text/answer_match.h"

#define EVAL_QUESTIONS_MAX 100000
#define EVAL_SETS_MAX 256
#define EVAL_BYTES_MAX (1u << 30) /* of all questions and their answers */

struct eval_question {
    uint64_t line;         /* or its number in a list */
    const char *unit;      /* of that: "line" or "question" */
    struct slice id;       /* as JSON; empty if the line has none */
    struct slice messages; /* as JSON; empty if the line has a question alone */
    size_t set;
    struct slice set_name;
    struct answer_key key; /* Nothing is accepted if the documents have no answer. */
    const struct slice *documents;
    size_t documents_len;
    bool needs_all_documents;
    bool is_unanswerable; /* The line says so, and does not just lack answers. */

    /* These are set when it has been asked. */
    struct slice answer;
    bool abstained;
    bool is_verified;
    bool is_generated;
    bool begins_right;        /* Its first sentence is right by itself. */
    bool hits_are_right;      /* The first three hits, read whole, have an accepted text. */
    double ndcg, recall;      /* of `documents` among those of the answer's passages */
    struct slice failed_step; /* empty if the answer or the refusal is right */
    double first_words_s;
};

/* All texts are in the arena. */
struct eval {
    struct arena arena;
    struct eval_question *questions;
    size_t questions_len;
    size_t asked_len;
    struct slice sets[EVAL_SETS_MAX];
    size_t sets_len;
};

/* No passage need state a computed number or a "yes". */
static inline bool eval_is_stated(const struct eval_question *q)
{
    return q->key.accepted_len > 0 && q->key.rule != MATCH_NUMBER && q->key.rule != MATCH_YES_NO;
}

/* Accepts one whose questions were not read. */
void eval_release(struct eval *e);
SCOPE_VALUE(struct eval, eval_release);

/* Reads a file, or standard input for "-", into a zeroed struct. Names each bad line on standard
 * error, and returns the exit code. */
int eval_read_questions(struct eval *e, const char *path);
/* Asks the command's collection. The caller frees *response. */
SHOAL_MUST_CHECK enum shoal_err eval_ask(const struct cli *cli, struct eval_question *q,
                                         struct json_doc **response, struct errbuf *why);
/* Writes the members that say which question it is and how it went. `question` is a struct
 * eval_question. */
void eval_put_outcome(struct json_writer *w, const void *question);
/* Prints the figures and failures of the questions that were asked. Returns the exit code. */
int eval_print_report(const struct eval *e, bool as_json);

#endif
