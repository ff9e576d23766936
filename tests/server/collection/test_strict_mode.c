/* Strict mode: what the setting says, and what comes of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/collection/strict_mode.h"
#include "server/front/qdrant/settings.h"
#include "tests/support/heap.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define S UINT64_C(1000000000)

static const struct schema schema = {
    .spaces_len = 2,
    .spaces = { { .name = "d", .dim = 4, .distance = DISTANCE_DOT },
                { .name = "s", .kind = VECTOR_SPARSE, .dim = 1, .distance = DISTANCE_DOT } },
};
static const struct shard_options options = {
    .spaces = { { .index = INDEX_FLAT }, { .index = INDEX_FLAT } },
};

static size_t live_before;

static int setup(void **state)
{
    (void)state;
    live_before = test_heap_live();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return test_heap_live() == live_before ? 0 : -1;
}

static struct strict_mode *make(const char *body)
{
    struct strict_mode *s = NULL;
    struct errbuf why = { 0 };
    struct json_doc *doc = NULL;
    struct collection_settings settings;
    struct arena arena;
    arena_init(&arena, SETTINGS_ARENA_MAX);
    assert_int_equal(json_parse(slice_from_str(body), &doc, &why), SHOAL_OK);
    assert_int_equal(rest_settings_read(json_root(doc), &arena, &settings, &why), SHOAL_OK);
    if (strict_mode_new(settings.limits, &schema, &options, &s, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    json_free(doc);
    arena_release(&arena);
    return s;
}

static void test_it_is_on_only_where_it_is_switched_on(void **state)
{
    (void)state;
    assert_null(make("{}"));
    assert_null(make("{\"strict_mode_config\":null}"));
    assert_null(make("{\"strict_mode_config\":{\"max_query_limit\":5}}"));
    assert_null(make("{\"strict_mode_config\":{\"enabled\":false,\"read_rate_limit\":5}}"));
    struct strict_mode *s = make("{\"strict_mode_config\":{\"enabled\":true}}");
    assert_non_null(s);
    assert_true(s->allows_exact && s->allows_unindexed_reads && s->allows_unindexed_writes);
    assert_int_equal(s->unindexed, 1); /* a sparse vector is indexed always */
    for (int i = 0; i < STRICT_LIMITS_LEN; i++) {
        assert_int_equal(strict_mode_hold(s, (enum strict_limit)i, UINT64_MAX, "x", NULL),
                         SHOAL_OK);
    }
    assert_int_equal(strict_mode_take(s, STRICT_READS, UINT64_MAX, 0, NULL), SHOAL_OK);
    strict_mode_free(s);
}

static void test_limits_hold_up_to_and_including(void **state)
{
    (void)state;
    struct errbuf why = { 0 };
    struct strict_mode *s = make(
        "{\"strict_mode_config\":{\"enabled\":true,\"max_query_limit\":5,"
        "\"max_payload_index_count\":0,\"search_allow_exact\":false,\"search_max_oversampling\":1."
        "5,"
        "\"sparse_config\":{\"s\":{\"max_length\":3},\"later\":{\"max_length\":1}}}}");
    assert_int_equal(strict_mode_hold(s, STRICT_QUERY_LIMIT, 5, "limit", &why), SHOAL_OK);
    assert_int_equal(strict_mode_hold(s, STRICT_QUERY_LIMIT, 6, "limit", &why), SHOAL_EINVAL);
    assert_string_equal(why.text,
                        "Bad request: Limit exceeded 6 > 5 for \"limit\". Help: Reduce the "
                        "\"limit\" parameter to or below 5.");
    assert_int_equal(s->limits[STRICT_INDEXES], 0);
    assert_false(s->allows_exact);
    assert_true(fabs(s->oversampling_max - 1.5) < 1e-9);
    assert_int_equal(s->lengths_max[1], 3);
    assert_int_equal(s->lengths_max[0], 0);
    strict_mode_free(s);
}

static void test_a_minute_holds_as_much_as_is_said(void **state)
{
    (void)state;
    struct errbuf why = { 0 };
    struct strict_mode *s = make("{\"strict_mode_config\":{\"enabled\":true,\"read_rate_limit\":10,"
                                 "\"write_rate_limit\":60}}");
    assert_int_equal(strict_mode_take(s, STRICT_READS, 11, S, &why), SHOAL_ELIMITED);
    assert_int_equal(why.detail.retry_after_s, 0); /* never */
    assert_non_null(strstr(why.text, "Read rate limit exceeded, request larger than"));
    assert_int_equal(strict_mode_take(s, STRICT_READS, 10, S, &why), SHOAL_OK);
    assert_int_equal(strict_mode_take(s, STRICT_READS, 10, S, &why), SHOAL_ELIMITED);
    assert_int_equal(why.detail.retry_after_s, 60);
    assert_string_equal(why.text, "Read rate limit exceeded: Operation requires 10 tokens but only "
                                  "0.0 were available. Retry after 60s");
    assert_int_equal(strict_mode_take(s, STRICT_READS, 10, 61 * S, &why), SHOAL_OK);
    for (int i = 0; i < 60; i++) { /* of their own */
        assert_int_equal(strict_mode_take(s, STRICT_WRITES, 1, S, &why), SHOAL_OK);
    }
    assert_int_equal(strict_mode_take(s, STRICT_WRITES, 1, S, &why), SHOAL_ELIMITED);
    assert_int_equal(why.detail.retry_after_s, 1);
    strict_mode_free(s);
}

static void test_settings_that_are_none_are_refused(void **state)
{
    (void)state;
    static const struct {
        const char *json;
        enum shoal_err rc;
        const char *says;
    } cases[] = {
        { "5", SHOAL_EINVAL, "an object" },
        { "{\"enabled\":1}", SHOAL_EINVAL, "enabled" },
        { "{\"max_query_limit\":0}", SHOAL_EVALIDATION, "max_query_limit" },
        { "{\"max_resident_memory_percent\":101}", SHOAL_EVALIDATION, "from 1 to 100" },
        { "{\"read_rate_limit\":-1}", SHOAL_EINVAL, "read_rate_limit" },
        { "{\"multivector_config\":{\"v\":{\"max_vectors\":0}}}", SHOAL_EVALIDATION,
          "max_vectors" },
        { "{\"search_max_oversampling\":\"2\"}", SHOAL_EINVAL, "a number" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char body[256];
        struct json_doc *doc = NULL;
        struct collection_settings settings;
        struct arena arena;
        struct errbuf why = { 0 };
        arena_init(&arena, SETTINGS_ARENA_MAX);
        (void)snprintf(body, sizeof(body), "{\"strict_mode_config\":%s}", cases[i].json);
        assert_int_equal(json_parse(slice_from_str(body), &doc, &why), SHOAL_OK);
        assert_int_equal(rest_settings_read(json_root(doc), &arena, &settings, &why), cases[i].rc);
        assert_non_null(strstr(why.text, cases[i].says));
        json_free(doc);
        arena_release(&arena);
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_it_is_on_only_where_it_is_switched_on),
        TEST(test_limits_hold_up_to_and_including),
        TEST(test_a_minute_holds_as_much_as_is_said),
        TEST(test_settings_that_are_none_are_refused),
    };
    return cmocka_run_group_tests_name("strict mode", tests, NULL, NULL);
}
