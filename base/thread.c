#include "base/thread.h"

#include "base/cgroup.h"
#include "base/mem.h"
#include "base/memory_budget.h"
#include "base/pool_wait.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <math.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

/* What pthread refuses here is a bug of ours: a lock never made, or not held. */
static void must(int rc)
{
    if (rc != 0) {
        abort();
    }
}

#ifdef NDEBUG
static void note_held(struct mutex *m, bool held)
{
    (void)m;
    (void)held;
}
#else
static void note_held(struct mutex *m, bool held)
{
    atomic_store_explicit(&m->holder, held ? (uintptr_t)pthread_self() : 0, memory_order_relaxed);
}

bool mutex_is_held(const struct mutex *m)
{
    return atomic_load_explicit(&m->holder, memory_order_relaxed) == (uintptr_t)pthread_self();
}
#endif

void mutex_init(struct mutex *m)
{
    note_held(m, false);
    must(pthread_mutex_init(&m->m, NULL));
}

void mutex_release(struct mutex *m)
{
    must(pthread_mutex_destroy(&m->m));
}

void mutex_lock(struct mutex *m)
{
    assert(!mutex_is_held(m)); /* it would wait for itself */
    must(pthread_mutex_lock(&m->m));
    memory_thread.locks++;
    note_held(m, true);
}

void mutex_unlock(struct mutex *m)
{
    assert(mutex_is_held(m));
    note_held(m, false);
    memory_thread.locks--;
    must(pthread_mutex_unlock(&m->m));
}

void cond_init(struct cond *c)
{
    pthread_condattr_t attr;
    must(pthread_condattr_init(&attr));
    must(pthread_condattr_setclock(&attr, CLOCK_MONOTONIC));
    must(pthread_cond_init(&c->c, &attr));
    must(pthread_condattr_destroy(&attr));
}

void cond_release(struct cond *c)
{
    must(pthread_cond_destroy(&c->c));
}

void cond_signal(struct cond *c)
{
    must(pthread_cond_signal(&c->c));
}

void cond_broadcast(struct cond *c)
{
    must(pthread_cond_broadcast(&c->c));
}

void cond_wait(struct cond *c, struct mutex *m)
{
    assert(mutex_is_held(m));
    POOL_IDLING();
    note_held(m, false);
    must(pthread_cond_wait(&c->c, &m->m));
    note_held(m, true);
}

bool cond_wait_until(struct cond *c, struct mutex *m, uint64_t deadline_ns)
{
    const struct timespec t = {
        .tv_sec = (time_t)(deadline_ns / 1000000000u),
        .tv_nsec = (long)(deadline_ns % 1000000000u),
    };
    assert(mutex_is_held(m));
    POOL_IDLING();
    note_held(m, false);
    int rc = pthread_cond_timedwait(&c->c, &m->m, &t);
    note_held(m, true);
    if (rc != ETIMEDOUT) {
        must(rc);
    }
    return rc == 0;
}

/* What a new thread needs to know; freed by the thread itself. */
struct start {
    void (*run)(void *arg);
    void *arg;
    char name[16];
};

static void *begin(void *arg)
{
    struct start s = *(struct start *)arg;
    mem_free(arg);
    (void)pthread_setname_np(pthread_self(), s.name);
    s.run(s.arg);
    return NULL;
}

enum shoal_err thread_start(struct thread *t, const char *name, void (*run)(void *arg), void *arg,
                            struct errbuf *why)
{
    t->started = false;
    struct start *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    s->run = run;
    s->arg = arg;
    size_t len = strnlen(name, sizeof(s->name) - 1);
    memcpy(s->name, name, len);
    /* The new thread inherits the mask: signals stay with the thread that waits for them. Faults
     * are the thread's own; one that is blocked would end the process without its handler. */
    static const int faults[] = { THREAD_FAULTS };
    sigset_t others;
    sigset_t old;
    sigfillset(&others);
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        sigdelset(&others, faults[i]);
    }
    must(pthread_sigmask(SIG_SETMASK, &others, &old));
    int rc = pthread_create(&t->t, NULL, begin, s);
    must(pthread_sigmask(SIG_SETMASK, &old, NULL));
    if (rc != 0) {
        mem_free(s);
        return err_errno(why, rc, "no room for the thread \"%s\"", name);
    }
    t->started = true;
    return SHOAL_OK;
}

void thread_join(struct thread *t)
{
    if (t->started) {
        must(pthread_join(t->t, NULL));
        t->started = false;
    }
}

/* About a quarter of a core that another thread wants, too; at 19 a hundredth. Whoever waits for
 * one of its locks, or for its end, would wait as long, and could not help: only root may raise a
 * priority again. Short work is not slower for it: of bursts of 0.3 ms on a core with such a thread
 * 99 % took at most 0.4 ms, at 0, 5 and 19 alike, since Linux lets those go first who slept. */
#define LOWER_NICE 5

void thread_lower_priority(void)
{
    /* On Linux niceness belongs to the thread when asked by its id. Best effort: a container may
     * forbid it, and then builders just compete. */
    const id_t own = (id_t)syscall(SYS_gettid);
    (void)setpriority(PRIO_PROCESS, own, getpriority(PRIO_PROCESS, own) + LOWER_NICE);
    /* The last of the ordinary levels. The idle class waits for as long as the disk is busy. */
    enum { WHO_PROCESS = 1, CLASS_BEST_EFFORT = 2, CLASS_SHIFT = 13, LEVEL_LAST = 7 };
    (void)syscall(SYS_ioprio_set, WHO_PROCESS, 0, CLASS_BEST_EFFORT << CLASS_SHIFT | LEVEL_LAST);
}

/* The control group's share in whole cores, or UINT_MAX. */
static unsigned group_cores;

static void read_group_cores(void)
{
    const double cores = ceil(cgroup_cores(CGROUP_OF_PROCESS, CGROUP_ROOT));
    group_cores = cores > 0 && cores < UINT_MAX ? (unsigned)cores : UINT_MAX;
}

unsigned thread_cores(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    cpu_set_t set;
    must(pthread_once(&once, read_group_cores));
    const int n = sched_getaffinity(0, sizeof(set), &set) == 0 ? CPU_COUNT(&set) : 1;
    const unsigned allowed = n > 0 ? (unsigned)n : 1;
    return allowed < group_cores ? allowed : group_cores;
}
