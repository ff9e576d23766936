#include "base/json/json_codec.h"
#include "models/workers/worker_gateways.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void learn(struct worker_gateways *g, const char *reply)
{
    SCOPED(arena_release) struct arena arena = arena_make(1U << 20);
    struct worker_instructions told = { .gateways_len = 0 };
    assert_int_equal(
        json_decode_text(&worker_instructions_type, slice_from_str(reply), &arena, &told, NULL),
        SHOAL_OK);
    worker_gateways_learn(g, &told, "home");
}

static void test_named_gateways_come_first_and_then_those_of_the_zone(void **state)
{
    struct worker_gateways g;
    (void)state;
    worker_gateways_init(&g, "a,b");
    learn(&g, "{\"gateways\": [{\"url\": \"c\", \"zone\": \"\"}, {\"url\": \"b\", \"zone\": \"\"},"
              "{\"url\": \"d\", \"zone\": \"home\"}]}");
    learn(&g, "{}"); /* of an earlier release */
    assert_int_equal(g.len, 4);
    assert_string_equal(g.urls[1], "b");
    assert_string_equal(g.urls[2], "d");
    g.at = 3;
    learn(&g, "{\"gateways\": [{\"url\": \"b\", \"zone\": \"\"}]}");
    assert_int_equal(g.len, 3);
    assert_string_equal(g.urls[g.at], "c");
}

static void test_a_worker_that_has_moved_tries_each_earlier_gateway(void **state)
{
    struct worker_gateways g;
    unsigned tries[4] = { 0 };
    (void)state;
    worker_gateways_init(&g, "a,b,c,d");
    g.at = 2;
    for (unsigned i = 0; i < 12; i++) {
        tries[worker_gateways_preferred(&g)]++;
    }
    assert_true(tries[0] == 2 && tries[1] == 2 && tries[3] == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_named_gateways_come_first_and_then_those_of_the_zone),
        cmocka_unit_test(test_a_worker_that_has_moved_tries_each_earlier_gateway),
    };
    return cmocka_run_group_tests_name("worker_gateways", tests, NULL, NULL);
}
