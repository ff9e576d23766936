#include "query/channel_round.h"

#include "base/mem.h"
#include "base/pool_wait.h"
#include "wire/cork.h"

#include <assert.h>
#include <sched.h>

/* With fewer rounds under way, hardly any is ready while another one is. */
#define LOADED_ROUNDS 4U
/* A thread that finds a free core runs sooner than this after it was woken. */
#define LOADED_WAKE_NS UINT64_C(100000)
/* The mean delay moves by this part of its difference to each new one. */
#define WAKE_SMOOTHING 16U

struct round_latch {
    const struct clock *clock;
    atomic_uint refs;
    struct mutex mutex;
    struct cond ended;
    /* guarded by mutex */
    size_t open;
    bool has_failure;
    uint64_t ended_ns; /* when the last call ended */
};

/* These are the whole process's. A lost update of the delay does no harm. */
static atomic_uint rounds_under_way;
static _Atomic uint64_t wake_delay_ns;

/* --- latches ---------------------------------------------------------------------------------- */

static struct round_latch *latch_new(const struct clock *clock)
{
    struct round_latch *l = mem_calloc(1, sizeof(*l));
    if (l != NULL) {
        l->clock = clock;
        atomic_init(&l->refs, 1);
        mutex_init(&l->mutex);
        cond_init(&l->ended);
    }
    return l;
}

static void latch_unref(struct round_latch *l)
{
    if (atomic_fetch_sub(&l->refs, 1) == 1) {
        cond_release(&l->ended);
        mutex_release(&l->mutex);
        mem_free(l);
    }
}

void round_latch_end(struct round_latch *l, bool has_failed)
{
    mutex_lock(&l->mutex);
    assert(l->open > 0);
    const bool is_last = --l->open == 0;
    l->has_failure = l->has_failure || has_failed;
    l->ended_ns = is_last ? clock_mono_ns(l->clock) : 0;
    mutex_unlock(&l->mutex);
    if (is_last || has_failed) {
        cond_signal(&l->ended);
    }
    latch_unref(l);
}

/* --- load ------------------------------------------------------------------------------------- */

static void note_wake_delay(uint64_t ns)
{
    const uint64_t mean_ns = atomic_load_explicit(&wake_delay_ns, memory_order_relaxed);
    atomic_store_explicit(&wake_delay_ns,
                          mean_ns - (mean_ns / WAKE_SMOOTHING) + (ns / WAKE_SMOOTHING),
                          memory_order_relaxed);
}

bool channel_rounds_are_crowded(void)
{
    return atomic_load_explicit(&rounds_under_way, memory_order_relaxed) >= LOADED_ROUNDS &&
           atomic_load_explicit(&wake_delay_ns, memory_order_relaxed) >= LOADED_WAKE_NS;
}

/* --- rounds ----------------------------------------------------------------------------------- */

void channel_round_init(struct channel_round *r)
{
    *r = (struct channel_round){ .message = buf_make(WIRE_MESSAGE_MAX),
                                 .late_ns = UINT64_MAX,
                                 .together = 1 };
}

struct round_latch *channel_round_add(struct channel_round *r, const struct clock *clock)
{
    if (r->latch == NULL) {
        r->latch = latch_new(clock);
        if (r->latch == NULL) {
            return NULL;
        }
        atomic_fetch_add_explicit(&rounds_under_way, 1, memory_order_relaxed);
    }
    atomic_fetch_add(&r->latch->refs, 1);
    SCOPED_LOCK(&r->latch->mutex);
    r->latch->open++;
    return r->latch;
}

void channel_round_send(struct channel_round *r)
{
    if (r->latch == NULL) {
        return;
    }
    buf_release(&r->message);
    SCOPED(cork_end) struct cork cork = { .promised = NULL };
    cork_begin(&cork);
    bundler_flush(&r->bundler);
    if (cork.promised != NULL && channel_rounds_are_crowded()) {
        POOL_WAITING();
        (void)sched_yield();
    }
}

void channel_round_wait(struct channel_round *r)
{
    struct round_latch *l = r->latch;
    if (l == NULL) {
        return;
    }
    bool in_time = true;
    SCOPED_LOCK(&l->mutex);
    const bool sleeps = l->open > 0;
    while (l->open > 0 && !l->has_failure && in_time) {
        POOL_WAITING();
        in_time = clock_wait_until(l->clock, &l->ended, &l->mutex, r->late_ns);
    }
    if (sleeps && l->open == 0) {
        note_wake_delay(clock_mono_ns(l->clock) - l->ended_ns);
    }
}

void channel_round_release(struct channel_round *r)
{
    if (r->latch != NULL) {
        atomic_fetch_sub_explicit(&rounds_under_way, 1, memory_order_relaxed);
        latch_unref(r->latch);
    }
}
