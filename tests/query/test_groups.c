/* Groups over three shards that answer by brute force: who is in which, and how they fill up. */
#include "tests/query/test_model.h"

#include "query/groups.h"

static const float up[MODEL_DIM] = { 1, 0 };
static const struct query_input to_up = { .vector = up };

static struct query_groups by(const char *key, uint32_t groups, uint32_t size)
{
    return (struct query_groups){
        .plan = { .root = { .kind = QUERY_NEAREST,
                            .inputs = &to_up,
                            .inputs_len = 1,
                            .limit = groups } },
        .key = slice_from_str(key),
        .size = size,
    };
}

static struct query_grouped run(struct model *m, const struct query_groups *q)
{
    struct query_grouped out;
    if (query_group(m->collection, &m->ctx, q, &out, &m->why) != SHOAL_OK) {
        fail_msg("%s", m->why.text);
    }
    return out;
}

/* "x: 9 8; 5: 7" */
static void assert_groups(const struct query_grouped *got, const char *expected)
{
    char text[1024] = "";
    size_t n = 0;
    for (size_t i = 0; i < got->len; i++) {
        const struct query_group *g = &got->groups[i];
        n += g->id.kind == SCALAR_TEXT
                 ? (size_t)snprintf(text + n, sizeof(text) - n, "%s%.*s:", i == 0 ? "" : "; ",
                                    (int)g->id.text.len, g->id.text.data)
                 : (size_t)snprintf(text + n, sizeof(text) - n, "%s%lld:", i == 0 ? "" : "; ",
                                    (long long)g->id.bits);
        for (size_t k = 0; k < g->len; k++) {
            n += (size_t)snprintf(text + n, sizeof(text) - n, " %llu",
                                  (unsigned long long)g->hits[k]->id.value.num);
        }
    }
    assert_string_equal(text, expected);
}

static void add(struct model *m, uint64_t n, const char *payload)
{
    snprintf(model_add(m, n, (float)n, 0)->payload, sizeof(m->points[0].payload), "%s", payload);
}

static void test_groups_come_by_their_best_hit(void **state)
{
    struct model *m = *state;
    add(m, 9, "{\"g\":\"a\"}");
    add(m, 8, "{\"g\":5}");
    add(m, 7, "{\"g\":\"a\"}");
    add(m, 6, "{\"g\":\"5\"}"); /* a text is no number */
    add(m, 5, "{\"g\":-5}");
    add(m, 4, "{\"g\":5}");
    add(m, 3, "{\"g\":\"a\"}");
    const struct query_groups q = by("g", 10, 2);
    const struct query_grouped all = run(m, &q);
    assert_groups(&all, "a: 9 7; 5: 8 4; 5: 6; -5: 5");
    assert_int_equal(all.coverage.answered, MODEL_SHARDS);
    const struct query_groups few = by("g", 2, 1);
    const struct query_grouped best = run(m, &few);
    assert_groups(&best, "a: 9; 5: 8");
}

static void test_a_point_is_in_the_groups_of_all_its_values(void **state)
{
    struct model *m = *state;
    add(m, 9, "{\"g\":[\"b\",\"a\",\"b\"]}");
    add(m, 8, "{\"g\":[\"b\",1]}");
    add(m, 7, "{\"n\":{\"g\":\"c\"}}");
    const struct query_groups q = by("g", 10, 3);
    const struct query_grouped got = run(m, &q);
    assert_groups(&got, "a: 9; b: 9 8; 1: 8");
    const struct query_groups each = by("g[]", 10, 3);
    const struct query_grouped same = run(m, &each);
    assert_groups(&same, "a: 9; b: 9 8; 1: 8");
    const struct query_groups deep = by("n.g", 10, 3);
    const struct query_grouped other = run(m, &deep);
    assert_groups(&other, "c: 7");
}

static void test_what_names_no_group_is_in_none(void **state)
{
    struct model *m = *state;
    add(m, 9, "{\"g\":1.5}");
    add(m, 8, "{\"g\":true}");
    add(m, 7, "{\"g\":null}");
    add(m, 6, "{\"g\":[]}");
    add(m, 5, "");
    add(m, 4, "{\"g\":{\"a\":1}}");
    add(m, 3, "{\"g\":[\"a\",2.5]}");
    add(m, 2, "{\"g\":\"a\"}");
    const struct query_groups q = by("g", 3, 1);
    const struct query_grouped got = run(m, &q);
    assert_groups(&got, "a: 2");
}

/* The nearest hundred are all of one group. */
static void test_further_rounds_find_groups_behind_a_large_one(void **state)
{
    struct model *m = *state;
    for (uint64_t n = 1; n <= 200; n++) {
        char payload[32];
        snprintf(payload, sizeof(payload), "{\"g\":%u}", n > 100 ? 0u : (unsigned)(n % 10 + 1));
        add(m, n, payload);
    }
    const struct query_groups q = by("g", 3, 2);
    const struct query_grouped got = run(m, &q);
    assert_groups(&got, "0: 200 199; 1: 100 90; 10: 99 89");
}

/* After five rounds for groups there are two: the best of all, and one that wants another hit. */
static void test_the_best_groups_are_filled(void **state)
{
    struct model *m = *state;
    add(m, 400, "{\"g\":\"rare\"}");
    for (uint64_t n = 100; n < 300; n++) {
        char payload[32];
        snprintf(payload, sizeof(payload), "{\"g\":%u}", (unsigned)n);
        add(m, n, payload);
    }
    add(m, 1, "{\"g\":\"rare\"}");
    const struct query_groups q = by("g", 2, 2);
    const struct query_grouped got = run(m, &q);
    assert_groups(&got, "rare: 400 1; 299: 299");
    assert_true(m->searches <= 10 * MODEL_SHARDS);
}

static void test_a_filter_holds_in_every_round(void **state)
{
    struct model *m = *state;
    for (uint64_t n = 1; n <= 90; n++) {
        char payload[48];
        snprintf(payload, sizeof(payload), "{\"g\":%u,\"odd\":%u}",
                 n > 50 ? 0u : (unsigned)(n / 10), (unsigned)(n % 2));
        add(m, n, payload);
    }
    struct query_groups q = by("g", 3, 2);
    q.plan.root.filter = test_filter("{\"must\":[{\"key\":\"odd\",\"match\":{\"value\":1}}]}");
    const struct query_grouped got = run(m, &q);
    assert_groups(&got, "0: 89 87; 4: 49 47; 3: 39 37");
}

static void test_hits_bring_what_is_asked_for(void **state)
{
    struct model *m = *state;
    add(m, 9, "{\"g\":[1,2]}");
    struct query_groups q = by("g", 3, 2);
    q.plan.what = (struct shard_fetch){ .with_payload = true, .spaces = 1 };
    const struct query_grouped got = run(m, &q);
    assert_groups(&got, "1: 9; 2: 9");
    assert_ptr_equal(got.groups[0].hits[0], got.groups[1].hits[0]);
    assert_true(slice_is(got.groups[0].hits[0]->payload, "{\"g\":[1,2]}"));
    const float *vector = got.groups[0].hits[0]->vectors->of[0];
    assert_true(vector[0] == 9);
}

static void test_groups_are_looked_up(void **state)
{
    struct model *m = *state;
    add(m, 9, "{\"g\":8}");
    add(m, 8, "{\"g\":[-8,77,\"8\"]}");
    struct query_groups q = by("g", 9, 1);
    q.lookup = m->collection;
    q.lookup_what.with_payload = true;
    const struct query_grouped got = run(m, &q);
    assert_int_equal(got.len, 4);
    for (size_t i = 0; i < got.len; i++) {
        const struct query_group *g = &got.groups[i];
        const bool known = g->id.kind == SCALAR_INTEGER && g->id.bits == 8;
        assert_true((g->found != NULL) == known);
        assert_true(!known || slice_is(g->found->payload, "{\"g\":[-8,77,\"8\"]}"));
    }
}

static void test_prefetches_reach_for_as_many_as_the_groups_want(void **state)
{
    struct model *m = *state;
    for (uint64_t n = 1; n <= 60; n++) {
        char payload[32];
        snprintf(payload, sizeof(payload), "{\"g\":%u}", (unsigned)((60 - n) / 6));
        add(m, n, payload);
    }
    const struct query_node prefetch = {
        .kind = QUERY_NEAREST, .inputs = &to_up, .inputs_len = 1, .limit = 6
    };
    struct query_groups q = by("g", 3, 3);
    q.plan.root = (struct query_node){
        .kind = QUERY_RRF, .rrf_k = 2, .limit = 3, .prefetch = &prefetch, .prefetch_len = 1
    };
    const struct query_grouped got = run(m, &q);
    assert_groups(&got, "0: 60 59 58; 1: 54 53 52; 2: 48 47 46");
    assert_int_equal(m->searches, MODEL_SHARDS); /* 18 points are three groups: one round */
}

/* Hits whose values did not come are in no group, however many rounds try. */
static void test_a_shard_that_brings_no_values_is_told(void **state)
{
    struct model *m = *state;
    struct query_grouped none;
    for (uint64_t n = 1; n <= 200; n++) {
        add(m, n, n > 100 ? "{\"g\":1}" : "{\"g\":2}");
    }
    struct query_groups q = by("g", 3, 2);
    m->forgets = 2;
    struct missing_shards missing = { 0 };
    m->ctx.partial = &missing;
    const struct query_grouped got = run(m, &q);
    assert_int_equal(got.len, 2);
    assert_int_equal(got.coverage.asked, MODEL_SHARDS);
    assert_int_equal(got.coverage.answered, MODEL_SHARDS - 1);
    m->ctx.partial = NULL;
    assert_int_equal(query_group(m->collection, &m->ctx, &q, &none, &m->why), SHOAL_EUNAVAILABLE);
}

static void test_refusals(void **state)
{
    struct model *m = *state;
    struct query_grouped out;
    const struct query_groups no_groups = by("g", 0, 1);
    const struct query_groups no_hits = by("g", 1, 0);
    add(m, 1, "{\"g\":1}");
    assert_int_equal(query_group(m->collection, &m->ctx, &no_groups, &out, &m->why),
                     SHOAL_EVALIDATION);
    assert_int_equal(query_group(m->collection, &m->ctx, &no_hits, &out, &m->why),
                     SHOAL_EVALIDATION);
    assert_string_equal(m->why.text, "group_size: value 0 invalid, must be 1 or larger");
    assert_int_equal(m->searches, 0);
}

static void test_a_small_arena_is_told_wherever_it_ends(void **state)
{
    struct model *m = *state;
    for (uint64_t n = 1; n <= 20; n++) {
        add(m, n, n > 4 ? "{\"g\":[\"a\",\"b\"]}" : "{\"g\":1}");
    }
    struct query_groups q = by("g", 3, 2);
    q.plan.what.with_payload = true;
    q.lookup = m->collection;
    enum shoal_err rc = SHOAL_ENOMEM;
    for (size_t max = 64; rc == SHOAL_ENOMEM; max += 64) {
        struct query_grouped out;
        struct arena small;
        struct query_context ctx = m->ctx;
        assert_true(max < 1u << 20);
        arena_init(&small, max);
        ctx.arena = &small;
        rc = query_group(m->collection, &ctx, &q, &out, &m->why);
        arena_release(&small);
    }
    assert_int_equal(rc, SHOAL_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, model_setup, model_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_groups_come_by_their_best_hit),
        TEST(test_a_point_is_in_the_groups_of_all_its_values),
        TEST(test_what_names_no_group_is_in_none),
        TEST(test_further_rounds_find_groups_behind_a_large_one),
        TEST(test_the_best_groups_are_filled),
        TEST(test_a_filter_holds_in_every_round),
        TEST(test_hits_bring_what_is_asked_for),
        TEST(test_groups_are_looked_up),
        TEST(test_prefetches_reach_for_as_many_as_the_groups_want),
        TEST(test_a_shard_that_brings_no_values_is_told),
        TEST(test_refusals),
        TEST(test_a_small_arena_is_told_wherever_it_ends),
    };
    return cmocka_run_group_tests_name("query/groups", tests, NULL, NULL);
}
