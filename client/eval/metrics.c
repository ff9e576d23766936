#include "client/eval/metrics.h"

#include "base/scan.h"

#define SEARCH (1U << MEASURE_SEARCH)
#define CONTEXT (1U << MEASURE_CONTEXT)
#define ANSWERS (1U << MEASURE_ANSWERS)

const char *const eval_measure_names[MEASURES] = { "search", "context", "answers" };

const struct eval_metric_row eval_metrics[METRICS] = {
    [METRIC_NDCG] = { "ndcg", "nDCG", .measure = MEASURE_SEARCH, .has_cutoff = true,
                      .leads = true },
    [METRIC_RECALL] = { "recall", "recall", .measure = MEASURE_SEARCH, .has_cutoff = true },
    [METRIC_MRR] = { "mrr", "MRR", .measure = MEASURE_SEARCH, .has_cutoff = true },
    [METRIC_SEARCH_SECONDS] = { "seconds", "seconds", .measure = MEASURE_SEARCH, .is_cost = true },
    [METRIC_CONTEXT_RECALL] = { "recall", "recall", .measure = MEASURE_CONTEXT, .leads = true },
    [METRIC_CONTEXT_ANSWER] = { "has_answer", "has the answer", .measure = MEASURE_CONTEXT,
                                .leads = true },
    [METRIC_CONTEXT_PRECISION] = { "precision", "precision", .measure = MEASURE_CONTEXT },
    [METRIC_CONTEXT_TOKENS] = { "tokens", "tokens", .measure = MEASURE_CONTEXT, .is_cost = true },
    [METRIC_RIGHT] = { "right", "right", .measure = MEASURE_ANSWERS, .leads = true },
    [METRIC_REFUSED] = { "refused", "refused", .measure = MEASURE_ANSWERS, .leads = true },
    [METRIC_WRONG] = { "wrong", "wrong", .measure = MEASURE_ANSWERS, .is_cost = true,
                       .leads = true },
    [METRIC_ANSWER_SECONDS] = { "seconds", "seconds", .measure = MEASURE_ANSWERS, .is_cost = true },
};

/* All requests take the settings that are not listed, or the server refuses them. */
static const struct {
    const char *name;
    unsigned measures;
    const char *needs;
} settings[] = {
    { "rerank", SEARCH | CONTEXT, "search or context" },
    { "cutoff", SEARCH | ANSWERS, "search or answers" },
    { "max_tokens", CONTEXT, "context" },
    { "limit", CONTEXT | ANSWERS, "context or answers; a search has the cutoff" },
    { "show_metadata", CONTEXT | ANSWERS, "context or answers" },
    { "effort", ANSWERS, "answers" },
    { "instructions", ANSWERS, "answers" },
    { "model", ANSWERS, "answers" },
    { "trace", ANSWERS, "answers" },
};
#define SETTINGS (sizeof(settings) / sizeof(settings[0]))

static size_t find_setting(struct slice name)
{
    size_t at = 0;
    while (at < SETTINGS && !slice_is(name, settings[at].name)) {
        at++;
    }
    return at;
}

unsigned eval_setting_measures(struct slice name)
{
    const size_t at = find_setting(name);
    return at < SETTINGS ? settings[at].measures : SEARCH | CONTEXT | ANSWERS;
}

enum shoal_err eval_check_setting(struct slice name, struct slice shown, unsigned measures,
                                  struct errbuf *why)
{
    const size_t at = find_setting(name);
    return at == SETTINGS || (settings[at].measures & measures) != 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "eval does not use %.*s unless it measures %s",
                         (int)shown.len, shown.data, settings[at].needs);
}

enum shoal_err eval_parse_measures(struct slice list, unsigned *out, struct errbuf *why)
{
    *out = 0;
    do {
        const struct slice name = line_trim(line_take(&list, ','));
        unsigned at = 0;
        while (at < MEASURES && !slice_is(name, eval_measure_names[at])) {
            at++;
        }
        if (at == MEASURES) {
            return err_set(why, SHOAL_EINVAL,
                           "eval measures search, context or answers, not \"%.*s\"", (int)name.len,
                           name.data);
        }
        *out |= 1U << at;
    } while (list.len > 0);
    return SHOAL_OK;
}
