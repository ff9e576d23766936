#include "base/memory_budget.h"

#include "base/thread.h"

/* Smaller blocks never wait, so that a refused request can still say so. */
#define WAIT_BYTES_MIN 4096
/* The fronts refuse bodies beyond a total of their own, which this must stay well below. */
#define BODIES_BYTES_MAX (INT64_C(384) << 20)

struct budget_part {
    int64_t limit;
    struct memory_claim *claims; /* those beyond their allowance, the oldest first */
    struct memory_claim *overdrawn;
};

_Thread_local struct memory_thread memory_thread;

static struct mutex mutex = { .m = PTHREAD_MUTEX_INITIALIZER };
/* guarded by mutex */
static struct cond changed = { PTHREAD_COND_INITIALIZER }; /* A budget gives it its clock. */
static struct budget_part parts[MEMORY_PARTS_LEN];
static bool is_stopped;
static int evictions;

void memory_budget_set(uint64_t bytes)
{
    const int64_t quarter = (int64_t)(bytes / 4);
    SCOPED_LOCK(&mutex);
    cond_init(&changed);
    is_stopped = false;
    parts[MEMORY_REQUESTS].limit = 2 * quarter;
    parts[MEMORY_BODIES].limit = quarter < BODIES_BYTES_MAX ? quarter : BODIES_BYTES_MAX;
    parts[MEMORY_SHARD_READS].limit = quarter;
}

void memory_budget_stop(void)
{
    SCOPED_LOCK(&mutex);
    is_stopped = true;
    cond_broadcast(&changed);
}

void memory_budget_evict_readers(int change)
{
    SCOPED_LOCK(&mutex);
    evictions += change;
    cond_broadcast(&changed);
}

struct memory_claim *memory_claim_enter(struct memory_claim *c)
{
    struct memory_claim *outer = memory_thread.claim;
    memory_thread.claim = c;
    memory_thread.reads = outer == NULL ? 0 : memory_thread.reads; /* Some end on other threads. */
    return outer;
}

void memory_claim_leave(struct memory_claim *const *outer)
{
    memory_thread.claim = *outer;
}

static struct memory_claim **place_of(const struct memory_claim *c)
{
    struct memory_claim **at = &parts[c->part].claims;
    while (*at != NULL && *at != c) {
        at = &(*at)->next;
    }
    return at;
}

void memory_claim_release(struct memory_claim *c)
{
    if (c->is_listed) {
        struct budget_part *p = &parts[c->part];
        SCOPED_LOCK(&mutex);
        *place_of(c) = c->next;
        p->overdrawn = p->overdrawn == c ? NULL : p->overdrawn;
        cond_broadcast(&changed);
    }
    *c = (struct memory_claim){ .part = c->part };
}

void memory_claim_finish(struct memory_claim *c)
{
    if (c->is_listed) {
        SCOPED_LOCK(&mutex);
        c->is_finished = true;
        cond_broadcast(&changed);
    }
}

/* The overdraft passes on when its holder is small enough to do without. One that only waits for
 * its client may keep more, or a few slow readers would stop all large requests. */
static bool is_overdraft_free(const struct budget_part *p, int64_t used)
{
    const struct memory_claim *o = p->overdrawn;
    return o == NULL || 2 * o->bytes <= p->limit - used ||
           (o->is_finished && o->bytes <= p->limit && used + o->bytes <= 2 * p->limit);
}

static bool may_grow(struct budget_part *p, struct memory_claim *c, int64_t more)
{
    const struct memory_claim *oldest = NULL;
    int64_t used = 0;
    int64_t own = 0;
    for (const struct memory_claim *o = p->claims; o != NULL; o = o->next) {
        const int64_t bytes = o == p->overdrawn || o->bytes < 0 ? 0 : o->bytes;
        oldest = oldest == NULL && o->waiting > 0 ? o : oldest;
        used += bytes;
        own += o == c || (c->flow != 0 && o->flow == c->flow) ? bytes : 0;
    }
    if (p->limit == 0 || p->overdrawn == c || own + more <= p->limit - used - more) {
        return true;
    }
    if (oldest == c && is_overdraft_free(p, used)) {
        p->overdrawn = c;
    }
    return p->overdrawn == c;
}

bool memory_take(size_t bytes)
{
    struct memory_claim *c = memory_thread.claim;
    const int64_t more = bytes < INT64_MAX / 4 ? (int64_t)bytes : INT64_MAX / 4;
    if (c == NULL || atomic_fetch_add(&c->bytes, more) + more <= MEMORY_ALLOWANCE ||
        more < WAIT_BYTES_MIN) {
        return true;
    }
    const bool may_wait = memory_thread.locks == 0;
    bool is_granted = true;
    bool has_waited = false;
    SCOPED_LOCK(&mutex);
    *place_of(c) = c;
    c->is_listed = true;
    c->bytes -= more;
    c->waiting++;
    while (may_wait && is_granted && !may_grow(&parts[c->part], c, more)) {
        is_granted = !is_stopped && (evictions == 0 || memory_thread.reads <= 0) &&
                     c->deadline_ns > 0 && cond_wait_until(&changed, &mutex, c->deadline_ns);
        has_waited = true;
    }
    c->waiting--;
    c->bytes += is_granted ? more : 0;
    c->was_refused = c->was_refused || !is_granted;
    if (has_waited) {
        cond_broadcast(&changed); /* Another one is the oldest now. */
    }
    return is_granted;
}

void memory_give(size_t bytes)
{
    struct memory_claim *c = memory_thread.claim;
    if (c != NULL && atomic_fetch_sub(&c->bytes, (int64_t)bytes) > MEMORY_ALLOWANCE &&
        bytes >= MEMORY_ALLOWANCE / 4) {
        SCOPED_LOCK(&mutex);
        cond_broadcast(&changed);
    }
}

void memory_set_deadline(uint64_t deadline_ns)
{
    if (memory_thread.claim != NULL) {
        memory_thread.claim->deadline_ns = deadline_ns;
    }
}
