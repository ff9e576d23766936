/* The expected time of a generation at a worker.
 *
 * A worker reads one prompt at a time, and writes all its answers together (slm/generator.c). So a
 * request waits for the model to load, for a slot and for the prompts before it. Then the part of
 * its own prompt that is not cached is read, and its answer is written beside the others.
 *
 * The time by which the request delays those others is added. Without that term a conversation
 * leaves its cache as soon as another worker is a little less busy, and under load the workers
 * spend their time on reading the same texts again.
 *
 * The wait for the first token counts several times. A user sees nothing during it, and a worker
 * shares none of its reading among requests, as it does with writing. */
#include "models/scheduling/scheduler_private.h"

#include <math.h>

/* Each further answer makes a step of writing longer by this part of a step. */
#define BATCH_COST 0.25
#define FIRST_TOKEN_WEIGHT 3
#define SHORT_PROMPT_TOKENS 128
/* These stand in for what no worker has measured yet. */
#define GUESSED_READ_POWER 5e10
#define GUESSED_READS_PER_WRITE 8
#define GUESSED_PARAMETERS 1e9
#define GUESSED_LOAD_S 0.5
#define GUESSED_LOAD_BYTES_PER_S 3e8
#define GUESSED_SLOTS 8
/* What another gateway reports is up to a second old, and further gateways act on it too. */
#define REMOTE_FACTOR 1.25

static double parameters_of(const struct served_model *model)
{
    return model->parameters > 0 ? (double)model->parameters : GUESSED_PARAMETERS;
}

void scheduler__learn_power(struct scheduler *s, struct scheduler_worker *w)
{
    for (size_t i = w->report.models_len; i > 0; i--) {
        const struct served_model *m = &w->report.models[i - 1];
        if (m->read_tokens_per_s > 0 && (!m->asleep || w->power.read == 0)) {
            w->power = (struct token_speeds){ m->read_tokens_per_s * parameters_of(m),
                                              m->write_tokens_per_s * parameters_of(m) };
        }
    }
    double sum = 0;
    unsigned len = 0;
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        if (s->workers[i] != NULL && s->workers[i]->power.read > 0) {
            sum += s->workers[i]->power.read;
            len++;
        }
    }
    s->mean_read_power = len > 0 ? sum / len : GUESSED_READ_POWER;
}

struct token_speeds scheduler__speeds(const struct scheduler *s, const struct scheduler_worker *w,
                                      const struct served_model *model)
{
    const size_t at = scheduler__find(w, scheduler__id(model->name));
    struct token_speeds speeds = { 0, 0 };
    if (at < w->report.models_len) {
        speeds.read = w->report.models[at].read_tokens_per_s;
        speeds.write = w->report.models[at].write_tokens_per_s;
    }
    if (speeds.read == 0) {
        speeds.read = (w->power.read > 0 ? w->power.read : s->mean_read_power) /
                      parameters_of(model);
    }
    if (speeds.write == 0) {
        speeds.write = w->power.write > 0 ? w->power.write / parameters_of(model)
                                          : speeds.read / GUESSED_READS_PER_WRITE;
    }
    return speeds;
}

double scheduler__unread_s(const struct scheduler_worker *w)
{
    double sum = 0;
    for (const struct scheduler_ticket *t = w->tickets; t != NULL; t = t->next) {
        sum += t->read_s;
    }
    return sum;
}

struct worker_queue {
    double backlog_s;    /* of reading */
    double same, others; /* generations with this model, and with other ones */
};

static struct worker_queue own_queue(const struct scheduler_worker *w, uint64_t id, uint64_t now_ns)
{
    struct worker_queue q = { 0, 0, 0 };
    for (const struct scheduler_ticket *t = w->tickets; t != NULL; t = t->next) {
        q.same += t->is_generation && t->model_id == id;
        q.others += t->is_generation && t->model_id != id;
    }
    /* A worker that is late is expected to be as late again, so one that hangs gets no more. */
    const double unread_s = scheduler__unread_s(w);
    const double left_s = ((double)w->read_until_ns - (double)now_ns) / NS_PER_S;
    q.backlog_s = unread_s > 0 ? fmax(fabs(left_s), unread_s / 4) : 0;
    return q;
}

/* The report has the requests of all gateways. Ours that came since spread over its copies. */
static struct worker_queue remote_queue(const struct scheduler_worker *w,
                                        const struct served_model *model, uint64_t id)
{
    struct worker_queue q = { model->wait_ms / 1000.0, model->running, 0 };
    for (const struct scheduler_ticket *t = w->tickets; t != NULL; t = t->next) {
        if (t->model_id == id && t->begun_ns >= w->reported_ns) {
            q.backlog_s += t->read_s / model->copies;
            q.same += 1.0 / model->copies;
        }
    }
    return q;
}

static double load_seconds(const struct served_model *model)
{
    const double whole_s = model->load_ms > 0
                               ? model->load_ms / 1000.0
                               : GUESSED_LOAD_S + (double)model->bytes / GUESSED_LOAD_BYTES_PER_S;
    if (model->is_loading) {
        return whole_s / 2;
    }
    return model->asleep ? whole_s : 0;
}

struct time_estimate scheduler__estimate(const struct scheduler *s, struct scheduler_choice at,
                                         const struct placement_request *request, uint64_t now_ns)
{
    const struct scheduler_worker *w = s->workers[at.worker];
    const struct served_model *model = &w->report.models[at.model];
    const struct model_copy *copy = &w->copies[at.model];
    const struct token_speeds speeds = scheduler__speeds(s, w, model);
    const struct worker_queue q = w->report.is_remote && model->copies > 0
                                      ? remote_queue(w, model, copy->id)
                                      : own_queue(w, copy->id, now_ns);
    const double slots = model->slots > 0 ? model->slots : GUESSED_SLOTS;
    const double alone_s = scheduler__answer_tokens(s, copy->id, request->max_tokens) /
                           speeds.write;
    /* Two models that write at once share the processor. */
    const double write_s = alone_s * (1 + BATCH_COST * fmin(q.same, slots - 1)) *
                           (q.others > 0 ? 2 : 1);
    struct time_estimate e = {
        .load_s = q.same > 0 ? 0 : load_seconds(model), /* Otherwise it is in the backlog. */
        .unread_tokens = request->prompt == NULL
                             ? SHORT_PROMPT_TOKENS
                             : prefix_index_unread(&w->prefixes, &copy->prefixes, request->prompt),
    };
    e.read_s = (double)e.unread_tokens / speeds.read;
    e.wait_s = e.load_s + q.backlog_s + fmax(q.same + 1 - slots, 0) * write_s / slots;
    const double delay_s = (q.same + q.others) * (e.read_s + alone_s * BATCH_COST);
    e.total_s = (FIRST_TOKEN_WEIGHT * (e.wait_s + e.read_s) + write_s + delay_s) *
                (w->report.is_remote ? REMOTE_FACTOR : 1);
    return e;
}
