/* Report: the figures of a run, as JSON and as text. It covers the questions that are done, of
 * which there must be one. docs/evaluation.md explains both.
 *
 * Threads: pure functions. */
#ifndef SHOAL_CLIENT_EVAL_REPORT_H
#define SHOAL_CLIENT_EVAL_REPORT_H

#include "client/eval/paired.h"
#include "client/eval/run.h"

#define EVAL_REPORT_BYTES_MAX (UINT64_C(2) << 30)

/* A question with which the second side did otherwise than the first. */
struct eval_change {
    size_t question;
    enum eval_metric metric;
    double gain; /* below 0: the second side did worse */
};

struct eval_changes {
    struct eval_change *list; /* by measure, and then the worst first */
    size_t len;
};

enum eval_verdict { VERDICT_SAME, VERDICT_UNDECIDED, VERDICT_BETTER, VERDICT_WORSE };
extern const char *const eval_verdict_names[];

/* `set` is EVAL_SETS_MAX for all. With one side, both of a pair are its score. */
struct paired eval_pair(const struct eval_run *run, enum eval_metric metric, size_t set);
enum eval_verdict eval_verdict_of(enum eval_metric metric, const struct paired *p);
SHOAL_MUST_CHECK enum shoal_err eval_find_changes(const struct eval_run *run, struct arena *arena,
                                                  struct eval_changes *out);

/* These append to `out`. The text lacks the notes, and lists only the first of many queries. */
SHOAL_MUST_CHECK enum shoal_err eval_report_json(const struct eval_run *run, struct buf *out);
SHOAL_MUST_CHECK enum shoal_err eval_report_text(const struct eval_run *run, struct buf *out);
/* Writes the members that say which request a struct eval_step was, and how it went. */
void eval_put_step(struct json_writer *w, const void *step);

#endif
