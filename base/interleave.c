/* A lane is entered once by its context, and from then on by longjmp: swapcontext would make a
 * system call for the signal mask each time. The checked longjmp refuses to leave its stack. */
#undef _FORTIFY_SOURCE

#include "base/interleave.h"

#include "base/work.h"

#include <assert.h>
#include <setjmp.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

/* That of a thread. Only the pages that are touched take memory. */
#define STACK_BYTES ((size_t)8 << 20)
/* A page of any size. */
#define GUARD_BYTES ((size_t)64 << 10)
#define SPARE_STACKS_MAX 64

struct lane {
    jmp_buf paused;
    struct lane *next; /* in the ring of those that have not ended */
    char *stack;       /* NULL: the caller's */
    bool has_begun;
    size_t task;
};

struct interleaving {
    const struct interleaved_tasks *tasks;
    size_t begun; /* tasks */
    struct work_meter *outer_meter;
    struct lane *running;
    struct lane lanes[INTERLEAVE_LANES_MAX]; /* The first is the caller's. */
    size_t lanes_len, lanes_max;
};

_Thread_local struct interleaving *interleave__current;

/* --- stacks ----------------------------------------------------------------------------------- */

/* To map one and to fault its pages in takes as long as a search. */
static _Atomic(char *) spare_stacks[SPARE_STACKS_MAX];

/* Returns NULL without memory. */
static char *take_stack(void)
{
    for (size_t i = 0; i < SPARE_STACKS_MAX; i++) {
        char *stack = spare_stacks[i] == NULL ? NULL : atomic_exchange(&spare_stacks[i], NULL);
        if (stack != NULL) {
            return stack;
        }
    }
    char *stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
    if (stack == MAP_FAILED) {
        return NULL;
    }
    if (mprotect(stack, GUARD_BYTES, PROT_NONE) != 0) {
        (void)munmap(stack, STACK_BYTES);
        return NULL;
    }
    (void)madvise(stack, STACK_BYTES, MADV_NOHUGEPAGE); /* It fails where there are none. */
    return stack;
}

static void give_stack(char *stack)
{
    for (size_t i = 0; i < SPARE_STACKS_MAX; i++) {
        char *none = NULL;
        if (spare_stacks[i] == NULL &&
            atomic_compare_exchange_strong(&spare_stacks[i], &none, stack)) {
            return;
        }
    }
    (void)munmap(stack, STACK_BYTES);
}

/* --- lanes ------------------------------------------------------------------------------------ */

static void run_lane(void);

static _Noreturn void enter(struct interleaving *all, struct lane *lane)
{
    all->running = lane;
    if (lane->has_begun) {
        _longjmp(lane->paused, 1);
    }
    ucontext_t context;
    lane->has_begun = true;
    if (getcontext(&context) == 0) {
        context.uc_stack = (stack_t){ .ss_sp = lane->stack, .ss_size = STACK_BYTES };
        context.uc_link = NULL;
        makecontext(&context, run_lane, 0);
        (void)setcontext(&context);
    }
    abort(); /* Both calls fail only for a wrong address. */
}

/* Returns when the running lane has its turn again. */
static void pass_turn(struct interleaving *all)
{
    if (_setjmp(all->running->paused) == 0) {
        enter(all, all->running->next);
    }
}

static void run_tasks(struct interleaving *all)
{
    struct lane *lane = all->running;
    while (all->begun < all->tasks->len) {
        lane->task = all->begun++;
        (void)work_exchange(all->outer_meter);
        all->tasks->run(all->tasks->arg, lane->task);
    }
}

/* Takes the running lane out of the ring. Its `next` stays. */
static void leave_ring(struct interleaving *all)
{
    struct lane *before = all->running;
    while (before->next != all->running) {
        before = before->next;
    }
    before->next = all->running->next;
}

/* The last lane to end returns to the caller's. */
static void run_lane(void)
{
    struct interleaving *all = interleave__current;
    struct lane *lane = all->running;
    run_tasks(all);
    leave_ring(all);
    enter(all, lane->next == lane ? all->lanes : lane->next);
}

/* Lanes are added only when a task yields, so tasks that never do cost nothing more. */
static void add_lane(struct interleaving *all)
{
    char *stack = take_stack();
    if (stack == NULL) {
        all->lanes_max = all->lanes_len;
        return;
    }
    struct lane *lane = &all->lanes[all->lanes_len++];
    *lane = (struct lane){ .next = all->running->next, .stack = stack };
    all->running->next = lane;
}

void interleave__yield(struct interleaving *all)
{
    const struct lane *lane = all->running;
    if (all->lanes_len < all->lanes_max && all->begun < all->tasks->len) {
        add_lane(all);
    }
    if (lane->next == lane) {
        return;
    }
    struct work_meter *meter = work_exchange(NULL);
    pass_turn(all);
    (void)work_exchange(meter);
    if (all->tasks->resume != NULL) {
        all->tasks->resume(all->tasks->arg, lane->task);
    }
}

void interleave_run(const struct interleaved_tasks *tasks)
{
    assert(tasks->lanes >= 1 && tasks->lanes <= INTERLEAVE_LANES_MAX);
    if (!INTERLEAVE_HAS_LANES || tasks->len <= 1 || tasks->lanes == 1 || interleave_is_on()) {
        for (size_t i = 0; i < tasks->len; i++) {
            tasks->run(tasks->arg, i);
        }
        return;
    }
    struct interleaving all = { .tasks = tasks,
                                .outer_meter = work_exchange(NULL),
                                .lanes_len = 1,
                                .lanes_max = tasks->lanes };
    struct lane *own = all.running = all.lanes;
    own->next = own;
    own->has_begun = true;
    interleave__current = &all;
    run_tasks(&all);
    if (own->next != own) {
        leave_ring(&all);
        pass_turn(&all);
    }
    interleave__current = NULL;
    (void)work_exchange(all.outer_meter);
    for (size_t i = 1; i < all.lanes_len; i++) {
        give_stack(all.lanes[i].stack);
    }
}
