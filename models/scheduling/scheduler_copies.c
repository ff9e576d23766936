/* Copies of models: which workers load a model before a request needs it there.
 *
 * The demand for a model is the tokens that were asked of it in the last seconds. Its load is that
 * demand as a part of what its copies can do. While the load is above LOAD_TARGET, the model gets a
 * further copy: at a worker with free memory, or else in the place of a model that is then still
 * less loaded. The last copy of a model in use is never taken. A worker without the file first gets
 * an order to fetch it, and serves its other models meanwhile.
 *
 * Many slow copies do not answer as soon as a fast one does. So when models compete for a worker,
 * their copies at slower workers count for little, and the fast workers are divided by demand.
 *
 * No order removes a copy for its own sake. One that gets no requests counts as free memory unless
 * its model is short of copies, and its worker evicts it after --model-idle. */
#include "models/scheduling/scheduler_private.h"

#include <math.h>
#include <string.h>

#define STEP_NS (NS_PER_S / 2)
/* A move costs the chats at that worker their cache, so it must not follow chance. The demand for a
 * model that was idle is first taken over the shorter time, so that it gets its copies soon. */
#define DEMAND_FADE_S 15.0
#define FIRST_WINDOW_S 5.0
#define PEAK_FADE_S 30.0
/* A copy is in use for so long after a request, and a new one is not moved for so long. */
#define IN_USE_NS (30 * NS_PER_S)
#define SETTLE_NS (10 * NS_PER_S)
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
#define RECENT_REQUESTS_USUAL 20
#define NO_WORKER SCHEDULER_WORKERS_MAX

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

static bool is_idle(const struct model_demand *d, uint64_t now_ns)
{
    return d->requests == 0 && now_ns >= d->asked_ns + IN_USE_NS;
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
    if (d->asked_ns == 0 || is_idle(d, now_ns)) {
        d->read_tokens = d->written_tokens = 0;
        d->window_s = FIRST_WINDOW_S;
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
    return !is_leaving(w, model) && served_model_has_file(m) &&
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
    const size_t at = scheduler__find(w, scheduler__id(order->model));
    if (at == w->report.models_len || w->report.models[at].is_on_demand) {
        w->order.victims_len = 0; /* They serve until the file is there. */
    }
}

/* --- by demand -------------------------------------------------------------------------------- */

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

/* Notes what these workers do for the demand. `model` may be any worker's. */
static void survey(const struct copy_plan *p, const struct served_model *model,
                   struct model_demand *d, uint64_t workers)
{
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        const struct scheduler_worker *w = scheduler__member(p->s, p->live & workers, i);
        if (w == NULL) {
            continue;
        }
        const struct token_speeds speeds = scheduler__speeds(p->s, w, model);
        const double busy_s = d->read_tokens / speeds.read +
                              d->written_tokens * BATCH_GAIN / speeds.write;
        const size_t at = scheduler__find(w, d->id);
        const bool is_listed = at < w->report.models_len;
        const bool has_copy = is_listed ? w->copies[at].is_allowed && is_resident(w, at)
                                        : is_ordered(w, model->name);
        const uint32_t told = is_listed ? w->report.models[at].copies : 0;
        d->supply[i] = (struct worker_supply){ .capacity = d->window_s / fmax(busy_s, 1e-6),
                                               .share = share_at(p, w, d->id) };
        if (has_copy && (d->workers >> i & 1) != 0) {
            d->supply[i].copies = told > 0 ? told : 1;
        }
    }
}

struct model_supply {
    double capacity; /* of all copies; its inverse is the model's load */
    double fastest;  /* the capacity of the fastest copy */
    double copies;
};

/* Adds up the copies at all workers but one, which may be NO_WORKER. A copy that is slower than one
 * at that worker would be counts for less, by the square of the ratio of their speeds. */
static struct model_supply supply_beside(const struct model_demand *d, size_t worker)
{
    struct model_supply supply = { 0, 0, 0 };
    const double full = worker == NO_WORKER ? 0 : d->supply[worker].capacity;
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        const struct worker_supply *at = &d->supply[i];
        if (at->copies > 0 && i != worker) {
            const double ratio = at->capacity < full ? at->capacity / full : 1;
            const double copies = at->copies * ratio * ratio;
            supply.capacity += copies * at->capacity * at->share;
            supply.fastest = at->capacity > supply.fastest ? at->capacity : supply.fastest;
            supply.copies += copies;
        }
    }
    return supply;
}

/* Returns how much the model needs a copy at this worker: its load with half of that copy. It is 0
 * if the other copies are enough, as they are for requests that come one after another. */
static double need_at(const struct model_demand *d, size_t worker)
{
    const struct model_supply others = supply_beside(d, worker);
    const bool is_short = others.capacity * LOAD_TARGET < 1 &&
                          others.copies + 1 < 2 * d->requests_peak;
    return is_short ? 1 / (others.capacity + d->supply[worker].capacity / 2) : 0;
}

/* Returns whether the worker can give up this resident model for one with that need. */
static bool can_spare(const struct copy_plan *p, size_t worker, size_t model, double need)
{
    const struct scheduler_worker *w = p->s->workers[worker];
    const struct model_copy *copy = &w->copies[model];
    const struct model_demand *d = find_demand(p->s, copy->id);
    const bool is_used = is_in_use(w, model, p->now_ns);
    if (!is_used && (d == NULL || is_idle(d, p->now_ns) || need_at(d, worker) == 0)) {
        return true;
    }
    if (d == NULL || !copy->is_loaded || p->now_ns < copy->loaded_ns + SETTLE_NS) {
        return false;
    }
    const struct model_supply others = supply_beside(d, worker);
    return others.copies > 0 &&
           (others.capacity + d->supply[worker].capacity / 2) * need * LOAD_GAP > 1;
}

/* Names the models that have to leave for so many bytes, those out of use first. Returns false if
 * too few can be spared for a model with this need. */
static bool choose_victims(const struct copy_plan *p, size_t worker, uint64_t bytes, double need,
                           struct copy_order *order)
{
    const struct scheduler_worker *w = p->s->workers[worker];
    const uint64_t memory_bytes = w->report.facts.memory_bytes;
    for (size_t i = 0; i < w->report.models_len; i++) {
        bytes += is_resident(w, i) ? w->report.models[i].bytes : 0;
    }
    for (int is_used = 0; is_used < 2; is_used++) {
        for (size_t i = 0; i < w->report.models_len && bytes > memory_bytes; i++) {
            const struct served_model *m = &w->report.models[i];
            const bool is_named = order->victims_len < COPY_ORDER_VICTIMS_MAX;
            if (is_resident(w, i) && is_in_use(w, i, p->now_ns) == is_used &&
                (is_named || !is_used) && can_spare(p, worker, i, need)) {
                bytes -= m->bytes;
                if (is_named) {
                    memcpy(order->victims[order->victims_len++], m->name, sizeof(m->name));
                }
            }
        }
    }
    return bytes <= memory_bytes;
}

/* A worker that has the file is ready much sooner. Among workers of about the same speed, the one
 * with the fewest recent requests has the fewest chats to lose. */
static double worth_of(const struct scheduler_worker *w, const struct worker_supply *supply,
                       const struct copy_order *order)
{
    const double use = w->recent_requests / (w->recent_requests + RECENT_REQUESTS_USUAL);
    return supply->capacity * supply->share / (order->is_fetch ? 4 : 1) / (1 + use / 2);
}

/* Orders one more copy if the model needs it. Returns the worker that takes it, or NO_WORKER. */
static size_t add_copy(const struct copy_plan *p, const struct served_model *model,
                       const struct model_demand *d)
{
    const double fastest = supply_beside(d, NO_WORKER).fastest;
    size_t best = NO_WORKER;
    struct copy_order best_order;
    double best_worth = 0;
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        const struct scheduler_worker *w = scheduler__member(p->s, p->live & d->workers, i);
        const double capacity = d->supply[i].capacity;
        struct copy_order order;
        if (w == NULL || capacity < fastest * SPEED_PART_MIN || !draft_order(p, w, model, &order)) {
            continue;
        }
        const double worth = worth_of(w, &d->supply[i], &order);
        const double need = worth > best_worth ? need_at(d, i) : 0;
        const bool is_better = w->power.read > 0 && !order.is_fetch &&
                               capacity > fastest * SPEED_FACTOR_BETTER;
        if (worth > best_worth && (need > 0 || is_better) &&
            choose_victims(p, i, model->bytes, need, &order)) {
            best = i;
            best_order = order;
            best_worth = worth;
        }
    }
    if (best != NO_WORKER) {
        give_order(p->s, p->s->workers[best], &best_order);
    }
    return best;
}

/* The model with the highest load is served first. */
static void follow_demand(const struct copy_plan *p)
{
    struct model_demand *demands = p->s->demands;
    const struct served_model *models[SCHEDULER_DEMANDS_MAX];
    bool is_settled[SCHEDULER_DEMANDS_MAX];
    for (size_t i = 0; i < SCHEDULER_DEMANDS_MAX; i++) {
        models[i] = demands[i].id == 0 ? NULL : find_source(p, demands[i].id, SLICE_LIT(""));
        is_settled[i] = models[i] == NULL || p->now_ns >= demands[i].asked_ns + SETTLE_NS;
        memset(demands[i].supply, 0, sizeof(demands[i].supply));
    }
    uint64_t changed = UINT64_MAX;
    for (unsigned orders = 0; orders < ORDERS_PER_STEP_MAX;) {
        size_t neediest = SCHEDULER_DEMANDS_MAX;
        double least = INFINITY;
        for (size_t i = 0; i < SCHEDULER_DEMANDS_MAX; i++) {
            if (models[i] != NULL && changed != 0) {
                survey(p, models[i], &demands[i], changed);
            }
            const double capacity = is_settled[i] ? 0
                                                  : supply_beside(&demands[i], NO_WORKER).capacity;
            if (capacity > 0 && capacity < least) {
                neediest = i;
                least = capacity;
            }
        }
        if (neediest == SCHEDULER_DEMANDS_MAX) {
            return;
        }
        const size_t worker = add_copy(p, models[neediest], &demands[neediest]);
        is_settled[neediest] = worker == NO_WORKER;
        changed = worker == NO_WORKER ? 0 : UINT64_C(1) << worker;
        orders += worker != NO_WORKER;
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

    const double passed_s = fmin((double)(now_ns - s->stepped_ns) / NS_PER_S, DEMAND_FADE_S);
    const double kept = exp(-passed_s / DEMAND_FADE_S);
    s->stepped_ns = now_ns;
    for (struct model_demand *d = s->demands; d < s->demands + SCHEDULER_DEMANDS_MAX; d++) {
        d->read_tokens *= kept;
        d->written_tokens *= kept;
        d->window_s = d->window_s * kept + DEMAND_FADE_S * (1 - kept);
        d->requests_peak = fmax(d->requests_peak * exp(-passed_s / PEAK_FADE_S), d->requests);
    }
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        if (s->workers[i] != NULL) {
            s->workers[i]->recent_requests *= kept;
        }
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
