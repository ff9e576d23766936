/* One mutex guards the heap of all jobs and their states. A timer thread hands due jobs to workers,
 * and runs none itself. Idle workers form a stack, so the same few do all the work and the others
 * end. A worker that finishes a run takes the next due job. Before the timer starts another thread
 * it waits a moment for that, so that short jobs which are due together share one.
 *
 * Every started job is in the heap, under a time that is never later than its next run. The time
 * may be too early, as for a job that still runs or was cancelled, and is corrected once it has
 * come.
 *
 * The runner allocates only while it has many jobs: jobs belong to their owners, and a worker is on
 * its own stack. Each thread that ends joins the one that ended before it, and the last job_stop
 * joins the last. */
#include "base/job.h"

#include "base/heap.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/pool_wait.h"
#include "base/scope.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#define NEVER UINT64_MAX
#define IDLE_MS 3000     /* after which a worker ends */
#define GRACE_MS 1       /* for a busy worker to become free */
#define NO_THREAD_MS 100 /* between attempts to start a thread */
/* No wait is longer, so that its deadline is within the range of the system's clock. */
#define WAIT_MS_MAX 3600000
#define FEW_JOBS 512 /* for which the heap needs no allocation */

struct job_slot {
    uint64_t look_ns;
    struct job *job;
};

static struct job_slot few_slots[FEW_JOBS];

struct job_worker {
    struct job_worker *below; /* on the stack of idle workers */
    struct job *job;          /* handed over by another thread */
    struct cond woken;
};

static struct job_runner {
    struct mutex mutex;
    struct job_slot *slots; /* the heap, with the earliest at the root */
    size_t len, capacity;
    struct job_worker *idle;
    unsigned threads_len; /* the timer and the workers */
    struct thread timer;  /* not started while there is none */
    struct thread ended;  /* the last one, which nobody has joined yet */
    struct cond sooner;   /* wakes the timer before planned_ns */
    struct cond shrunk;   /* A thread has ended, or a job has started. */
    uint64_t planned_ns;
    int niceness; /* of the timer */
} runner;

static struct job_runner unused_runner;

/* A forked child has none of its parent's threads, so it starts without their jobs. It calls
 * nothing for that, since a preloaded library may want a lock that one of those threads had. */
static void reset_runner(void)
{
    runner = unused_runner;
}

static void init_runner(void)
{
    mutex_init(&runner.mutex);
    cond_init(&runner.sooner);
    cond_init(&runner.shrunk);
    runner.slots = few_slots;
    runner.capacity = FEW_JOBS;
    unused_runner = runner;
    (void)pthread_atfork(NULL, NULL, reset_runner); /* It fails only without memory. */
}

static struct mutex *runner_mutex(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, init_runner);
    return &runner.mutex;
}

static uint64_t now_ns(void)
{
    return clock_mono_ns(clock_real());
}

static uint64_t add_ms(uint64_t ns, uint64_t ms)
{
    return ms < (NEVER - ns) / NS_PER_MS ? ns + (ms * NS_PER_MS) : NEVER;
}

static bool wait_until(struct cond *cond, uint64_t until_ns)
{
    return cond_wait_until(cond, &runner.mutex, min_u64(until_ns, add_ms(now_ns(), WAIT_MS_MAX)));
}

/* --- the heap; these need the mutex ----------------------------------------------------------- */

static int compare_slots(const void *a, const void *b, void *arg)
{
    const uint64_t a_ns = ((const struct job_slot *)a)->look_ns;
    const uint64_t b_ns = ((const struct job_slot *)b)->look_ns;
    (void)arg;
    return (a_ns < b_ns) - (a_ns > b_ns);
}

static void note_place(void *slot, size_t at, void *arg)
{
    (void)arg;
    ((struct job_slot *)slot)->job->state.at = at;
}

static void put_slot(size_t at, struct job_slot slot)
{
    const struct heap heap = { runner.slots, sizeof(slot), compare_slots, NULL, note_place };
    heap_put(heap, runner.len, at, &slot);
}

static void look_at(struct job *job, uint64_t look_ns)
{
    put_slot(job->state.at, (struct job_slot){ look_ns, job });
}

static void move_slots(struct job_slot *to, size_t capacity)
{
    memcpy(to, runner.slots, runner.len * sizeof(*to));
    if (runner.slots != few_slots) {
        mem_free(runner.slots);
    }
    runner.slots = to;
    runner.capacity = capacity;
}

static enum shoal_err add_slot(struct job *job, struct errbuf *why)
{
    if (runner.len == runner.capacity) {
        struct job_slot *more = mem_calloc(2 * runner.capacity, sizeof(*more));
        if (more == NULL) {
            return err_set(why, SHOAL_ENOMEM, "no memory for the job %s", job->name);
        }
        move_slots(more, 2 * runner.capacity);
    }
    job->state.at = runner.len++;
    look_at(job, NEVER);
    return SHOAL_OK;
}

static void remove_slot(const struct job *job)
{
    runner.len--;
    put_slot(job->state.at, runner.slots[runner.len]);
    if (runner.slots != few_slots && runner.len <= FEW_JOBS / 2) {
        move_slots(few_slots, FEW_JOBS);
    }
}

/* --- the schedule; these need the mutex ------------------------------------------------------- */

static uint64_t next_run_ns(const struct job *job)
{
    return job->state.is_running || job_is_cancelled(job) ? NEVER : job->state.due_ns;
}

static bool is_busy(const struct job *job)
{
    return job->state.is_started && (job->state.is_running || next_run_ns(job) <= now_ns());
}

static void schedule(struct job *job, uint64_t due_ns)
{
    job->state.due_ns = min_u64(job->state.due_ns, due_ns);
    if (!job->state.is_started || job->state.is_running) {
        return; /* The end of a run schedules the next one. */
    }
    look_at(job, next_run_ns(job));
    if (next_run_ns(job) < runner.planned_ns) {
        cond_signal(&runner.sooner);
    }
}

/* Returns the job that has been due for the longest time, or NULL. */
static struct job *find_due(void)
{
    const uint64_t now = now_ns();
    while (runner.len > 0 && runner.slots[0].look_ns <= now) {
        struct job *job = runner.slots[0].job;
        if (next_run_ns(job) <= now) {
            return job;
        }
        look_at(job, next_run_ns(job));
    }
    return NULL;
}

static void begin_run(struct job *job)
{
    assert(!job->state.is_running);
    job->state.is_running = true;
    job->state.begun_ns = now_ns();
    job->state.due_ns = NEVER;
    /* Planning for the next period saves a wake-up of the timer at the end of the run. */
    look_at(job, job->every_ms > 0 ? add_ms(job->state.begun_ns, job->every_ms) : NEVER);
}

/* Returns when the period or the back-off asks for the run after the one that ends now. */
static uint64_t repeat_ns(const struct job *job)
{
    if (job->state.failures > 0 && job->retry_ms > 0) {
        uint64_t pause_ms = job->retry_ms;
        for (unsigned i = 1; i < job->state.failures && pause_ms < job->retry_ms_max; i++) {
            pause_ms = min_u64(2 * pause_ms, job->retry_ms_max);
        }
        return add_ms(now_ns(), pause_ms);
    }
    if (job->every_ms == 0) {
        return NEVER;
    }
    const uint64_t period_ns = add_ms(job->state.begun_ns, job->every_ms);
    const uint64_t rested_ns = add_ms(now_ns(), job->every_ms / 2);
    return period_ns > rested_ns ? period_ns : rested_ns;
}

/* --- workers ---------------------------------------------------------------------------------- */

static void report(const struct job *job, enum shoal_err rc)
{
    if (job->failure != NULL && job->group != NULL && job->group->report != NULL) {
        job->group->report(job->group->arg, job, rc);
    }
}

static void name_thread(const char *name)
{
    char cut[16];
    (void)snprintf(cut, sizeof(cut), "%s", name);
    (void)pthread_setname_np(pthread_self(), cut);
}

/* Releases the mutex meanwhile. Returns false if the thread's priority is now too low for other
 * jobs, since only root may raise it again. */
static bool run_once(struct job *job)
{
    struct errbuf why = { 0 };
    const bool has_failed_before = job->state.failures > 0;
    mutex_unlock(&runner.mutex);
    name_thread(job->name);
    if (job->is_low_priority) {
        thread_lower_priority();
    }
    const enum shoal_err rc = job->run(job->arg, &why);
    const bool has_failed = rc != SHOAL_OK && rc != SHOAL_ECANCELED;
    if (has_failed && !has_failed_before && job->failure != NULL) {
        log_warn(job->failure, LOG_ERR(rc, &why));
    }
    if (has_failed || has_failed_before) {
        report(job, has_failed ? rc : SHOAL_OK);
    }
    name_thread("job-idle");
    const int niceness = getpriority(PRIO_PROCESS, 0); /* On Linux it is the thread's own. */
    mutex_lock(&runner.mutex);
    if (rc == SHOAL_OK) {
        err_clear(&why);
    }
    job->state.error = why;
    job->state.error.code = rc;
    job->state.failures = has_failed ? job->state.failures + 1 : 0;
    job->state.is_running = false;
    schedule(job, repeat_ns(job));
    cond_broadcast(&job->state.changed);
    return !job->is_low_priority && niceness <= runner.niceness;
}

/* Returns a job whose run has begun, or NULL if the worker is no longer needed. */
static struct job *await_job(struct job_worker *w)
{
    w->job = find_due();
    if (w->job != NULL) {
        begin_run(w->job);
        return w->job;
    }
    w->below = runner.idle;
    runner.idle = w;
    const uint64_t until_ns = add_ms(now_ns(), IDLE_MS);
    while (w->job == NULL && runner.len > 0 && wait_until(&w->woken, until_ns)) {
    }
    for (struct job_worker **at = &runner.idle; w->job == NULL && *at != NULL; at = &(*at)->below) {
        if (*at == w) {
            *at = w->below;
            break;
        }
    }
    return w->job;
}

/* Releases the mutex. */
static void end_thread(struct thread self)
{
    struct thread previous = runner.ended;
    runner.ended = self;
    runner.threads_len--;
    cond_broadcast(&runner.shrunk);
    mutex_unlock(&runner.mutex);
    thread_join(&previous);
}

static void work(void *first_job)
{
    struct job *job = first_job;
    struct job_worker w = { .job = NULL };
    cond_init(&w.woken);
    mutex_lock(&runner.mutex);
    const struct thread self = job->state.thread;
    while (job != NULL && run_once(job)) {
        job = await_job(&w);
    }
    cond_release(&w.woken);
    end_thread(self);
}

/* Begins a run on an idle worker, or else on a new one. */
static enum shoal_err dispatch(struct job *job, struct errbuf *why)
{
    struct job_worker *w = runner.idle;
    if (w != NULL) {
        runner.idle = w->below;
        w->job = job;
        cond_signal(&w->woken);
    } else {
        TRY(thread_start(&job->state.thread, job->name, work, job, why));
        runner.threads_len++;
    }
    begin_run(job);
    return SHOAL_OK;
}

/* --- the timer -------------------------------------------------------------------------------- */

/* Returns when to look again. */
static uint64_t dispatch_due(void)
{
    for (struct job *job = find_due(); job != NULL; job = find_due()) {
        const uint64_t grace_ns = add_ms(job->state.due_ns, GRACE_MS);
        if (runner.idle == NULL && runner.threads_len > 1 && now_ns() < grace_ns) {
            return grace_ns;
        }
        if (dispatch(job, NULL) != SHOAL_OK) {
            return add_ms(now_ns(), NO_THREAD_MS);
        }
    }
    return runner.slots[0].look_ns;
}

static void keep_time(void *unused)
{
    (void)unused;
    mutex_lock(&runner.mutex);
    while (runner.len > 0) {
        runner.planned_ns = dispatch_due();
        (void)wait_until(&runner.sooner, runner.planned_ns);
    }
    const struct thread self = runner.timer;
    runner.timer.started = false;
    end_thread(self);
}

/* --- life ------------------------------------------------------------------------------------- */

static enum shoal_err enlist(struct job *job, struct errbuf *why)
{
    SCOPED_LOCK(runner_mutex());
    struct job_state *s = &job->state;
    assert(job->name != NULL && job->run != NULL && !s->is_started);
    TRY(add_slot(job, why));
    s->due_ns = NEVER;
    s->failures = 0;
    s->is_started = true;
    atomic_store(&s->is_cancelled, false);
    err_clear(&s->error);
    cond_init(&s->changed);
    cond_broadcast(&runner.shrunk);
    if (!runner.timer.started) {
        TRY(thread_start(&runner.timer, "job-timer", keep_time, NULL, why));
        runner.threads_len++;
        runner.niceness = getpriority(PRIO_PROCESS, 0);
    }
    if (job->first_ms == 0) {
        return dispatch(job, why);
    }
    schedule(job, add_ms(now_ns(), job->first_ms));
    return SHOAL_OK;
}

enum shoal_err job_start(struct job *job, struct errbuf *why)
{
    const enum shoal_err rc = enlist(job, why);
    if (rc != SHOAL_OK) {
        job_stop(job);
    }
    return rc;
}

void job_cancel(struct job *job)
{
    SCOPED_LOCK(runner_mutex());
    if (job->state.is_started) {
        atomic_store(&job->state.is_cancelled, true);
        cond_broadcast(&job->state.changed);
    }
}

/* Needs the mutex. Ends all threads unless another job starts, and returns the one to join. */
static struct thread end_threads(void)
{
    cond_signal(&runner.sooner);
    for (struct job_worker *w = runner.idle; w != NULL; w = w->below) {
        cond_signal(&w->woken);
    }
    while (runner.len == 0 && runner.threads_len > 0) {
        cond_wait(&runner.shrunk, &runner.mutex);
    }
    const struct thread last = runner.ended;
    runner.ended.started = false;
    return last;
}

void job_stop(struct job *job)
{
    POOL_IDLING(); /* Lending may start a job, so it cannot begin under the runner's lock. */
    job_cancel(job);
    mutex_lock(&runner.mutex);
    if (!job->state.is_started) {
        mutex_unlock(&runner.mutex);
        return;
    }
    while (job->state.is_running) {
        cond_wait(&job->state.changed, &runner.mutex);
    }
    remove_slot(job);
    job->state.is_started = false;
    cond_release(&job->state.changed);
    struct thread last = runner.len == 0 ? end_threads() : (struct thread){ .started = false };
    mutex_unlock(&runner.mutex);
    thread_join(&last);
    if (job->state.failures > 0) {
        report(job, SHOAL_OK);
    }
}

/* --- use -------------------------------------------------------------------------------------- */

void job_wake(struct job *job)
{
    SCOPED_LOCK(runner_mutex());
    const bool may_begin = job->state.is_started && !job->state.is_running &&
                           !job_is_cancelled(job);
    /* Only the timer starts a thread, which would otherwise inherit the caller's priority. */
    if (!may_begin || runner.idle == NULL || dispatch(job, NULL) != SHOAL_OK) {
        schedule(job, 0); /* An overdue job does not wait for a busy worker. */
    }
}

void job_wake_in(struct job *job, uint64_t delay_ms)
{
    SCOPED_LOCK(runner_mutex());
    schedule(job, add_ms(now_ns(), delay_ms));
}

void job_wake_at(struct job *job, const struct clock *clock, uint64_t due_ns)
{
    const uint64_t now = clock_mono_ns(clock);
    if (due_ns != NEVER) {
        job_wake_in(job, due_ns > now ? ((due_ns - now - 1) / NS_PER_MS) + 1 : 0);
    }
}

bool job_is_cancelled(const struct job *job)
{
    return atomic_load(&job->state.is_cancelled) ||
           (job->group != NULL && atomic_load(&job->group->is_cancelled));
}

bool job_pause(struct job *job, uint64_t pause_ms)
{
    SCOPED_LOCK(runner_mutex());
    assert(job->state.is_running);
    const uint64_t until_ns = add_ms(now_ns(), pause_ms);
    while (!job_is_cancelled(job) && now_ns() < until_ns) {
        (void)wait_until(&job->state.changed, until_ns);
    }
    return !job_is_cancelled(job);
}

bool job_is_busy(struct job *job)
{
    SCOPED_LOCK(runner_mutex());
    return is_busy(job);
}

enum shoal_err job_last_error(struct job *job, struct errbuf *why)
{
    SCOPED_LOCK(runner_mutex());
    return job->state.error.code == SHOAL_OK ? SHOAL_OK : err_pass(why, &job->state.error);
}

enum shoal_err job_wait(struct job *job, struct errbuf *why)
{
    POOL_IDLING(); /* as in job_stop */
    mutex_lock(runner_mutex());
    while (is_busy(job)) {
        cond_wait(&job->state.changed, &runner.mutex);
    }
    mutex_unlock(&runner.mutex);
    return job_last_error(job, why);
}

void job_group_wake(struct job_group *group)
{
    SCOPED_LOCK(runner_mutex());
    /* A job that becomes due only moves towards the root, past jobs that the loop has seen. A
     * cancelled one would move the other way. */
    for (size_t i = 0; i < runner.len; i++) {
        struct job *job = runner.slots[i].job;
        if (job->group == group && job->follows_catalog && !job_is_cancelled(job)) {
            schedule(job, now_ns());
        }
    }
}

void job_group_cancel(struct job_group *group)
{
    SCOPED_LOCK(runner_mutex());
    atomic_store(&group->is_cancelled, true);
    for (size_t i = 0; i < runner.len; i++) {
        struct job *job = runner.slots[i].job;
        if (job->group == group) {
            cond_broadcast(&job->state.changed);
        }
    }
}

/* --- calls in parallel ------------------------------------------------------------------------ */

struct job_parts {
    void (*part)(void *arg, size_t i);
    void *arg;
    size_t len;
    atomic_size_t next;
};

static enum shoal_err run_parts(void *arg, struct errbuf *why)
{
    struct job_parts *parts = arg;
    (void)why;
    for (size_t i = parts->next++; i < parts->len; i = parts->next++) {
        parts->part(parts->arg, i);
    }
    return SHOAL_OK;
}

void job_each(const char *name, size_t len, void (*part)(void *arg, size_t i), void *arg)
{
    struct job_parts parts = { .part = part, .arg = arg, .len = len };
    const size_t wanted = len > 1 ? min_u64(len, JOB_EACH_MAX) - 1 : 0;
    struct job *helpers = wanted > 0 ? mem_calloc(wanted, sizeof(*helpers)) : NULL;
    size_t started = 0;
    for (; helpers != NULL && started < wanted; started++) {
        helpers[started] = (struct job){ .name = name, .run = run_parts, .arg = &parts };
        if (job_start(&helpers[started], NULL) != SHOAL_OK) {
            break;
        }
    }
    (void)run_parts(&parts, NULL);
    for (size_t i = 0; i < started; i++) {
        job_stop(&helpers[i]);
    }
    mem_free(helpers);
}
