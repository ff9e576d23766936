/* Payloads by row: a state with payloads of the old form behaves like any other, however much of it
 * is converted, and a hit reaches its payload without its id. */
#include "tests/shard/test_shard_rig.h"

#include "base/bytes.h"
#include "shard/shard_divergence.h"
#include "shard/shard_erase.h"
#include "shard/shard_private.h"
#include "shard/state/migrate/old_payloads.h"
#include "shard/state/state_tables.h"
#include "tests/support/until.h"

/* More than a piece of the conversion. Every fifth has no payload. */
#define POINTS 1500U
#define TEXT_MAX 64

static struct point_id id_of(uint32_t n)
{
    struct point_id id = rig_uuid(7);
    bytes_put_le32(id.value.uuid, n * 2654435761U);
    return n % 2 == 0 ? id : point_id_num(n);
}

static const char *payload_of(uint32_t n, char out[TEXT_MAX])
{
    (void)snprintf(out, TEXT_MAX, "{\"k\":%u,\"t\":\"text-%u.\"}", n % 3, n);
    return n % 5 == 0 ? "" : out;
}

static void fill(struct rig *r)
{
    static struct point_id ids[POINTS];
    static struct slice payloads[POINTS];
    static struct vectors vectors[POINTS];
    static float rows[POINTS][RIG_DIM];
    static char texts[POINTS][TEXT_MAX];
    for (uint32_t n = 0; n < POINTS; n++) {
        ids[n] = id_of(n);
        payloads[n] = slice_from_str(payload_of(n, texts[n]));
        rig_vector(n, rows[n]);
        vectors[n] = vectors_single(rows[n]);
    }
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = POINTS,
                           .points = ids,
                           .of = { { .dim = RIG_DIM } },
                           .vectors = vectors,
                           .payloads = payloads };
    assert_int_equal(rig_do(r, &op), POINTS);
    rig_optimize(r);
}

static atomic_bool has_earlier_peers;

static bool ask_peers(void *arg)
{
    return atomic_load((atomic_bool *)arg);
}

/* The shard is made beside processes of 0.6.0. */
static int setup_old(void **state)
{
    struct rig *r = calloc(1, sizeof(*r));
    assert_non_null(r);
    rig_init(r);
    atomic_store(&has_earlier_peers, true);
    r->config.has_earlier_peers = ask_peers;
    r->config.peers_arg = &has_earlier_peers;
    rig_open(r);
    *state = r;
    return 0;
}

static void convert_half(struct rig *r)
{
    bool are_left = false;
    assert_int_equal(old_payloads_convert(r->shard->state, &are_left, NULL), SHOAL_OK);
    assert_true(are_left);
}

static bool has_old(struct rig *r)
{
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    bool found = false;
    assert_int_equal(store_read_begin(state_store(r->shard->state), &txn, NULL), SHOAL_OK);
    assert_int_equal(old_payloads_find(r->shard->state, txn, &found, NULL), SHOAL_OK);
    return found;
}

static uint64_t digest(struct rig *r)
{
    struct shard_digest d;
    assert_int_equal(shard_digest(r->shard, rig_deadline(), &d, NULL), SHOAL_OK);
    return d.hash;
}

static struct shard_hit nearest(struct rig *r, uint32_t n, const char *filter)
{
    float v[RIG_DIM];
    struct shard_hit hit;
    struct shard_plan plan;
    size_t len = 0;
    rig_vector(n, v);
    const struct shard_query q = { .vector = v, .k = 1, .filter = test_filter(filter) };
    assert_int_equal(shard_search(r->shard, &q, &hit, &len, &plan, NULL), SHOAL_OK);
    assert_int_equal(len, 1);
    return hit;
}

static void expect_at(struct rig *r, struct point_id id, uint64_t row, const char *payload)
{
    SCOPED(arena_release) struct arena arena = arena_make(1U << 20);
    const struct shard_fetch what = { .with_payload = true };
    struct shard_record record;
    assert_int_equal(shard_fetch_at(r->shard, &id, &row, 1, &what, &arena, &record, NULL),
                     SHOAL_OK);
    assert_true(record.found && slice_is(record.payload, payload));
}

static void set_vector(struct rig *r, struct point_id id, uint64_t seed)
{
    float v[RIG_DIM];
    rig_vector(seed, v);
    const struct vectors vectors = vectors_single(v);
    const struct op op = { .kind = OP_UPDATE_VECTORS,
                           .points_len = 1,
                           .points = &id,
                           .of = { { .dim = RIG_DIM } },
                           .vectors = &vectors };
    assert_int_equal(rig_do(r, &op), 1);
}

/* --- old and new ------------------------------------------------------------------------------ */

static void expect_filled(struct rig *r, uint64_t hash)
{
    const char *filter = "{\"must\":[{\"key\":\"k\",\"match\":{\"value\":1}}]}";
    char text[TEXT_MAX];
    assert_int_equal(digest(r), hash);
    assert_int_equal(rig_count(r, filter), POINTS / 3 * 4 / 5);
    assert_int_equal(rig_count(r, "{\"must\":[{\"is_empty\":{\"key\":\"k\"}}]}"), POINTS / 5);
    for (uint32_t n = 601; n < 660; n += 3) {
        const struct shard_hit hit = nearest(r, n, n % 5 == 0 ? "" : filter);
        (void)rig_expect(r, id_of(n), n, payload_of(n, text));
        expect_at(r, hit.id, hit.row, payload_of(n, text));
    }
    rig_verify(r);
}

static void test_reads_agree_however_much_is_converted(void **state)
{
    struct rig *r = *state;
    fill(r);
    const uint64_t hash = digest(r);
    assert_true(has_old(r));
    expect_filled(r, hash);
    convert_half(r);
    expect_filled(r, hash);
    atomic_store(&has_earlier_peers, false);
    rig_reopen(r);
    until(!has_old(r));
    expect_filled(r, hash);
    rig_reopen(r);
    assert_false(old_payloads_may_exist(r->shard->state));
    expect_filled(r, hash);
}

static void expect_changed(struct rig *r)
{
    (void)rig_expect(r, id_of(1), 11, "{\"new\":1}");
    (void)rig_expect(r, id_of(2), 12, "");
    rig_expect_none(r, id_of(3));
    (void)rig_expect(r, id_of(4), 4, "{\"k\":1,\"t\":\"text-4.\",\"x\":1}");
    (void)rig_expect(r, id_of(6), 6, "");
    (void)rig_expect(r, id_of(7), 17, "{\"k\":1,\"t\":\"text-7.\"}");
    rig_verify(r);
}

static void change(struct rig *r)
{
    const struct point_id ids[] = { id_of(4), id_of(6) };
    const struct slice patch = SLICE_LIT("{\"x\":1}");
    const struct op set = rig_ids_op(OP_SET_PAYLOAD, &ids[0], 1, &patch);
    const struct op clear = rig_ids_op(OP_CLEAR_PAYLOAD, &ids[1], 1, NULL);
    (void)rig_upsert(r, id_of(1), 11, "{\"new\":1}");
    (void)rig_upsert(r, id_of(2), 12, "");
    (void)rig_delete(r, id_of(3));
    (void)rig_do(r, &set);
    (void)rig_do(r, &clear);
    set_vector(r, id_of(7), 17);
    expect_changed(r);
}

static void test_writes_replace_the_old_form(void **state)
{
    struct rig *r = *state;
    fill(r);
    atomic_store(&r->shard->state->keeps_old_form, false); /* as the first piece does */
    change(r);
    assert_int_equal(old_payloads_convert_all(r->shard->state, NULL, NULL), SHOAL_OK);
    assert_false(has_old(r));
    expect_changed(r);
}

/* What the last release makes of the file: its format, and how many keys it would not know. */
struct stored_form {
    uint32_t format;
    uint64_t records;
};

static enum shoal_err count_record(void *count, struct slice key, struct slice value,
                                   struct errbuf *why)
{
    (void)value;
    (void)why;
    *(uint64_t *)count += state__is_record(key);
    return SHOAL_OK;
}

static struct stored_form form_of(struct rig *r)
{
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    struct state *s = r->shard->state;
    struct slice counters;
    assert_int_equal(store_read_begin(state_store(s), &txn, NULL), SHOAL_OK);
    assert_int_equal(state__get(s, txn, STATE_META, SLICE_LIT(STATE_COUNTERS_KEY), &counters, NULL),
                     SHOAL_OK);
    struct stored_form form = { .format = bytes_get_le32(counters.data) };
    assert_int_equal(store_each(txn, s->tables[STATE_PAYLOADS], SLICE_LIT(""), count_record,
                                &form.records, NULL),
                     SHOAL_OK);
    return form;
}

static void test_the_old_format_stays_while_earlier_peers_do(void **state)
{
    struct rig *r = *state;
    fill(r);
    rig_reopen(r);
    change(r);
    assert_int_equal(form_of(r).format, 5);
    assert_int_equal(form_of(r).records, 0);
    atomic_store(&has_earlier_peers, false);
    job_wake(&r->shard->converter);
    until(!has_old(r));
    assert_int_equal(form_of(r).format, STATE_FORMAT);
    assert_int_equal(form_of(r).records, POINTS / 5 * 4 - 3);
    expect_changed(r);
}

/* --- files ------------------------------------------------------------------------------------ */

static bool file_has(const struct rig *r, const char *text)
{
    char path[DISK_PATH_MAX];
    const struct disk *disk = disk_real();
    SCOPED(buf_release) struct buf bytes = buf_make(1U << 28);
    assert_int_equal(disk_join(path, sizeof(path), r->shard_dir, "state.mdb"), SHOAL_OK);
    assert_int_equal(disk->read_whole(disk->arg, path, &bytes, NULL), SHOAL_OK);
    return memmem(bytes.data, bytes.len, text, strlen(text)) != NULL;
}

static void test_an_erasure_leaves_no_copy_of_a_payload_that_has_moved(void **state)
{
    struct rig *r = *state;
    fill(r);
    (void)rig_delete(r, id_of(8));
    assert_int_equal(shard_erase(r->shard, ERASE_DUE, rig_deadline(), NULL), SHOAL_OK);
    assert_false(file_has(r, "text-8."));
    assert_int_equal(old_payloads_convert_all(r->shard->state, NULL, NULL), SHOAL_OK);
    set_vector(r, id_of(7), 17);
    assert_int_equal(shard_erase(r->shard, ERASE_DUE, rig_deadline(), NULL), SHOAL_OK);
    assert_true(file_has(r, "text-7."));
    (void)rig_delete(r, id_of(7));
    assert_int_equal(shard_erase(r->shard, ERASE_DUE, rig_deadline(), NULL), SHOAL_OK);
    assert_false(file_has(r, "text-7."));
}

/* --- rows of hits ----------------------------------------------------------------------------- */

static enum shoal_err clear_points(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct state *s = arg;
    return store_clear(txn, s->tables[STATE_POINTS], why);
}

static void test_a_row_spares_the_lookup_of_an_id_and_never_misleads(void **state)
{
    struct rig *r = *state;
    char text[TEXT_MAX];
    fill(r);
    const struct shard_hit stays = nearest(r, 601, "");
    const struct shard_hit moves = nearest(r, 602, "");
    set_vector(r, moves.id, 17);
    expect_at(r, moves.id, moves.row, payload_of(602, text));
    expect_at(r, moves.id, stays.row, payload_of(602, text));
    struct state *s = r->shard->state;
    assert_int_equal(store_write(state_store(s), clear_points, s, NULL), SHOAL_OK);
    expect_at(r, stays.id, stays.row, payload_of(601, text));
}

int main(void)
{
    test_heap_install();
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_old, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_reads_agree_however_much_is_converted),
        TEST(test_writes_replace_the_old_form),
        TEST(test_an_erasure_leaves_no_copy_of_a_payload_that_has_moved),
        TEST(test_the_old_format_stays_while_earlier_peers_do),
        cmocka_unit_test_setup_teardown(test_a_row_spares_the_lookup_of_an_id_and_never_misleads,
                                        rig_setup, rig_teardown),
    };
    return cmocka_run_group_tests_name("old payloads", tests, NULL, NULL);
}
