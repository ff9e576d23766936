/* Filters at the edge of what is taken, asked of a shard with and without payload indexes: deep
 * ones, long lists, wrong types, fields that nobody has. */
#include "tests/shard/test_shard_rig.h"

#include "shard/filter/filter.h"

#define POINTS 300u
#define VALUES 10000u

static void put_points(struct rig *r)
{
    for (uint64_t i = 0; i < POINTS; i++) {
        char payload[96];
        (void)snprintf(payload, sizeof(payload), "{\"name\":\"n%u\",\"n\":%u}", (unsigned)i * 3,
                       (unsigned)i * 3);
        assert_int_equal(rig_upsert(r, point_id_num(i), i, payload), 1);
    }
}

static void make_index(struct rig *r, const char *field, const char *type)
{
    char text[96];
    (void)snprintf(text, sizeof(text), "{\"field_name\":\"%s\",\"field_schema\":\"%s\"}", field,
                   type);
    const struct slice payload = slice_from_str(text);
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &payload };
    assert_int_equal(rig_do(r, &op), 0);
}

/* The same without indexes, with them, and with them in a sealed segment. */
static void expect_count(struct rig *r, const char *filter, uint64_t wanted)
{
    const uint64_t found = rig_count(r, filter);
    if (found != wanted) {
        fail_msg("%.200s: %u points, not %u", filter, (unsigned)found, (unsigned)wanted);
    }
}

static void in_each_phase(struct rig *r, void (*check)(struct rig *r))
{
    put_points(r);
    check(r);
    make_index(r, "name", "keyword");
    make_index(r, "n", "integer");
    check(r);
    rig_optimize(r);
    check(r);
}

/* --- depth ------------------------------------------------------------------------------------ */

/* `levels` clauses around a condition, in turns such that it holds, and such that it does not. */
static void put_nested(struct buf *b, int levels, const char *condition)
{
    for (int i = 0; i < levels; i++) {
        assert_int_equal(buf_append_str(b, i % 2 == 0 ? "{\"must\":[" : "{\"should\":["), SHOAL_OK);
    }
    assert_int_equal(buf_append_str(b, condition), SHOAL_OK);
    for (int i = 0; i < levels; i++) {
        assert_int_equal(buf_append_str(b, "]}"), SHOAL_OK);
    }
}

static void check_depth(struct rig *r)
{
    struct buf b;
    buf_init(&b, 1u << 20);
    put_nested(&b, FILTER_DEPTH_MAX, "{\"key\":\"n\",\"range\":{\"lt\":30}}");
    assert_int_equal(buf_append_char(&b, '\0'), SHOAL_OK);
    expect_count(r, b.data, 10);
    buf_reset(&b);
    put_nested(&b, FILTER_DEPTH_MAX + 1, "{\"key\":\"n\",\"range\":{\"lt\":30}}");
    const struct filter *f = NULL;
    struct errbuf why = { 0 };
    assert_int_equal(filter_parse_text(buf_slice(&b), &test_filters, &f, &why), SHOAL_EPARSE);
    assert_non_null(strstr(why.text, "nested deeper than 100"));
    buf_release(&b);
}

static void test_a_hundred_levels_are_asked_and_no_more(void **state)
{
    in_each_phase(*state, check_depth);
}

/* --- long lists ------------------------------------------------------------------------------- */

static void put_values(struct buf *b, const char *key, const char *test, const char *quote)
{
    assert_int_equal(buf_printf(b, "{\"must\":[{\"key\":\"%s\",\"match\":{\"%s\":[", key, test),
                     SHOAL_OK);
    for (unsigned i = 0; i < VALUES; i++) {
        assert_int_equal(buf_printf(b, "%s%s%s%u%s", i == 0 ? "" : ",", quote,
                                    quote[0] == '\0' ? "" : "n", (VALUES - 1 - i) * 2, quote),
                         SHOAL_OK);
    }
    assert_int_equal(buf_append_str(b, "]}}]}"), SHOAL_OK);
    assert_int_equal(buf_append_char(b, '\0'), SHOAL_OK);
}

/* Every second of the points' values is even. */
static void check_lists(struct rig *r)
{
    static const struct {
        const char *key, *test, *quote;
    } lists[] = { { "n", "any", "" },
                  { "name", "any", "\"" },
                  { "n", "except", "" },
                  { "name", "except", "\"" } };
    for (size_t i = 0; i < 4; i++) {
        struct buf b;
        buf_init(&b, 4u << 20);
        put_values(&b, lists[i].key, lists[i].test, lists[i].quote);
        expect_count(r, b.data, POINTS / 2);
        buf_release(&b);
    }
}

static void test_ten_thousand_values_are_looked_for(void **state)
{
    in_each_phase(*state, check_lists);
}

/* --- types and fields ------------------------------------------------------------------------- */

static void check_types(struct rig *r)
{
    static const struct {
        const char *condition;
        uint64_t points;
    } rows[] = {
        { "\"key\":\"n\",\"match\":{\"value\":\"3\"}", 0 },
        { "\"key\":\"name\",\"match\":{\"value\":3}", 0 },
        { "\"key\":\"name\",\"match\":{\"except\":[3]}", POINTS },
        { "\"key\":\"name\",\"range\":{\"gte\":0}", 0 },
        { "\"key\":\"n\",\"range\":{\"gte\":\"2000-01-01\"}", 0 },
        { "\"key\":\"n\",\"match\":{\"prefix\":\"\"}", 0 },
        { "\"key\":\"n\",\"match\":{\"substring\":\"3\"}", 0 },
        { "\"key\":\"name\",\"match\":{\"substring\":\"29\"}", 6 },
        { "\"key\":\"name\",\"match\":{\"glob\":\"*2[9]*\"}", 6 },
        { "\"key\":\"name\",\"geo_radius\":{\"center\":{\"lon\":0,\"lat\":0},\"radius\":1e9}", 0 },
        { "\"key\":\"name\",\"values_count\":{\"gte\":1}", POINTS },
        { "\"key\":\"name.further\",\"match\":{\"value\":1}", 0 },
        { "\"key\":\"nobody\",\"match\":{\"value\":1}", 0 },
        { "\"key\":\"nobody\",\"match\":{\"except\":[1]}", 0 },
        { "\"key\":\"nobody\",\"is_empty\":true", POINTS },
        { "\"key\":\"nobody\",\"is_null\":true", 0 },
        { "\"key\":\"nobody\",\"values_count\":{\"lt\":1}", POINTS },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char filter[200];
        (void)snprintf(filter, sizeof(filter), "{\"must\":[{%s}]}", rows[i].condition);
        expect_count(r, filter, rows[i].points);
        (void)snprintf(filter, sizeof(filter), "{\"must_not\":[{%s}]}", rows[i].condition);
        expect_count(r, filter, POINTS - rows[i].points);
    }
}

static void test_another_type_is_another_value(void **state)
{
    in_each_phase(*state, check_types);
}

static void test_an_index_may_be_on_a_field_that_nobody_has(void **state)
{
    struct rig *r = *state;
    make_index(r, "nobody", "integer");
    in_each_phase(r, check_types);
    struct arena arena;
    struct shard_field *fields = NULL;
    size_t len = 0;
    arena_init(&arena, 1u << 20);
    assert_int_equal(shard_fields(r->shard, &arena, &fields, &len, NULL), SHOAL_OK);
    assert_int_equal(len, 3);
    assert_true(slice_is(fields[2].name, "nobody"));
    assert_int_equal(fields[2].points, 0);
    arena_release(&arena);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, rig_setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_hundred_levels_are_asked_and_no_more),
        TEST(test_ten_thousand_values_are_looked_for),
        TEST(test_another_type_is_another_value),
        TEST(test_an_index_may_be_on_a_field_that_nobody_has),
    };
    return cmocka_run_group_tests_name("filter_limits", tests, NULL, NULL);
}
