/* Jobs that take turns, under one lock. Places are counted, not allocated: a reserved place is one
 * that ordinary submissions may not take.
 *
 * Idle threads form a stack, so that the one that worked last works next: its stack, its arenas and
 * its core's caches are warm, where threads that take turns would all be cold. A job that finds no
 * idle thread begins another one: most pools never need all of theirs. Threads are woken only for
 * slots that are free, and there may be one more thread for each job that has lent its slot.
 *
 * Each worker is a job of the process's runner (base/job.h). One that stays idle becomes dormant:
 * it gives its thread back, and gets another when it is woken. A wake-up cannot fail, and passes on
 * no lowered priority. A pool of one thread keeps it, so that all of its jobs run on the same.
 *
 * Jobs for later stand in a list of their own, the next one first. A thread that does nothing else
 * moves them to the queue; it begins with the first of them. */
#include "base/pool.h"

#include "base/job.h"
#include "base/mem.h"
#include "base/pool_wait.h"
#include "base/thread.h"

#include <assert.h>
#include <stdio.h>

#define NAME_LEN 16 /* what the system keeps */
/* One of so many slots is kept for flows that have no job running. */
#define KEPT_ONE_OF 8
#define IDLE_PLACES_FACTOR 8
#define DORMANT_AFTER_NS (5 * NS_PER_S)

struct pool_worker {
    struct pool *pool;
    struct job job;
    struct cond wake;
    /* guarded by the pool's mutex */
    struct pool_worker *below; /* on the stack of the idle, or of the dormant */
    bool idle;
    bool is_waking; /* It was woken, and has not looked for a job yet. */
};

struct pool {
    size_t queue_len_max;
    bool low_priority;
    const struct clock *clock;
    char name[NAME_LEN];
    unsigned slots, waiting_max, threads_max;
    struct mutex mutex;
    /* guarded by mutex */
    unsigned threads_len; /* begun; stays as it is once the pool is closed */
    unsigned running;     /* jobs and guests with a slot; above `slots` after waits have ended */
    unsigned waking;      /* workers */
    unsigned waiting[POOL_WAIT_KINDS_LEN]; /* jobs and guests that have lent their slots */
    struct pool_guest *holders, *lenders[POOL_WAIT_KINDS_LEN]; /* running, and waiting */
    struct pool_worker *idle, *dormant;
    struct flows queue;
    size_t reserved;
    struct pool_job *later; /* by their time; each has a reserved place */
    struct thread timer;
    struct cond sooner; /* for the timer: the first of them is another one, or the pool closes */
    bool closed;
    struct pool_worker workers[];
};

/* The slot of this thread, while it runs a job or is a guest. */
static _Thread_local struct {
    struct pool *pool; /* NULL: it has none */
    struct pool_guest *holder;
    bool is_waiting, is_lent;
    enum pool_wait_kind kind;
} this_thread;

static enum shoal_err run_jobs(void *arg, struct errbuf *why);

/* --- threads ---------------------------------------------------------------------------------- */

static void set_waking(struct pool_worker *w, bool is_waking)
{
    w->pool->waking = w->pool->waking - w->is_waking + is_waking;
    w->is_waking = is_waking;
}

static enum shoal_err begin_thread(struct pool *p, struct errbuf *why)
{
    assert(mutex_is_held(&p->mutex) && p->threads_len < p->threads_max && !p->closed);
    struct pool_worker *w = &p->workers[p->threads_len];
    w->pool = p;
    cond_init(&w->wake);
    w->job = (struct job){
        .name = p->name, .run = run_jobs, .arg = w, .is_low_priority = p->low_priority
    };
    set_waking(w, true);
    const enum shoal_err rc = job_start(&w->job, why);
    if (rc != SHOAL_OK) {
        set_waking(w, false);
        cond_release(&w->wake);
        return rc;
    }
    p->threads_len++;
    return SHOAL_OK;
}

static void make_dormant(struct pool *p, struct pool_worker *w)
{
    struct pool_worker **at = &p->idle;
    while (*at != w) {
        at = &(*at)->below;
    }
    *at = w->below;
    w->idle = false;
    w->below = p->dormant;
    p->dormant = w;
}

/* Returns false if the worker has become dormant instead. */
static bool sleep_until_woken(struct pool *p, struct pool_worker *w)
{
    assert(mutex_is_held(&p->mutex));
    assert(!w->idle);
    w->below = p->idle;
    p->idle = w;
    w->idle = true;
    const uint64_t until_ns = clock_mono_ns(clock_real()) + DORMANT_AFTER_NS;
    while (w->idle) {
        if (p->threads_max == 1 || p->closed) {
            cond_wait(&w->wake, &p->mutex);
        } else if (!cond_wait_until(&w->wake, &p->mutex, until_ns) && w->idle) {
            make_dormant(p, w);
            return false;
        }
    }
    return true;
}

static void wake_one(struct pool *p)
{
    assert(mutex_is_held(&p->mutex));
    struct pool_worker *w = p->idle;
    assert(w != NULL);
    p->idle = w->below;
    w->idle = false;
    set_waking(w, true);
    cond_signal(&w->wake);
}

static void revive_one(struct pool *p)
{
    struct pool_worker *w = p->dormant;
    p->dormant = w->below;
    set_waking(w, true);
    job_wake(&w->job);
}

static void wake_all(struct pool *p)
{
    assert(mutex_is_held(&p->mutex));
    while (p->idle != NULL) {
        wake_one(p);
    }
    while (p->dormant != NULL && p->queue.len + p->reserved > 0) {
        revive_one(p);
    }
}

static void find_thread(struct pool *p)
{
    assert(mutex_is_held(&p->mutex));
    if (p->running + p->waking >= p->slots && !p->closed) {
        return;
    }
    if (p->idle != NULL) {
        wake_one(p);
    } else if (p->dormant != NULL) {
        revive_one(p);
    } else if (p->threads_len < p->threads_max && !p->closed) {
        (void)begin_thread(p, NULL); /* without another one, those that are busy come to it */
    }
}

/* --- slots ------------------------------------------------------------------------------------ */

static void list_add(struct pool_guest **list, struct pool_guest *holder)
{
    holder->next = *list;
    *list = holder;
}

static void list_remove(struct pool_guest **list, const struct pool_guest *holder)
{
    while (*list != holder) {
        list = &(*list)->next;
    }
    *list = holder->next;
}

static unsigned count_of_flow(const struct pool_guest *list, uint64_t flow)
{
    unsigned len = 0;
    for (; list != NULL; list = list->next) {
        len += list->flow == flow;
    }
    return len;
}

static void take_slot(struct pool *p, struct pool_guest *holder)
{
    assert(mutex_is_held(&p->mutex));
    list_add(&p->holders, holder);
    p->running++;
}

static void free_slot(struct pool *p, const struct pool_guest *holder)
{
    assert(mutex_is_held(&p->mutex));
    list_remove(&p->holders, holder);
    p->running--;
}

static bool is_full(const struct pool *p)
{
    return p->running >= p->slots && !p->closed;
}

/* False: no slot is free, or only those that are kept, and the flow has a job running. */
static bool may_begin(const struct pool *p, uint64_t flow)
{
    return !is_full(p) &&
           (flow == 0 || p->closed || p->running < p->slots - p->slots / KEPT_ONE_OF ||
            count_of_flow(p->holders, flow) == 0);
}

/* The first in the line that may begin; NULL: none. Looks at no more flows than have slots. */
static struct flow_item *next_job(const struct pool *p)
{
    struct flow_item *item = is_full(p) ? NULL : p->queue.first;
    while (item != NULL && !may_begin(p, item->flow)) {
        item = item->next_flow;
    }
    return item;
}

static struct pool_job *take_job(struct pool *p)
{
    assert(mutex_is_held(&p->mutex));
    struct flow_item *item = next_job(p);
    if (item == p->queue.first) {
        return (struct pool_job *)flows_take(&p->queue);
    }
    return item != NULL && flows_remove(&p->queue, item) ? (struct pool_job *)item : NULL;
}

static void begin_next(struct pool *p)
{
    if (next_job(p) != NULL) {
        find_thread(p);
    }
}

/* --- jobs ------------------------------------------------------------------------------------- */

static void run_one(struct pool *p, struct pool_job *job)
{
    struct pool_guest holder = { .flow = job->turn.flow };
    take_slot(p, &holder);
    begin_next(p); /* The end of one job may let two begin: of its flow, and of another. */
    mutex_unlock(&p->mutex);
    this_thread.pool = p;
    this_thread.holder = &holder;
    job->run(job->arg); /* the job may be gone after this */
    this_thread.pool = NULL;
    this_thread.holder = NULL;
    mutex_lock(&p->mutex);
    free_slot(p, &holder);
}

static enum shoal_err run_jobs(void *arg, struct errbuf *why)
{
    struct pool_worker *w = arg;
    struct pool *p = w->pool;
    (void)why;
    SCOPED_LOCK(&p->mutex);
    /* A reserved place is a job that will still come, also after closing. */
    while (p->queue.len > 0 || !p->closed || p->reserved > 0) {
        set_waking(w, false);
        struct pool_job *job = take_job(p);
        if (job != NULL) {
            run_one(p, job);
        } else if (!sleep_until_woken(p, w)) {
            break;
        }
    }
    return SHOAL_OK;
}

enum shoal_err pool_new(const struct pool_config *config, struct pool **out, struct errbuf *why)
{
    *out = NULL;
    if (config->threads_len == 0 || config->threads_len > POOL_THREADS_MAX ||
        config->waiting_max > POOL_THREADS_MAX || config->queue_len_max == 0) {
        return err_set(why, SHOAL_EINVAL, "pool \"%s\": threads must be 1..%d and the queue >= 1",
                       config->name, POOL_THREADS_MAX);
    }
    const unsigned threads_max = config->threads_len +
                                 ((1 + IDLE_PLACES_FACTOR) * config->waiting_max);
    struct pool *p = mem_calloc(1, sizeof(*p) + (threads_max * sizeof(p->workers[0])));
    if (p == NULL) {
        return SHOAL_ENOMEM;
    }
    p->queue_len_max = config->queue_len_max;
    p->low_priority = config->low_priority;
    p->clock = config->clock;
    p->slots = config->threads_len;
    p->waiting_max = config->waiting_max;
    p->threads_max = threads_max;
    (void)snprintf(p->name, sizeof(p->name), "%s", config->name);
    mutex_init(&p->mutex);
    cond_init(&p->sooner);
    mutex_lock(&p->mutex);
    const enum shoal_err rc = begin_thread(p, why);
    mutex_unlock(&p->mutex);
    if (rc != SHOAL_OK) {
        pool_free(p);
        return rc;
    }
    *out = p;
    return SHOAL_OK;
}

static void enqueue(struct pool *p, struct pool_job *job)
{
    assert(mutex_is_held(&p->mutex));
    assert(job->run != NULL);
    const bool may = may_begin(p, job->turn.flow);
    const bool waits = !may || p->idle == NULL || p->queue.len > 0;
    job->queued_ns = waits && p->clock != NULL ? clock_mono_ns(p->clock) : 0;
    flows_put(&p->queue, &job->turn);
    if (may) {
        find_thread(p);
    }
}

/* What one more job of the flow is refused with. */
static enum shoal_err refusal(struct pool *p, uint64_t flow)
{
    assert(mutex_is_held(&p->mutex));
    if (p->closed) {
        return SHOAL_ECANCELED;
    }
    const size_t taken = p->queue.len + p->reserved;
    const size_t room = taken < p->queue_len_max ? p->queue_len_max - taken : 0;
    return flows_has_room(&p->queue, flow, room) ? SHOAL_OK : SHOAL_EBUSY;
}

enum shoal_err pool_submit(struct pool *p, struct pool_job *job)
{
    mutex_lock(&p->mutex);
    const enum shoal_err rc = refusal(p, job->turn.flow);
    if (rc == SHOAL_OK) {
        enqueue(p, job);
    }
    mutex_unlock(&p->mutex);
    return rc;
}

enum shoal_err pool_reserve(struct pool *p, uint64_t flow)
{
    mutex_lock(&p->mutex);
    const enum shoal_err rc = refusal(p, flow);
    p->reserved += rc == SHOAL_OK;
    mutex_unlock(&p->mutex);
    return rc;
}

void pool_submit_reserved(struct pool *p, struct pool_job *job)
{
    mutex_lock(&p->mutex);
    assert(p->reserved > 0);
    p->reserved--;
    enqueue(p, job);
    if (p->closed) {
        wake_all(p); /* threads that stayed for the reservation may end now */
    }
    mutex_unlock(&p->mutex);
}

/* --- guests ----------------------------------------------------------------------------------- */

bool pool_enter(struct pool *p, struct pool_guest *guest)
{
    SCOPED_LOCK(&p->mutex);
    if (p->closed || p->queue.len > 0 || !may_begin(p, guest->flow)) {
        return false;
    }
    take_slot(p, guest);
    if (this_thread.pool == NULL) {
        this_thread.pool = p;
        this_thread.holder = guest;
    }
    return true;
}

void pool_leave(struct pool *p, struct pool_guest *guest)
{
    if (this_thread.holder == guest) {
        this_thread.pool = NULL;
        this_thread.holder = NULL;
    }
    SCOPED_LOCK(&p->mutex);
    free_slot(p, guest);
    begin_next(p);
}

/* --- waiting ---------------------------------------------------------------------------------- */

/* As in a queue, no flow but 0 gets more places than it leaves to the others. */
static bool may_lend(const struct pool *p, enum pool_wait_kind kind, uint64_t flow)
{
    const unsigned places = p->waiting_max * (kind == POOL_WAIT_IDLE ? IDLE_PLACES_FACTOR : 1);
    const unsigned room = places - p->waiting[kind];
    return room > 0 &&
           (flow == 0 || p->waiting[kind] < room || count_of_flow(p->lenders[kind], flow) < room);
}

bool pool_wait_flow(uint64_t *flow)
{
    const bool lends = this_thread.pool != NULL && this_thread.pool->waiting_max > 0;
    *flow = lends ? this_thread.holder->flow : 0;
    return lends;
}

bool pool_wait_begin(enum pool_wait_kind kind)
{
    struct pool *p = this_thread.pool;
    uint64_t flow;
    if (this_thread.is_waiting || !pool_wait_flow(&flow)) {
        return false;
    }
    this_thread.is_waiting = true;
    this_thread.kind = kind;
    SCOPED_LOCK(&p->mutex);
    this_thread.is_lent = may_lend(p, kind, flow);
    if (this_thread.is_lent) {
        free_slot(p, this_thread.holder);
        list_add(&p->lenders[kind], this_thread.holder);
        p->waiting[kind]++;
        begin_next(p);
    }
    return true;
}

void pool_wait_end(const bool *has_begun)
{
    if (*has_begun && this_thread.is_lent) {
        struct pool *p = this_thread.pool;
        SCOPED_LOCK(&p->mutex);
        p->waiting[this_thread.kind]--;
        list_remove(&p->lenders[this_thread.kind], this_thread.holder);
        take_slot(p, this_thread.holder);
    }
    this_thread.is_waiting = this_thread.is_waiting && !*has_begun;
}

/* --- later ------------------------------------------------------------------------------------ */

static void enqueue_first_later(struct pool *p)
{
    assert(mutex_is_held(&p->mutex));
    struct pool_job *job = p->later;
    assert(p->reserved > 0);
    p->later = job->later;
    p->reserved--;
    enqueue(p, job);
}

static void keep_time(void *arg)
{
    struct pool *p = arg;
    mutex_lock(&p->mutex);
    while (!p->closed) {
        if (p->later == NULL) {
            cond_wait(&p->sooner, &p->mutex);
        } else if (clock_mono_ns(p->clock) < p->later->due_ns) {
            (void)clock_wait_until(p->clock, &p->sooner, &p->mutex, p->later->due_ns);
        } else {
            enqueue_first_later(p);
        }
    }
    mutex_unlock(&p->mutex);
}

enum shoal_err pool_submit_at(struct pool *p, struct pool_job *job, uint64_t due_ns)
{
    assert(p->clock != NULL);
    SCOPED_LOCK(&p->mutex);
    TRY(refusal(p, job->turn.flow));
    if (!p->timer.started) {
        TRY(thread_start(&p->timer, "timer", keep_time, p, NULL));
    }
    struct pool_job **at = &p->later;
    while (*at != NULL && (*at)->due_ns <= due_ns) {
        at = &(*at)->later;
    }
    job->due_ns = due_ns;
    job->later = *at;
    *at = job;
    p->reserved++;
    if (p->later == job) {
        cond_signal(&p->sooner);
    }
    return SHOAL_OK;
}

static bool withdraw_later(struct pool *p, const struct pool_job *job)
{
    assert(mutex_is_held(&p->mutex));
    struct pool_job **at = &p->later;
    while (*at != NULL && *at != job) {
        at = &(*at)->later;
    }
    if (*at == NULL) {
        return false;
    }
    *at = job->later;
    assert(p->reserved > 0);
    p->reserved--;
    return true;
}

bool pool_withdraw(struct pool *p, struct pool_job *job)
{
    mutex_lock(&p->mutex);
    const bool waited = withdraw_later(p, job) || flows_remove(&p->queue, &job->turn);
    mutex_unlock(&p->mutex);
    return waited;
}

/* --- the rest --------------------------------------------------------------------------------- */

uint64_t pool_retry_after_s(struct pool *p, uint64_t flow)
{
    assert(p->clock != NULL);
    mutex_lock(&p->mutex);
    const struct flow_item *own = flows_first_of(&p->queue, flow);
    const struct pool_job *next = (const struct pool_job *)(own != NULL ? own : p->queue.first);
    const uint64_t since_ns = next == NULL ? 0 : next->queued_ns;
    mutex_unlock(&p->mutex);
    const uint64_t now_ns = clock_mono_ns(p->clock);
    return since_ns == 0 || now_ns <= since_ns ? 1 : (now_ns - since_ns + NS_PER_S - 1) / NS_PER_S;
}

size_t pool_queue_len(struct pool *p)
{
    mutex_lock(&p->mutex);
    size_t len = p->queue.len;
    mutex_unlock(&p->mutex);
    return len;
}

void pool_close(struct pool *p)
{
    mutex_lock(&p->mutex);
    p->closed = true;
    while (p->later != NULL) {
        enqueue_first_later(p);
    }
    cond_signal(&p->sooner);
    wake_all(p);
    mutex_unlock(&p->mutex);
}

void pool_stop(struct pool *p)
{
    pool_close(p);
    thread_join(&p->timer);
    for (unsigned i = 0; i < p->threads_len; i++) {
        (void)job_wait(&p->workers[i].job, NULL); /* A worker that was just woken still runs. */
        job_stop(&p->workers[i].job);
    }
}

void pool_free(struct pool *p)
{
    if (p == NULL) {
        return;
    }
    pool_stop(p);
    assert(p->queue.len == 0 && p->later == NULL && p->reserved == 0 && p->holders == NULL &&
           p->lenders[POOL_WAIT_PEER] == NULL && p->lenders[POOL_WAIT_IDLE] == NULL);
    for (unsigned i = 0; i < p->threads_len; i++) {
        cond_release(&p->workers[i].wake);
    }
    cond_release(&p->sooner);
    mutex_release(&p->mutex);
    mem_free(p);
}
