/* Copies of models: which workers load a model before a request needs it there.
 *
 * The demand for a model is the tokens that were asked of it in the last seconds. Its load is that
 * demand as a part of what its copies can do. While the load is above LOAD_TARGET, the model gets a
 * further copy: at a worker with free memory, or else in the place of a model that is then still
 * less loaded. The last copy of a model in use is never taken. A worker without the file first gets
 * an order to fetch it, and serves its other models meanwhile.
 *
 * No order removes a copy for its own sake. One that gets no requests counts as free memory, and
 * its worker evicts it after --model-idle. */
#include "server/models/scheduler_private.h"

#include <math.h>
#include <string.h>

#define STEP_NS (SCHEDULER_NS_PER_S / 2)
#define DEMAND_FADE_S 5.0
#define PEAK_FADE_S 30.0
/* A copy is in use for so long after a request, and a new one is not moved for so long. */
#define IN_USE_NS (30 * SCHEDULER_NS_PER_S)
#define SETTLE_NS (10 * SCHEDULER_NS_PER_S)
#define LOAD_TARGET 0.4
/* A model gives a copy up only if its load then stays below this part of the other's. The gap keeps
 * a copy from going back and forth. */
#define LOAD_GAP 0.7
/* Answers that are written together cost about this part of what they cost alone. */
#define BATCH_GAIN 0.5
/* A copy is not worth its memory below this part of the fastest one's speed. At the second factor
 * it is worth free memory under any load. */
#define SPEED_PART_MIN 0.1
#define SPEED_FACTOR_BETTER 2
#define ORDERS_PER_STEP_MAX 8
#define ANSWER_TOKENS_USUAL 64

/* --- demand ----------------------------------------------------------------------------------- */

static const struct model_demand *find_demand(const struct scheduler *s, uint64_t id)
{
    for (size_t i = 0; i < SCHEDULER_DEMANDS_MAX; i++) {
        if (s->demands[i].id == id) {
            return &s->demands[i];
        }
    }
    return NULL;
}

struct model_demand *scheduler__demand(struct scheduler *s, uint64_t id, uint64_t now_ns)
{
    struct model_demand *d = s->demands;
    for (size_t i = 1; i < SCHEDULER_DEMANDS_MAX && d->id != id; i++) {
        if (s->demands[i].id == id || s->demands[i].asked_ns < d->asked_ns) {
            d = &s->demands[i];
        }
    }
    if (d->id != id) {
        *d = (struct model_demand){ .id = id, .answer_tokens = ANSWER_TOKENS_USUAL };
    }
    d->asked_ns = now_ns;
    return d;
}

double scheduler__answer_tokens(const struct scheduler *s, uint64_t id, uint64_t max_tokens)
{
    const struct model_demand *d = find_demand(s, id);
    const double usual = d != NULL ? d->answer_tokens : ANSWER_TOKENS_USUAL;
    return max_tokens > 0 ? fmin(usual, (double)max_tokens) : usual;
}

/* --- memory ----------------------------------------------------------------------------------- */

static bool is_leaving(const struct scheduler_worker *w, size_t model)
{
    for (size_t i = 0; i < w->order.victims_len; i++) {
        if (strcmp(w->order.victims[i], w->report.models[model].name) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_ordered(const struct scheduler_worker *w, const char *model)
{
    return w->order.id != 0 && strcmp(w->order.model, model) == 0;
}

/* Returns whether the model is in memory and stays there, or is on its way into it. */
static bool is_resident(const struct scheduler_worker *w, size_t model)
{
    const struct served_model *m = &w->report.models[model];
    return !is_leaving(w, model) && m->fetch[0] == '\0' &&
           (!m->asleep || is_ordered(w, m->name) ||
            scheduler__requests(w, w->copies[model].id) > 0);
}

static bool is_in_use(const struct scheduler_worker *w, size_t model, uint64_t now_ns)
{
    const struct model_copy *copy = &w->copies[model];
    const struct served_model *m = &w->report.models[model];
    return is_resident(w, model) && (m->kind != MODEL_GENERATOR || !copy->is_loaded ||
                                     (copy->used_ns != 0 && now_ns < copy->used_ns + IN_USE_NS) ||
                                     scheduler__requests(w, copy->id) > 0);
}

static uint64_t bytes_in_use(const struct scheduler_worker *w, uint64_t now_ns)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < w->report.models_len; i++) {
        bytes += is_in_use(w, i, now_ns) ? w->report.models[i].bytes : 0;
    }
    return bytes;
}

bool scheduler__has_room(const struct scheduler_worker *w, size_t model, uint64_t now_ns)
{
    return is_resident(w, model) ||
           (!is_leaving(w, model) && bytes_in_use(w, now_ns) + w->report.models[model].bytes <=
                                         w->report.facts.memory_bytes);
}

/* --- orders ----------------------------------------------------------------------------------- */

/* What one decision may use. */
struct copy_plan {
    struct scheduler *s;
    uint64_t live;
    uint64_t now_ns;
};

/* Returns a model of a live worker that has its file, by its id or else by its name. */
static const struct served_model *find_source(const struct copy_plan *p, uint64_t id,
                                              struct slice name)
{
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        const struct scheduler_worker *w = scheduler__member(p->s, p->live, i);
        for (size_t k = 0; w != NULL && k < w->report.models_len; k++) {
            const struct served_model *m = &w->report.models[k];
            if ((id != 0 ? w->copies[k].id == id : scheduler_is_named(name, m->name)) &&
                m->bytes > 0) {
                return m;
            }
        }
    }
    return NULL;
}

/* Returns false if the worker cannot take the model now. The order has no id yet. */
static bool draft_order(const struct copy_plan *p, const struct scheduler_worker *w,
                        const struct served_model *model, struct copy_order *out)
{
    const size_t at = scheduler__find(w, scheduler__id(model->name));
    const bool is_listed = at < w->report.models_len;
    bool is_pinned = false;
    if (w->report.is_remote || w->order.id != 0 || p->now_ns < w->rests_until_ns ||
        model->bytes > w->report.facts.memory_bytes ||
        !scheduler__check_pins(p->s, w, model->name, &is_pinned) ||
        (is_listed ? is_resident(w, at) || w->report.models[at].fetch[0] != '\0'
                   : !w->report.facts.can_fetch)) {
        return false;
    }
    *out = (struct copy_order){ .kind = model->kind, .is_fetch = !is_listed };
    memcpy(out->model, model->name, sizeof(out->model));
    return true;
}

static void give_order(struct scheduler *s, struct scheduler_worker *w,
                       const struct copy_order *order)
{
    w->order = *order;
    w->order.id = ++s->serial;
    if (order->is_fetch) {
        w->order.victims_len = 0; /* They serve until the file is there. */
    }
}

/* --- by demand -------------------------------------------------------------------------------- */

/* Returns the part of the demand that this worker could serve if it did nothing else. */
static double capacity_at(const struct copy_plan *p, const struct scheduler_worker *w,
                          const struct served_model *model, const struct model_demand *d)
{
    const struct token_speeds speeds = scheduler__speeds(p->s, w, model);
    const double busy_s = d->read_tokens / speeds.read +
                          d->written_tokens * BATCH_GAIN / speeds.write;
    return DEMAND_FADE_S / fmax(busy_s, 1e-6);
}

/* Returns the part of the worker that one more of its language models would get. */
static double share_at(const struct copy_plan *p, const struct scheduler_worker *w, uint64_t id)
{
    unsigned sharers = 1;
    for (size_t i = 0; i < w->report.models_len; i++) {
        sharers += w->copies[i].id != id && w->report.models[i].kind == MODEL_GENERATOR &&
                   is_in_use(w, i, p->now_ns);
    }
    return 1.0 / sharers;
}

struct model_supply {
    double capacity; /* of all copies; its inverse is the model's load */
    double fastest;  /* the capacity of the fastest copy */
    unsigned copies;
};

/* Adds up the copies at these workers, also those that were ordered. `without` may be NULL. */
static struct model_supply supply_of(const struct copy_plan *p, const struct served_model *model,
                                     const struct model_demand *d,
                                     const struct scheduler_worker *without)
{
    struct model_supply supply = { 0, 0, 0 };
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        const struct scheduler_worker *w = scheduler__member(p->s, p->live & d->workers, i);
        if (w == NULL || w == without) {
            continue;
        }
        const size_t at = scheduler__find(w, d->id);
        const bool is_listed = at < w->report.models_len;
        if (is_listed ? w->copies[at].is_allowed && is_resident(w, at)
                      : is_ordered(w, model->name)) {
            const uint32_t told = is_listed ? w->report.models[at].copies : 0;
            const uint32_t copies = told > 0 ? told : 1;
            const double capacity = capacity_at(p, w, model, d);
            supply.capacity += copies * capacity * share_at(p, w, d->id);
            supply.fastest = fmax(supply.fastest, capacity);
            supply.copies += copies;
        }
    }
    return supply;
}

/* Names the models in use that have to leave for so many bytes. Returns false if too few can be
 * spared for a model with this load. */
static bool choose_victims(const struct copy_plan *p, const struct scheduler_worker *w,
                           uint64_t bytes, double load, struct copy_order *order)
{
    bytes += bytes_in_use(w, p->now_ns);
    for (size_t i = 0; i < w->report.models_len && bytes > w->report.facts.memory_bytes; i++) {
        const struct served_model *m = &w->report.models[i];
        const struct model_copy *copy = &w->copies[i];
        const struct model_demand *d = find_demand(p->s, copy->id);
        if (d != NULL && order->victims_len < COPY_ORDER_VICTIMS_MAX && copy->is_loaded &&
            p->now_ns >= copy->loaded_ns + SETTLE_NS && is_in_use(w, i, p->now_ns) &&
            supply_of(p, m, d, w).capacity * load * LOAD_GAP > 1) {
            memcpy(order->victims[order->victims_len++], m->name, sizeof(m->name));
            bytes -= m->bytes;
        }
    }
    return bytes <= w->report.facts.memory_bytes;
}

/* Orders one more copy if the model needs it and a worker can take it. */
static bool add_copy(const struct copy_plan *p, const struct served_model *model,
                     const struct model_demand *d, struct model_supply supply)
{
    const double load = 1 / supply.capacity;
    /* Requests that come one after another gain nothing from more copies. */
    const bool is_short = load > LOAD_TARGET && supply.copies + 1 < 2 * d->requests_peak;
    struct scheduler_worker *best = NULL;
    struct copy_order best_order;
    double best_worth = 0;
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        struct scheduler_worker *w = scheduler__member(p->s, p->live & d->workers, i);
        struct copy_order order;
        if (w == NULL || !draft_order(p, w, model, &order)) {
            continue;
        }
        const double capacity = capacity_at(p, w, model, d);
        const bool is_better = w->power.read > 0 && !order.is_fetch &&
                               capacity > supply.fastest * SPEED_FACTOR_BETTER;
        if (!(is_short ? capacity >= supply.fastest * SPEED_PART_MIN : is_better) ||
            !choose_victims(p, w, model->bytes, is_short ? load : 0, &order)) {
            continue;
        }
        /* A worker that has the file is ready much sooner. */
        const double worth = capacity * share_at(p, w, d->id) / (order.is_fetch ? 4 : 1);
        if (worth > best_worth) {
            best = w;
            best_order = order;
            best_worth = worth;
        }
    }
    if (best != NULL) {
        give_order(p->s, best, &best_order);
    }
    return best != NULL;
}

/* The model with the highest load is served first. */
static void follow_demand(const struct copy_plan *p)
{
    bool is_settled[SCHEDULER_DEMANDS_MAX] = { false };
    for (unsigned orders = 0; orders < ORDERS_PER_STEP_MAX;) {
        const struct served_model *neediest = NULL;
        struct model_supply least = { 0, 0, 0 };
        size_t at = 0;
        for (size_t i = 0; i < SCHEDULER_DEMANDS_MAX; i++) {
            const struct model_demand *d = &p->s->demands[i];
            const bool is_asked = d->id != 0 && p->now_ns < d->asked_ns + SETTLE_NS;
            const struct served_model *model = is_asked && !is_settled[i]
                                                   ? find_source(p, d->id, SLICE_LIT(""))
                                                   : NULL;
            if (model == NULL) {
                continue;
            }
            const struct model_supply supply = supply_of(p, model, d, NULL);
            if (supply.copies > 0 && (neediest == NULL || supply.capacity < least.capacity)) {
                neediest = model;
                least = supply;
                at = i;
            }
        }
        if (neediest == NULL) {
            return;
        }
        is_settled[at] = !add_copy(p, neediest, &p->s->demands[at], least);
        orders += !is_settled[at];
    }
}

/* --- by pins ---------------------------------------------------------------------------------- */

/* Pinned models that do not fit together are left to take turns as their requests come. */
static void follow_pin(const struct copy_plan *p, const struct served_model *model)
{
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        struct scheduler_worker *w = scheduler__member(p->s, p->live, i);
        struct copy_order order;
        if (w == NULL || !draft_order(p, w, model, &order)) {
            continue;
        }
        uint64_t bytes = model->bytes;
        for (size_t k = 0; k < w->report.models_len; k++) {
            const bool stays = is_in_use(w, k, p->now_ns) ||
                               (w->copies[k].is_pinned && is_resident(w, k));
            bytes += stays ? w->report.models[k].bytes : 0;
        }
        if (order.is_fetch || bytes <= w->report.facts.memory_bytes) {
            give_order(p->s, w, &order);
        }
    }
}

void scheduler_step(struct scheduler *s, uint64_t live, uint64_t now_ns)
{
    const struct copy_plan plan = { s, live, now_ns };
    if (now_ns < s->stepped_ns + STEP_NS) {
        return;
    }

    const double passed_s = fmin((double)(now_ns - s->stepped_ns) / SCHEDULER_NS_PER_S,
                                 DEMAND_FADE_S);
    s->stepped_ns = now_ns;
    for (struct model_demand *d = s->demands; d < s->demands + SCHEDULER_DEMANDS_MAX; d++) {
        d->read_tokens *= exp(-passed_s / DEMAND_FADE_S);
        d->written_tokens *= exp(-passed_s / DEMAND_FADE_S);
        d->requests_peak = fmax(d->requests_peak * exp(-passed_s / PEAK_FADE_S), d->requests);
    }
    if (s->policy->copies == COPIES_BY_DEMAND) {
        follow_demand(&plan);
    }
    for (size_t i = 0; i < s->pins_len && s->policy->copies == COPIES_BY_PINS; i++) {
        const struct served_model *model = find_source(&plan, 0, slice_from_str(s->pins[i].model));
        if (model != NULL) {
            follow_pin(&plan, model);
        }
    }
}

/* A request makes a worker fetch a model only where a pin names that worker for it. */
bool scheduler_provide(struct scheduler *s, const struct placement_request *request,
                       uint64_t workers, uint64_t live, uint64_t now_ns)
{
    const struct copy_plan plan = { s, live, now_ns };
    struct scheduler_worker *best = NULL;
    struct copy_order best_order;
    for (size_t k = 0; k < s->pins_len && best == NULL; k++) {
        const struct served_model *model = find_source(&plan, 0, slice_from_str(s->pins[k].model));
        if (model == NULL || model->kind != request->kind ||
            (request->model.len > 0 && !scheduler_is_named(request->model, model->name))) {
            continue;
        }
        for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
            struct scheduler_worker *w = scheduler__member(s, workers, i);
            struct copy_order order;
            if (w != NULL && is_ordered(w, model->name)) {
                return true;
            }
            if (w != NULL && draft_order(&plan, w, model, &order) && order.is_fetch &&
                (best == NULL || w->power.read > best->power.read)) {
                best = w;
                best_order = order;
            }
        }
    }
    if (best != NULL) {
        give_order(s, best, &best_order);
    }
    return best != NULL;
}
