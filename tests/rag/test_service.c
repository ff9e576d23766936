/* The life of a request, without any front: what is run again, and whose deadline a wait moves. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/rag/rest_fixture.h"

#define HOUR_NS (3600 * UINT64_C(1000000000))

struct test_call {
    struct call base;
    struct arena arena;
    unsigned runs;
    unsigned released;
    uint8_t ids[2][OP_ID_LEN];
};

static void begin(struct rest_fixture *f, struct test_call *call, const char *operation)
{
    *call = (struct test_call){ .runs = 0 };
    arena_init(&call->arena, 1U << 20);
    service_begin(f->service, &call->base, operation_named(operation), &call->arena,
                  clock_mono_ns(clock_real()) + HOUR_NS);
}

static void count_release(void *call)
{
    ((struct test_call *)call)->released++;
}

static enum shoal_err meet_a_split_once(struct call *base)
{
    struct test_call *call = (struct test_call *)base;
    assert_int_equal(call->released, call->runs);
    assert_int_equal(call_defer(base, count_release, call), SHOAL_OK);
    call_write_id(base, call->ids[call->runs]);
    base->is_streaming = base->wants_events;
    atomic_store(&base->ctx.stats->met_change, call->runs == 0);
    return call->runs++ == 0 ? SHOAL_EUNAVAILABLE : SHOAL_OK;
}

static enum shoal_err call_across_a_split(struct test_call *call)
{
    const enum shoal_err rc = service_call(&call->base, (struct slice){ 0 }, true,
                                           meet_a_split_once);
    assert_int_equal(call->released, call->runs);
    arena_release(&call->arena);
    return rc;
}

static void test_a_read_that_meets_a_split_is_run_again(void **state)
{
    struct test_call call;
    begin(*state, &call, "search_points");
    assert_int_equal(call_across_a_split(&call), SHOAL_OK);
    assert_int_equal(call.runs, 2);
}

static void test_a_write_tells_all_its_warnings(void **state)
{
    struct test_call call;
    begin(*state, &call, "put_documents");
    assert_int_equal(call_warn(&call.base, "one"), SHOAL_OK);
    assert_int_equal(call_warn(&call.base, "another"), SHOAL_OK);
    assert_string_equal(call.base.warning, "one; another");
    arena_release(&call.arena);
}

static void test_a_repeatable_write_is_run_again_under_its_id(void **state)
{
    static const uint8_t none[OP_ID_LEN];
    struct test_call call;
    begin(*state, &call, "put_documents");
    assert_int_equal(call_across_a_split(&call), SHOAL_OK);
    assert_memory_equal(call.ids[0], call.ids[1], OP_ID_LEN);
    assert_memory_not_equal(call.ids[0], none, OP_ID_LEN);
}

static enum shoal_err meet_another_schema_once(struct call *base)
{
    return ((struct test_call *)base)->runs++ == 0 ? SHOAL_ESCHEMA : SHOAL_OK;
}

static void test_vectors_of_another_schema_are_made_again_or_unavailable(void **state)
{
    const char *const operations[] = { "put_documents", "update_batch" };
    const enum shoal_err results[] = { SHOAL_OK, SHOAL_EUNAVAILABLE };
    for (size_t i = 0; i < 2; i++) {
        struct test_call call;
        begin(*state, &call, operations[i]);
        assert_int_equal(
            service_call(&call.base, (struct slice){ 0 }, true, meet_another_schema_once),
            results[i]);
        arena_release(&call.arena);
    }
}

static void test_other_writes_and_begun_streams_are_not_run_again(void **state)
{
    struct test_call call;
    begin(*state, &call, "update_batch");
    assert_int_equal(call_across_a_split(&call), SHOAL_EUNAVAILABLE);
    begin(*state, &call, "ask");
    call.base.wants_events = true;
    assert_int_equal(call_across_a_split(&call), SHOAL_EUNAVAILABLE);
}

/* Returns by how much admission has moved the deadline of a call that has to wait for its turn. */
static uint64_t deadline_moved_ns(struct rest_fixture *f, bool deadline_is_given)
{
    struct test_call call;
    do {
        begin(f, &call, "search_points");
        call.base.deadline_is_given = deadline_is_given;
        call.base.ctx.deadline_ns = HOUR_NS;
        assert_int_equal(service_admit(&call.base, (struct slice){ 0 }, true), SHOAL_OK);
        service_finish(&call.base, 200);
        arena_release(&call.arena);
    } while (call.base.begin_at_ns == 0);
    return call.base.ctx.deadline_ns - HOUR_NS;
}

static void test_a_wait_in_a_queue_moves_only_the_servers_deadline(void **state)
{
    assert_true(deadline_moved_ns(*state, false) > 0);
    assert_int_equal(deadline_moved_ns(*state, true), 0);
}

static void test_a_write_without_wait_keeps_the_meaning_of_its_front(void **state)
{
    (void)state;
    struct call call = { .options = { .wait = false } };
    assert_int_equal(call_until(&call), SHARD_SOON);
    call.options.durable_is_enough = true;
    assert_int_equal(call_until(&call), SHARD_DURABLE);
    call.options.wait = true;
    assert_int_equal(call_until(&call), SHARD_VISIBLE);
}

static void test_every_operation_can_be_served(void **state)
{
    (void)state;
    for (size_t i = 0; i < operation_all().len; i++) {
        const struct operation *op = &operation_all().list[i];
        const struct handler *h = op->handler;
        size_t names = 0;
        for (const char *at = op->path; *at != '\0'; at++) {
            names += *at == '{';
        }
        const bool is_typed = h != NULL && h->run != NULL && h->reply != NULL && h->summary != NULL;
        /* Beside a route of its own, a handler that cannot run only describes the operation. */
        const bool is_routed = op->route != NULL && (h == NULL || h->run == NULL);
        if (operation_named(op->name) != op || names > CALL_NAMES_MAX ||
            !(is_routed || is_typed || (h != NULL && h->missing != NULL))) {
            fail_msg("%s", op->name);
        }
    }
}

static int setup(void **state)
{
    return rest_setup_with_keys(state, NULL, (struct operator_keys){ 0 });
}

static int setup_queue(void **state)
{
    return rest_setup_with_keys(state, "q=requests:10/min,burst=4,algorithm=leaky_queue",
                                (struct operator_keys){ 0 });
}

int main(void)
{
#define WITH(test, up) cmocka_unit_test_setup_teardown(test, up, rest_teardown)
    const struct CMUnitTest tests[] = {
        WITH(test_a_read_that_meets_a_split_is_run_again, setup),
        WITH(test_a_write_tells_all_its_warnings, setup),
        WITH(test_a_repeatable_write_is_run_again_under_its_id, setup),
        WITH(test_other_writes_and_begun_streams_are_not_run_again, setup),
        WITH(test_vectors_of_another_schema_are_made_again_or_unavailable, setup),
        WITH(test_a_wait_in_a_queue_moves_only_the_servers_deadline, setup_queue),
        cmocka_unit_test(test_a_write_without_wait_keeps_the_meaning_of_its_front),
        cmocka_unit_test(test_every_operation_can_be_served),
    };
    return cmocka_run_group_tests_name("service", tests, NULL, NULL);
}
