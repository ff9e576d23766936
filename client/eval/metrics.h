/* Metrics: what an evaluation can measure, and which settings each kind of request takes.
 *
 * Threads: constant. */
#ifndef SHOAL_CLIENT_EVAL_METRICS_H
#define SHOAL_CLIENT_EVAL_METRICS_H

#include "base/err.h"
#include "base/slice.h"

/* A set of them has the bits 1 << measure. */
enum eval_measure { MEASURE_SEARCH, MEASURE_CONTEXT, MEASURE_ANSWERS, MEASURES };
extern const char *const eval_measure_names[MEASURES];

enum eval_metric {
    METRIC_NDCG,
    METRIC_RECALL,
    METRIC_MRR,
    METRIC_SEARCH_SECONDS,
    METRIC_CONTEXT_RECALL,
    METRIC_CONTEXT_ANSWER,
    METRIC_CONTEXT_PRECISION,
    METRIC_CONTEXT_TOKENS,
    METRIC_RIGHT,
    METRIC_REFUSED,
    METRIC_WRONG,
    METRIC_ANSWER_SECONDS,
    METRICS
};

struct eval_metric_row {
    const char *name;  /* in JSON */
    const char *label; /* in a table */
    enum eval_measure measure;
    bool has_cutoff;
    bool is_cost; /* Less is better. */
    bool leads;   /* A query is listed as changed by the first such metric that differs. */
};
extern const struct eval_metric_row eval_metrics[METRICS];

/* Reads names with commas between them. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err eval_parse_measures(struct slice list, unsigned *out,
                                                    struct errbuf *why);
/* Returns the measures whose requests take this member. */
unsigned eval_setting_measures(struct slice name);
/* SHOAL_EINVAL: none of these measures takes it. The message calls it `shown`. */
SHOAL_MUST_CHECK enum shoal_err eval_check_setting(struct slice name, struct slice shown,
                                                   unsigned measures, struct errbuf *why);

#endif
