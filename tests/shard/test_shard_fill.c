/* A new payload index is filled beside the writes, and means the same at every moment. */
#include "tests/shard/test_shard_rig.h"

#include "shard/shard_fill.h"
#include "shard/shard_private.h"
#include "shard/snapshot.h"

#define POINTS 400U
#define PIECE 8U

/* With these indexes accents and hyphens do not matter; without them they do. */
static const char *const definitions[] = {
    "{\"field_name\":\"t\",\"field_schema\":{\"type\":\"text\",\"ascii_folding\":true}}",
    "{\"field_name\":\"u\",\"field_schema\":\"uuid\"}",
    "{\"field_name\":\"n\",\"field_schema\":\"integer\"}",
};
#define FIELDS (sizeof(definitions) / sizeof(definitions[0]))
static const char *const filters[FIELDS] = {
    "{\"must\":{\"key\":\"t\",\"match\":{\"text\":\"word1\"}}}",
    "{\"must\":{\"key\":\"u\",\"match\":{\"value\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA1\"}}}",
    "{\"must\":{\"key\":\"n\",\"range\":{\"gt\":0,\"lt\":2}}}",
};

struct fixture {
    struct rig rig;
    unsigned values[POINTS]; /* 0: the point is not there */
    struct rand_seeded rand;
};

static void put(struct fixture *f, uint64_t id, unsigned value, bool keeps_row)
{
    char text[128];
    const struct point_id point = point_id_num(id);
    (void)snprintf(text, sizeof(text),
                   "{\"t\":\"a wörd%u\",\"u\":\"aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaa%u\",\"n\":%u}",
                   value, value, value);
    const struct slice payload = slice_from_str(text);
    const struct op overwrite = rig_ids_op(OP_OVERWRITE_PAYLOAD, &point, 1, &payload);
    (void)(value == 0                        ? rig_delete(&f->rig, point)
           : keeps_row && f->values[id] != 0 ? rig_do(&f->rig, &overwrite)
                                             : rig_upsert(&f->rig, point, id, text));
    f->values[id] = value;
}

static void change_one(struct fixture *f)
{
    const struct rand_source *r = &f->rand.source;
    const uint64_t id = rand_below(r, POINTS);
    const unsigned value = (unsigned)rand_below(r, 4);
    put(f, id, value, rand_below(r, 2) == 0);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    rand_seeded_init(&f->rand, test_seed());
    rig_init(&f->rig);
    f->rig.config.fill_rows = PIECE;
    f->rig.config.options.seal_rows = 150;
    rig_open(&f->rig);
    for (uint64_t id = 0; id < POINTS; id++) {
        put(f, id, 1 + (unsigned)(id % 3), false);
    }
    *state = f;
    return 0;
}

static enum shoal_err create(struct fixture *f, size_t field, enum shard_until until)
{
    struct shard_written written;
    struct errbuf why;
    const struct slice payload = slice_from_str(definitions[field]);
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &payload };
    return rig_write(&f->rig, &op, until, &written, &why);
}

static bool is_filling(struct fixture *f)
{
    struct generation *g = shard__pin(f->rig.shard);
    const uint32_t filling = g->filling;
    generation_unref(g);
    return filling != 0;
}

/* The write behind them shows that they are applied. */
static void create_unfilled(struct fixture *f)
{
    job_stop(&f->rig.shard->filler);
    for (size_t i = 0; i < FIELDS; i++) {
        assert_int_equal(create(f, i, SHARD_DURABLE), SHOAL_OK);
    }
    change_one(f);
    assert_true(is_filling(f));
}

static void expect_counts(struct fixture *f)
{
    uint64_t ones = 0;
    for (size_t id = 0; id < POINTS; id++) {
        ones += f->values[id] == 1;
    }
    for (size_t i = 0; i < FIELDS; i++) {
        assert_int_equal(rig_count(&f->rig, filters[i]), ones);
    }
}

static void resume(struct fixture *f)
{
    assert_int_equal(shard_fill_start(f->rig.shard, NULL), SHOAL_OK);
}

static void test_writes_go_on_and_filters_obey_its_rules_before_it_is_filled(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(rig_count(&f->rig, filters[0]) + rig_count(&f->rig, filters[1]), 0);
    create_unfilled(f);
    for (int i = 0; i < 50; i++) {
        change_one(f);
        expect_counts(f);
    }
    assert_int_equal(rig_info(&f->rig).status, SHARD_YELLOW);
    rig_verify(&f->rig);
    const struct op removal = rig_filter_op(OP_DELETE, filters[0], NULL);
    const uint64_t ones = rig_count(&f->rig, filters[2]);
    assert_int_equal(rig_do(&f->rig, &removal), ones);
}

static void test_changes_beside_the_filling_and_restarts_leave_it_exact(void **state)
{
    struct fixture *f = *state;
    create_unfilled(f);
    rig_reopen(&f->rig);
    for (int i = 1; is_filling(f); i++) {
        change_one(f);
        expect_counts(f);
        if (i % 7 == 0) {
            rig_reopen(&f->rig);
            rig_verify(&f->rig);
        }
    }
    expect_counts(f);
    rig_verify(&f->rig);
}

static void test_a_write_that_waits_returns_with_a_filled_index(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < FIELDS; i++) {
        assert_int_equal(create(f, i, SHARD_VISIBLE), SHOAL_OK);
        assert_false(is_filling(f));
    }
    expect_counts(f);
    rig_verify(&f->rig);
}

static void test_an_order_waits_for_it_and_misses_no_point(void **state)
{
    struct fixture *f = *state;
    SCOPED(arena_release) struct arena arena = arena_make(16U << 20);
    struct shard_answer answer;
    struct shard_request q = { .kind = SHARD_ORDER,
                               .order = { .key = SLICE_LIT("n"), .limit = POINTS } };
    create_unfilled(f);
    assert_int_equal(shard_answer(f->rig.shard, &q, &arena, &answer), SHOAL_ECANCELED);
    assert_string_equal(answer.why.text, "a payload index is still being filled");
    resume(f);
    assert_int_equal(shard_answer(f->rig.shard, &q, &arena, &answer), SHOAL_OK);
    assert_int_equal(answer.len, rig_count(&f->rig, "{}"));
}

static void test_a_snapshot_has_it_filled(void **state)
{
    struct fixture *f = *state;
    struct shard_snapshot *snapshot = NULL;
    char scratch[DISK_PATH_MAX * 2];
    (void)snprintf(scratch, sizeof(scratch), "%s/scratch", f->rig.dir.path);
    create_unfilled(f);
    assert_int_equal(shard_snapshot_begin(f->rig.shard, scratch, NULL, NULL, &snapshot, NULL),
                     SHOAL_ECANCELED);
    resume(f);
    assert_int_equal(shard_snapshot_begin(f->rig.shard, scratch, NULL, NULL, &snapshot, NULL),
                     SHOAL_OK);
    assert_false(is_filling(f));
    shard_snapshot_end(snapshot);
}

static void test_one_that_is_deleted_unfilled_leaves_no_work(void **state)
{
    struct fixture *f = *state;
    create_unfilled(f);
    for (size_t i = 0; i < FIELDS; i++) {
        char text[32];
        (void)snprintf(text, sizeof(text), "{\"field_name\":\"%c\"}", "tun"[i]);
        const struct slice payload = slice_from_str(text);
        const struct op op = { .kind = OP_DELETE_INDEX, .payloads = &payload };
        assert_int_equal(rig_do(&f->rig, &op), 1);
    }
    assert_false(is_filling(f));
    rig_verify(&f->rig);
}

int main(void)
{
    test_heap_install();
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_writes_go_on_and_filters_obey_its_rules_before_it_is_filled),
        TEST(test_changes_beside_the_filling_and_restarts_leave_it_exact),
        TEST(test_a_write_that_waits_returns_with_a_filled_index),
        TEST(test_an_order_waits_for_it_and_misses_no_point),
        TEST(test_a_snapshot_has_it_filled),
        TEST(test_one_that_is_deleted_unfilled_leaves_no_work),
    };
    return cmocka_run_group_tests_name("shard fill", tests, NULL, NULL);
}
