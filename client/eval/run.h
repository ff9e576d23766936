/* Run: an evaluation of one side, or of two that are compared. A side is a collection with
 * settings. Each question goes to both before the next is asked, and they take turns to be first.
 *
 * The caller sends the requests, so that the command line and Python each reach a collection in
 * their usual way, with its embedder, its user and its waits for models.
 *
 *     eval_plan(&run); eval_perform(&run); then report.h, and eval_run_release(&run)
 *
 * Threads: one; the calls block. */
#ifndef SHOAL_CLIENT_EVAL_RUN_H
#define SHOAL_CLIENT_EVAL_RUN_H

#include "base/clock.h"
#include "base/json/json_literal.h"
#include "client/eval/answers.h"
#include "client/eval/metrics.h"

#define EVAL_SIDES_MAX 2
#define EVAL_CUTOFF_DEFAULT 10
#define EVAL_BODY_BYTES_MAX (64U << 20)

/* How one side did with one question. */
struct eval_outcome {
    struct eval_judgments judged; /* by the ids of the side's collection */
    double scores[METRICS];       /* NaN: it was not measured */
    struct eval_documents documents[MEASURES];
    struct eval_answer answer;
};

struct eval_side {
    const char *name;
    struct json_doc *settings;     /* an object with members of requests; the run frees it */
    struct eval_outcome *outcomes; /* one for each question that is asked */
    struct eval_tally warnings;
    struct eval_tally not_reranked; /* although its settings ask for it */
};

struct eval_reply {
    struct json_doc *doc;
    struct json_value result;
    struct slice warning;
    uint64_t first_words_ns; /* when a streamed answer began, by the run's clock; 0: at its end */
};

void eval_reply_release(struct eval_reply *reply);
SCOPE_VALUE(struct eval_reply, eval_reply_release);

/* A request that has been judged. */
struct eval_step {
    const struct eval_run *run;
    size_t side, question;
    enum eval_measure measure;
    struct json_value result;
};

struct eval_run {
    /* The caller sets these, and zeroes the rest. */
    struct eval_questions *questions; /* eval_plan() drops those that nothing measures */
    struct eval_side sides[EVAL_SIDES_MAX];
    size_t sides_len;
    unsigned measures; /* 0: eval_plan() chooses by the questions */
    uint32_t cutoff;
    const struct clock *clock;
    /* Posts the body to /v1/collections/NAME/ROUTE, and fills a zeroed reply. */
    enum shoal_err (*send)(void *arg, size_t side, const char *route, const struct json_kv *body,
                           struct eval_reply *out, struct errbuf *why);
    /* These two may be NULL. A failure ends the run. */
    enum shoal_err (*on_step)(void *arg, const struct eval_step *step, struct errbuf *why);
    void (*on_question)(void *arg, size_t done, size_t total);
    void *arg;

    struct arena arena;
    struct eval_notes notes;
    size_t done; /* so many questions have all their outcomes */
};

void eval_run_release(struct eval_run *run);
SCOPE_VALUE(struct eval_run, eval_run_release);

/* Settles what is measured, and notes the questions that are left out. It sends nothing.
 * SHOAL_EINVAL: a measure has no question. */
SHOAL_MUST_CHECK enum shoal_err eval_plan(struct eval_run *run, struct errbuf *why);
/* A request that fails ends the run, since no figure should count it as a miss or a refusal. The
 * questions before it can still be reported. */
SHOAL_MUST_CHECK enum shoal_err eval_perform(struct eval_run *run, struct errbuf *why);

/* Replaces the reply, from which the body may borrow. */
SHOAL_MUST_CHECK enum shoal_err eval_send(const struct eval_run *run, size_t side,
                                          const char *route, const struct json_kv *body,
                                          struct eval_reply *reply, struct errbuf *why);
/* Returns the members of the request that has a question answered. */
struct json_kv eval_asking(const struct eval_question *q);

static inline bool eval_measures(const struct eval_run *run, enum eval_measure measure)
{
    return (run->measures & (1U << measure)) != 0;
}

#endif
