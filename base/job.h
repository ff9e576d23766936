/* Jobs: all work that no request waits for, on threads that the whole process shares.
 *
 *     s->job = (struct job){ .name = "sweep", .run = sweep, .arg = s, .every_ms = 60000 };
 *     TRY(job_start(&s->job, why));
 *     ...
 *     job_stop(&s->job);
 *
 * A job runs at its start, then after each period, and whenever it is woken. With neither it is a
 * one-off task. It never runs twice at a time: all wake-ups during a run cause one further run. A
 * run may block for any time and delays no other job, because the runner starts another thread when
 * none is free. Threads end after some idle seconds, and with the last job.
 *
 * Runs of one job may be on different threads. Nothing that is bound to a thread may outlive a run:
 * no thread-local variable, and no child process with PR_SET_PDEATHSIG. Times are by the machine's
 * monotonic clock. Work that only one process of a cluster should do takes a lock from
 * server/directory/cluster_lock.h.
 *
 * Threads: start, wait and stop from one at a time, and not from the job's own run. The other calls
 * from any, under any lock, and also before the start and after the stop. */
#ifndef SHOAL_BASE_JOB_H
#define SHOAL_BASE_JOB_H

#include "base/clock.h"
#include "base/err.h"
#include "base/thread.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct job;

/* The jobs of one server, of which a process may have several. directory_jobs returns its group. */
struct job_group {
    /* Gets each failure of a job with a `failure` text, and SHOAL_OK when they end. May be NULL. */
    void (*report)(void *arg, const struct job *job, enum shoal_err rc);
    void *arg;
    atomic_bool is_cancelled; /* private */
};

/* Private to the runner. */
struct job_state {
    size_t at;            /* its place in the heap */
    struct thread thread; /* for a new thread to learn its handle */
    struct cond changed;
    uint64_t due_ns, begun_ns;
    unsigned failures; /* in a row */
    bool is_started, is_running;
    atomic_bool is_cancelled;
    struct errbuf error;
};

/* Its owner embeds it, and changes nothing between the start and the stop. Only the first two
 * members are required. */
struct job {
    const char *name; /* of the running thread, and the subject of its problem */
    enum shoal_err (*run)(void *arg, struct errbuf *why); /* SHOAL_ECANCELED is no failure. */
    void *arg;

    uint64_t first_ms; /* the delay of the first run; JOB_WHEN_WOKEN: until a wake-up */
    uint64_t every_ms; /* from start to start, with a pause of at least half of it; 0: no period */
    /* After a failure, this pause replaces the period. It doubles up to retry_ms_max, if set. */
    uint64_t retry_ms, retry_ms_max;
    bool is_low_priority; /* as thread_lower_priority */

    struct job_group *group; /* outlives the job */
    bool follows_catalog;    /* job_group_wake wakes it: the directory does for each new map. */
    /* Is logged as a warning when runs begin to fail. Failures that last are listed as a problem of
     * the group's server. NULL: the job reports its failures itself. */
    const char *failure;

    struct job_state state;
};

#define JOB_WHEN_WOKEN UINT64_MAX

/* Without first_ms, the first run is certain after success, however soon the job is stopped. A
 * stopped job may be started again. SHOAL_ENOMEM, and the errors of thread_start. */
SHOAL_MUST_CHECK enum shoal_err job_start(struct job *job, struct errbuf *why);
/* No further run begins, and job_pause returns. Never blocks; a run may cancel its own job. */
void job_cancel(struct job *job);
/* Cancels the job and waits for its run. Every started job needs this, also a task that has ended.
 * Does nothing to a job that is zeroed or stopped. */
void job_stop(struct job *job);

/* The next run begins at the latest now, after a delay, or when `clock` shows due_ns (UINT64_MAX:
 * never). The earliest wish holds, and the start of a run clears it, so a run names its next time
 * by these calls too. They never block. */
void job_wake(struct job *job);
void job_wake_in(struct job *job, uint64_t delay_ms);
void job_wake_at(struct job *job, const struct clock *clock, uint64_t due_ns);

/* Returns whether the job or its group is cancelled. A long run checks this between its steps. */
bool job_is_cancelled(const struct job *job);
/* Blocks a run for that time. Returns false as soon as the job is cancelled. */
bool job_pause(struct job *job, uint64_t pause_ms);

/* Returns whether the job runs or is due. */
bool job_is_busy(struct job *job);
/* Returns the result of the last run that has ended, or SHOAL_OK before that. */
enum shoal_err job_last_error(struct job *job, struct errbuf *why);
/* Waits until the job is not busy, and returns its last error. */
enum shoal_err job_wait(struct job *job, struct errbuf *why);

void job_group_wake(struct job_group *group);
/* Cancels the present and future jobs of the group. Their owners still stop them. */
void job_group_cancel(struct job_group *group);

/* Makes the blocking calls part(arg, 0..len-1) in parallel, up to JOB_EACH_MAX at a time, and waits
 * for all. The caller's thread takes part, and makes all calls if no other thread can be had. For
 * work that keeps a core busy, use pool_each. */
void job_each(const char *name, size_t len, void (*part)(void *arg, size_t i), void *arg);
#define JOB_EACH_MAX 256

#endif
