#include "base/turnstile.h"

#include "base/flows.h"
#include "base/mem.h"
#include "base/memory_budget.h"
#include "base/pool_wait.h"
#include "base/thread.h"

/* It exists while somebody is inside, and has a queue only while it is full. */
struct turnstile {
    struct turnstile *next;
    uint64_t key;
    unsigned inside, max;
    struct flows queue;
};

struct turnstile_waiter {
    struct flow_item turn;
    struct cond admitted;
    bool is_inside;
};

static struct mutex mutex = { .m = PTHREAD_MUTEX_INITIALIZER };
static struct turnstile *all;

static struct turnstile **find(uint64_t key)
{
    struct turnstile **at = &all;
    while (*at != NULL && (*at)->key != key) {
        at = &(*at)->next;
    }
    return at;
}

enum shoal_err turnstile_enter(uint64_t key, unsigned max, const char *name,
                               const struct clock *clock, uint64_t deadline_ns,
                               struct turnstile **out, struct errbuf *why)
{
    uint64_t flow = 0;
    *out = NULL;
    return pool_wait_flow(&flow)
               ? turnstile_enter_for(flow, key, max, name, clock, deadline_ns, out, why)
               : SHOAL_OK;
}

enum shoal_err turnstile_enter_for(uint64_t flow, uint64_t key, unsigned max, const char *name,
                                   const struct clock *clock, uint64_t deadline_ns,
                                   struct turnstile **out, struct errbuf *why)
{
    struct turnstile_waiter w = { .turn.flow = flow };
    *out = NULL;
    SCOPED_LOCK(&mutex);
    struct turnstile **at = find(key);
    struct turnstile *t = *at = *at != NULL ? *at : mem_calloc(1, sizeof(*t));
    TRY_ALLOC(t);
    t->key = key;
    t->max = max;
    const bool is_newcomer = t->queue.len > 0 && flows_len_of(&t->queue, w.turn.flow) == 0;
    if (t->inside < max + (is_newcomer ? max / 8 : 0)) {
        t->inside++;
    } else if (!flows_has_room(&t->queue, w.turn.flow,
                               TURNSTILE_WAITERS_MAX - max - t->queue.len)) {
        return err_set(why, SHOAL_EBUSY, "too many requests wait for `%s`; repeat later", name);
    } else {
        cond_init(&w.admitted);
        flows_put(&t->queue, &w.turn);
        while (!w.is_inside && clock_wait_until(clock, &w.admitted, &mutex, deadline_ns)) {
        }
        cond_release(&w.admitted);
        if (!w.is_inside && flows_remove(&t->queue, &w.turn)) {
            return err_set(why, SHOAL_ETIMEOUT, "`%s` is still busy with earlier requests", name);
        }
    }
    memory_thread.locks++;
    *out = t;
    return SHOAL_OK;
}

void turnstile_leave(struct turnstile *t)
{
    if (t == NULL) {
        return;
    }
    memory_thread.locks--;
    SCOPED_LOCK(&mutex);
    if (t->queue.len > 0 && t->inside <= t->max) {
        struct turnstile_waiter *next = (struct turnstile_waiter *)flows_take(&t->queue);
        next->is_inside = true;
        cond_signal(&next->admitted);
    } else if (--t->inside == 0) {
        *find(t->key) = t->next;
        mem_free(t);
    }
}
