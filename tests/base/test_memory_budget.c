/* Memory budget: who waits, who passes, and that somebody always proceeds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/memory_budget.h"
#include "base/thread.h"
#include "tests/support/until.h"

#define MIB ((size_t)1 << 20)
#define REQUESTS_MIB 64
#define NEVER (UINT64_MAX / 2)

struct waiter {
    struct memory_claim claim;
    size_t mib;
    int reads;
    struct thread thread;
    atomic_int outcome; /* 1: granted; -1: refused */
};

static int set_budget(void **state)
{
    (void)state;
    memory_budget_set(2 * (REQUESTS_MIB * MIB));
    return 0;
}

static int lift_budget(void **state)
{
    (void)state;
    memory_budget_set(0);
    return 0;
}

/* Without a deadline it is refused where it would wait. */
static bool takes(struct memory_claim *c, size_t mib)
{
    MEMORY_CLAIMING(c);
    return memory_take(mib * MIB);
}

static void wait_for_memory(void *arg)
{
    struct waiter *w = arg;
    MEMORY_CLAIMING(&w->claim);
    memory_thread.reads = w->reads;
    w->outcome = memory_take(w->mib * MIB) ? 1 : -1;
}

static void begin_waiting(struct waiter *w)
{
    w->claim.deadline_ns = NEVER;
    assert_int_equal(thread_start(&w->thread, "waiter", wait_for_memory, w, NULL), SHOAL_OK);
    until(w->claim.waiting > 0);
}

static int outcome_of(struct waiter *w)
{
    thread_join(&w->thread);
    return w->outcome;
}

static void test_one_claim_overdraws_and_then_the_oldest_waiter(void **state)
{
    struct memory_claim first = { .flow = 0 };
    struct memory_claim small = { .flow = 0 };
    struct waiter older = { .mib = 100 };
    struct waiter younger = { .mib = 100 };
    (void)state;
    assert_true(takes(&first, 1000));
    begin_waiting(&older);
    begin_waiting(&younger);
    assert_true(takes(&small, 8));
    memory_claim_release(&first);
    assert_int_equal(outcome_of(&older), 1);
    assert_int_equal(younger.outcome, 0);
    memory_claim_release(&older.claim);
    assert_int_equal(outcome_of(&younger), 1);
    memory_claim_release(&younger.claim);
    memory_claim_release(&small);
}

static void test_an_unsent_answer_passes_the_overdraft_on(void **state)
{
    struct memory_claim unsent = { .flow = 0 };
    struct waiter next = { .mib = REQUESTS_MIB };
    (void)state;
    assert_true(takes(&unsent, REQUESTS_MIB - 1));
    begin_waiting(&next);
    memory_claim_finish(&unsent);
    assert_int_equal(outcome_of(&next), 1);
    memory_claim_release(&next.claim);
    memory_claim_release(&unsent);
}

static void test_a_tenant_leaves_as_much_as_it_holds(void **state)
{
    struct memory_claim claims[] = { { .flow = 1 }, { .flow = 1 }, { .flow = 1 }, { .flow = 3 } };
    (void)state;
    assert_true(takes(&claims[0], 1000));
    assert_true(takes(&claims[1], REQUESTS_MIB / 2));
    assert_false(takes(&claims[2], 8));
    assert_true(takes(&claims[2], 1));
    assert_true(takes(&claims[3], 8));
    for (size_t i = 0; i < 4; i++) {
        memory_claim_release(&claims[i]);
    }
}

static void test_arenas_and_buffers_count_and_fail_at_the_deadline(void **state)
{
    struct memory_claim first = { .flow = 0 };
    struct memory_claim c = { .deadline_ns = clock_mono_ns(clock_real()) + 1000000 };
    struct arena arena = arena_make(100 * MIB);
    struct buf text = buf_make(100 * MIB);
    (void)state;
    assert_true(takes(&first, 1000));
    MEMORY_CLAIMING(&c);
    assert_non_null(arena_alloc(&arena, 8 * MIB));
    assert_int_equal(buf_reserve(&text, 8 * MIB), SHOAL_OK);
    assert_int_equal(c.bytes, 16 * MIB);
    assert_null(arena_alloc(&arena, 32 * MIB));
    assert_int_equal(buf_reserve(&text, 64 * MIB), SHOAL_ENOMEM);
    assert_true(c.was_refused);
    arena_release(&arena);
    buf_release(&text);
    assert_int_equal(c.bytes, 0);
    memory_claim_release(&c);
    memory_claim_release(&first);
}

static void test_nobody_waits_without_a_claim_or_under_a_lock(void **state)
{
    struct memory_claim first = { .flow = 0 };
    struct memory_claim locked = { .flow = 0 };
    struct memory_claim of_shard = { .part = MEMORY_SHARD_READS };
    struct mutex mutex;
    (void)state;
    assert_true(takes(&first, 1000));
    assert_true(takes(NULL, 1000));
    assert_true(takes(&of_shard, 1000));
    mutex_init(&mutex);
    mutex_lock(&mutex);
    assert_true(takes(&locked, 1000));
    mutex_unlock(&mutex);
    mutex_release(&mutex);
    memory_claim_release(&of_shard);
    memory_claim_release(&locked);
    memory_claim_release(&first);
}

static void test_a_writer_evicts_readers_and_a_stop_all_waiters(void **state)
{
    struct memory_claim first = { .flow = 0 };
    struct waiter reader = { .mib = 100, .reads = 1 };
    struct waiter other = { .mib = 100 };
    (void)state;
    assert_true(takes(&first, 1000));
    begin_waiting(&reader);
    begin_waiting(&other);
    memory_budget_evict_readers(1);
    assert_int_equal(outcome_of(&reader), -1);
    memory_budget_evict_readers(-1);
    assert_int_equal(other.outcome, 0);
    memory_budget_stop();
    assert_int_equal(outcome_of(&other), -1);
    memory_claim_release(&reader.claim);
    memory_claim_release(&other.claim);
    memory_claim_release(&first);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_claim_overdraws_and_then_the_oldest_waiter),
        cmocka_unit_test(test_an_unsent_answer_passes_the_overdraft_on),
        cmocka_unit_test(test_a_tenant_leaves_as_much_as_it_holds),
        cmocka_unit_test(test_arenas_and_buffers_count_and_fail_at_the_deadline),
        cmocka_unit_test(test_nobody_waits_without_a_claim_or_under_a_lock),
        cmocka_unit_test(test_a_writer_evicts_readers_and_a_stop_all_waiters),
    };
    return cmocka_run_group_tests_name("memory budget", tests, set_budget, lift_budget);
}
