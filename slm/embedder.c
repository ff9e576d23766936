/* Embedder.
 *
 * Calls stand in a ring. A worker fills a batch by going round it and taking one text from each
 * call, computes without the lock, and wakes the calls whose last text that was. A batch is small
 * on purpose, since a question waits for its end. Larger ones are hardly faster, and libllama is
 * slower with them, since it computes attention over the whole batch and masks it afterwards.
 *
 * Each core has a worker with a batch of its own. Threads that share a batch meet after every
 * operation, and all wait when the system takes one's core away. A context of libllama is large, so
 * its models have at most four workers, which share further cores.
 *
 * A call that gives up (deadline) leaves the ring at once, but stays until the batch that holds one
 * of its texts is through: a worker writes into the caller's memory.
 *
 * A static embedder has neither workers nor a ring. Adding up a text's vectors takes less time than
 * tokenizing it, so the caller's thread does both. */
#include "slm/embedder.h"

#include "base/mem.h"
#include "base/thread.h"
#include "slm/embedder_tokens.h"
#include "slm/encoder/encoder_pass.h"
#include "slm/encoder/static_table.h"

#include <assert.h>
#include <math.h>
#include <stdatomic.h>
#include <string.h>

#define BATCH_TOKENS_AIM 128
#define BATCH_TEXTS_MAX 32
#define LLAMA_WORKERS_MAX 4 /* Each takes about 50 MB. */

struct embed_call {
    const llama_token *tokens; /* of all texts, one after the other */
    const uint32_t *ends;      /* where in tokens text i ends */
    size_t len;                /* texts */
    size_t taken;              /* texts that went into a batch */
    size_t done;               /* texts that came out of one */
    float *vectors;            /* the caller's */
    enum shoal_err rc;         /* first failure */
    bool is_background;
    bool in_ring;
    struct embed_call *next; /* in the ring */
    struct embed_call *prev;
    struct cond finished;
};

/* Has all fields but the thread to itself. */
struct worker {
    struct embedder *embedder;
    struct encoder_pass pass;
    bool has_computed; /* the last batch */
    struct thread thread;
};

struct embedder {
    /* immutable after open */
    struct model model;
    const struct clock *clock;
    uint32_t queue_texts_max;
    uint32_t threads;
    size_t workers_len;

    /* under lock */
    struct mutex lock;
    struct cond work;
    struct cond left;        /* a call has ended: close waits for the last */
    struct embed_call *ring; /* the next one to take a text from */
    size_t queued_texts;
    size_t running; /* batches */
    size_t calls;
    bool closing;

    struct worker workers[MODEL_THREADS_MAX];
};

struct batch_text {
    struct embed_call *call;
    size_t text;
};

/* --- the ring ------------------------------------------------------------------------------- */

static void ring_add(struct embedder *e, struct embed_call *c)
{
    assert(mutex_is_held(&e->lock) && !c->in_ring);
    c->in_ring = true;
    if (e->ring == NULL) {
        c->next = c->prev = c;
        e->ring = c;
        return;
    }
    c->next = e->ring; /* before the next one is behind all others */
    c->prev = e->ring->prev;
    c->prev->next = c;
    c->next->prev = c;
}

static void ring_remove(struct embedder *e, struct embed_call *c)
{
    assert(mutex_is_held(&e->lock));
    if (!c->in_ring) {
        return;
    }
    c->in_ring = false;
    assert(e->queued_texts >= c->len - c->taken);
    e->queued_texts -= c->len - c->taken;
    if (c->next == c) {
        e->ring = NULL;
        return;
    }
    c->next->prev = c->prev;
    c->prev->next = c->next;
    if (e->ring == c) {
        e->ring = c->next;
    }
}

static uint32_t text_begin(const struct embed_call *c, size_t text)
{
    return text == 0 ? 0 : c->ends[text - 1];
}

/* --- the workers ---------------------------------------------------------------------------- */

static void batch_put(struct model_batch *b, const struct embed_call *c, size_t text, size_t seq)
{
    llama_pos pos = 0;
    for (uint32_t i = text_begin(c, text); i < c->ends[text]; i++, pos++) {
        model__batch_put(b, c->tokens[i], pos, (llama_seq_id)seq, true);
    }
}

/* Fills the batch with at least one text when there is one. */
static size_t batch_fill(struct embedder *e, struct model_batch *batch, struct batch_text *texts)
{
    assert(mutex_is_held(&e->lock));
    size_t n = 0;
    batch->n_tokens = 0;
    while (e->ring != NULL && n < BATCH_TEXTS_MAX) {
        struct embed_call *c = e->ring;
        assert(c->taken < c->len); /* with its last text a call leaves the ring */
        uint32_t tokens = c->ends[c->taken] - text_begin(c, c->taken);
        if (n > 0 && (uint32_t)batch->n_tokens + tokens > BATCH_TOKENS_AIM) {
            break;
        }
        batch_put(batch, c, c->taken, n);
        texts[n++] = (struct batch_text){ .call = c, .text = c->taken };
        c->taken++;
        e->queued_texts--;
        e->ring = c->next;
        if (c->taken == c->len) {
            ring_remove(e, c);
        }
    }
    return n;
}

bool embedder_normalize(const float *from, float *to, size_t dim)
{
    double sum = 0;
    for (size_t i = 0; i < dim; i++) {
        sum += (double)from[i] * (double)from[i];
    }
    if (!isfinite(sum) || sum <= 0) {
        return false;
    }
    double scale = 1 / sqrt(sum);
    for (size_t i = 0; i < dim; i++) {
        to[i] = (float)((double)from[i] * scale);
    }
    return true;
}

static void compute_lowered(void *arg)
{
    struct worker *w = arg;
    thread_lower_priority();
    w->has_computed = encoder_pass__run(&w->pass);
}

/* A thread cannot raise its priority again, so a batch of the background gets one of its own. */
static bool compute(struct worker *w, const struct batch_text *texts, size_t n)
{
    struct thread lowered = { .started = false };
    bool is_background = true;
    for (size_t i = 0; i < n; i++) {
        is_background = is_background && texts[i].call->is_background;
    }
    if (!is_background ||
        thread_start(&lowered, "embed-low", compute_lowered, w, NULL) != SHOAL_OK) {
        return encoder_pass__run(&w->pass);
    }
    thread_join(&lowered);
    return w->has_computed;
}

/* Computes the batch; rcs[i] is how text i came out. Without the lock: a call in a batch is not
 * freed before `done` says so. */
static void batch_run(struct worker *w, const struct batch_text *texts, size_t n,
                      enum shoal_err *rcs)
{
    bool ok = compute(w, texts, n);
    uint32_t dim = w->embedder->model.info.dim;
    for (size_t i = 0; i < n; i++) {
        const float *row = ok ? encoder_pass__output(&w->pass, i) : NULL;
        float *to = texts[i].call->vectors + texts[i].text * dim;
        rcs[i] = row != NULL && embedder_normalize(row, to, dim) ? SHOAL_OK : SHOAL_EIO;
    }
}

static void batch_finish(struct embedder *e, const struct batch_text *texts, size_t n,
                         const enum shoal_err *rcs)
{
    assert(mutex_is_held(&e->lock));
    for (size_t i = 0; i < n; i++) {
        struct embed_call *c = texts[i].call;
        assert(c->done < c->taken);
        c->done++;
        if (rcs[i] != SHOAL_OK && c->rc == SHOAL_OK) {
            c->rc = rcs[i];
            ring_remove(e, c);
        }
        if (c->done == c->taken && !c->in_ring) {
            cond_signal(&c->finished);
        }
    }
}

static int32_t threads_for_batch(const struct embedder *e)
{
    assert(mutex_is_held(&e->lock));
    const bool alone = e->running == 0 && e->ring == NULL;
    return (int32_t)(alone ? e->threads : e->threads / e->workers_len);
}

static void worker_run(void *arg)
{
    struct worker *w = arg;
    struct embedder *e = w->embedder;
    struct batch_text texts[BATCH_TEXTS_MAX];
    enum shoal_err rcs[BATCH_TEXTS_MAX];
    mutex_lock(&e->lock);
    for (;;) {
        while (e->ring == NULL && !e->closing) {
            cond_wait(&e->work, &e->lock);
        }
        if (e->ring == NULL) {
            break; /* closing, and every call has been taken out */
        }
        size_t n = batch_fill(e, &w->pass.context.batch, texts);
        const int32_t threads = threads_for_batch(e);
        e->running++;
        if (e->ring != NULL) {
            cond_signal(&e->work); /* the next worker, if one is idle */
        }
        mutex_unlock(&e->lock);
        if (e->model.bert == NULL) {
            llama_set_n_threads(w->pass.context.ctx, threads, threads);
        }
        batch_run(w, texts, n, rcs);
        mutex_lock(&e->lock);
        e->running--;
        batch_finish(e, texts, n, rcs);
    }
    mutex_unlock(&e->lock);
}

/* --- open and close ------------------------------------------------------------------------- */

static enum shoal_err worker_start(struct embedder *e, struct worker *w, struct errbuf *why)
{
    const struct model_info *info = &e->model.info;
    uint32_t tokens = info->context_tokens > BATCH_TOKENS_AIM ? info->context_tokens
                                                              : BATCH_TOKENS_AIM;
    const struct encoder_pass_config config = { .tokens_max = tokens,
                                                .texts_max = BATCH_TEXTS_MAX,
                                                .threads = 1,
                                                .pooling = LLAMA_POOLING_TYPE_UNSPECIFIED };
    w->embedder = e;
    const enum shoal_err rc = encoder_pass__init(&w->pass, &e->model, &config, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (w->pass.pooling == LLAMA_POOLING_TYPE_NONE || w->pass.pooling == LLAMA_POOLING_TYPE_RANK) {
        return err_set(why, SHOAL_EINVAL,
                       "%s is no embedding model: its file names no pooling that makes one vector "
                       "of a text",
                       info->name);
    }
    return thread_start(&w->thread, "embedder", worker_run, w, why);
}

static enum shoal_err start_workers(struct embedder *e, uint32_t threads, struct errbuf *why)
{
    uint32_t *context = &e->model.info.context_tokens;
    *context = *context < MODEL_EMBEDDER_TOKENS_MAX ? *context : MODEL_EMBEDDER_TOKENS_MAX;
    e->threads = threads;
    e->workers_len = e->model.bert != NULL || threads < LLAMA_WORKERS_MAX ? threads
                                                                          : LLAMA_WORKERS_MAX;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < e->workers_len; i++) {
        rc = worker_start(e, &e->workers[i], why);
    }
    return rc;
}

enum shoal_err embedder_open(const struct embedder_config *config, struct embedder **out,
                             struct errbuf *why)
{
    *out = NULL;
    assert(config->clock != NULL);
    if (config->threads > MODEL_THREADS_MAX) {
        return err_set(why, SHOAL_EINVAL, "threads: at most %d", MODEL_THREADS_MAX);
    }
    struct embedder *e = mem_calloc(1, sizeof(*e));
    if (e == NULL) {
        return SHOAL_ENOMEM;
    }
    mutex_init(&e->lock);
    cond_init(&e->work);
    cond_init(&e->left);
    e->clock = config->clock;
    e->queue_texts_max = config->queue_texts_max == 0 ? EMBEDDER_QUEUE_TEXTS_DEFAULT
                                                      : config->queue_texts_max;
    enum shoal_err rc = model__open_encoder(&config->model, &e->model, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = e->model.table != NULL ? SHOAL_OK : start_workers(e, model__threads(config->threads), why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = e;
    return SHOAL_OK;
fail:
    embedder_close(e);
    return rc;
}

void embedder_close(struct embedder *e)
{
    if (e == NULL) {
        return;
    }
    mutex_lock(&e->lock);
    e->closing = true;
    while (e->ring != NULL) {
        struct embed_call *c = e->ring;
        ring_remove(e, c);
        c->rc = SHOAL_ECANCELED;
        if (c->done == c->taken) {
            cond_signal(&c->finished);
        }
    }
    cond_broadcast(&e->work);
    while (e->calls > 0) {
        cond_wait(&e->left, &e->lock);
    }
    mutex_unlock(&e->lock);
    assert(e->ring == NULL && e->queued_texts == 0);
    for (size_t i = 0; i < e->workers_len; i++) {
        thread_join(&e->workers[i].thread);
        encoder_pass__release(&e->workers[i].pass);
    }
    model__release(&e->model);
    cond_release(&e->left);
    cond_release(&e->work);
    mutex_release(&e->lock);
    mem_free(e);
}

const struct model_info *embedder_info(const struct embedder *e)
{
    return &e->model.info;
}

const struct model *embedder__model(const struct embedder *e)
{
    return &e->model;
}

/* --- calls ---------------------------------------------------------------------------------- */

/* Puts the call in the ring and waits for it. */
static enum shoal_err call_run(struct embedder *e, struct embed_call *c, uint64_t deadline_ns,
                               struct errbuf *why)
{
    assert(mutex_is_held(&e->lock));
    if (e->closing) {
        return err_set(why, SHOAL_ECANCELED, "the embedder is closing");
    }
    if (e->queued_texts + c->len > e->queue_texts_max) {
        return err_set(why, SHOAL_EBUSY, "%zu texts wait for the embedder already: try again later",
                       e->queued_texts);
    }
    e->queued_texts += c->len;
    ring_add(e, c);
    cond_signal(&e->work);
    while (c->in_ring || c->done < c->taken) {
        if (!c->in_ring) {
            cond_wait(&c->finished, &e->lock); /* a batch is short */
        } else if (!clock_wait_until(e->clock, &c->finished, &e->lock, deadline_ns) && c->in_ring) {
            ring_remove(e, c);
            c->rc = SHOAL_ETIMEOUT;
        }
    }
    assert(!c->in_ring && c->done == c->taken); /* no worker knows the caller's memory any more */
    if (c->rc == SHOAL_ETIMEOUT) {
        return err_set(why, c->rc, "deadline passed after %zu of %zu texts", c->done, c->len);
    }
    return c->rc == SHOAL_OK ? SHOAL_OK : err_set(why, c->rc, "the model failed on a text");
}

static enum shoal_err sum_from_table(const struct embedder *e, const struct embed_call *c,
                                     uint64_t deadline_ns, struct errbuf *why)
{
    const uint32_t dim = e->model.info.dim;
    for (size_t i = 0; i < c->len; i++) {
        float *vector = c->vectors + i * dim;
        const uint32_t begin = text_begin(c, i);
        if (clock_mono_ns(e->clock) >= deadline_ns) {
            return err_set(why, SHOAL_ETIMEOUT, "deadline passed after %zu of %zu texts", i,
                           c->len);
        }
        static_table__sum(e->model.table, c->tokens + begin, c->ends[i] - begin, vector);
        if (!embedder_normalize(vector, vector, dim)) {
            return err_set(why, SHOAL_EIO, "the model failed on a text");
        }
    }
    return SHOAL_OK;
}

enum shoal_err embedder__embed_tokens(struct embedder *e, const struct embedder_tokens *texts,
                                      uint64_t deadline_ns, float *vectors, struct errbuf *why)
{
    struct embed_call c = { .tokens = texts->tokens, .ends = texts->ends, .len = texts->len };
    c.vectors = vectors;
    c.is_background = texts->is_background;
    if (e->model.table != NULL) {
        return sum_from_table(e, &c, deadline_ns, why);
    }
    cond_init(&c.finished);
    mutex_lock(&e->lock);
    e->calls++;
    const enum shoal_err rc = call_run(e, &c, deadline_ns, why);
    e->calls--;
    cond_signal(&e->left);
    mutex_unlock(&e->lock);
    cond_release(&c.finished);
    return rc;
}
