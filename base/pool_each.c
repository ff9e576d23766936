/* What is shared outlives the call: a helper may come when all is done and find nothing left, and
 * the last to go frees it. What `arg` points to is touched only by parts, which the call waits
 * for. */
#include "base/pool_each.h"

#include "base/mem.h"
#include "base/memory_budget.h"
#include "base/thread.h"

#include <assert.h>

struct shared;

struct helper {
    struct pool_job job;
    struct shared *shared;
    unsigned worker;
};

struct shared {
    struct pool *pool;
    pool_part_fn *part;
    void *arg;
    size_t len;
    struct memory_claim *claim; /* the caller's, unless that must not wait */
    struct mutex mutex;
    struct cond ended;
    /* guarded by mutex */
    size_t next;    /* part to begin; len: none */
    size_t running; /* parts */
    unsigned refs;
    struct helper helpers[];
};

static void unref(struct shared *s)
{
    mutex_lock(&s->mutex);
    assert(s->refs > 0);
    const bool last = --s->refs == 0;
    mutex_unlock(&s->mutex);
    if (last) {
        cond_release(&s->ended);
        mutex_release(&s->mutex);
        mem_free(s);
    }
}

/* Whether there was a part to do. */
static bool do_next(struct shared *s, unsigned worker)
{
    mutex_lock(&s->mutex);
    const size_t i = s->next;
    const bool any = i < s->len;
    s->next += any;
    s->running += any;
    mutex_unlock(&s->mutex);
    if (!any) {
        return false;
    }
    const bool goes_on = s->part(s->arg, i, worker);
    mutex_lock(&s->mutex);
    s->next = goes_on ? s->next : s->len;
    assert(s->running > 0);
    if (--s->running == 0) {
        cond_signal(&s->ended);
    }
    mutex_unlock(&s->mutex);
    return true;
}

static void help(void *arg)
{
    struct helper *h = arg;
    struct shared *s = h->shared;
    MEMORY_CLAIMING(s->claim);
    while (do_next(s, h->worker)) {
        if (pool_queue_len(s->pool) > 0 && pool_submit(s->pool, &h->job) == SHOAL_OK) {
            return; /* back when it is this one's turn */
        }
    }
    unref(s);
}

static struct shared *share(struct pool *pool, unsigned helpers, size_t len, pool_part_fn *part,
                            void *arg)
{
    struct shared *s = mem_calloc(1, sizeof(*s) + helpers * sizeof(s->helpers[0]));
    if (s == NULL) {
        return NULL;
    }
    s->pool = pool;
    s->part = part;
    s->arg = arg;
    s->len = len;
    s->claim = memory_thread.locks == 0 ? memory_thread.claim : NULL;
    s->refs = 1 + helpers;
    mutex_init(&s->mutex);
    cond_init(&s->ended);
    for (unsigned i = 0; i < helpers; i++) {
        struct helper *h = &s->helpers[i];
        *h = (struct helper){ .job = { .run = help, .arg = h }, .shared = s, .worker = i + 1 };
        if (pool_submit(pool, &h->job) != SHOAL_OK) {
            unref(s);
        }
    }
    return s;
}

void pool_each(struct pool *pool, unsigned helpers, size_t len, pool_part_fn *part, void *arg)
{
    const size_t wanted = len > 0 ? len - 1 : 0;
    struct shared *s = NULL;
    if (pool != NULL && helpers > 0 && wanted > 0) {
        s = share(pool, wanted < helpers ? (unsigned)wanted : helpers, len, part, arg);
    }
    if (s == NULL) {
        for (size_t i = 0; i < len && part(arg, i, 0); i++) {
        }
        return;
    }
    while (do_next(s, 0)) {
    }
    mutex_lock(&s->mutex);
    while (s->running > 0) {
        cond_wait(&s->ended, &s->mutex);
    }
    assert(s->next == len);
    mutex_unlock(&s->mutex);
    unref(s);
}
