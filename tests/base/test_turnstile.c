/* Turnstile: the waiters for one thing are bounded, and none of them holds a slot. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/pool.h"
#include "base/thread.h"
#include "base/turnstile.h"
#include "tests/support/until.h"

#include <stdatomic.h>

#define INSIDE_MAX 8
#define NEVER (UINT64_MAX / 2)

struct visit {
    struct pool_job job;
    uint64_t key, deadline_ns;
};

static struct mutex mutex;
static struct cond opened;
static bool is_open;
static atomic_uint entered, busy, late;

/* It waits inside for a plain condition, and says nothing to its pool. */
static void visit(void *arg)
{
    const struct visit *v = arg;
    SCOPED(turnstile_leave) struct turnstile *place = NULL;
    const enum shoal_err rc = turnstile_enter(v->key, INSIDE_MAX, "thing", clock_real(),
                                              v->deadline_ns, &place, NULL);
    entered += rc == SHOAL_OK;
    busy += rc == SHOAL_EBUSY;
    late += rc == SHOAL_ETIMEOUT;
    SCOPED_LOCK(&mutex);
    while (rc == SHOAL_OK && !is_open) {
        cond_wait(&opened, &mutex);
    }
}

static void submit(struct pool *p, struct visit *v, uint64_t key, uint64_t flow,
                   uint64_t deadline_ns)
{
    *v = (struct visit){ { .turn.flow = flow, .run = visit, .arg = v }, key, deadline_ns };
    assert_int_equal(pool_submit(p, &v->job), SHOAL_OK);
}

static void test_further_waiters_queue_without_a_slot_up_to_a_bound(void **state)
{
    static struct visit visits[TURNSTILE_WAITERS_MAX + 4];
    const struct pool_config config = {
        .name = "test", .threads_len = 1, .waiting_max = 96, .queue_len_max = 1000
    };
    struct visit *next = visits;
    struct pool *p = NULL;
    (void)state;
    mutex_init(&mutex);
    cond_init(&opened);
    assert_int_equal(pool_new(&config, &p, NULL), SHOAL_OK);
    for (unsigned i = 0; i < INSIDE_MAX; i++) {
        submit(p, next++, 1, 0, NEVER);
    }
    submit(p, next++, 1, 0, 1);
    until(late == 1);
    for (unsigned i = INSIDE_MAX; i <= TURNSTILE_WAITERS_MAX; i++) {
        submit(p, next++, 1, 0, NEVER);
    }
    until(busy == 1);
    assert_int_equal(entered, INSIDE_MAX);

    submit(p, next++, 2, 0, NEVER); /* another thing */
    submit(p, next++, 1, 3, NEVER); /* another tenant */
    until(entered == INSIDE_MAX + 2);

    mutex_lock(&mutex);
    is_open = true;
    cond_broadcast(&opened);
    mutex_unlock(&mutex);
    pool_free(p);
    assert_int_equal(entered, TURNSTILE_WAITERS_MAX + 2);
    cond_release(&opened);
    mutex_release(&mutex);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_further_waiters_queue_without_a_slot_up_to_a_bound),
    };
    return cmocka_run_group_tests_name("turnstile", tests, NULL, NULL);
}
