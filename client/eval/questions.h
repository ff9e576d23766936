/* Questions: what an evaluation asks, with the answers and the documents that are right. They come
 * from JSON Lines or a JSON list, in Shoal's form or as BEIR's queries.jsonl, and from a file of
 * judgments in the form of BEIR or TREC. docs/evaluation.md has the formats.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_EVAL_QUESTIONS_H
#define SHOAL_CLIENT_EVAL_QUESTIONS_H

#include "base/arena.h"
#include "client/eval/notes.h"
#include "client/eval/ranks.h"
#include "text/answer_match.h"

#define EVAL_QUESTIONS_MAX 1000000
#define EVAL_SETS_MAX 256
#define EVAL_UNUSED_MAX 64
#define EVAL_BYTES_MAX (1U << 30) /* of a file, and of all that is kept of it */

struct eval_question {
    uint64_t line;         /* or its number in a list */
    const char *unit;      /* of that: "line" or "question" */
    struct slice id;       /* as JSON; empty if the line has none */
    struct slice name;     /* the id as a file of judgments has it */
    struct slice messages; /* as JSON; empty if the line has a question alone */
    size_t set;
    struct slice set_name;
    struct answer_key key; /* Nothing is accepted if the documents have no answer. */
    struct eval_judgments judged;
    bool needs_all_documents;
    bool is_unanswerable; /* The line says so, and does not just lack answers. */
};

/* It begins as eval_questions_make() gives it. All texts are in the arena. */
struct eval_questions {
    struct arena arena;
    struct eval_question *list;
    size_t len, cap;
    struct slice sets[EVAL_SETS_MAX];
    size_t sets_len;
    /* Some question is judged by documents alone. One without any judgment is then no longer taken
     * for one that the documents cannot answer. */
    bool has_queries;
    struct eval_notes problems; /* a line for each bad one of the files */
    size_t bad_len;
    struct eval_notes notes;
    bool has_qrels;
    struct slice unused[EVAL_UNUSED_MAX]; /* the names of members that have no effect */
    size_t unused_len;
};

struct eval_questions eval_questions_make(void);
void eval_questions_release(struct eval_questions *qs);
SCOPE_VALUE(struct eval_questions, eval_questions_release);

/* The bytes of a file in any encoding. They are decoded in place. */
struct eval_file {
    const char *name;
    struct buf *bytes;
};

/* `judgments` may have no bytes (NULL). After a failure `problems` says what is wrong.
 * SHOAL_EINVAL, SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err eval_questions_read(struct eval_questions *qs,
                                                    struct eval_file questions,
                                                    struct eval_file judgments);

/* Tells whether an answer to it can be right or wrong. */
static inline bool eval_has_key(const struct eval_questions *qs, const struct eval_question *q)
{
    return q->key.accepted_len > 0 || q->is_unanswerable || !qs->has_queries;
}

/* Tells whether the documents that are found for it can be. */
static inline bool eval_is_judged(const struct eval_question *q)
{
    return q->judged.len > 0 && !q->is_unanswerable;
}

/* No passage need state a computed number or a "yes". */
static inline bool eval_is_stated(const struct eval_question *q)
{
    return q->key.accepted_len > 0 && q->key.rule != MATCH_NUMBER && q->key.rule != MATCH_YES_NO;
}

/* Counts the question in a tally, by its id or its line. */
void eval_tally_question(struct eval_tally *t, const struct eval_question *q);

/* --- for qrels.c ------------------------------------------------------------------------------ */

/* Records a bad line, and clears `why`. Returns `rc` if the next line is not worth reading. */
SHOAL_MUST_CHECK enum shoal_err eval__tell(struct eval_questions *qs, enum shoal_err rc,
                                           const char *unit, uint64_t number, struct errbuf *why);
/* Adds a judgment to the question. It copies the id, and refuses a grade that is not whole. */
SHOAL_MUST_CHECK enum shoal_err eval__judge(struct eval_questions *qs, struct eval_question *q,
                                            struct slice document, double grade,
                                            struct errbuf *why);
/* Adds the judgments of a file to the questions. */
SHOAL_MUST_CHECK enum shoal_err eval__read_qrels(struct eval_questions *qs, struct slice text);

#endif
