/* 64 simulated workers under the real scheduler. part_fleet.py measures the terms and runs it.
 *
 *     bench_scheduler POLICY MODELS LOAD READ WRITE BATCH LOAD_S CACHE_TOKENS SEED SHARE PHASE_S
 *
 * A third each of the workers runs at 1, 1/2 and 1/5 of READ and WRITE tokens a second. A worker
 * has memory for one model, takes steps as slm/generator.c does, and drops the least recently used
 * chats from its cache. Each further answer adds BATCH of a step to a step of writing.
 *
 * Chats begin at random, so often that they would take the part LOAD of the workers' time if
 * nothing were read twice. With several MODELS, one has the part SHARE of the new chats, and every
 * PHASE_S it is the next. The static policy pins an equal part of the workers to each.
 *
 * It prints a line for each request: the seconds to its first token, their floor, and the seconds
 * to its last token. The floor is what an idle worker of the fastest kind would take that has the
 * model loaded and the chat in its cache, so no policy gets below it. */
#include "base/mem.h"
#include "models/scheduling/scheduler.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define WORKERS 64
#define MODELS 4
#define SLOTS 8
#define TICKS_PER_S 100
#define TICK_S (1.0 / TICKS_PER_S)
#define WARM_S 60
#define END_S (WARM_S + 600)
#define TIMEOUT_S 300
#define CHATS_MAX 50000
#define READ_STEP_TOKENS 256
/* A chat. Each length varies by half either way, and the pause is exponential. */
#define TURNS 6
#define FIRST_TOKENS 600
#define NEXT_TOKENS 40
#define ANSWER_TOKENS 40
#define PAUSE_S 10
#define FRAME_TOKENS 5

struct sim_chat {
    struct sim_chat *next; /* in a worker's queue, or among those that are due in the same tick */
    size_t model;
    uint64_t random;
    unsigned turn;
    double tokens, unread, unwritten, answer;
    double asked_s, first_token_s;
    bool is_admitted, has_token;
    struct scheduler_ticket ticket;
    float held[WORKERS], used_s[WORKERS]; /* in each worker's cache */
    unsigned lengths[TURNS][2];
};

struct sim_worker {
    double speed;
    struct served_model models[MODELS];
    struct worker_report report;
    size_t loaded, ordered; /* `ordered` is MODELS without an order */
    struct sim_chat *queue;
    double busy_s; /* until when its step lasts */
    double cached;
    unsigned steps;
};

static struct {
    double read, write, batch, load_s, cache_tokens;
    double share, phase_s;
    size_t models;
    struct scheduler *scheduler;
    struct sim_worker workers[WORKERS];
    struct sim_chat *chats;
    size_t chats_len, under_way;
    struct sim_chat *due[END_S * TICKS_PER_S + 2];
    double now_s;
} sim;

static double uniform(uint64_t *state)
{
    *state = *state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return ((double)(*state >> 11) + 0.5) / 0x1p53;
}

static uint64_t now_ns(void)
{
    return (uint64_t)((sim.now_s + 1000) * 1e9);
}

static void ask_at(struct sim_chat *c, double at_s)
{
    if (at_s < END_S) {
        const size_t tick = (size_t)(at_s / TICK_S) + 1;
        c->next = sim.due[tick];
        sim.due[tick] = c;
    }
}

static void ask(struct sim_chat *c)
{
    static char text[2 * FIRST_TOKENS * PROMPT_BYTES_PER_TOKEN];
    struct prompt_digest prompt;
    struct scheduler_choice at;
    for (size_t i = 0; i < 2; i++) {
        const double usual = i == 1 ? ANSWER_TOKENS : c->turn == 0 ? FIRST_TOKENS : NEXT_TOKENS;
        c->lengths[c->turn][i] = (unsigned)(usual * (0.5 + uniform(&c->random)));
    }
    (void)snprintf(text, sizeof(text), "%020td", c - sim.chats);
    prompt_digest_init(&prompt, 1, SLICE_LIT("tenant"));
    for (unsigned i = 0; i <= 2 * c->turn; i++) {
        (i % 2 == 0 ? prompt_digest_add : prompt_digest_add_answer)(
            &prompt, slice_make(text, (size_t)c->lengths[i / 2][i % 2] * PROMPT_BYTES_PER_TOKEN));
    }
    const struct placement_request request = {
        .kind = MODEL_GENERATOR,
        .model = slice_from_str(sim.workers[0].models[c->model].name),
        .prompt = &prompt,
    };
    if (!scheduler_choose(sim.scheduler, &request, UINT64_MAX, now_ns(), &at)) {
        abort();
    }
    scheduler_begin(sim.scheduler, &request, UINT64_MAX, at, now_ns(), &c->ticket);
    c->tokens += c->lengths[c->turn][0] + FRAME_TOKENS;
    c->unwritten = c->answer = c->lengths[c->turn][1];
    c->asked_s = sim.now_s;
    c->is_admitted = c->has_token = false;
    struct sim_chat **link = &sim.workers[at.worker].queue;
    while (*link != NULL) {
        link = &(*link)->next;
    }
    *link = c;
    c->next = NULL;
    sim.under_way++;
}

static void note_first_token(struct sim_chat *c)
{
    c->first_token_s = c->has_token ? c->first_token_s : sim.now_s;
    c->has_token = true;
    scheduler_first_token(sim.scheduler, &c->ticket, now_ns());
}

static void print_times(const struct sim_chat *c)
{
    const double floor_s = (c->lengths[c->turn][0] + FRAME_TOKENS) / sim.read + 1 / sim.write;
    if (c->asked_s >= WARM_S) {
        printf("%.3f %.3f %.3f\n", c->first_token_s - c->asked_s, floor_s, sim.now_s - c->asked_s);
    }
}

static void shrink_cache(size_t at, double tokens_max)
{
    while (sim.workers[at].cached > tokens_max + 0.5) {
        struct sim_chat *oldest = NULL;
        for (struct sim_chat *c = sim.chats; c < sim.chats + sim.chats_len; c++) {
            if (c->held[at] > 0 && (oldest == NULL || c->used_s[at] < oldest->used_s[at])) {
                oldest = c;
            }
        }
        if (oldest == NULL) {
            return;
        }
        sim.workers[at].cached -= oldest->held[at];
        oldest->held[at] = 0;
    }
}

/* Ends the answers that the last step has completed, and those that are out of time. */
static void retire(size_t at)
{
    struct sim_worker *w = &sim.workers[at];
    for (struct sim_chat **link = &w->queue, *c = *link; c != NULL; c = *link) {
        const bool is_late = sim.now_s > c->asked_s + TIMEOUT_S;
        if (c->unwritten < c->answer || is_late) {
            note_first_token(c);
        }
        if (c->unwritten > 0 && !is_late) {
            link = &c->next;
            continue;
        }
        *link = c->next;
        sim.under_way--;
        print_times(c);
        scheduler_end(sim.scheduler, &c->ticket, is_late ? 0 : (uint64_t)c->answer, now_ns());
        c->tokens += c->answer + FRAME_TOKENS;
        if (!is_late) {
            w->cached += c->tokens - c->held[at];
            c->held[at] = (float)c->tokens;
            c->used_s[at] = (float)sim.now_s;
            shrink_cache(at, sim.cache_tokens);
            if (++c->turn < TURNS) {
                ask_at(c, sim.now_s - PAUSE_S * log(uniform(&c->random)));
            }
        }
    }
}

static void report(size_t at)
{
    struct sim_worker *w = &sim.workers[at];
    for (size_t k = 0; k < sim.models; k++) {
        w->models[k].asleep = k != w->loaded;
    }
    if (scheduler_report(sim.scheduler, at, &w->report, now_ns()) != SHOAL_OK) {
        abort();
    }
    scheduler_step(sim.scheduler, UINT64_MAX, now_ns());
    const struct copy_order *order = scheduler_order(sim.scheduler, at);
    if (order->id != 0 && order->id != w->report.facts.order) {
        w->report.facts.order = order->id;
        w->report.facts.order_state = ORDER_UNDER_WAY;
        w->ordered = (size_t)(order->model[0] - 'a');
    }
}

/* Begins the worker's next step, and returns how long it takes; 0 if it has nothing to do. */
static double step(size_t at)
{
    struct sim_worker *w = &sim.workers[at];
    struct sim_chat *reader = NULL;
    unsigned active = 0;
    unsigned writers = 0;
    w->steps++;
    for (struct sim_chat *c = w->queue; c != NULL && c->model == w->loaded && active < SLOTS;
         c = c->next, active++) {
        c->unread = c->is_admitted ? c->unread : c->tokens - c->held[at];
        c->is_admitted = true;
        writers += c->unread == 0;
        if (c->unread > 0 &&
            (reader == NULL || (w->steps % 4 == 2 && c->unread < reader->unread))) {
            reader = c;
        }
    }
    if (active == 0 && (w->queue != NULL || w->ordered < MODELS)) {
        w->loaded = w->queue != NULL ? w->queue->model : w->ordered;
        if (w->loaded == w->ordered) {
            w->ordered = MODELS;
            w->report.facts.order_state = ORDER_DONE;
        }
        shrink_cache(at, 0);
        return sim.load_s / w->speed;
    }
    if (reader != NULL && (w->steps % 2 == 0 || writers == 0)) {
        const double shared = fmin(fmax(sim.read * w->speed / 2, 64), READ_STEP_TOKENS);
        const double tokens = fmin(reader->unread, writers > 0 ? shared : READ_STEP_TOKENS);
        reader->unread -= tokens;
        return tokens / (sim.read * w->speed);
    }
    for (struct sim_chat *c = w->queue; c != NULL && c->is_admitted; c = c->next) {
        c->unwritten -= c->unread == 0;
    }
    return writers == 0 ? 0 : (1 + sim.batch * (writers - 1)) / (sim.write * w->speed);
}

/* Returns the sum of the workers' speeds. */
static double make_workers(void)
{
    static const double speeds[] = { 1, 0.5, 0.2 };
    double sum = 0;
    for (size_t i = 0; i < WORKERS; i++) {
        struct sim_worker *w = &sim.workers[i];
        *w = (struct sim_worker){ .speed = speeds[i % 3],
                                  .loaded = i % sim.models,
                                  .ordered = MODELS,
                                  .report = { .name = "worker",
                                              .models = w->models,
                                              .models_len = sim.models,
                                              .facts.memory_bytes = 1 } };
        w->report.facts.labels[0] = (char)('a' + w->loaded);
        for (size_t k = 0; k < sim.models; k++) {
            w->models[k] = (struct served_model){
                .name = { (char)('a' + k) },
                .kind = MODEL_GENERATOR,
                .read_tokens_per_s = (uint32_t)(sim.read * w->speed) + 1,
                .write_tokens_per_s = (uint32_t)(sim.write * w->speed) + 1,
                .slots = SLOTS,
                .load_ms = (uint32_t)(sim.load_s / w->speed * 1000),
                .bytes = 1,
                .cache_tokens = (uint64_t)sim.cache_tokens,
            };
        }
        report(i);
        sum += w->speed;
    }
    return sum;
}

static void make_chats(double busy, uint64_t random)
{
    const double chat_s = (FIRST_TOKENS + (TURNS - 1) * NEXT_TOKENS) / sim.read +
                          TURNS * ANSWER_TOKENS / sim.write;
    double at_s = 0;
    while (at_s < END_S && sim.chats_len < CHATS_MAX) {
        struct sim_chat *c = &sim.chats[sim.chats_len++];
        const size_t phase = (size_t)(fmax(at_s - WARM_S, 0) / sim.phase_s);
        const double draw = (uniform(&random) - sim.share) / (1 - sim.share);
        const size_t other = draw < 0 ? 0 : 1 + (size_t)(draw * (MODELS - 1));
        c->model = (phase + other) % sim.models;
        c->random = (uint64_t)(uniform(&random) * 0x1p53);
        ask_at(c, at_s);
        at_s -= chat_s / busy * log(uniform(&random));
    }
}

static void run(void)
{
    const size_t ticks = sizeof(sim.due) / sizeof(*sim.due);
    for (size_t tick = 0; tick < ticks || sim.under_way > 0; tick++) {
        sim.now_s = (double)tick * TICK_S;
        while (tick < ticks && sim.due[tick] != NULL) {
            struct sim_chat *c = sim.due[tick];
            sim.due[tick] = c->next;
            ask(c);
        }
        for (size_t i = 0; i < WORKERS; i++) {
            struct sim_worker *w = &sim.workers[i];
            while (w->busy_s <= sim.now_s) {
                retire(i);
                const double takes_s = step(i);
                w->busy_s = takes_s > 0 ? w->busy_s + takes_s : sim.now_s + TICK_S;
            }
            if ((tick + i) % TICKS_PER_S == 0) {
                report(i);
            }
        }
    }
}

int main(int argc, char **argv)
{
    const struct placement_policy *policy = argc == 12 ? placement_policy_named(argv[1]) : NULL;
    if (policy == NULL) {
        (void)fprintf(stderr, "usage: bench_scheduler POLICY MODELS LOAD READ WRITE BATCH LOAD_S "
                              "CACHE_TOKENS SEED SHARE PHASE_S\n");
        return 2;
    }
    sim.models = strtoul(argv[2], NULL, 10) > 1 ? MODELS : 1;
    sim.read = strtod(argv[4], NULL);
    sim.write = strtod(argv[5], NULL);
    sim.batch = strtod(argv[6], NULL);
    sim.load_s = strtod(argv[7], NULL);
    sim.cache_tokens = strtod(argv[8], NULL);
    sim.share = strtod(argv[10], NULL);
    sim.phase_s = strtod(argv[11], NULL);
    sim.chats = mem_calloc(CHATS_MAX, sizeof(*sim.chats));
    const char *pins = policy == &placement_static && sim.models > 1 ? "a=a b=b c=c d=d" : NULL;
    if (sim.chats == NULL || scheduler_new(1, &sim.scheduler) != SHOAL_OK ||
        scheduler_set_pins(sim.scheduler, pins, NULL) != SHOAL_OK) {
        return 1;
    }
    scheduler_set_policy(sim.scheduler, policy);
    make_chats(strtod(argv[3], NULL) * make_workers(), strtoull(argv[9], NULL, 10));
    run();
    scheduler_free(sim.scheduler);
    mem_free(sim.chats);
    return 0;
}
