/* Work in a shard: deadlines of costly filters, what reaches the log in their place
 * (shard/write_survey.c), edits that are refused, and guards. */
#include "tests/shard/test_shard_rig.h"

#include "shard/shard_copy.h"
#include "shard/shard_private.h"
#include "shard/write_survey.h"

#define PAST_NS 1
#define TEXT_BYTES (64u << 10)
#define LEN(a) (sizeof(a) / sizeof((a)[0]))

/* The text lives until the teardown. */
static const char *repeated(const char *before, const char *each, size_t times, const char *after)
{
    struct buf text;
    buf_init(&text, RLOG_ENTRY_MAX);
    (void)buf_append_str(&text, before);
    for (size_t i = 0; i < times; i++) {
        (void)buf_append_str(&text, each);
    }
    (void)buf_append_str(&text, after);
    const char *kept = arena_strndup(&test_filters, text.data, text.len);
    assert_int_equal(text.failed, SHOAL_OK);
    assert_non_null(kept);
    buf_release(&text);
    return kept;
}

/* Matches {"n": 1}, after many conditions that match nothing. */
static const char *heavy_filter(void)
{
    return repeated("{\"should\":[", "{\"key\":\"text\",\"match\":{\"substring\":\"q\"}},", 100,
                    "{\"key\":\"n\",\"match\":{\"value\":1}}]}");
}

static const char *long_payload(void)
{
    return repeated("{\"n\":1,\"text\":\"", "abc ", TEXT_BYTES / 4, "\"}");
}

static enum shoal_err answer(struct rig *r, struct shard_request q, struct shard_answer *out)
{
    return shard_answer(r->shard, &q, &test_filters, out);
}

static enum shoal_err write_by(struct rig *r, const struct op *op, uint64_t deadline_ns,
                               const struct shard_guard *guard, struct shard_answer *out)
{
    struct buf bytes;
    buf_init(&bytes, RLOG_ENTRY_MAX);
    assert_int_equal(op_encode(&bytes, op), SHOAL_OK);
    const struct shard_request q = { .kind = SHARD_WRITE,
                                     .deadline_ns = deadline_ns,
                                     .write = { .op = buf_slice(&bytes),
                                                .until = SHARD_VISIBLE,
                                                .guards = guard,
                                                .guards_len = guard != NULL } };
    const enum shoal_err rc = answer(r, q, out);
    buf_release(&bytes);
    return rc;
}

static uint64_t last_index(struct rig *r)
{
    struct rlog_status status;
    rlog_status(r->shard->rlog, &status);
    return status.last_index;
}

/* One point is enough: the clock is asked by work, not by points. */
static void test_each_kind_of_costly_filter_meets_the_deadline(void **state)
{
    struct rig *r = *state;
    struct shard_answer a;
    const char *text = repeated("{\"text\":\"", "abc ", TEXT_BYTES / 4, "\",\"list\":[");
    const char *list = repeated(text, "{\"at\":{\"lon\":1,\"lat\":1}},", 2000, "{}]}");
    const struct point_id id = point_id_num(1);
    const char *const filters[] = {
        heavy_filter(),
        repeated("{\"must\":[{\"key\":\"text\",\"match\":{\"text_any\":\"", "q ", 100, "\"}}]}"),
        repeated("{\"must\":[{\"key\":\"text\",\"match\":{\"phrase\":\"", "abc ", 99, "q\"}}]}"),
        repeated("{\"must\":[{\"nested\":{\"key\":\"list\",\"filter\":{\"should\":[",
                 "{\"is_null\":{\"key\":\"q\"}},", 100, "{\"is_null\":{\"key\":\"q\"}}]}}}]}"),
        repeated("{\"must\":[{\"key\":\"list[].at\",\"geo_polygon\":{\"exterior\":{\"points\":[",
                 "{\"lon\":5,\"lat\":5},{\"lon\":6,\"lat\":5},{\"lon\":6,\"lat\":6},", 100,
                 "{\"lon\":5,\"lat\":5}]}}}]}"),
    };
    const float vector[RIG_DIM] = { 1 };
    rig_upsert(r, id, 1, list);
    for (size_t i = 0; i < LEN(filters); i++) {
        const struct filter *f = test_filter(filters[i]);
        const struct shard_request reads[] = {
            { .kind = SHARD_COUNT, .count = { .filter = f } },
            { .kind = SHARD_SCROLL, .scroll = { .limit = 1, .filter = f } },
            { .kind = SHARD_FETCH, .fetch = { .ids = &id, .len = 1 }, .what = { .filter = f } },
            { .kind = SHARD_SEARCH, .search = { .vector = vector, .k = 1, .filter = f } },
        };
        for (size_t k = 0; k < LEN(reads); k++) {
            struct shard_request q = reads[k];
            q.deadline_ns = PAST_NS;
            assert_int_equal(answer(r, q, &a), SHOAL_ETIMEOUT);
            q.deadline_ns = rig_deadline();
            assert_int_equal(answer(r, q, &a), SHOAL_OK);
            assert_true(a.work > 1000000);
        }
    }
}

/* Of each kind an op with the filter, for the points 1 and 2 where it names points. */
static void list_ops(const char *filter, struct op ops[7])
{
    static const struct point_id ids[] = { { .kind = POINT_ID_NUM, .value.num = 1 },
                                           { .kind = POINT_ID_NUM, .value.num = 2 } };
    static const float vector[RIG_DIM] = { 9 };
    static const struct vectors vectors[] = { { .of = { vector } }, { .of = { vector } } };
    static const struct slice payloads[] = { { "{\"n\":1,\"m\":1}", 13 }, { "{\"m\":1}", 7 } };
    static const struct slice keys = { "[\"m\"]", 5 };
    const enum op_kind kinds[] = { OP_SET_PAYLOAD,    OP_DELETE_PAYLOAD,
                                   OP_UPDATE_VECTORS, OP_OVERWRITE_PAYLOAD,
                                   OP_DELETE_VECTORS, OP_UPSERT,
                                   OP_DELETE };
    for (size_t i = 0; i < LEN(kinds); i++) {
        ops[i] = rig_filter_op(kinds[i], filter, kinds[i] == OP_DELETE_PAYLOAD ? &keys : payloads);
        ops[i].spaces = kinds[i] == OP_DELETE_VECTORS;
        if (op_carries_vectors(kinds[i])) {
            ops[i].points = ids;
            ops[i].points_len = LEN(ids);
            ops[i].vectors = vectors;
            ops[i].of[0].dim = RIG_DIM;
        }
    }
}

static void test_a_write_that_is_too_slow_leaves_no_entry(void **state)
{
    struct rig *r = *state;
    struct shard_answer a;
    struct op ops[7];
    rig_upsert(r, point_id_num(1), 1, long_payload());
    const uint64_t before = last_index(r);
    list_ops(heavy_filter(), ops);
    for (size_t i = 0; i < LEN(ops); i++) {
        assert_int_equal(write_by(r, &ops[i], PAST_NS, NULL, &a), SHOAL_ETIMEOUT);
    }
    rig_upsert(r, point_id_num(2), 2, "");
    assert_int_equal(last_index(r), before + 1);
}

/* Runs while the state is locked, so the entry that it commits cannot be applied. */
static enum shoal_err write_behind_an_entry(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct rig *r = arg;
    struct shard_answer a;
    struct rlog_result result;
    struct buf entry;
    uint64_t index = 0;
    (void)txn;
    const struct op heavy = rig_filter_op(OP_DELETE, heavy_filter(), NULL);
    const struct op light = rig_filter_op(OP_DELETE, "{}", NULL);
    buf_init(&entry, RLOG_ENTRY_MAX);
    assert_int_equal(op_encode(&entry, &light), SHOAL_OK);
    const enum shoal_err rc = rlog_propose_wait(r->shard->rlog, buf_slice(&entry), RLOG_COMMITTED,
                                                rig_deadline(), &index, &result, why);
    buf_release(&entry);
    return rc == SHOAL_OK ? write_by(r, &heavy, PAST_NS, NULL, &a) : rc;
}

static void test_a_shard_without_replicas_times_out_behind_its_log(void **state)
{
    struct rig *r = *state;
    rig_upsert(r, point_id_num(1), 1, "");
    assert_int_equal(store_write(state_store(r->shard->state), write_behind_an_entry, r, NULL),
                     SHOAL_ETIMEOUT);
}

/* The filter of the last entry that has one. */
static void expect_logged(struct rig *r, const char *filter)
{
    struct slice bytes;
    struct op op = { .kind = OP_DELETE };
    while (shard_copy_next(r->shard, UINT64_MAX, &test_filters, &bytes) == SHOAL_OK) {
        assert_int_equal(op_decode(bytes, &test_filters, &op, NULL), SHOAL_OK);
        shard_copy_taken(r->shard);
    }
    assert_true(slice_is(op.filter_json, filter));
}

static void test_the_log_gets_the_ids_that_a_heavy_filter_finds(void **state)
{
    struct rig *r = *state;
    struct shard_answer a;
    struct op ops[7];
    rig_upsert(r, point_id_num(1), 1, "{\"n\":1}");
    rig_upsert(r, point_id_num(2), 2, "{\"n\":2}");
    shard_copy_begin(r->shard);
    list_ops(heavy_filter(), ops);
    for (size_t i = 0; i < LEN(ops); i++) {
        assert_int_equal(write_by(r, &ops[i], rig_deadline(), NULL, &a), SHOAL_OK);
        assert_int_equal(a.written.changed, 1);
        assert_int_equal(a.written.chosen, ops[i].points_len == 0);
        expect_logged(r, "{\"must\":[{\"has_id\":[1]}]}");
    }
    rig_expect_none(r, point_id_num(1));
    rig_expect(r, point_id_num(2), 2, "{\"n\":2}");
    const char *light = "{\"must\":[{\"key\":\"n\",\"match\":{\"value\":2}}]}";
    const struct op op = rig_filter_op(OP_DELETE, light, NULL);
    assert_int_equal(rig_do(r, &op), 1);
    expect_logged(r, light);
    shard_copy_end(r->shard);
}

static void test_a_point_that_changes_during_the_survey_is_asked_again(void **state)
{
    struct rig *r = *state;
    struct write_survey survey;
    struct buf entry;
    struct op logged;
    bool is_done = false;
    struct op op = rig_filter_op(OP_DELETE, heavy_filter(), NULL);
    op.filter = test_filter(heavy_filter());
    for (uint64_t i = 1; i <= 4; i++) {
        rig_upsert(r, point_id_num(i), i, "{\"n\":1}");
    }
    write_survey_init(&survey, r->shard, &op);
    assert_int_equal(write_survey_run(&survey, rig_deadline(), NULL), SHOAL_OK);
    rig_upsert(r, point_id_num(1), 1, "{\"n\":2}");
    rig_delete(r, point_id_num(2));
    rig_upsert(r, point_id_num(3), 3, "{\"n\":1,\"m\":1}");
    assert_int_equal(write_survey_refresh(&survey, true, &is_done, NULL), SHOAL_OK);
    assert_true(is_done);
    buf_init(&entry, RLOG_ENTRY_MAX);
    assert_int_equal(write_survey_encode(&survey, &entry, NULL), SHOAL_OK);
    assert_int_equal(op_decode(buf_slice(&entry), &test_filters, &logged, NULL), SHOAL_OK);
    assert_true(slice_is(logged.filter_json, "{\"must\":[{\"has_id\":[3,4]}]}"));
    buf_release(&entry);
    write_survey_release(&survey);
}

static void test_an_edit_out_of_proportion_is_refused_before_the_log(void **state)
{
    struct rig *r = *state;
    struct shard_answer a;
    const struct point_id id = point_id_num(1);
    const struct slice patch = slice_from_str(repeated("{\"x\":\"", "abcd", 1u << 18, "\"}"));
    rig_upsert_many(r, 1, 200);
    const uint64_t before = last_index(r);
    struct op op = rig_filter_op(OP_OVERWRITE_PAYLOAD, "{}", &patch);
    assert_int_equal(write_by(r, &op, rig_deadline(), NULL, &a), SHOAL_ETOOBIG);
    assert_non_null(strstr(a.why.text, "fewer points"));
    assert_int_equal(last_index(r), before);
    op = rig_ids_op(OP_SET_PAYLOAD, &id, 1, &patch);
    assert_int_equal(rig_do(r, &op), 1);
}

/* Earlier versions have logged such entries. */
static void test_a_stop_cancels_a_slow_entry_and_the_next_start_applies_it(void **state)
{
    struct rig *r = *state;
    struct buf entry;
    struct rlog_result result;
    uint64_t index = 0;
    const char *slow = repeated("{\"must_not\":[{\"key\":\"n\",\"match\":{\"value\":2}}",
                                ",{\"key\":\"text\",\"match\":{\"substring\":\"q\"}}", 2500, "]}");
    const struct op op = rig_filter_op(OP_DELETE, slow, NULL);
    rig_upsert(r, point_id_num(1), 1, long_payload());
    rig_upsert(r, point_id_num(2), 2, "{\"n\":2}");
    buf_init(&entry, RLOG_ENTRY_MAX);
    assert_int_equal(op_encode(&entry, &op), SHOAL_OK);
    atomic_store(&r->shard->stop_ns, PAST_NS);
    assert_int_equal(rlog_propose_wait(r->shard->rlog, buf_slice(&entry), RLOG_APPLIED,
                                       rig_deadline(), &index, &result, NULL),
                     SHOAL_ECANCELED);
    buf_release(&entry);
    assert_int_equal(rig_count(r, ""), 2);
    rig_reopen(r);
    rig_expect_none(r, point_id_num(1));
    rig_expect(r, point_id_num(2), 2, "{\"n\":2}");
    rig_verify(r);
}

static void test_a_guard_holds_only_for_the_version_that_it_names(void **state)
{
    struct rig *r = *state;
    struct shard_answer a;
    const struct point_id id = point_id_num(2);
    struct shard_guard guard = { .id = point_id_num(1), .version = 0 };
    struct op op = rig_ids_op(OP_DELETE, &id, 1, NULL);
    assert_int_equal(write_by(r, &op, rig_deadline(), &guard, &a), SHOAL_OK);
    rig_upsert(r, id, 2, "");
    rig_upsert(r, guard.id, 1, "");
    rig_op_id(r, &op);
    assert_int_equal(write_by(r, &op, rig_deadline(), &guard, &a), SHOAL_EEXISTS);
    rig_expect(r, id, 2, "");
    guard.version = rig_expect(r, guard.id, 1, "");
    assert_int_equal(write_by(r, &op, rig_deadline(), &guard, &a), SHOAL_OK);
    rig_expect_none(r, id);
    rig_delete(r, guard.id);
    assert_int_equal(write_by(r, &op, rig_deadline(), &guard, &a), SHOAL_OK); /* a repeat */
}

/* The write before has run into its deadline, and is on its way through the log. */
static void test_a_guard_sees_a_write_that_is_not_applied_yet(void **state)
{
    struct rig *r = *state;
    struct shard_answer a;
    const struct point_id id = point_id_num(1);
    const struct op op = rig_ids_op(OP_CLEAR_PAYLOAD, &id, 1, NULL);
    for (int i = 0; i < 10; i++) {
        rig_upsert(r, id, 1, "");
        const struct shard_guard guard = { .id = id, .version = rig_expect(r, id, 1, "") };
        const enum shoal_err rc = write_by(r, &op, PAST_NS, NULL, &a);
        assert_true(rc == SHOAL_ETIMEOUT || rc == SHOAL_OK);
        assert_int_equal(write_by(r, &op, rig_deadline(), &guard, &a), SHOAL_EEXISTS);
    }
}

#define WITH_RIG(test) cmocka_unit_test_setup_teardown(test, rig_setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_RIG(test_each_kind_of_costly_filter_meets_the_deadline),
        WITH_RIG(test_a_write_that_is_too_slow_leaves_no_entry),
        WITH_RIG(test_a_shard_without_replicas_times_out_behind_its_log),
        WITH_RIG(test_the_log_gets_the_ids_that_a_heavy_filter_finds),
        WITH_RIG(test_a_point_that_changes_during_the_survey_is_asked_again),
        WITH_RIG(test_an_edit_out_of_proportion_is_refused_before_the_log),
        WITH_RIG(test_a_stop_cancels_a_slow_entry_and_the_next_start_applies_it),
        WITH_RIG(test_a_guard_holds_only_for_the_version_that_it_names),
        WITH_RIG(test_a_guard_sees_a_write_that_is_not_applied_yet),
    };
    return cmocka_run_group_tests_name("write survey", tests, NULL, NULL);
}
