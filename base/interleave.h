/* Interleave: one thread runs a few tasks in turns, so that each computes while the others wait for
 * memory.
 *
 * A task asks for the cache lines that it needs next, and yields. Each of the tasks under way has a
 * *lane* with a stack of its own, so a task is plain code, and the same as when it runs alone.
 * There interleave_yield does nothing.
 *
 * A task must not yield while it holds what belongs to its thread, such as a lock or a transaction.
 * Its work meters (work.h) go with it.
 *
 * Threads: any. All tasks of a call run on the caller's thread. */
#ifndef SHOAL_BASE_INTERLEAVE_H
#define SHOAL_BASE_INTERLEAVE_H

#include <stdbool.h>
#include <stddef.h>

#define INTERLEAVE_LANES_MAX 8U

/* Sanitizers would take a change of stacks for an error. */
#ifdef __has_feature
#define INTERLEAVE_HAS_LANES !(__has_feature(address_sanitizer) || __has_feature(thread_sanitizer))
#elif defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define INTERLEAVE_HAS_LANES false
#else
#define INTERLEAVE_HAS_LANES true
#endif

struct interleaved_tasks {
    size_t len;
    size_t lanes; /* So many are under way at once: 1..INTERLEAVE_LANES_MAX. */
    void (*run)(void *arg, size_t task);
    /* Called when a task goes on after a yield, to restore the state of its thread. May be NULL. */
    void (*resume)(void *arg, size_t task);
    void *arg;
};

/* Begins the tasks in their order, and returns when all have ended. They run one after the other
 * where there is no memory for stacks, within another task, and under sanitizers. */
void interleave_run(const struct interleaved_tasks *tasks);

extern _Thread_local struct interleaving *interleave__current;
void interleave__yield(struct interleaving *all);

static inline bool interleave_is_on(void)
{
    return interleave__current != NULL;
}

/* Lets each of the other tasks run until it yields. */
static inline void interleave_yield(void)
{
    if (interleave_is_on()) {
        interleave__yield(interleave__current);
    }
}

#endif
