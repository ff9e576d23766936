/* Points in the order of a field, beside a plain model: several values, ties, starts, filters with
 * and without indexes, rows that are growing, sealed and merged; and what is refused. */
#include "tests/shard/test_shard_rig.h"

#include "base/point/order_value.h"

#define POINTS 300u
#define VALUES_MAX 3u
#define TEXT_MAX 256

struct known {
    bool alive;
    bool even;
    size_t len; /* of values */
    int64_t n[VALUES_MAX];
};

struct fixture {
    struct rig rig;
    struct rand_seeded rand;
    struct known points[POINTS]; /* by place; ids are id_of(place) */
};

static uint64_t seed;

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    rig_init(&f->rig);
    rig_open(&f->rig);
    rand_seeded_init(&f->rand, seed);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    const bool clean = rig_release(&f->rig);
    free(f);
    return clean ? 0 : -1;
}

static uint32_t below(struct fixture *f, uint32_t bound)
{
    return (uint32_t)rand_below(&f->rand.source, bound);
}

static void create(struct rig *r, const char *name, const char *schema)
{
    char text[TEXT_MAX];
    snprintf(text, sizeof(text), "{\"field_name\":\"%s\",\"field_schema\":%s}", name, schema);
    const struct slice payload = slice_from_str(text);
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &payload };
    assert_int_equal(rig_do(r, &op), 0);
}

/* Numbers and UUIDs. */
static struct point_id id_of(uint32_t place)
{
    return place % 3 == 0 && place / 3 < 100 ? rig_uuid((uint8_t)(place / 3 + 1))
                                             : point_id_num(1000 - place);
}

/* --- the model -------------------------------------------------------------------------------- */

struct wanted {
    struct point_id id;
    struct order_value value;
};

/* Field "n" has integers, "w" their quarters, "when" that many seconds after one in the morning. */
static struct order_value value_of(const char *key, int64_t n)
{
    if (strcmp(key, "n") == 0) {
        return order_value_integer(n);
    }
    return strcmp(key, "w") == 0 ? order_value_real((double)n / 4)
                                 : order_value_integer((n + 3600) * 1000000);
}

static void append(char text[TEXT_MAX], const char *format, ...) SHOAL_PRINTF(2, 3);

static void append(char text[TEXT_MAX], const char *format, ...)
{
    const size_t len = strlen(text);
    va_list args;
    va_start(args, format);
    assert_true(vsnprintf(text + len, TEXT_MAX - len, format, args) < (int)(TEXT_MAX - len));
    va_end(args);
}

static void put_point(struct fixture *f, uint32_t place)
{
    struct known *k = &f->points[place];
    char n[TEXT_MAX] = "";
    char w[TEXT_MAX] = "";
    char when[TEXT_MAX] = "";
    char payload[4 * TEXT_MAX];
    *k = (struct known){ .alive = true, .even = below(f, 2) == 0, .len = below(f, VALUES_MAX + 1) };
    for (size_t i = 0; i < k->len; i++) {
        const char *comma = i == 0 ? "" : ",";
        k->n[i] = (int64_t)below(f, 100) - 50;
        append(n, "%s%d", comma, (int)k->n[i]);
        append(w, "%s%.2f", comma, (double)k->n[i] / 4);
        append(when, "%s\"1970-01-01T%02d:%02d:%02dZ\"", comma, (int)(k->n[i] + 3600) / 3600,
               (int)(k->n[i] + 3600) / 60 % 60, (int)(k->n[i] + 3600) % 60);
    }
    snprintf(payload, sizeof(payload),
             "{\"even\":%s,\"odd\":%s,\"n\":[%s],\"w\":{\"w\":[%s]},\"when\":[%s]}",
             k->even ? "true" : "false", k->even ? "false" : "true", n, w, when);
    rig_upsert(&f->rig, id_of(place), place, payload);
}

static int compare_wanted(const void *a, const void *b)
{
    const struct wanted *x = a;
    const struct wanted *y = b;
    const int order = order_value_compare(&x->value, &y->value);
    return order != 0 ? order : point_id_compare(&x->id, &y->id);
}

static bool has_before(const struct known *k, size_t i)
{
    for (size_t j = 0; j < i; j++) {
        if (k->n[j] == k->n[i]) {
            return true;
        }
    }
    return false;
}

/* All that the query, but for its limit, should give, ascending. */
static size_t expected(const struct fixture *f, const char *key, const struct shard_order *q,
                       bool even, struct wanted out[POINTS * VALUES_MAX])
{
    size_t len = 0;
    for (uint32_t place = 0; place < POINTS; place++) {
        const struct known *k = &f->points[place];
        for (size_t i = 0; k->alive && (!even || k->even) && i < k->len; i++) {
            const struct order_value v = value_of(key, k->n[i]);
            const int order = q->has_start ? order_value_compare_numbers(&v, &q->start) : 0;
            if ((q->descending ? order <= 0 : order >= 0) && !has_before(k, i)) {
                out[len++] = (struct wanted){ .id = id_of(place), .value = v };
            }
        }
    }
    qsort(out, len, sizeof(*out), compare_wanted);
    return len;
}

static void expect_order(struct fixture *f, const char *key, const struct shard_order *q, bool even)
{
    static struct wanted all[POINTS * VALUES_MAX];
    static struct shard_record records[POINTS * VALUES_MAX];
    static struct order_value values[POINTS * VALUES_MAX];
    struct errbuf why = { 0 };
    struct arena arena;
    size_t n = 0;
    const size_t len = expected(f, key, q, even, all);
    arena_init(&arena, 16u << 20);
    if (shard_order(f->rig.shard, q, &arena, records, values, &n, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    assert_int_equal(n, len < q->limit ? len : q->limit);
    for (size_t i = 0; i < n; i++) {
        const struct wanted *w = &all[q->descending ? len - 1 - i : i];
        assert_int_equal(order_value_compare(&values[i], &w->value), 0);
        assert_int_equal(values[i].is_integer, w->value.is_integer);
        assert_int_equal(point_id_compare(&records[i].id, &w->id), 0);
        assert_true(records[i].found && records[i].version > 0);
        assert_int_equal(records[i].payload.len > 0, q->what.with_payload);
    }
    arena_release(&arena);
}

/* Clients send 3 for 3.0, and the other way round. */
static struct order_value in_other_form(struct order_value v)
{
    if (v.is_integer) {
        return order_value_real((double)v.of.integer);
    }
    const int64_t whole = (int64_t)v.of.real;
    return (double)whole == v.of.real ? order_value_integer(whole) : v;
}

static void expect_orders(struct fixture *f)
{
    static const char *const filters[] = {
        "",
        "{\"must\":[{\"key\":\"even\",\"match\":{\"value\":true}}]}",    /* by its index */
        "{\"must_not\":[{\"key\":\"odd\",\"match\":{\"value\":true}}]}", /* by the payloads */
        ("{\"must\":[{\"key\":\"even\",\"match\":{\"value\":true}},"
         "{\"key\":\"odd\",\"match\":{\"value\":false}}]}"),
    };
    static const char *const keys[][2] = { { "n", "n" }, { "w", "w.w" }, { "when", "\"when\"" } };
    for (uint32_t i = 0; i < 60; i++) {
        const char *const *key = keys[i % 3];
        const struct order_value start = value_of(key[0], (int64_t)below(f, 120) - 60);
        const struct shard_order q = {
            .key = slice_from_str(key[1]),
            .descending = below(f, 2) == 0,
            .has_start = below(f, 2) == 0,
            .start = below(f, 2) == 0 ? start : in_other_form(start),
            .limit = 1 + below(f, i % 2 == 0 ? 20 : POINTS * VALUES_MAX - 1),
            .filter = test_filter(filters[i % 4]),
            .what = { .with_payload = i % 5 == 0 },
            .deadline_ns = rig_deadline(),
        };
        expect_order(f, key[0], &q, i % 4 != 0);
    }
}

/* --- orders ----------------------------------------------------------------------------------- */

static void test_orders_are_those_of_the_values(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->rig;
    for (uint32_t place = 0; place < POINTS; place += 2) {
        put_point(f, place);
    }
    create(r, "n", "\"integer\"");
    create(r, "w.w", "\"float\"");
    create(r, "when", "{\"type\":\"datetime\",\"is_principal\":true}");
    create(r, "even", "\"bool\"");
    expect_orders(f);
    rig_optimize(r);
    expect_orders(f);
    for (uint32_t i = 0; i < POINTS; i++) { /* some twice, in segments and beside them */
        put_point(f, below(f, POINTS));
    }
    for (uint32_t i = 0; i < POINTS / 5; i++) {
        const uint32_t place = below(f, POINTS);
        (void)rig_delete(r, id_of(place));
        f->points[place].alive = false;
    }
    expect_orders(f);
    rig_optimize(r);
    rig_reopen(r);
    expect_orders(f);
}

static void expect_integers(struct rig *r, const struct shard_order *q, const int64_t *ids,
                            const int64_t *integers, size_t len)
{
    struct shard_record records[16];
    struct order_value values[16];
    struct errbuf why = { 0 };
    struct arena arena;
    size_t n = 0;
    arena_init(&arena, 1u << 20);
    if (shard_order(r->shard, q, &arena, records, values, &n, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    assert_int_equal(n, len);
    for (size_t i = 0; i < len; i++) {
        assert_int_equal(records[i].id.value.num, ids[i]);
        assert_true(values[i].is_integer);
        assert_int_equal(values[i].of.integer, integers[i]);
    }
    arena_release(&arena);
}

static void test_integers_that_share_a_double_keep_their_order(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->rig;
    /* 2^53 + 1 and + 3 have no double of their own. */
    rig_upsert(r, point_id_num(1), 1, "{\"n\":9007199254740993}");
    rig_upsert(r, point_id_num(2), 2, "{\"n\":[9007199254740992,[1],\"x\",9007199254740992]}");
    rig_upsert(r, point_id_num(3), 3, "{\"n\":[9007199254740991,9007199254740996]}");
    rig_upsert(r, point_id_num(4), 4, "{\"n\":-9223372036854775808}");
    rig_upsert(r, point_id_num(5), 5, "{\"n\":[9007199254740993,9007199254740992]}");
    create(r, "n", "\"integer\"");
    struct shard_order q = { .key = SLICE_LIT("n"), .limit = 16 };
    expect_integers(r, &q, (const int64_t[]){ 4, 3, 2, 5, 1, 5, 3 },
                    (const int64_t[]){ INT64_MIN, 9007199254740991, 9007199254740992,
                                       9007199254740992, 9007199254740993, 9007199254740993,
                                       9007199254740996 },
                    7);
    q = (struct shard_order){ .key = SLICE_LIT("n"),
                              .limit = 2,
                              .has_start = true,
                              .start = order_value_integer(9007199254740993) };
    expect_integers(r, &q, (const int64_t[]){ 1, 5 },
                    (const int64_t[]){ 9007199254740993, 9007199254740993 }, 2);
    q.descending = true;
    q.start = order_value_integer(9007199254740992);
    expect_integers(r, &q, (const int64_t[]){ 5, 2 },
                    (const int64_t[]){ 9007199254740992, 9007199254740992 }, 2);
}

#define TIES 6000u

static void test_ties_go_by_id_and_time_is_bounded(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->rig;
    struct shard_record records[3];
    struct order_value values[3];
    struct errbuf why = { 0 };
    struct arena arena;
    size_t n = 0;
    const struct slice payload = SLICE_LIT("{\"n\":7}");
    for (uint32_t first = TIES; first > 0; first -= 1000) {
        rig_upsert_many(r, first - 1000, 1000);
    }
    const struct op op = rig_filter_op(OP_SET_PAYLOAD, "{}", &payload);
    assert_int_equal(rig_do(r, &op), TIES);
    create(r, "n", "\"integer\"");
    struct shard_order q = { .key = SLICE_LIT("n"), .limit = 3 };
    expect_integers(r, &q, (const int64_t[]){ 0, 1, 2 }, (const int64_t[]){ 7, 7, 7 }, 3);
    q.descending = true;
    expect_integers(r, &q, (const int64_t[]){ TIES - 1, TIES - 2, TIES - 3 },
                    (const int64_t[]){ 7, 7, 7 }, 3);
    arena_init(&arena, 1u << 20);
    q.deadline_ns = 1;
    assert_int_equal(shard_order(r->shard, &q, &arena, records, values, &n, &why), SHOAL_ETIMEOUT);
    assert_int_equal(n, 0);
    arena_release(&arena);
}

/* --- refusals --------------------------------------------------------------------------------- */

static void expect_refused(struct rig *r, const char *key, const char *filter, enum shoal_err rc,
                           const char *text)
{
    struct shard_record record;
    struct order_value value;
    struct errbuf why = { 0 };
    struct arena arena;
    size_t n = 1;
    const struct shard_order q = { .key = slice_from_str(key),
                                   .limit = 1,
                                   .filter = test_filter(filter) };
    arena_init(&arena, 1u << 20);
    assert_int_equal(shard_order(r->shard, &q, &arena, &record, &value, &n, &why), rc);
    assert_int_equal(n, 0);
    if (strstr(why.text, text) == NULL) {
        fail_msg("\"%s\" does not say \"%s\"", why.text, text);
    }
    arena_release(&arena);
}

static void test_keys_without_a_range_index_are_refused(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->rig;
    rig_upsert(r, point_id_num(1), 1, "{\"n\":1,\"colour\":\"red\"}");
    create(r, "colour", "\"keyword\"");
    create(r, "n", "{\"type\":\"integer\",\"range\":false}");
    expect_refused(r, "m", "", SHOAL_EINVAL, "No range index for `order_by` key: `m`");
    expect_refused(r, "n", "", SHOAL_EINVAL, "No range index for `order_by` key: `n`");
    expect_refused(r, "colour", "", SHOAL_EINVAL, "No range index");
    expect_refused(r, "n.", "", SHOAL_EPARSE, "order_by: key");
}

/* That nothing is left of it, the teardown sees. */
static void test_each_failed_allocation_is_told(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->rig;
    struct shard_record records[8];
    struct order_value values[8];
    struct errbuf why = { 0 };
    for (uint32_t place = 0; place < 40; place++) {
        put_point(f, place);
    }
    rig_upsert(r, point_id_num(5000), 1, "{\"odd\":false,\"n\":9007199254740993}");
    create(r, "n", "\"integer\"");
    rig_optimize(r);
    const struct shard_order q = {
        .key = SLICE_LIT("n"),
        .limit = 8,
        .descending = true,
        .filter = test_filter("{\"must\":[{\"key\":\"odd\",\"match\":{\"value\":false}}]}"),
        .what = { .with_payload = true, .spaces = 1 },
    };
    enum shoal_err rc = SHOAL_ENOMEM;
    for (long nth = 0; rc == SHOAL_ENOMEM; nth++) {
        struct arena arena;
        size_t n = 0;
        arena_init(&arena, 1u << 20);
        test_heap_fail_at(nth);
        rc = shard_order(r->shard, &q, &arena, records, values, &n, &why);
        (void)test_heap_fail_never();
        arena_release(&arena);
        assert_int_equal(n > 0, rc == SHOAL_OK);
    }
    assert_int_equal(rc, SHOAL_OK);
    assert_int_equal(rig_info(r).status, SHARD_GREEN);
}

int main(void)
{
    test_heap_install();
    seed = test_seed();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_orders_are_those_of_the_values, setup, teardown),
        cmocka_unit_test_setup_teardown(test_integers_that_share_a_double_keep_their_order, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_ties_go_by_id_and_time_is_bounded, setup, teardown),
        cmocka_unit_test_setup_teardown(test_keys_without_a_range_index_are_refused, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_each_failed_allocation_is_told, setup, teardown),
    };
    return cmocka_run_group_tests_name("shard order", tests, NULL, NULL);
}
