/* Generator: the queue, the thread, and what a decode step carries.
 *
 * Requests wait, and those of different flows take turns (base/flows.h). The thread admits the
 * first ones while a sequence is free and the context has cells for all they may come to use, so an
 * admitted request never runs out of context; the first in line is not overtaken. A step carries
 * one token of every request that generates, and prompt tokens of those that are starting. Alone,
 * prompts are read in large bites; beside others in small ones, so that nobody's text stops for
 * long.
 *
 * Keys and values are kept in bfloat16: for float16 libllama has faster paths that it takes by what
 * else is in a batch, and they round differently, so a request's greedy text would depend on its
 * neighbours. Measured with SmolLM2-135M: a tenth of the reading speed at 256 tokens.
 *
 * The lock guards the queue and the list of who is active. Callbacks and the model run without it.
 */
#include "slm/generator.h"

#include "base/mem.h"
#include "base/thread.h"
#include "slm/chat.h"
#include "slm/model.h"
#include "slm/prefix.h"
#include "slm/sequence.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#define STEP_TOKENS_ALONE 256 /* prompt tokens in a step when nobody generates */
#define STEP_TOKENS_SHARED 64 /* when somebody does */
/* Prompts so long tell how fast the model reads. */
#define SPEED_TOKENS_MIN 64
/* At the start it reads a few tokens to learn this, then as many as take about so long. */
#define PROBE_TOKENS 16
#define PROBE_MS 250
/* What llama_decode returns when it was told to stop. */
#define DECODE_ABORTED 2

struct generator {
    /* immutable after open */
    struct model model;
    const struct clock *clock;
    uint32_t sequences_max;
    uint32_t queue_len_max;
    uint32_t context_tokens;

    /* the thread's own */
    struct model_context context;
    struct prefix_cache prefixes;
    bool keeps_prefixes;
    uint32_t cells_free;
    bool seq_used[GENERATOR_SEQUENCES_MAX];
    _Atomic uint32_t read_tokens_per_s; /* written by the thread */
    _Atomic bool hurries;               /* a step under way ends at once */

    /* under lock; `active` changes in the thread alone, which reads it without */
    struct mutex lock;
    struct cond work;
    struct flows waiting;
    struct sequence *active[GENERATOR_SEQUENCES_MAX]; /* in order of admission */
    uint32_t active_len;
    bool probing;
    bool closing;

    struct thread thread;
};

static uint64_t now_ns(const struct generator *g)
{
    return clock_mono_ns(g->clock);
}

/* --- the queue, under the lock -------------------------------------------------------------- */

static struct sequence *sequence_of(struct flow_item *turn)
{
    static_assert(offsetof(struct sequence, turn) == 0, "an item is the sequence");
    return (struct sequence *)turn;
}

/* Takes those out that have ended while waiting, as a list. */
static struct sequence *queue_sweep(struct generator *g, uint64_t now)
{
    struct sequence *ended = NULL;
    for (struct flow_item *first = g->waiting.first; first != NULL; first = first->next_flow) {
        for (struct flow_item *item = first; item != NULL; item = item->next) {
            struct sequence *s = sequence_of(item);
            sequence__check(s, g->closing, now);
            if (s->ended) {
                s->next = ended;
                ended = s;
            }
        }
    }
    for (struct sequence *s = ended; s != NULL; s = s->next) {
        (void)flows_remove(&g->waiting, &s->turn);
    }
    return ended;
}

static void admit(struct generator *g)
{
    assert(mutex_is_held(&g->lock));
    while (g->waiting.len > 0 && g->active_len < g->sequences_max &&
           sequence__cells(sequence_of(g->waiting.first)) <= g->cells_free) {
        struct sequence *s = sequence_of(flows_take(&g->waiting));
        uint32_t seq = 0;
        while (g->seq_used[seq]) {
            seq++;
        }
        assert(seq < g->sequences_max);
        g->seq_used[seq] = true;
        g->cells_free -= sequence__cells(s);
        s->seq = (llama_seq_id)seq;
        g->active[g->active_len++] = s;
    }
}

/* --- the thread ----------------------------------------------------------------------------- */

static void report_all(const struct generator *g, struct sequence *list)
{
    while (list != NULL) {
        struct sequence *s = list;
        list = s->next;
        sequence__report(s, now_ns(g));
        sequence__free(s);
    }
}

/* Lets those go that have ended. */
static void retire(struct generator *g)
{
    for (uint32_t i = 0; i < g->active_len;) {
        struct sequence *s = g->active[i];
        if (!s->ended) {
            i++;
            continue;
        }
        assert(g->seq_used[s->seq]);
        (void)llama_memory_seq_rm(llama_get_memory(g->context.ctx), s->seq, -1, -1);
        mutex_lock(&g->lock); /* generator_submit counts them */
        g->active_len--;
        memmove(&g->active[i], &g->active[i + 1], (g->active_len - i) * sizeof(g->active[0]));
        mutex_unlock(&g->lock);
        g->seq_used[s->seq] = false;
        assert(g->cells_free + sequence__cells(s) <= llama_n_ctx(g->context.ctx));
        g->cells_free += sequence__cells(s);
        sequence__report(s, now_ns(g));
        sequence__free(s);
    }
}

/* True when it holds prompts alone. */
static bool fill_batch(struct generator *g)
{
    uint32_t generating = 0;
    g->context.batch.n_tokens = 0;
    for (uint32_t i = 0; i < g->active_len; i++) {
        if (sequence__generating(g->active[i])) {
            generating += sequence__feed(g->active[i], &g->context.batch, 1);
        }
    }
    uint32_t room = generating > 0 ? STEP_TOKENS_SHARED : STEP_TOKENS_ALONE;
    for (uint32_t i = 0; i < g->active_len; i++) {
        struct sequence *s = g->active[i];
        if (!sequence__generating(s)) {
            room -= sequence__feed(s, &g->context.batch, room);
        }
    }
    assert((uint32_t)g->context.batch.n_tokens <= STEP_TOKENS_ALONE + g->sequences_max);
    return generating == 0;
}

/* Takes in how long a step over prompts alone took. Short ones tell little; and a machine that is
 * busy for a moment shall not count for long. */
static void learn_speed(struct generator *g, uint64_t took_ns)
{
    const double tokens = g->context.batch.n_tokens;
    if (tokens < SPEED_TOKENS_MIN || took_ns == 0) {
        return;
    }
    const double known = atomic_load_explicit(&g->read_tokens_per_s, memory_order_relaxed);
    const double seen = tokens * 1e9 / (double)took_ns;
    const double speed = known == 0 ? seen : known + (seen - known) / 4;
    atomic_store_explicit(&g->read_tokens_per_s, (uint32_t)speed + 1, memory_order_relaxed);
}

static void decode_batch(struct generator *g)
{
    char why[96];
    const bool reads_alone = fill_batch(g);
    assert(g->context.batch.n_tokens > 0);
    const uint64_t start_ns = now_ns(g);
    int32_t rc = llama_decode(g->context.ctx, g->context.batch);
    snprintf(why, sizeof(why), "libllama failed on a decode step (%d)", (int)rc);
    uint64_t now = now_ns(g);
    if (rc == DECODE_ABORTED) {
        return; /* closing: take_in ends them all */
    }
    if (reads_alone && rc == 0) {
        learn_speed(g, now - start_ns);
    }
    for (uint32_t i = 0; i < g->active_len; i++) {
        if (rc != 0) {
            sequence__fail(g->active[i], SHOAL_EIO, why);
        } else {
            sequence__advance(g->active[i], &g->prefixes, now);
        }
    }
}

/* Waits for work, takes in what has come and reports what has ended unseen. False at the end. */
static bool take_in(struct generator *g)
{
    mutex_lock(&g->lock);
    while (g->waiting.len == 0 && g->active_len == 0 && !g->closing) {
        cond_wait(&g->work, &g->lock);
    }
    bool going = g->waiting.len > 0 || g->active_len > 0;
    bool closing = g->closing;
    struct sequence *ended = queue_sweep(g, now_ns(g));
    uint32_t before = g->active_len;
    admit(g);
    mutex_unlock(&g->lock);
    report_all(g, ended);
    for (uint32_t i = 0; i < g->active_len; i++) {
        struct sequence *s = g->active[i];
        if (i >= before) {
            sequence__admit(s, &g->model, g->context.ctx, s->seq, &g->prefixes, now_ns(g));
        }
        sequence__check(s, closing, now_ns(g));
    }
    return going;
}

/* How long it takes to read so many tokens that mean nothing; 0 when somebody came meanwhile. */
static uint64_t read_nothing(struct generator *g, int32_t len)
{
    const int32_t words = llama_vocab_n_tokens(g->model.vocab);
    g->context.batch.n_tokens = 0;
    for (int32_t at = 0; at < len; at++) {
        model__batch_put(&g->context.batch, at % words, at, 0, false);
    }
    const uint64_t start_ns = now_ns(g);
    const bool read = llama_decode(g->context.ctx, g->context.batch) == 0;
    const uint64_t took_ns = now_ns(g) - start_ns;
    llama_memory_clear(llama_get_memory(g->context.ctx), false);
    return read ? took_ns : 0;
}

/* Learns the speed. The first tokens also wake threads and memory. A request ends it. */
static void measure_speed(struct generator *g)
{
    uint64_t took_ns = read_nothing(g, PROBE_TOKENS);
    if (took_ns > 0) {
        const uint64_t fit = PROBE_TOKENS * PROBE_MS * UINT64_C(1000000) / took_ns;
        const int32_t len = fit < PROBE_TOKENS        ? PROBE_TOKENS
                            : fit > STEP_TOKENS_ALONE ? STEP_TOKENS_ALONE
                                                      : (int32_t)fit;
        took_ns = read_nothing(g, len);
        if (took_ns > 0) {
            const double speed = len * 1e9 / (double)took_ns;
            atomic_store_explicit(&g->read_tokens_per_s, (uint32_t)speed + 1, memory_order_relaxed);
        }
    }
    mutex_lock(&g->lock);
    g->probing = false;
    atomic_store_explicit(&g->hurries, g->closing, memory_order_relaxed);
    mutex_unlock(&g->lock);
}

static bool is_hurried(void *arg)
{
    const struct generator *g = arg;
    return atomic_load_explicit(&g->hurries, memory_order_relaxed);
}

static void generator_run(void *arg)
{
    struct generator *g = arg;
    measure_speed(g);
    while (take_in(g)) {
        retire(g);
        if (g->active_len > 0) {
            decode_batch(g);
            retire(g);
        }
    }
}

/* --- open and close ------------------------------------------------------------------------- */

static enum shoal_err make_context(struct generator *g, uint32_t threads, uint32_t tokens,
                                   struct errbuf *why)
{
    struct llama_context_params params = llama_context_default_params();
    params.n_ctx = tokens;
    params.n_batch = params.n_ubatch = STEP_TOKENS_ALONE + g->sequences_max;
    params.n_seq_max = g->sequences_max;
    params.n_outputs_max = g->sequences_max;
    params.n_threads = params.n_threads_batch = (int32_t)threads;
    params.type_k = params.type_v = GGML_TYPE_BF16;
    params.kv_unified = true; /* a long request may use what short ones do not */
    params.no_perf = true;
    params.abort_callback = is_hurried;
    params.abort_callback_data = g;
    const enum shoal_err rc = model__context_init(&g->model, &params, &g->context, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (llama_get_memory(g->context.ctx) == NULL ||
        llama_pooling_type(g->context.ctx) > LLAMA_POOLING_TYPE_NONE) {
        return err_set(why, SHOAL_EINVAL, "%s is no generating model", g->model.info.name);
    }
    g->cells_free = llama_n_ctx(g->context.ctx);
    uint32_t trained = g->model.info.context_tokens;
    g->context_tokens = trained < g->cells_free ? trained : g->cells_free;
    g->model.info.context_tokens = g->context_tokens;
    /* A part of a sequence can be taken up again only where its state is one cell a token. */
    g->keeps_prefixes = !llama_model_is_recurrent(g->model.llama) &&
                        !llama_model_is_hybrid(g->model.llama) &&
                        llama_model_n_swa(g->model.llama) == 0;
    return SHOAL_OK;
}

static enum shoal_err check_config(const struct generator_config *config, struct errbuf *why)
{
    if (config->threads > MODEL_THREADS_MAX) {
        return err_set(why, SHOAL_EINVAL, "threads: at most %d", MODEL_THREADS_MAX);
    }
    if (config->sequences_max > GENERATOR_SEQUENCES_MAX) {
        return err_set(why, SHOAL_EINVAL, "sequences: at most %d", GENERATOR_SEQUENCES_MAX);
    }
    if (config->context_tokens != 0 && config->context_tokens < STEP_TOKENS_ALONE) {
        return err_set(why, SHOAL_EINVAL, "context: at least %d tokens", STEP_TOKENS_ALONE);
    }
    return SHOAL_OK;
}

static uint32_t or_default(uint32_t value, uint32_t fallback)
{
    return value == 0 ? fallback : value;
}

enum shoal_err generator_open(const struct generator_config *config, struct generator **out,
                              struct errbuf *why)
{
    *out = NULL;
    assert(config->clock != NULL);
    enum shoal_err rc = check_config(config, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct generator *g = mem_calloc(1, sizeof(*g));
    if (g == NULL) {
        return SHOAL_ENOMEM;
    }
    mutex_init(&g->lock);
    cond_init(&g->work);
    g->clock = config->clock;
    g->sequences_max = or_default(config->sequences_max, GENERATOR_SEQUENCES_DEFAULT);
    g->queue_len_max = or_default(config->queue_len_max, GENERATOR_QUEUE_DEFAULT);
    rc = model__open(&config->model, &g->model, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = make_context(g, model__threads(config->threads),
                      or_default(config->context_tokens, GENERATOR_CONTEXT_DEFAULT), why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    g->probing = true;
    rc = thread_start(&g->thread, "generator", generator_run, g, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = g;
    return SHOAL_OK;
fail:
    generator_close(g);
    return rc;
}

void generator_close(struct generator *g)
{
    if (g == NULL) {
        return;
    }
    mutex_lock(&g->lock);
    g->closing = true;
    atomic_store_explicit(&g->hurries, true, memory_order_relaxed);
    cond_signal(&g->work);
    mutex_unlock(&g->lock);
    thread_join(&g->thread);
    assert(g->waiting.len == 0 && g->active_len == 0);
    prefix__release(&g->prefixes);
    model__context_release(&g->context);
    model__release(&g->model);
    cond_release(&g->work);
    mutex_release(&g->lock);
    mem_free(g);
}

/* --- calls ---------------------------------------------------------------------------------- */

const struct model_info *generator_info(const struct generator *g)
{
    return &g->model.info;
}

enum shoal_err generator_submit(struct generator *g, const struct generator_request *request,
                                struct errbuf *why)
{
    struct sequence *s = NULL;
    enum shoal_err rc = sequence__new(&g->model, g->context_tokens, request, &s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!g->keeps_prefixes) {
        s->prompt.constant_len = 0;
    }
    s->submitted_ns = now_ns(g);
    mutex_lock(&g->lock);
    const size_t room = g->sequences_max + g->queue_len_max - g->waiting.len - g->active_len;
    if (g->closing) {
        rc = err_set(why, SHOAL_ECANCELED, "the generator is closing");
    } else if (!flows_has_room(&g->waiting, s->turn.flow, room)) {
        rc = err_set(why, SHOAL_EBUSY,
                     "%zu requests wait for the generator already: try again later",
                     g->waiting.len);
    } else {
        flows_put(&g->waiting, &s->turn);
        if (g->probing) {
            atomic_store_explicit(&g->hurries, true, memory_order_relaxed);
        }
        cond_signal(&g->work);
    }
    mutex_unlock(&g->lock);
    if (rc != SHOAL_OK) {
        sequence__free(s);
    }
    return rc;
}

uint32_t generator_read_tokens_per_s(const struct generator *g)
{
    return atomic_load_explicit(&g->read_tokens_per_s, memory_order_relaxed);
}
