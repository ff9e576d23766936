/* Formulas: what each expression makes of a point, and what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shard/filter/formula.h"
#include "tests/support/heap.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#define LEN(array) (sizeof(array) / sizeof((array)[0]))

static const float scores[] = { 0.5f, NAN, 2 };

static enum shoal_err ask(const char *text, const char *payload, float *out, struct errbuf *why)
{
    const struct schema schema = schema_single(1, DISTANCE_DOT);
    struct formula_point point = {
        .point = { .id = point_id_num(7), .schema = &schema, .spaces = 1 },
        .scores = scores,
        .scores_len = LEN(scores),
    };
    const struct formula *f = NULL;
    struct formula_bound bound;
    struct json_doc *doc = NULL;
    struct json_value root;
    struct arena arena;
    arena_init(&arena, 1u << 20);
    enum shoal_err rc = formula_parse_text(slice_from_str(text), &arena, &f, why);
    if (rc == SHOAL_OK && payload != NULL) {
        assert_int_equal(json_parse(slice_from_str(payload), &doc, why), SHOAL_OK);
        root = json_root(doc);
        point.payload = &root;
    }
    if (rc == SHOAL_OK) {
        /* No condition here depends on an index, so that no shard is needed. */
        rc = formula_bind(f, NULL, NULL, &arena, &bound, why);
    }
    if (rc == SHOAL_OK) {
        rc = formula_score(&bound, &point, out, why);
    }
    json_free(doc);
    arena_release(&arena);
    return rc;
}

struct row {
    const char *expression;
    const char *payload; /* NULL: a point without */
    double expected;
};

static void check_rows(const struct row *rows, size_t len, const char *defaults)
{
    for (size_t i = 0; i < len; i++) {
        char text[1024];
        struct errbuf why = { 0 };
        float score = 0;
        snprintf(text, sizeof(text), "{\"formula\":%s,\"defaults\":%s}", rows[i].expression,
                 defaults);
        if (ask(text, rows[i].payload, &score, &why) != SHOAL_OK) {
            fail_msg("row %zu: %s: %s", i, text, why.text);
        }
        if (fabs((double)score - rows[i].expected) > 1e-6 * (1 + fabs(rows[i].expected))) {
            fail_msg("row %zu: %s is %g, not %g", i, text, (double)score, rows[i].expected);
        }
    }
}

static void test_expressions(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "3", NULL, 3 },
        { "-0.25", NULL, -0.25 },
        { "\"$score\"", NULL, 0.5 },
        { "\"$score[0]\"", NULL, 0.5 },
        { "\"$score[2]\"", NULL, 2 },
        { "\"$score[1]\"", NULL, 0 }, /* the source does not have the point */
        { "\"$score[99]\"", NULL, 0 },
        { "{\"sum\":[1,2,\"$score\"]}", NULL, 3.5 },
        { "{\"sum\":[]}", NULL, 0 },
        { "{\"mult\":[2,3,-1]}", NULL, -6 },
        { "{\"mult\":[]}", NULL, 1 },
        { "{\"mult\":[0,\"nowhere\"]}", NULL, 0 }, /* what comes after a zero is not asked */
        { "{\"max\":[1,4,2]}", NULL, 4 },
        { "{\"min\":[1,4,-2]}", NULL, -2 },
        { "{\"neg\":2}", NULL, -2 },
        { "{\"abs\":-2}", NULL, 2 },
        { "{\"sqrt\":9}", NULL, 3 },
        { "{\"exp\":1}", NULL, 2.718281828 },
        { "{\"ln\":2}", NULL, 0.693147181 },
        { "{\"log10\":1000}", NULL, 3 },
        { "{\"acosh\":2}", NULL, 1.316957897 },
        { "{\"pow\":{\"base\":2,\"exponent\":10}}", NULL, 1024 },
        { "{\"div\":{\"left\":1,\"right\":4}}", NULL, 0.25 },
        { "{\"div\":{\"left\":0,\"right\":\"nowhere\"}}", NULL, 0 },
        { "{\"div\":{\"left\":1,\"right\":0,\"by_zero_default\":9}}", NULL, 9 },
        { "{\"datetime\":\"1970-01-02T00:00:00Z\"}", NULL, 86400 },
    };
    check_rows(rows, LEN(rows), "null");
}

static void test_decays_are_one_at_their_target_and_the_midpoint_at_their_scale(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "{\"lin_decay\":{\"x\":5,\"target\":5}}", NULL, 1 },
        { "{\"exp_decay\":{\"x\":5,\"target\":5}}", NULL, 1 },
        { "{\"gauss_decay\":{\"x\":5,\"target\":5}}", NULL, 1 },
        { "{\"lin_decay\":{\"x\":1}}", NULL, 0.5 }, /* scale 1, midpoint 0.5, target 0 */
        { "{\"exp_decay\":{\"x\":-1,\"target\":null}}", NULL, 0.5 },
        { "{\"gauss_decay\":{\"x\":1}}", NULL, 0.5 },
        { "{\"lin_decay\":{\"x\":7,\"target\":5,\"scale\":2,\"midpoint\":0.25}}", NULL, 0.25 },
        { "{\"exp_decay\":{\"x\":3,\"target\":5,\"scale\":2,\"midpoint\":0.25}}", NULL, 0.25 },
        { "{\"gauss_decay\":{\"x\":3,\"target\":5,\"scale\":2,\"midpoint\":0.25}}", NULL, 0.25 },
        { "{\"gauss_decay\":{\"x\":4,\"scale\":2}}", NULL, 0.0625 }, /* twice as far: ^4 */
        { "{\"lin_decay\":{\"x\":9}}", NULL, 0 },                    /* and never below */
    };
    check_rows(rows, LEN(rows), "{}");
}

static void test_payloads(void **state)
{
    (void)state;
    static const char payload[] =
        "{\"n\":4,\"a\":{\"b\":[7]},\"many\":[1,2],\"none\":null,\"x\":\"y\","
        "\"at\":{\"lon\":0,\"lat\":1},\"when\":\"1970-01-01T00:01:00Z\"}";
    static const struct row rows[] = {
        { "\"n\"", payload, 4 },
        { "\"a.b\"", payload, 7 },
        { "\"a.b[]\"", payload, 7 },
        { "\"many[1]\"", payload, 2 },
        { "{\"datetime_key\":\"when\"}", payload, 60 },
        { "{\"geo_distance\":{\"origin\":{\"lon\":0,\"lat\":0},\"to\":\"at\"}}", payload,
          111195.08 },
        { "{\"geo_distance\":{\"origin\":{\"lon\":0,\"lat\":0},\"to\":\"at\"}}",
          "{\"at\":[{\"lon\":0,\"lat\":3},{\"lon\":0,\"lat\":1},{\"lon\":2,\"lat\":0}]}",
          111195.08 },
        { "{\"key\":\"x\",\"match\":{\"value\":\"y\"}}", payload, 1 },
        { "{\"key\":\"x\",\"match\":{\"value\":\"z\"}}", payload, 0 },
        { "{\"must\":[{\"key\":\"n\",\"range\":{\"gt\":3}}],\"must_not\":[{\"has_id\":[8]}]}",
          payload, 1 },
        { "{\"has_id\":[7]}", NULL, 1 },
        { "{\"has_vector\":\"\"}", NULL, 1 },
        { "{\"is_empty\":{\"key\":\"n\"}}", NULL, 1 },
    };
    check_rows(rows, LEN(rows), "null");
}

static void test_defaults_stand_for_what_is_missing(void **state)
{
    (void)state;
    static const char defaults[] = "{\"$score[1]\":8,\"$score\":9,\"n\":5,\"a.b\":6,"
                                   "\"at\":{\"lon\":0,\"lat\":1},\"when\":\"1970-01-01\"}";
    static const struct row rows[] = {
        { "\"$score[1]\"", NULL, 8 },
        { "\"$score\"", NULL, 0.5 },
        { "\"n\"", NULL, 5 },
        { "\"n\"", "{\"n\":4}", 4 },
        { "\"n\"", "{\"n\":null}", 5 },
        { "\"n\"", "{\"n\":[]}", 5 },
        { "\"a.\\\"b\\\"\"", "{\"a\":1}", 6 }, /* the same path, spelled otherwise */
        { "{\"datetime_key\":\"when\"}", NULL, 0 },
        { "{\"geo_distance\":{\"origin\":{\"lon\":0,\"lat\":1},\"to\":\"at\"}}", "{}", 0 },
    };
    check_rows(rows, LEN(rows), defaults);
}

struct bad {
    const char *text;
    enum shoal_err rc;
    const char *why; /* how it begins */
};

static void test_refusals(void **state)
{
    (void)state;
    static const struct bad rows[] = {
        { "{}", SHOAL_EPARSE, "key \"formula\" is missing" },
        { "{\"formula\":1,\"more\":1}", SHOAL_EPARSE, "unknown key \"more\"" },
        { "{\"formula\":null}", SHOAL_EPARSE, "formula: must be a number, a name or an object" },
        { "{\"formula\":[1]}", SHOAL_EPARSE, "formula: must be a number, a name or an object" },
        { "{\"formula\":\"$other\"}", SHOAL_EINVAL, "formula: failed to parse variable ID $other" },
        { "{\"formula\":\"$score[]\"}", SHOAL_EINVAL, "formula: failed to parse variable ID" },
        { "{\"formula\":\"$score.x\"}", SHOAL_EINVAL, "formula: failed to parse variable ID" },
        { "{\"formula\":\"a[\"}", SHOAL_EPARSE, "formula: " },
        { "{\"formula\":{\"sum\":1}}", SHOAL_EPARSE, "formula: sum: must be an array" },
        { "{\"formula\":{\"sum\":[1,{\"neg\":[]}]}}", SHOAL_EPARSE,
          "formula: sum: [1]: neg: must be" },
        { "{\"formula\":{\"max\":[]}}", SHOAL_EVALIDATION, "formula: max: at least one" },
        { "{\"formula\":{\"div\":{\"left\":1}}}", SHOAL_EPARSE,
          "formula: div: key \"right\" is missing" },
        { "{\"formula\":{\"pow\":{\"base\":1,\"exponent\":1,\"x\":1}}}", SHOAL_EPARSE,
          "formula: pow: unknown key \"x\"" },
        { "{\"formula\":{\"nose\":1}}", SHOAL_EPARSE, "formula: " },
        { "{\"formula\":{\"datetime\":\"soon\"}}", SHOAL_EINVAL,
          "formula: datetime: failed to parse date-time soon" },
        { "{\"formula\":{\"exp_decay\":{\"x\":1,\"midpoint\":1}}}", SHOAL_EINVAL,
          "formula: exp_decay: Decay midpoint should be in the range (0.0, 1.0), got 1." },
        { "{\"formula\":{\"lin_decay\":{\"x\":1,\"midpoint\":1.5}}}", SHOAL_EINVAL,
          "formula: lin_decay: Linear decay midpoint should be in the range [0.0, 1.0], got 1.5." },
        { "{\"formula\":{\"lin_decay\":{\"x\":1,\"scale\":0}}}", SHOAL_EINVAL,
          "formula: lin_decay: Decay scale should be non-zero positive, got 0." },
        { "{\"formula\":{\"geo_distance\":{\"origin\":{\"lon\":0,\"lat\":99},\"to\":\"a\"}}}",
          SHOAL_EPARSE, "formula: geo_distance: origin: " },
        { "{\"formula\":1,\"defaults\":{\"$x\":1}}", SHOAL_EINVAL,
          "defaults: $x: failed to parse" },
        { "{\"formula\":1,\"defaults\":{\"$score\":\"1\"}}", SHOAL_EVALIDATION,
          "defaults: $score: " },
        /* Known only when a point is asked. */
        { "{\"formula\":\"n\"}", SHOAL_EINVAL,
          "Expected number value for n in the payload and/or in the formula defaults. Error: No "
          "value" },
        { "{\"formula\":\"s\"}", SHOAL_EINVAL, "Expected number value for s in the payload" },
        { "{\"formula\":\"l\"}", SHOAL_EINVAL, "Expected number value for l in the payload" },
        { "{\"formula\":\"n\",\"defaults\":{\"n\":\"1\"}}", SHOAL_EINVAL,
          "Expected number value for n" },
        { "{\"formula\":{\"sqrt\":-1}}", SHOAL_EINVAL, "The expression sqrt(-1)" },
        { "{\"formula\":{\"ln\":0}}", SHOAL_EINVAL, "The expression ln(0) = -inf" },
        { "{\"formula\":{\"div\":{\"left\":1,\"right\":0}}}", SHOAL_EINVAL,
          "The expression 1/0 = inf" },
        { "{\"formula\":{\"pow\":{\"base\":-1,\"exponent\":0.5}}}", SHOAL_EINVAL,
          "The expression -1^0.5" },
        { "{\"formula\":{\"mult\":[1e30,1e30]}}", SHOAL_EINVAL, "The expression 1e+60 produced" },
    };
    for (size_t i = 0; i < LEN(rows); i++) {
        struct errbuf why = { 0 };
        float score;
        const enum shoal_err rc = ask(rows[i].text, "{\"s\":\"1\",\"l\":[1,2]}", &score, &why);
        if (rc != rows[i].rc || strncmp(why.text, rows[i].why, strlen(rows[i].why)) != 0) {
            fail_msg("row %zu: %s: %d \"%s\", not %d \"%s\"", i, rows[i].text, rc, why.text,
                     rows[i].rc, rows[i].why);
        }
    }
}

static void test_size_is_bounded(void **state)
{
    (void)state;
    struct buf text;
    const struct formula *f = NULL;
    struct errbuf why = { 0 };
    struct arena arena;
    arena_init(&arena, 1u << 20);
    buf_init(&text, 1u << 20);
    (void)buf_append_str(&text, "{\"formula\":{\"sum\":[0");
    for (int i = 0; i < 5000; i++) {
        (void)buf_append_str(&text, ",1");
    }
    (void)buf_append_str(&text, "]}}");
    assert_int_equal(formula_parse_text(buf_slice(&text), &arena, &f, &why), SHOAL_ETOOBIG);
    assert_null(f);
    arena_release(&arena);
    buf_release(&text);
}

static void test_each_failed_allocation_is_told(void **state)
{
    (void)state;
    static const char text[] =
        "{\"formula\":{\"sum\":[\"a.b\",{\"key\":\"x\",\"match\":{\"value\":1}}]},"
        "\"defaults\":{\"a.b\":1}}";
    const struct formula *f = NULL;
    enum shoal_err rc = SHOAL_ENOMEM;
    struct arena arena;
    arena_init(&arena, 1u << 20);
    for (size_t nth = 0; rc == SHOAL_ENOMEM; nth++) {
        struct errbuf why = { 0 };
        const size_t live = test_heap_live();
        assert_true(nth < TEST_ALLOCS_MAX);
        test_heap_fail_at(nth);
        rc = formula_parse_text(slice_from_str(text), &arena, &f, &why);
        test_heap_fail_never();
        assert_int_equal(f == NULL, rc != SHOAL_OK);
        arena_release(&arena);
        assert_int_equal(test_heap_live(), live);
    }
    assert_int_equal(rc, SHOAL_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_expressions),
        cmocka_unit_test(test_decays_are_one_at_their_target_and_the_midpoint_at_their_scale),
        cmocka_unit_test(test_payloads),
        cmocka_unit_test(test_defaults_stand_for_what_is_missing),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_size_is_bounded),
        cmocka_unit_test(test_each_failed_allocation_is_told),
    };
    return cmocka_run_group_tests_name("shard/formula", tests, NULL, NULL);
}
