/* Values of a field with their numbers of points, beside a plain model: every type, long texts,
 * filters, pages of every size, rows that are growing, sealed and dead; and what is refused. */
#include "tests/shard/test_shard_rig.h"

#include "base/point/scalar.h"

#define POINTS 240u
#define KINDS 9u /* values of the texts */
#define VALUES_MAX 64u
#define TEXT_MAX 1200

struct known {
    bool alive, even;
    uint32_t texts; /* a bit each */
    int32_t n;
};

struct fixture {
    struct rig rig;
    struct rand_seeded rand;
    struct known points[POINTS];
    char texts[KINDS][TEXT_MAX]; /* ascending by their places; as JSON and as bytes alike */
};

static uint64_t seed;

static void fill_texts(struct fixture *f)
{
    static const char *const some[] = { "", "a", "ab", "b", "\xc3\xa9t\xc3\xa9" };
    for (uint32_t i = 0; i < 5; i++) {
        snprintf(f->texts[i], TEXT_MAX, "%s", some[i]);
    }
    memset(f->texts[5], 'x', 128); /* the longest that is not cut */
    memset(f->texts[6], 'x', 129);
    memset(f->texts[7], 'y', 1000);
    memset(f->texts[8], 'y', 1001);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    rig_init(&f->rig);
    rig_open(&f->rig);
    rand_seeded_init(&f->rand, seed);
    fill_texts(f);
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
    char text[256];
    snprintf(text, sizeof(text), "{\"field_name\":\"%s\",\"field_schema\":%s}", name, schema);
    const struct slice payload = slice_from_str(text);
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &payload };
    assert_int_equal(rig_do(r, &op), 0);
}

static void put_point(struct fixture *f, uint32_t i)
{
    static char payload[KINDS * TEXT_MAX + 200];
    struct known *k = &f->points[i];
    size_t len = 0;
    *k = (struct known){ .alive = true, .even = below(f, 2) == 0, .n = (int32_t)below(f, 7) - 3 };
    len += (size_t)snprintf(payload, sizeof(payload), "{\"even\":%s,\"n\":[%d,1.5,%d],\"t\":[null",
                            k->even ? "true" : "false", k->n, k->n);
    for (uint32_t t = 0; t < KINDS; t++) {
        if (below(f, 4) == 0) {
            k->texts |= 1u << t;
            len += (size_t)snprintf(payload + len, sizeof(payload) - len, ",\"%s\"", f->texts[t]);
        }
    }
    snprintf(payload + len, sizeof(payload) - len, "]}");
    rig_upsert(&f->rig, point_id_num(i), i, payload);
}

/* --- looks ------------------------------------------------------------------------------------ */

struct found {
    struct arena arena;
    struct shard_facet_value values[VALUES_MAX];
    size_t len;
};

/* All pages of this size. */
static void facet(struct rig *r, const char *key, const char *filter, uint32_t page,
                  struct found *out)
{
    struct errbuf why = { 0 };
    bool more = true;
    out->len = 0;
    arena_init(&out->arena, 8u << 20);
    while (more) {
        size_t n = 0;
        const struct shard_facet q = {
            .key = slice_from_str(key),
            .after = out->len > 0 ? out->values[out->len - 1].place : slice_make(NULL, 0),
            .limit = page,
            .filter = test_filter(filter),
            .deadline_ns = rig_deadline(),
        };
        assert_true(out->len + page <= VALUES_MAX);
        if (shard_facet(r->shard, &q, &out->arena, out->values + out->len, &n, &more, &why) !=
            SHOAL_OK) {
            fail_msg("%s", why.text);
        }
        assert_true(n <= page && (!more || n > 0));
        out->len += n;
    }
}

static uint64_t count_of(const struct found *found, const struct scalar *v)
{
    uint64_t n = 0;
    for (size_t i = 0; i < found->len; i++) {
        if (scalar_compare(&found->values[i].value, v) == 0) {
            assert_int_equal(n, 0); /* once */
            n = found->values[i].count;
            assert_true(n > 0);
        }
    }
    return n;
}

static void expect_counts(struct fixture *f, const char *filter, bool even, uint32_t page)
{
    struct found found;
    size_t kinds = 0;
    facet(&f->rig, "t", filter, page, &found);
    for (uint32_t t = 0; t < KINDS; t++) {
        const struct scalar v = { .kind = SCALAR_TEXT, .text = slice_from_str(f->texts[t]) };
        uint64_t wanted = 0;
        for (uint32_t i = 0; i < POINTS; i++) {
            const struct known *k = &f->points[i];
            wanted += k->alive && (!even || k->even) && (k->texts >> t & 1) != 0;
        }
        assert_int_equal(count_of(&found, &v), wanted);
        kinds += wanted > 0;
    }
    assert_int_equal(found.len, kinds);
    arena_release(&found.arena);
    facet(&f->rig, "n", filter, page, &found);
    for (int32_t n = -3; n <= 3; n++) {
        const struct scalar v = { .kind = SCALAR_INTEGER,
                                  .negative = n < 0,
                                  .bits = (uint64_t)(int64_t)n };
        uint64_t wanted = 0;
        for (uint32_t i = 0; i < POINTS; i++) {
            wanted += f->points[i].alive && (!even || f->points[i].even) && f->points[i].n == n;
        }
        assert_int_equal(count_of(&found, &v), wanted);
    }
    for (size_t i = 1; i < found.len; i++) { /* integers lie in their order */
        assert_true(scalar_compare(&found.values[i - 1].value, &found.values[i].value) < 0);
    }
    arena_release(&found.arena);
}

static void expect_all(struct fixture *f)
{
    static const uint32_t pages[] = { 1, 2, 7, 16 };
    for (size_t i = 0; i < 4; i++) {
        expect_counts(f, "", false, pages[i]);
        expect_counts(f, "{\"must\":[{\"key\":\"even\",\"match\":{\"value\":true}}]}", true,
                      pages[i]);
        expect_counts(f, "{\"must_not\":[{\"key\":\"even\",\"match\":{\"value\":false}}]}", true,
                      pages[i]);
    }
}

/* --- tests ------------------------------------------------------------------------------------ */

static void test_counts_are_those_of_the_points(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->rig;
    for (uint32_t i = 0; i < POINTS; i += 2) {
        put_point(f, i);
    }
    create(r, "t", "\"keyword\"");
    create(r, "n", "\"integer\"");
    expect_all(f); /* the filter without an index */
    rig_optimize(r);
    expect_all(f);
    create(r, "even", "\"bool\"");
    for (uint32_t i = 0; i < POINTS; i++) {
        put_point(f, below(f, POINTS));
    }
    for (uint32_t i = 0; i < POINTS / 5; i++) {
        const uint32_t at = below(f, POINTS);
        (void)rig_delete(r, point_id_num(at));
        f->points[at].alive = false;
    }
    expect_all(f);
    rig_optimize(r);
    rig_reopen(r);
    expect_all(f);
}

static void test_values_of_every_type(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->rig;
    struct found found;
    rig_upsert(r, point_id_num(1), 1,
               "{\"b\":true,\"u\":\"550e8400-e29b-41d4-a716-446655440000\","
               "\"n\":18446744073709551615,\"k\":\"a\\u0000b\"}");
    rig_upsert(r, point_id_num(2), 2, "{\"b\":[true,false],\"u\":\"none\",\"n\":-1,\"k\":7}");
    rig_upsert(r, point_id_num(3), 3, "{\"u\":\"550E8400E29B41D4A716446655440000\"}");
    create(r, "b", "\"bool\"");
    create(r, "u", "\"uuid\"");
    create(r, "n", "\"integer\"");
    create(r, "k", "\"keyword\"");
    facet(r, "b", "", 5, &found);
    const struct scalar yes = { .kind = SCALAR_BOOL, .bits = 1 };
    const struct scalar no = { .kind = SCALAR_BOOL };
    assert_int_equal(count_of(&found, &yes), 2);
    assert_int_equal(count_of(&found, &no), 1);
    arena_release(&found.arena);
    facet(r, "u", "", 5, &found);
    const struct scalar uuid = { .kind = SCALAR_TEXT,
                                 .text = SLICE_LIT("550e8400-e29b-41d4-a716-446655440000") };
    const struct scalar other = { .kind = SCALAR_TEXT, .text = SLICE_LIT("none") };
    assert_int_equal(count_of(&found, &uuid), 2);
    assert_int_equal(count_of(&found, &other), 1);
    arena_release(&found.arena);
    facet(r, "n", "", 5, &found);
    assert_int_equal(found.len, 2);
    assert_true(found.values[0].value.negative);
    assert_int_equal(found.values[1].value.bits, UINT64_MAX);
    arena_release(&found.arena);
    facet(r, "\"k\"", "", 5, &found);
    assert_int_equal(found.len, 1);
    assert_true(slice_equal(found.values[0].value.text, SLICE_LIT("a\0b")));
    arena_release(&found.arena);
}

static enum shoal_err try_facet(struct rig *r, const char *key, const struct filter *filter,
                                size_t *n, struct errbuf *why)
{
    struct shard_facet_value values[4];
    struct arena arena;
    bool more = true;
    const struct shard_facet q = { .key = slice_from_str(key), .limit = 4, .filter = filter };
    arena_init(&arena, 1u << 20);
    *n = 1;
    enum shoal_err rc = shard_facet(r->shard, &q, &arena, values, n, &more, why);
    assert_false(more);
    arena_release(&arena);
    return rc;
}

static void expect_refused(struct rig *r, const char *key, const char *filter, enum shoal_err rc,
                           const char *text)
{
    struct errbuf why = { 0 };
    size_t n = 1;
    assert_int_equal(try_facet(r, key, test_filter(filter), &n, &why), rc);
    assert_int_equal(n, 0);
    if (strstr(why.text, text) == NULL) {
        fail_msg("\"%s\" does not say \"%s\"", why.text, text);
    }
}

static void test_keys_without_an_index_of_values_are_refused(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->rig;
    create(r, "n", "{\"type\":\"integer\",\"lookup\":false}");
    create(r, "w", "\"float\"");
    create(r, "k", "\"keyword\"");
    expect_refused(r, "n", "", SHOAL_EINVAL, "No appropriate index for faceting: `n`");
    expect_refused(r, "w", "", SHOAL_EINVAL, "No appropriate index for faceting");
    expect_refused(r, "m", "", SHOAL_EINVAL, "No appropriate index for faceting");
    expect_refused(r, "k[", "", SHOAL_EPARSE, "key");
}

/* That nothing is left of it, the teardown sees. */
static void test_each_failed_allocation_is_told(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->rig;
    struct errbuf why = { 0 };
    rig_upsert(r, point_id_num(1), 1, "{\"k\":\"a\",\"odd\":1}");
    char payload[400];
    snprintf(payload, sizeof(payload), "{\"k\":[\"b\",\"%0300d\"],\"odd\":1}", 7);
    rig_upsert(r, point_id_num(2), 2, payload);
    create(r, "k", "\"keyword\"");
    enum shoal_err rc = SHOAL_ENOMEM;
    size_t n = 0;
    const struct filter *odd = test_filter(
        "{\"must\":[{\"key\":\"odd\",\"match\":{\"value\":1}}]}");
    for (long nth = 0; rc == SHOAL_ENOMEM; nth++) {
        test_heap_fail_at(nth);
        rc = try_facet(r, "k", odd, &n, &why);
        (void)test_heap_fail_never();
    }
    assert_int_equal(rc, SHOAL_OK);
    assert_int_equal(n, 3);
    assert_int_equal(rig_info(r).status, SHARD_GREEN);
}

int main(void)
{
    test_heap_install();
    seed = test_seed();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_counts_are_those_of_the_points, setup, teardown),
        cmocka_unit_test_setup_teardown(test_values_of_every_type, setup, teardown),
        cmocka_unit_test_setup_teardown(test_keys_without_an_index_of_values_are_refused, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_each_failed_allocation_is_told, setup, teardown),
    };
    return cmocka_run_group_tests_name("shard facet", tests, NULL, NULL);
}
