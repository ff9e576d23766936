/* Thread pool: a bounded number of threads and a bounded queue of jobs.
 *
 * Jobs may say whom they are for (`turn`). Those take turns (base/flows.h), and none of them may
 * have more jobs waiting than there is room left for others: so one who sends fifty times as much
 * as the rest is refused, and the rest is not. Nor can its jobs take all threads, however long they
 * last: the last eighth is kept for flows that have no job running.
 *
 * A running job has one of the pool's slots. While it waits for another process, it can lend the
 * slot to the next job, which then gets another thread (base/pool_wait.h).
 *
 * A job that was accepted runs exactly once, on a thread of the pool, with no lock held. Jobs are
 * embedded in the caller's own struct, so submitting allocates nothing.
 *
 * A pool ends in three steps. pool_close refuses new jobs and returns at once. pool_stop waits
 * until all accepted jobs have run; those that wait for their time run right away. pool_free frees.
 *
 * Threads: any, also that of a job. */
#ifndef SHOAL_BASE_POOL_H
#define SHOAL_BASE_POOL_H

#include "base/clock.h"
#include "base/err.h"
#include "base/flows.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct pool_job {
    struct flow_item turn; /* turn.flow: whom it is for; 0: nobody in particular */
    void (*run)(void *arg);
    void *arg;
    struct pool_job *later; /* private to the pool while the job waits for its time, as is due_ns */
    uint64_t due_ns;
    uint64_t queued_ns; /* private; 0: a thread was free for it, or the pool has no clock */
};

struct pool_config {
    const char *name;     /* shown in ps; borrowed during pool_new only */
    unsigned threads_len; /* slots, 1..POOL_THREADS_MAX; one thread begins now, others with work */
    unsigned waiting_max; /* jobs without a slot (base/pool_wait.h), 0..POOL_THREADS_MAX */
    size_t queue_len_max; /* jobs waiting, not those running; >= 1 */
    bool low_priority;
    const struct clock
        *clock; /* of pool_submit_at and pool_retry_after_s; NULL: neither is called */
};

#define POOL_THREADS_MAX 256

struct pool;

/* SHOAL_EINVAL, SHOAL_ENOMEM, SHOAL_EBUSY (the system gives no thread). */
SHOAL_MUST_CHECK enum shoal_err pool_new(const struct pool_config *config, struct pool **out,
                                         struct errbuf *why);
/* The job must live until it has run. Never blocks. When refused it does not run: SHOAL_EBUSY (the
 * queue is full, or has too many of that flow), SHOAL_ECANCELED (after pool_close). */
SHOAL_MUST_CHECK enum shoal_err pool_submit(struct pool *pool, struct pool_job *job);
/* Reserves a place in the queue for a job of the flow. Each place is then used by
 * pool_submit_reserved, which cannot fail. */
SHOAL_MUST_CHECK enum shoal_err pool_reserve(struct pool *pool, uint64_t flow);
void pool_submit_reserved(struct pool *pool, struct pool_job *job);
/* Runs the job when the pool's clock shows due_ns. It takes its place in the queue now, so that it
 * is not refused later. Waiting jobs stand in a list: meant for few at a time. Errors as
 * pool_submit, and SHOAL_ENOMEM or SHOAL_EBUSY when the thread that keeps the time cannot be
 * started. */
SHOAL_MUST_CHECK enum shoal_err pool_submit_at(struct pool *pool, struct pool_job *job,
                                               uint64_t due_ns);
/* Takes back a job that has not begun. False: it runs already, or has run. */
bool pool_withdraw(struct pool *pool, struct pool_job *job);
/* When a job that was refused should come again, in seconds, at least 1: after as long as the next
 * job of its flow has waited, or the next of all if the flow has none. */
uint64_t pool_retry_after_s(struct pool *pool, uint64_t flow);

/* A thread of the caller's that works in the place of one of the pool's. */
struct pool_guest {
    uint64_t flow;           /* as a job's */
    struct pool_guest *next; /* private */
};
/* True when nothing waits and a job of the flow could begin now. The caller then does that work
 * itself, and counts as a running job until pool_leave. Never blocks. */
bool pool_enter(struct pool *pool, struct pool_guest *guest);
void pool_leave(struct pool *pool, struct pool_guest *guest);

size_t pool_queue_len(struct pool *pool);
void pool_close(struct pool *pool); /* idempotent */
void pool_stop(struct pool *pool);  /* closes too; not from a job */
void pool_free(struct pool *pool);  /* NULL is fine; stops first if needed */

#endif
