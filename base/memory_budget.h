/* Memory budget: the one bound on the memory of a process's requests.
 *
 * A thread that works for a request has its claim, and arenas and buffers count on that. The first
 * MiB never waits. Beyond it a claim, with the others of its tenant, gets no more than it leaves
 * free, so that smaller ones pass; otherwise it waits until its deadline. The oldest waiter may
 * overdraw the budget, one at a time. So nothing deadlocks, and whatever fits alone succeeds.
 *
 * Requests wait for their bodies and for the shards of other nodes, so those have parts of their
 * own. A thread without a claim, such as one that applies a log, neither counts nor waits.
 *
 * Threads: any, and several may share a claim. Times are by the machine's monotonic clock. */
#ifndef SHOAL_BASE_MEMORY_BUDGET_H
#define SHOAL_BASE_MEMORY_BUDGET_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MEMORY_ALLOWANCE (1 << 20)

enum memory_part { MEMORY_REQUESTS, MEMORY_BODIES, MEMORY_SHARD_READS, MEMORY_PARTS_LEN };

/* The owner sets the first three members, and zeroes the others. */
struct memory_claim {
    enum memory_part part;
    uint64_t flow; /* base/flows.h */
    uint64_t deadline_ns;
    _Atomic int64_t bytes;
    atomic_uint waiting; /* threads */
    atomic_bool was_refused;
    bool is_listed, is_finished;
    struct memory_claim *next;
};

struct memory_thread {
    struct memory_claim *claim; /* NULL: none */
    int locks;                  /* While it holds what others may need, it never waits. */
    int reads;                  /* its open read transactions */
};
extern _Thread_local struct memory_thread memory_thread;

/* No claim waits meanwhile. Without it, or with 0, there is no bound. */
void memory_budget_set(uint64_t bytes);
/* Refuses all waits, until the budget is set again. */
void memory_budget_stop(void);
/* Enclose a wait for read transactions by +1 and -1. Waiters that have one open are refused. */
void memory_budget_evict_readers(int change);

/* Gives this thread the claim, which may be NULL, until the end of the block. */
#define MEMORY_CLAIMING(claim)                  \
    __attribute__((cleanup(memory_claim_leave), \
                   unused)) struct memory_claim *memory_outer = memory_claim_enter(claim)
struct memory_claim *memory_claim_enter(struct memory_claim *c);
void memory_claim_leave(struct memory_claim *const *outer);
/* Tells that it grows no more, and only waits for its client. */
void memory_claim_finish(struct memory_claim *c);
/* Gives back all that it holds. No thread has it any more. */
void memory_claim_release(struct memory_claim *c);

/* These change the thread's claim. Taking may block, and returns false if it is refused. */
bool memory_take(size_t bytes);
void memory_give(size_t bytes);
void memory_set_deadline(uint64_t deadline_ns);

#endif
