#include "models/routing/model_meter.h"

/* The labels of a series. Only the count of requests has the third. */
struct model_labels {
    struct metric_label all[3];
};

static struct metric_desc describe(const struct model_meter *m, const char *name, const char *help,
                                   struct model_labels *labels)
{
    labels->all[0] = (struct metric_label){ "model", m->model->name };
    labels->all[1] = (struct metric_label){ "kind", model_kind_word(m->model->kind) };
    return (struct metric_desc){ name, help, labels->all, 2 };
}

/* Here and below, a series that cannot be made is NULL and does nothing. */
static void add(const struct model_meter *m, const char *name, const char *help, uint64_t by)
{
    struct model_labels labels;
    struct metric_counter *counter = NULL;
    const struct metric_desc desc = describe(m, name, help, &labels);
    (void)metrics_counter(m->metrics, &desc, &counter);
    metric_add(counter, by);
}

static void move(const struct model_meter *m, const char *name, const char *help, double by)
{
    struct model_labels labels;
    struct metric_gauge *gauge = NULL;
    const struct metric_desc desc = describe(m, name, help, &labels);
    (void)metrics_gauge(m->metrics, &desc, &gauge);
    metric_gauge_add(gauge, by);
}

static void observe(const struct model_meter *m, const char *name, const char *help, uint64_t ns)
{
    static const double bounds[] = { 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5,
                                     1,     2,     5,    10,   20,   50,  100, 300 };
    struct model_labels labels;
    struct metric_histogram *histogram = NULL;
    const struct metric_desc desc = describe(m, name, help, &labels);
    (void)metrics_histogram(m->metrics, &desc, bounds, sizeof(bounds) / sizeof(bounds[0]),
                            &histogram);
    metric_observe(histogram, (double)ns / 1e9);
}

static void move_in_flight(const struct model_meter *m, double by)
{
    move(m, "shoal_model_requests_in_flight", "Calls of a model that are under way.", by);
}

static void move_waiting(const struct model_meter *m, double by)
{
    if (m->model->kind == MODEL_GENERATOR) {
        move(m, "shoal_model_requests_waiting",
             "Calls of a language model that wait for their first token.", by);
    }
}

static void add_input(const struct model_meter *m, uint64_t tokens)
{
    add(m, "shoal_model_input_tokens_total", "Tokens of texts and prompts, cached ones included.",
        tokens);
}

void model_meter_begin(struct model_meter *m, struct metrics *metrics, const struct clock *clock,
                       const struct served_model *model)
{
    *m = (struct model_meter){ metrics, clock, model, clock_mono_ns(clock), 0 };
    if (metrics != NULL) {
        move_in_flight(m, 1);
        move_waiting(m, 1);
    }
}

void model_meter_texts(const struct model_meter *m, uint64_t texts, uint64_t tokens)
{
    if (m->metrics == NULL) {
        return;
    }
    add(m, "shoal_model_texts_total", "Texts given to be embedded, ranked or read.", texts);
    if (tokens > 0) {
        add_input(m, tokens);
    }
}

void model_meter_piece(struct model_meter *m)
{
    if (m->metrics == NULL || m->first_token_ns != 0) {
        return;
    }
    m->first_token_ns = clock_mono_ns(m->clock);
    move_waiting(m, -1);
    observe(m, "shoal_model_first_token_seconds", "Time from a call to its first token.",
            m->first_token_ns - m->begun_ns);
}

void model_meter_answer(const struct model_meter *m, const struct generate_stats *stats)
{
    if (m->metrics == NULL) {
        return;
    }
    add_input(m, stats->prompt_tokens);
    add(m, "shoal_model_cached_tokens_total", "Tokens of prompts that came from a cache.",
        stats->cached_tokens);
    add(m, "shoal_model_generated_tokens_total", "Tokens that were generated.",
        stats->generated_tokens);
    add(m, "shoal_model_accepted_draft_tokens_total", "Generated tokens that a draft had guessed.",
        stats->accepted_tokens);
    if (stats->queued_ns > 0) {
        observe(m, "shoal_model_queue_seconds", "Time that a call waited for a slot.",
                stats->queued_ns);
    }
    if (m->first_token_ns != 0) {
        observe(m, "shoal_model_generation_seconds", "Time from the first token to the last.",
                clock_mono_ns(m->clock) - m->first_token_ns);
    }
}

void model_meter_end(const struct model_meter *m, enum shoal_err rc)
{
    if (m->metrics == NULL) {
        return;
    }
    struct model_labels labels;
    struct metric_counter *counter = NULL;
    struct metric_desc desc = describe(m, "shoal_model_requests_total",
                                       "Calls of a model that have ended.", &labels);
    labels.all[desc.labels_len++] = (struct metric_label){ "outcome",
                                                           rc == SHOAL_OK ? "ok" : "error" };
    (void)metrics_counter(m->metrics, &desc, &counter);
    metric_add(counter, 1);
    observe(m, "shoal_model_request_seconds", "Time of a call of a model, waiting included.",
            clock_mono_ns(m->clock) - m->begun_ns);
    move_in_flight(m, -1);
    if (m->first_token_ns == 0) {
        move_waiting(m, -1);
    }
}
