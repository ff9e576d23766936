/* Generator: the queue, the thread, and what a decode step carries.
 *
 * Requests wait, and those of different flows take turns (base/flows.h). The thread admits the
 * first ones while a slot is free and the context has room for their prompts and the beginning of
 * their answers; the first in line is not overtaken. Nothing is reserved for the rest of an answer.
 * When the context is full, the youngest requests give their cells back and pause until older ones
 * have ended. Then they go on from the prefix cache, or read their tokens again.
 *
 * Steps that read and steps that write alternate. A step that writes carries one token of every
 * request that generates. A step that reads carries tokens of one prompt only, because ggml
 * computes the attention of all its tokens over the cells of every sequence in it.
 *
 * The lock guards the queue and the number of active requests. Callbacks and the model run without
 * it. */
#include "slm/generator.h"

#include "base/mem.h"
#include "base/thread.h"
#include "slm/slot.h"
#include "slm/split/layer_split.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

/* A step reads so many tokens. While somebody writes it reads fewer, for about READ_SHARED_MS. */
#define READ_TOKENS 256
#define READ_SHARED_MS 500
/* A request is admitted only if every answer can still grow by so many tokens. */
#define HEADROOM_TOKENS 128
/* Prompts so long tell how fast the model reads. */
#define SPEED_TOKENS_MIN 64
/* At the start it reads a few tokens to learn this, then as many as take about so long. */
#define PROBE_TOKENS 16
#define PROBE_MS 250
/* What model__decode returns when it was told to stop. */
#define DECODE_ABORTED 2

struct generator {
    /* immutable after open */
    struct model model;
    struct chat_model chat;
    const struct clock *clock;
    uint32_t sequences_max;
    uint32_t queue_len_max;
    uint32_t draft_tokens;

    /* the thread's own */
    struct decoder decoder;
    struct prefix_cache prefixes;
    struct slot slots[GENERATOR_SEQUENCES_MAX];
    struct slot *active[GENERATOR_SEQUENCES_MAX]; /* in order of admission */
    uint64_t reads;                               /* steps so far */
    _Atomic uint32_t read_tokens_per_s;           /* written by the thread */
    _Atomic uint64_t write_step_ns;               /* the same; 0: not known */
    _Atomic bool hurries;                         /* a step under way ends at once */

    /* under lock; `active_len` changes in the thread alone, which reads it without */
    struct mutex lock;
    struct cond work;
    struct flows waiting;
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

/* Returns the cells that a request with so many tokens will soon need. */
static uint64_t cells_soon(const struct sequence *s, uint64_t len)
{
    const uint64_t most = s->prompt.len + s->tokens_max;
    return len + HEADROOM_TOKENS < most ? len + HEADROOM_TOKENS : most;
}

static void admit(struct generator *g)
{
    assert(mutex_is_held(&g->lock));
    uint64_t cells = 0;
    for (uint32_t i = 0; i < g->active_len; i++) {
        cells += cells_soon(g->active[i]->request, g->active[i]->len);
    }
    while (g->waiting.len > 0 && g->active_len < g->sequences_max) {
        const struct sequence *first = sequence_of(g->waiting.first);
        cells += cells_soon(first, first->prompt.len);
        if (cells > g->decoder.cells_max) {
            return;
        }
        struct slot *slot = g->slots;
        while (slot->request != NULL) {
            slot++;
        }
        slot->request = sequence_of(flows_take(&g->waiting));
        g->active[g->active_len++] = slot;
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
        struct slot *slot = g->active[i];
        struct sequence *s = slot->request;
        if (!s->ended) {
            i++;
            continue;
        }
        mutex_lock(&g->lock); /* generator_submit counts them */
        g->active_len--;
        mutex_unlock(&g->lock);
        memmove(&g->active[i], &g->active[i + 1], (g->active_len - i) * sizeof(struct slot *));
        sequence__report(s, now_ns(g)); /* The caller does not wait until the state is copied. */
        slot__release(slot);
        sequence__free(s);
    }
}

/* Returns whether the active request `i` should let an older one read their common prefix. */
static bool awaits_prefix(const struct generator *g, uint32_t i)
{
    for (uint32_t older = 0; older < i; older++) {
        if (slot__gains_from(g->active[i], g->active[older])) {
            return true;
        }
    }
    return false;
}

/* Runs the oldest requests, as many as the context holds, and stops the others. Returns the cells
 * that are left over. */
static uint32_t share_context(struct generator *g)
{
    uint32_t left = g->decoder.cells_max;
    uint32_t running = 0;
    while (running < g->active_len && g->active[running]->len <= left) {
        left -= g->active[running++]->len;
    }
    assert(running > 0 || g->active_len == 0);
    for (uint32_t i = running; i < g->active_len; i++) {
        if (g->active[i]->is_started) {
            slot__stop(g->active[i]);
        }
    }
    for (uint32_t i = 0; i < running; i++) {
        if (!g->active[i]->is_started && !awaits_prefix(g, i)) {
            slot__start(g->active[i]);
        }
    }
    return left;
}

/* Takes in how long a step over prompts alone took. Short ones tell little; and a machine that is
 * busy for a moment shall not count for long. */
static void learn_speed(struct generator *g, uint64_t took_ns)
{
    const double tokens = g->decoder.context.batch.n_tokens;
    if (tokens < SPEED_TOKENS_MIN || took_ns == 0) {
        return;
    }
    const double known = atomic_load_explicit(&g->read_tokens_per_s, memory_order_relaxed);
    const double seen = tokens * 1e9 / (double)took_ns;
    const double speed = known == 0 ? seen : known + (seen - known) / 4;
    atomic_store_explicit(&g->read_tokens_per_s, (uint32_t)speed + 1, memory_order_relaxed);
}

/* Takes in how long a step of one token took. */
static void learn_write_speed(struct generator *g, uint64_t took_ns)
{
    const uint64_t known_ns = atomic_load_explicit(&g->write_step_ns, memory_order_relaxed);
    atomic_store_explicit(&g->write_step_ns,
                          known_ns == 0 ? took_ns : known_ns - known_ns / 16 + took_ns / 16,
                          memory_order_relaxed);
}

static void fail_all(struct slot *const *slots, uint32_t len, enum shoal_err rc, const char *why)
{
    for (uint32_t i = 0; i < len; i++) {
        sequence__fail(slots[i]->request, rc, why);
    }
}

/* Runs the batch. The parts of a split model would otherwise still be computing on return. */
static int32_t decode(const struct model_context *context)
{
    const int32_t rc = model__decode(context);
    llama_synchronize(context->ctx);
    return rc;
}

/* Computes the tokens that the slots have chosen. */
static void run_step(struct generator *g, struct slot *const *slots, uint32_t len)
{
    struct model_context *context = &g->decoder.context;
    const bool reads = slot__unread(slots[0]) > 0;
    uint32_t tokens = 0;
    for (uint32_t i = 0; i < len; i++) {
        tokens += slots[i]->fed;
    }
    if (decoder__reserve(&g->decoder, tokens) != SHOAL_OK) {
        fail_all(slots, len, SHOAL_ENOMEM, "out of memory for a longer context");
        return;
    }
    context->batch.n_tokens = 0;
    for (uint32_t i = 0; i < len; i++) {
        slot__feed(slots[i]);
    }
    const uint64_t start_ns = now_ns(g);
    const int32_t rc = decode(context);
    const uint64_t now = now_ns(g);
    struct errbuf loss;
    if (layer_split__check(g->model.split, &loss) != SHOAL_OK) {
        fail_all(slots, len, loss.code, loss.text);
        return;
    }
    if (rc == DECODE_ABORTED) {
        return; /* closing: take_in ends them all */
    }
    if (rc != 0) {
        char why[96];
        (void)snprintf(why, sizeof(why), "libllama failed on a decode step (%d)", (int)rc);
        fail_all(slots, len, SHOAL_EIO, why);
        return;
    }
    if (reads) {
        learn_speed(g, now - start_ns);
    } else if (tokens == 1) {
        learn_write_speed(g, now - start_ns);
    }
    for (uint32_t i = 0; i < len; i++) {
        slot__advance(slots[i], now);
    }
}

static uint32_t find_writers(const struct generator *g, struct slot **out)
{
    uint32_t len = 0;
    for (uint32_t i = 0; i < g->active_len; i++) {
        struct slot *slot = g->active[i];
        if (slot->is_started && !slot->request->ended && slot__unread(slot) == 0) {
            out[len++] = slot;
        }
    }
    return len;
}

/* The oldest prompt takes turns with the one that is nearest to its end. So a long prompt neither
 * holds up short ones nor starves. */
static struct slot *find_reader(struct generator *g)
{
    const bool takes_shortest = g->reads % 2 == 1;
    struct slot *found = NULL;
    for (uint32_t i = 0; i < g->active_len; i++) {
        struct slot *slot = g->active[i];
        if (slot->is_started && slot__unread(slot) > 0 &&
            (found == NULL || (takes_shortest && slot__unread(slot) < slot__unread(found)))) {
            found = slot;
        }
    }
    return found;
}

static uint32_t shared_read_tokens(const struct generator *g)
{
    const uint64_t fit = (uint64_t)generator_read_tokens_per_s(g) * READ_SHARED_MS / 1000;
    if (fit >= READ_TOKENS) {
        return READ_TOKENS;
    }
    return fit < SLOT_READ_TOKENS_MIN ? SLOT_READ_TOKENS_MIN
                                      : (uint32_t)(fit - fit % SLOT_READ_TOKENS_MIN);
}

/* Runs one step that reads and one that writes. */
static void run_steps(struct generator *g)
{
    struct slot *writers[GENERATOR_SEQUENCES_MAX];
    const uint32_t cells_left = share_context(g);
    struct slot *reader = find_reader(g);
    if (reader != NULL) {
        slot__plan_read(reader, find_writers(g, writers) > 0 ? shared_read_tokens(g) : READ_TOKENS);
        run_step(g, &reader, 1);
        g->reads++;
    }
    const uint32_t len = find_writers(g, writers);
    if (len == 0) {
        return;
    }
    /* The drafts share the tokens that one alone would have. Where further tokens are dear, several
     * requests in a step already save what a draft could. */
    const uint32_t rows = len == 1 || g->model.is_on_strips ? g->draft_tokens + 1 : 1;
    const uint32_t spare = rows > len ? rows - len : 0;
    for (uint32_t i = 0; i < len; i++) {
        slot__plan_write(writers[i], (spare < cells_left ? spare : cells_left) / len);
    }
    run_step(g, writers, len);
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
        struct slot *slot = g->active[i];
        if (i >= before) {
            sequence__admit(slot->request, &g->model, now_ns(g));
            slot__init(slot, &g->prefixes, (llama_seq_id)(slot - g->slots));
        }
        sequence__check(slot->request, closing, now_ns(g));
    }
    return going;
}

/* How long it takes to read so many tokens that mean nothing; 0 when somebody came meanwhile. */
static uint64_t read_nothing(struct generator *g, int32_t len)
{
    const int32_t words = llama_vocab_n_tokens(g->model.vocab);
    struct model_context *context = &g->decoder.context;
    context->batch.n_tokens = 0;
    for (int32_t at = 0; at < len; at++) {
        model__batch_put(&context->batch, at % words, at, 0, false);
    }
    const uint64_t start_ns = now_ns(g);
    const bool read = decode(context) == 0;
    const uint64_t took_ns = now_ns(g) - start_ns;
    llama_memory_clear(llama_get_memory(context->ctx), false);
    return read ? took_ns : 0;
}

/* Learns the speed. The first tokens also wake threads and memory. A request ends it. */
static void measure_speed(struct generator *g)
{
    uint64_t took_ns = read_nothing(g, PROBE_TOKENS);
    if (took_ns > 0) {
        const uint64_t fit = PROBE_TOKENS * PROBE_MS * UINT64_C(1000000) / took_ns;
        const int32_t len = fit < PROBE_TOKENS  ? PROBE_TOKENS
                            : fit > READ_TOKENS ? READ_TOKENS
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
        run_steps(g);
        retire(g);
    }
}

/* --- open and close ------------------------------------------------------------------------- */

uint32_t generator_context_tokens(const struct generator_config *config, uint32_t trained)
{
    const uint32_t given = config->context_tokens;
    return given != 0 && given < trained ? given : trained;
}

static enum shoal_err make_decoder(struct generator *g, const struct generator_config *config,
                                   struct errbuf *why)
{
    const uint32_t trained = g->model.info.context_tokens;
    const uint32_t usual = trained > GENERATOR_CONTEXT_DEFAULT ? trained
                                                               : GENERATOR_CONTEXT_DEFAULT;
    const struct decoder_config decoder = {
        .threads = model__threads(config->threads),
        .sequences = g->sequences_max,
        .cells_max = config->context_tokens == 0 ? usual : config->context_tokens,
        .batch_tokens_max = READ_TOKENS + SLOT_READ_TOKENS_MIN,
        .outputs_max = g->sequences_max + config->draft_tokens,
        .abort = is_hurried,
        .abort_arg = g,
    };
    const enum shoal_err rc = decoder__init(&g->decoder, &g->model, &decoder, why);
    g->model.info.context_tokens = generator_context_tokens(config, trained);
    g->draft_tokens = g->decoder.is_divisible ? config->draft_tokens : 0;
    g->prefixes = (struct prefix_cache){ .decoder = &g->decoder,
                                         .clock = g->clock,
                                         .bytes_max = config->cache_bytes };
    return rc;
}

static enum shoal_err check_config(const struct generator_config *config, struct errbuf *why)
{
    if (config->threads > MODEL_THREADS_MAX) {
        return err_set(why, SHOAL_EINVAL, "threads: at most %d", MODEL_THREADS_MAX);
    }
    if (config->sequences_max > GENERATOR_SEQUENCES_MAX) {
        return err_set(why, SHOAL_EINVAL, "sequences: at most %d", GENERATOR_SEQUENCES_MAX);
    }
    if (config->context_tokens != 0 && config->context_tokens < GENERATOR_CONTEXT_MIN) {
        return err_set(why, SHOAL_EINVAL, "context: at least %d tokens", GENERATOR_CONTEXT_MIN);
    }
    if (config->draft_tokens > GENERATOR_DRAFT_MAX) {
        return err_set(why, SHOAL_EINVAL, "draft: at most %d tokens", GENERATOR_DRAFT_MAX);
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
    rc = model__open_split(&config->model, config->split, &g->model, why);
    if (rc == SHOAL_OK) {
        rc = chat__open(&g->model, SLICE_LIT(""), &g->chat);
    }
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = make_decoder(g, config, why);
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
    decoder__release(&g->decoder);
    chat__close(&g->chat);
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
    enum shoal_err rc = sequence__new(&g->chat, g->model.info.context_tokens, request, &s, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (request->messages_constant == 0 || request->tools.len > 0) {
        s->prompt.constant_len = 0; /* A template may put the caller's text before any message. */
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

uint32_t generator_write_tokens_per_s(const struct generator *g)
{
    const uint64_t step_ns = atomic_load_explicit(&g->write_step_ns, memory_order_relaxed);
    return step_ns == 0 ? 0 : (uint32_t)(UINT64_C(1000000000) / step_ns) + 1;
}

uint64_t generator_cache_tokens(const struct generator *g)
{
    /* Each layer keeps a key and a value of 16 bits for each dimension of its key-value heads. */
    const struct llama_model *m = g->model.llama;
    const int64_t heads = llama_model_n_head(m) > 0 ? llama_model_n_head(m) : 1;
    const int64_t token_bytes = INT64_C(4) * llama_model_n_layer(m) * llama_model_n_head_kv(m) *
                                llama_model_n_embd(m) / heads;
    return g->prefixes.bytes_max / (token_bytes > 0 ? (uint64_t)token_bytes : UINT64_C(1) << 16);
}

uint32_t generator_read_tokens_per_s(const struct generator *g)
{
    return atomic_load_explicit(&g->read_tokens_per_s, memory_order_relaxed);
}
