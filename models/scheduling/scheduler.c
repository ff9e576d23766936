#include "models/scheduling/scheduler.h"

#include "base/hash.h"
#include "base/mem.h"
#include "models/embedder_names.h"
#include "models/scheduling/scheduler_private.h"

#include <assert.h>
#include <math.h>
#include <string.h>
#include <strings.h>

#define REST_NS (60 * NS_PER_S)

enum shoal_err scheduler_new(uint32_t seed, struct scheduler **out)
{
    struct scheduler *s = *out = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    s->policy = &placement_dynamic;
    s->serial = (uint64_t)seed << 16;
    return SHOAL_OK;
}

void scheduler_free(struct scheduler *s)
{
    for (size_t i = 0; s != NULL && i < SCHEDULER_WORKERS_MAX; i++) {
        scheduler_forget(s, i);
    }
    mem_free(s);
}

void scheduler_set_policy(struct scheduler *s, const struct placement_policy *policy)
{
    s->policy = policy;
}

const struct placement_policy *scheduler_policy(const struct scheduler *s)
{
    return s->policy;
}

/* --- names and pins --------------------------------------------------------------------------- */

bool scheduler_is_named(struct slice name, const char *model)
{
    const char *slash = memrchr(name.data, '/', name.len);
    const size_t before = slash == NULL ? 0 : (size_t)(slash + 1 - name.data);
    return slice_is(name, model) ||
           (name.len - before == strlen(model) &&
            strncasecmp(name.data + before, model, name.len - before) == 0);
}

uint64_t scheduler__id(const char *model)
{
    return hash64(model, strlen(model)) | 1;
}

enum shoal_err scheduler_set_pins(struct scheduler *s, const char *pins, struct errbuf *why)
{
    s->pins_len = 0;
    for (const char *at = pins == NULL ? "" : pins + strspn(pins, " "); *at != '\0';) {
        const size_t len = strcspn(at, " ");
        const size_t model_len = strcspn(at, "= ");
        if (model_len == 0 || model_len > MODEL_NAME_MAX || model_len + 1 >= len ||
            len - model_len - 1 > WORKER_LABELS_MAX || memchr(at, ',', len) != NULL) {
            return err_set(why, SHOAL_EINVAL,
                           "\"%.*s\" is not MODEL=LABEL; repeat the option for each pin", (int)len,
                           at);
        }
        if (s->pins_len == SCHEDULER_PINS_MAX) {
            return err_set(why, SHOAL_EINVAL, "at most %d pins", SCHEDULER_PINS_MAX);
        }
        struct model_pin *pin = &s->pins[s->pins_len++];
        (void)slice_put(pin->model, sizeof(pin->model), 0, slice_make(at, model_len));
        (void)slice_put(pin->label, sizeof(pin->label), 0,
                        slice_make(at + model_len + 1, len - model_len - 1));
        at += len + strspn(at + len, " ");
    }
    return SHOAL_OK;
}

static bool has_label(const struct worker_report *report, const char *label)
{
    for (const char *at = report->facts.labels; *at != '\0'; at += strspn(at, ", ")) {
        const size_t len = strcspn(at, ", ");
        if (slice_is(slice_make(at, len), label)) {
            return true;
        }
        at += len;
    }
    return strcmp(report->name, label) == 0;
}

/* Another gateway lists only the models that its own pins allow. */
bool scheduler__check_pins(const struct scheduler *s, const struct scheduler_worker *w,
                           const char *model, bool *is_pinned)
{
    bool has_pin = false;
    *is_pinned = false;
    for (size_t i = 0; i < s->pins_len && !w->report.is_remote; i++) {
        if (scheduler_is_named(slice_from_str(s->pins[i].model), model)) {
            has_pin = true;
            *is_pinned = *is_pinned || has_label(&w->report, s->pins[i].label);
        }
    }
    return !has_pin || *is_pinned;
}

/* --- workers ---------------------------------------------------------------------------------- */

size_t scheduler__find(const struct scheduler_worker *w, uint64_t id)
{
    size_t i = 0;
    while (i < w->report.models_len && w->copies[i].id != id) {
        i++;
    }
    return i;
}

enum shoal_err scheduler_report(struct scheduler *s, size_t worker,
                                const struct worker_report *report, uint64_t now_ns)
{
    assert(worker < SCHEDULER_WORKERS_MAX && report->models_len <= SCHEDULER_MODELS_MAX);
    if (s->workers[worker] == NULL) {
        s->workers[worker] = mem_calloc(1, sizeof(struct scheduler_worker));
    }
    struct scheduler_worker *w = s->workers[worker];
    if (w == NULL) {
        return SHOAL_ENOMEM;
    }
    struct model_copy copies[SCHEDULER_MODELS_MAX];
    for (size_t i = 0; i < report->models_len; i++) {
        const uint64_t id = scheduler__id(report->models[i].name);
        const size_t known = scheduler__find(w, id);
        copies[i] = known < w->report.models_len ? w->copies[known]
                                                 : (struct model_copy){ .id = id };
    }
    w->report = *report;
    w->reported_ns = now_ns;
    for (size_t i = 0; i < report->models_len; i++) {
        const struct served_model *model = &report->models[i];
        const bool is_loaded = !model->asleep && !model->is_loading && model->fetch[0] == '\0';
        struct model_copy *copy = &copies[i];
        if (copy->prefixes.id == 0 || (copy->is_loaded && !is_loaded)) {
            copy->prefixes = (struct prefix_scope){ .id = ++s->serial };
        }
        copy->prefixes.cache_tokens = model->cache_tokens;
        copy->loaded_ns = copy->is_loaded ? copy->loaded_ns : now_ns;
        copy->is_loaded = is_loaded;
        copy->is_allowed = scheduler__check_pins(s, w, model->name, &copy->is_pinned);
        w->copies[i] = *copy;
    }
    if (w->order.id != 0 && report->facts.order == w->order.id &&
        report->facts.order_state != ORDER_UNDER_WAY) {
        /* A file that was fetched may yet be missing from the list, as when that is full. */
        const bool is_listed = scheduler__find(w, scheduler__id(w->order.model)) <
                               report->models_len;
        if (report->facts.order_state == ORDER_FAILED || !is_listed) {
            w->rests_until_ns = now_ns + REST_NS;
        }
        w->order = (struct copy_order){ .id = 0 };
    }
    scheduler__learn_power(s, w);
    return SHOAL_OK;
}

void scheduler_forget(struct scheduler *s, size_t worker)
{
    assert(s->workers[worker] == NULL || s->workers[worker]->tickets == NULL);
    mem_free(s->workers[worker]);
    s->workers[worker] = NULL;
}

/* --- placing a request ------------------------------------------------------------------------ */

/* Returns the place of the model that the worker would use, or the length of its list. */
static size_t find_offer(const struct scheduler_worker *w, const struct placement_request *request)
{
    bool has_default = false;
    for (size_t i = 0; i < w->report.models_len; i++) {
        const struct served_model *m = &w->report.models[i];
        /* A pin that keeps the default embedder from this worker must not change its vectors. */
        if (has_default && request->model.len == 0 && embedder_is_for_documents(m->name)) {
            continue;
        }
        has_default = has_default || m->kind == MODEL_EMBEDDER;
        if (m->kind == request->kind && w->copies[i].is_allowed &&
            (request->model.len == 0 || scheduler_is_named(request->model, m->name)) &&
            (request->zones == NULL || zone_set_allows_any(request->zones, m->zones))) {
            return i;
        }
    }
    return w->report.models_len;
}

/* A policy sees only the workers of the first of these that has any. */
enum readiness { READY, MUST_EVICT, TOO_SMALL, LACKS_FILE };

static enum readiness readiness_of(const struct scheduler_worker *w, size_t model, uint64_t now_ns)
{
    const struct served_model *m = &w->report.models[model];
    const uint64_t memory_bytes = w->report.facts.memory_bytes;
    if (!served_model_has_file(m)) {
        return LACKS_FILE;
    }
    if (m->kind != MODEL_GENERATOR || memory_bytes == 0) {
        return READY;
    }
    if (m->asleep && m->bytes > memory_bytes) {
        return TOO_SMALL;
    }
    return scheduler__has_room(w, model, now_ns) ? READY : MUST_EVICT;
}

bool scheduler_choose(const struct scheduler *s, const struct placement_request *request,
                      uint64_t workers, uint64_t now_ns, struct scheduler_choice *out)
{
    struct placement_candidate candidates[SCHEDULER_WORKERS_MAX];
    struct scheduler_choice places[SCHEDULER_WORKERS_MAX];
    enum readiness best = LACKS_FILE;
    size_t len = 0;
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        const struct scheduler_worker *w = scheduler__member(s, workers, i);
        const struct scheduler_choice at = { i, w == NULL ? 0 : find_offer(w, request) };
        if (w == NULL || at.model == w->report.models_len) {
            continue;
        }
        const enum readiness readiness = readiness_of(w, at.model, now_ns);
        if (readiness > best) {
            continue;
        }
        len = readiness < best ? 0 : len;
        best = readiness;
        places[len] = at;
        candidates[len++] = (struct placement_candidate){
            .name = w->report.name,
            .model = &w->report.models[at.model],
            .requests = w->requests,
            .is_remote = w->report.is_remote,
            .turn = w->copies[at.model].turn,
            .expected_s = request->kind == MODEL_GENERATOR
                              ? scheduler__estimate(s, at, request, now_ns).total_s
                              : 0,
        };
    }
    if (len == 0) {
        return false;
    }
    const size_t chosen = s->policy->choose(request, candidates, len);
    assert(chosen < len);
    *out = places[chosen];
    return true;
}

static uint64_t after(uint64_t ns, double seconds)
{
    return ns + (uint64_t)(fmin(seconds, 1e6) * NS_PER_S);
}

void scheduler_begin(struct scheduler *s, const struct placement_request *request, uint64_t workers,
                     struct scheduler_choice choice, uint64_t now_ns,
                     struct scheduler_ticket *ticket)
{
    struct scheduler_worker *w = s->workers[choice.worker];
    struct model_copy *copy = &w->copies[choice.model];
    *ticket = (struct scheduler_ticket){ .next = w->tickets,
                                         .worker = choice.worker,
                                         .model_id = copy->id,
                                         .begun_ns = now_ns,
                                         .is_generation = request->prompt != NULL };
    if (ticket->is_generation) {
        const struct time_estimate e = scheduler__estimate(s, choice, request, now_ns);
        const double answer_tokens = scheduler__answer_tokens(s, copy->id, request->max_tokens);
        ticket->read_s = e.load_s + e.read_s;
        w->read_until_ns = after(w->read_until_ns > now_ns ? w->read_until_ns : now_ns,
                                 ticket->read_s);
        prefix_index_add(&w->prefixes, &copy->prefixes, request->prompt,
                         e.unread_tokens + (uint64_t)answer_tokens);
        struct model_demand *d = scheduler__demand(s, copy->id, now_ns);
        d->read_tokens += (double)e.unread_tokens;
        d->written_tokens += answer_tokens;
        w->recent_requests++;
        d->requests_peak = fmax(d->requests_peak, ++d->requests);
        d->workers = w->requests > 0 || d->workers == 0 ? workers : d->workers;
    }
    copy->turn = ++s->serial;
    copy->used_ns = now_ns;
    w->tickets = ticket;
    w->requests++;
}

void scheduler_first_token(struct scheduler *s, struct scheduler_ticket *ticket, uint64_t now_ns)
{
    struct scheduler_worker *w = s->workers[ticket->worker];
    if (ticket->read_s > 0) {
        ticket->read_s = 0;
        /* The worker has shown progress. If it was late, half of the other prompts are left. */
        const double unread_s = scheduler__unread_s(w);
        const uint64_t most_ns = after(now_ns, unread_s);
        if (w->read_until_ns < now_ns) {
            w->read_until_ns = after(now_ns, unread_s / 2);
        } else if (w->read_until_ns > most_ns) {
            w->read_until_ns = most_ns;
        }
    }
}

void scheduler_end(struct scheduler *s, struct scheduler_ticket *ticket, uint64_t written_tokens,
                   uint64_t now_ns)
{
    struct scheduler_worker *w = s->workers[ticket->worker];
    scheduler_first_token(s, ticket, now_ns);
    struct scheduler_ticket **link = &w->tickets;
    while (*link != ticket) {
        assert(*link != NULL);
        link = &(*link)->next;
    }
    *link = ticket->next;
    w->requests--;
    const size_t model = scheduler__find(w, ticket->model_id);
    if (model < w->report.models_len) {
        w->copies[model].used_ns = now_ns;
    }
    if (ticket->is_generation) {
        struct model_demand *d = scheduler__demand(s, ticket->model_id, now_ns);
        d->requests -= d->requests > 0;
        if (written_tokens > 0) {
            d->answer_tokens += ((double)written_tokens - d->answer_tokens) / 8;
        }
    }
}

/* --- what it knows ---------------------------------------------------------------------------- */

unsigned scheduler__requests(const struct scheduler_worker *w, uint64_t id)
{
    unsigned len = 0;
    for (const struct scheduler_ticket *t = w->tickets; t != NULL; t = t->next) {
        len += t->model_id == id;
    }
    return len;
}

static uint32_t count_waiting(const struct scheduler_worker *w, size_t model)
{
    const uint32_t requests = scheduler__requests(w, w->copies[model].id);
    const uint32_t slots = w->report.models[model].slots;
    if (!w->copies[model].is_loaded) {
        return requests;
    }
    return slots > 0 && requests > slots ? requests - slots : 0;
}

void scheduler_count(const struct scheduler *s, uint32_t *running, uint32_t *waiting)
{
    uint32_t requests = 0;
    *waiting = 0;
    for (size_t i = 0; i < SCHEDULER_WORKERS_MAX; i++) {
        const struct scheduler_worker *w = s->workers[i];
        if (w != NULL && w->requests > 0 && !w->report.is_remote) {
            requests += w->requests;
            for (size_t k = 0; k < w->report.models_len; k++) {
                *waiting += count_waiting(w, k);
            }
        }
    }
    *running = requests > *waiting ? requests - *waiting : 0;
}

struct served_model scheduler_describe(const struct scheduler *s, struct scheduler_choice at,
                                       uint64_t now_ns)
{
    const struct scheduler_worker *w = s->workers[at.worker];
    struct served_model model = w->report.models[at.model];
    const struct placement_request request = { .kind = model.kind };
    if (!w->report.is_remote || model.copies == 0) {
        model.copies = w->copies[at.model].is_loaded;
        model.waiting = count_waiting(w, at.model);
        model.running = scheduler__requests(w, w->copies[at.model].id) - model.waiting;
    }
    if (model.kind == MODEL_GENERATOR) {
        const double wait_s = scheduler__estimate(s, at, &request, now_ns).wait_s;
        model.wait_ms = (uint32_t)fmin(wait_s * 1000, UINT32_MAX);
    }
    return model;
}

const struct copy_order *scheduler_order(const struct scheduler *s, size_t worker)
{
    return &s->workers[worker]->order;
}

bool scheduler_allows(const struct scheduler *s, struct scheduler_choice at)
{
    return s->workers[at.worker]->copies[at.model].is_allowed;
}

bool scheduler_keeps(const struct scheduler *s, struct scheduler_choice at)
{
    return s->policy->copies == COPIES_BY_PINS && s->workers[at.worker]->copies[at.model].is_pinned;
}
