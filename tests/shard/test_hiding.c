/* Hidden points: every kind of read leaves them out, whether their rows are growing or sealed. */
#include "tests/shard/test_shard_rig.h"

#include "base/point/hidden_members.h"
#include "shard/shard_expiry.h"

#define SECOND_NS UINT64_C(1000000000)
#define AT_100 "\"" EXPIRES_MEMBER "\":\"1970-01-01T00:01:40Z\""
#define AT_200 "\"" EXPIRES_MEMBER "\":\"1970-01-01T01:03:20+01:00\""
#define DRAFT 9
#define POINTS_MAX 10

static _Atomic uint64_t now_s;
static struct clock wall;

static uint64_t wall_ns(void *arg)
{
    (void)arg;
    return atomic_load(&now_s) * SECOND_NS;
}

static void make_index(struct rig *r, const char *definition)
{
    const struct slice text = slice_from_str(definition);
    (void)rig_do(r, &(struct op){ .kind = OP_CREATE_INDEX, .payloads = &text });
}

static int setup(void **state)
{
    struct rig *r = calloc(1, sizeof(*r));
    assert_non_null(r);
    rig_init(r);
    wall = *clock_real();
    wall.wall_ns = wall_ns;
    atomic_store(&now_s, 50);
    r->config.clock = &wall;
    rig_open(r);
    make_index(r, "{\"field_name\":\"n\",\"field_schema\":\"integer\"}");
    make_index(r, "{\"field_name\":\"t\",\"field_schema\":{\"type\":\"text\",\"scoring\":true}}");
    *state = r;
    return 0;
}

static void put(struct rig *r, unsigned n, const char *members)
{
    char payload[256];
    (void)snprintf(payload, sizeof(payload), "{\"n\":%u,\"plain\":1,\"t\":\"word\"%s%s}", n,
                   members[0] != '\0' ? "," : "", members);
    (void)rig_upsert(r, point_id_num(n), n, payload);
}

static struct shard_answer ask(struct rig *r, struct arena *arena, struct shard_request q)
{
    struct shard_answer a;
    q.deadline_ns = rig_deadline();
    if (shard_answer(r->shard, &q, arena, &a) != SHOAL_OK) {
        fail_msg("%s", a.why.text);
    }
    return a;
}

/* A bit for each point of an answer. */
static unsigned found(struct rig *r, struct arena *arena, struct shard_request q)
{
    const struct shard_answer a = ask(r, arena, q);
    unsigned bits = 0;
    for (size_t i = 0; i < a.len; i++) {
        bits |= 1U << (a.facets != NULL ? a.facets[i].value.bits
                       : a.hits != NULL ? a.hits[i].id.value.num
                                        : a.records[i].id.value.num);
    }
    return bits;
}

static void expect_by(struct rig *r, const char *json, unsigned bits)
{
    static const float origin[RIG_DIM];
    static const float weight = 1;
    const struct filter *f = json != NULL ? test_filter(json) : NULL;
    const uint64_t len = (uint64_t)__builtin_popcount(bits);
    struct point_id ids[POINTS_MAX];
    struct arena arena;
    arena_init(&arena, 64U << 20);
    for (unsigned i = 0; i < POINTS_MAX; i++) {
        ids[i] = point_id_num(i);
    }
    const struct shard_answer words = ask(
        r, &arena,
        (struct shard_request){
            .kind = SHARD_WORDS,
            .words = { .key = SLICE_LIT("t"), .text = SLICE_LIT("word"), .filter = f } });
    assert_int_equal(words.words.texts, len);
    assert_int_equal(words.words.counts[0], len);
    const struct shard_text text = { SLICE_LIT("t"), words.words.codes, &weight, 1, 1, 0, 1 };
    const struct shard_request lists[] = {
        { .kind = SHARD_SEARCH, .search = { .vector = origin, .k = POINTS_MAX, .filter = f } },
        { .kind = SHARD_SEARCH, .search = { .text = text, .k = POINTS_MAX, .filter = f } },
        { .kind = SHARD_SEARCH,
          .search = { .vector = origin, .k = POINTS_MAX, .ids = ids, .ids_len = POINTS_MAX } },
        { .kind = SHARD_SEARCH,
          .search = { .text = text, .k = POINTS_MAX, .ids = ids, .ids_len = POINTS_MAX } },
        { .kind = SHARD_FETCH, .what.filter = f, .fetch = { ids, POINTS_MAX, NULL } },
        { .kind = SHARD_SCROLL, .scroll = { .limit = POINTS_MAX, .filter = f } },
        { .kind = SHARD_ORDER,
          .order = { .key = SLICE_LIT("n"), .limit = POINTS_MAX, .filter = f } },
        { .kind = SHARD_FACET,
          .facet = { .key = SLICE_LIT("n"), .limit = POINTS_MAX, .filter = f } },
    };
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
        assert_int_equal(found(r, &arena, lists[i]), bits);
    }
    struct shard_request count = { .kind = SHARD_COUNT, .count.filter = f };
    assert_int_equal(ask(r, &arena, count).count, len);
    count.count.may_estimate = true;
    assert_int_equal(ask(r, &arena, count).count, len);
    count.sees_hidden = true;
    assert_int_equal(ask(r, &arena, count).count, rig_count(r, "{}"));
    assert_int_equal(ask(r, &arena, (struct shard_request){ .kind = SHARD_INFO }).info.points, len);
    arena_release(&arena);
}

/* Without a filter, and by filters that all points match: with an index, without, and by id. */
static void expect(struct rig *r, unsigned bits)
{
    expect_by(r, NULL, bits);
    expect_by(r, "{\"must\":[{\"key\":\"n\",\"range\":{\"gte\":0}}]}", bits);
    expect_by(r, "{\"must\":[{\"key\":\"plain\",\"match\":{\"value\":1}}]}", bits);
    expect_by(r, "{\"must_not\":[{\"has_id\":[77]}]}", bits);
}

static void test_a_point_vanishes_when_its_time_comes(void **state)
{
    struct rig *r = *state;
    put(r, 0, "");
    put(r, 1, AT_100);
    put(r, 2, AT_200);
    rig_optimize(r);
    put(r, 3, "\"_expires_\\u0061t\":\"1970-01-01T00:01:40Z\"");
    put(r, 4, "\"" EXPIRES_MEMBER "\":\"soon\",\"inner\":{" AT_100 "}");
    expect(r, 0x1f);
    atomic_store(&now_s, 100);
    expect(r, 0x15);
    rig_reopen(r);
    expect(r, 0x15);
    atomic_store(&now_s, 200);
    expect(r, 0x11);
    put(r, 1, "");
    expect(r, 0x13);
    rig_verify(r);
}

static void test_a_draft_hides_itself_and_its_revisions(void **state)
{
    struct rig *r = *state;
    put(r, 0, "\"" REVISION_MEMBER "\":\"old\"");
    put(r, 1, "\"" REVISION_MEMBER "\":\"kept\"");
    expect(r, 0x3);
    put(r, DRAFT, "\"" HIDES_MEMBER "\":[\"new\"]," AT_100);
    put(r, 2, "\"" REVISION_MEMBER "\":\"new\"");
    rig_optimize(r);
    put(r, 3, "\"" REVISION_MEMBER "\":\"new\"");
    expect(r, 0x3);
    atomic_store(&now_s, 100);
    expect(r, 0x3);
    put(r, DRAFT, "\"" HIDES_MEMBER "\":[\"old\",\"none\"]");
    expect(r, 0xe);

    /* What removes the postings of an index leaves the marks. */
    const struct slice name = SLICE_LIT("{\"field_name\":\"gone\"}");
    make_index(r, "{\"field_name\":\"gone\",\"field_schema\":\"keyword\"}");
    (void)rig_do(r, &(struct op){ .kind = OP_DELETE_INDEX, .payloads = &name });
    rig_optimize(r);
    rig_reopen(r);
    expect(r, 0xe);
    (void)rig_delete(r, point_id_num(DRAFT));
    expect(r, 0xf);
    rig_verify(r);
}

static void expire(struct rig *r, int64_t until_s)
{
    struct errbuf why = { 0 };
    if (shard_expire(r->shard, until_s * 1000000, rig_deadline(), &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
}

static void test_what_has_expired_is_deleted_and_uncovers_nothing(void **state)
{
    struct rig *r = *state;
    assert_int_equal(shard_first_expiry(r->shard), EXPIRY_NEVER);
    assert_int_equal(shard_expiry_bound(r->shard), EXPIRY_NEVER);
    put(r, 0, "\"" REVISION_MEMBER "\":\"kept\"");
    put(r, 1, AT_100 ",\"" HIDES_MEMBER "\":\"no list\"");
    put(r, 2, AT_200);
    put(r, DRAFT, "\"" HIDES_MEMBER "\":[\"lost\"]," AT_100);
    put(r, 3, "\"" REVISION_MEMBER "\":\"lost\"");
    assert_int_equal(shard_first_expiry(r->shard), 100000000);
    assert_true(shard_expiry_bound(r->shard) <= 100000000);
    atomic_store(&now_s, 300);
    expire(r, 99);
    assert_int_equal(rig_count(r, "{}"), 5);
    expire(r, 100);
    assert_int_equal(rig_count(r, "{}"), 2);
    expect(r, 0x1);
    expire(r, 200);
    assert_int_equal(rig_count(r, "{}"), 1);
    assert_int_equal(shard_first_expiry(r->shard), EXPIRY_NEVER);
    rig_verify(r);
}

static void test_a_write_takes_an_expired_point_for_absent(void **state)
{
    struct rig *r = *state;
    struct errbuf why;
    const struct point_id ids[] = { point_id_num(0), point_id_num(1) };
    const struct slice revival = SLICE_LIT("{\"" EXPIRES_MEMBER "\":null,\"seen\":true}");
    const char *seen = "{\"must\":[{\"key\":\"seen\",\"match\":{\"value\":true}}]}";
    put(r, 0, "");
    put(r, 1, AT_100);
    put(r, DRAFT, "\"" HIDES_MEMBER "\":[\"new\"]");
    atomic_store(&now_s, 100);
    struct op op = rig_ids_op(OP_SET_PAYLOAD, ids, 2, &revival);
    assert_int_equal(rig_refused(r, &op, &why), SHOAL_ENOTFOUND);
    assert_int_equal(rig_count(r, seen), 1);
    op = rig_filter_op(OP_SET_PAYLOAD, "{}", &revival);
    assert_int_equal(rig_do(r, &op), 1);
    expect(r, 0x1);

    const float v[RIG_DIM] = { 0 };
    const struct vectors vectors = vectors_single(v);
    const struct slice payload = SLICE_LIT("{\"n\":1,\"plain\":1,\"t\":\"word\"}");
    op = rig_ids_op(OP_UPSERT, &ids[1], 1, &payload);
    op.of[0].dim = RIG_DIM;
    op.vectors = &vectors;
    op.mode = OP_MODE_UPDATE;
    assert_int_equal(rig_do(r, &op), 0);
    op.mode = OP_MODE_INSERT;
    assert_int_equal(rig_do(r, &op), 1);
    expect(r, 0x3);
    op = rig_filter_op(OP_DELETE, "{}", NULL);
    assert_int_equal(rig_do(r, &op), 2);
    assert_int_equal(rig_count(r, "{}"), 1);
}

static void test_a_guarded_filter_finds_a_revision_without_reading_other_points(void **state)
{
    struct rig *r = *state;
    struct arena arena;
    struct buf bytes = buf_make(RLOG_ENTRY_MAX);
    const struct shard_guard none = { point_id_num(77), 0 };
    const struct op op = rig_filter_op(
        OP_DELETE, "{\"must\":[{\"key\":\"" REVISION_MEMBER "\",\"match\":{\"any\":[\"a\"]}}]}",
        NULL);
    rig_upsert_many(r, 1000, 1000);
    put(r, DRAFT, "\"" HIDES_MEMBER "\":[\"a\"]");
    put(r, 1, "\"" REVISION_MEMBER "\":\"a\"");
    put(r, 2, "\"" REVISION_MEMBER "\":\"b\"");
    assert_int_equal(op_encode(&bytes, &op), SHOAL_OK);
    arena_init(&arena, 1U << 20);
    const struct shard_answer a = ask(r, &arena,
                                      (struct shard_request){ .kind = SHARD_WRITE,
                                                              .write = { .op = buf_slice(&bytes),
                                                                         .until = SHARD_VISIBLE,
                                                                         .guards = &none,
                                                                         .guards_len = 1 } });
    assert_int_equal(a.written.changed, 1);
    assert_true(a.work < 10000);
    rig_expect_none(r, point_id_num(1));
    arena_release(&arena);
    buf_release(&bytes);
}

#define WITH(test) cmocka_unit_test_setup_teardown(test, setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH(test_a_point_vanishes_when_its_time_comes),
        WITH(test_a_draft_hides_itself_and_its_revisions),
        WITH(test_what_has_expired_is_deleted_and_uncovers_nothing),
        WITH(test_a_write_takes_an_expired_point_for_absent),
        WITH(test_a_guarded_filter_finds_a_revision_without_reading_other_points),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
