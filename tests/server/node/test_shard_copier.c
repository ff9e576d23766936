/* A shard is copied to others while it is written to: in the end they have what it has. */
#include "tests/shard/test_shard_rig.h"

#include "query/channel.h"
#include "server/node/shard_copier.h"
#include "shard/shard_write.h"

#define PARTS 2
/* More than two pages, so that writes come while some of them are copied. */
#define POINTS 1200u
#define SLOT_OF_CUT 1000u

struct fixture {
    struct rig from;
    struct rig parts[PARTS];
    struct collection *to;
    struct shard_copier copier;
    atomic_bool stop;
};

static struct fixture fixture;

/* --- the parts as a collection ---------------------------------------------------------------- */

static enum shoal_err acquire(void *arg, uint64_t shard, uint64_t deadline_ns, void **handle,
                              struct shard **out, struct errbuf *why)
{
    struct fixture *f = arg;
    (void)deadline_ns;
    (void)why;
    *handle = NULL;
    *out = f->parts[shard].shard;
    return SHOAL_OK;
}

static void release(void *arg, void *handle)
{
    (void)arg;
    (void)handle;
}

static bool recall(void *arg, uint64_t shard, struct arena *arena, struct shard_answer *out)
{
    (void)arg;
    (void)shard;
    (void)arena;
    (void)out;
    return false;
}

static const struct channel_source source = {
    .recall = recall, .acquire = acquire, .release = release, .arg = &fixture
};

static void make_collection(struct fixture *f)
{
    static const uint32_t ends[PARTS] = { SLOT_OF_CUT, COLLECTION_SLOTS };
    struct collection_shard shards[PARTS];
    for (uint64_t i = 0; i < PARTS; i++) {
        shards[i] = (struct collection_shard){ .id = i, .slots_end = ends[i] };
        assert_int_equal(channel_local_new(&source, i, &shards[i].channel), SHOAL_OK);
    }
    const struct collection_config config = { .name = SLICE_LIT("c"),
                                              .schema = &f->from.config.schema,
                                              .shards_len = PARTS,
                                              .shards = shards };
    assert_int_equal(collection_new(&config, &f->to), SHOAL_OK);
}

static int setup(void **state)
{
    struct fixture *f = &fixture;
    *f = (struct fixture){ .to = NULL };
    rig_init(&f->from);
    rig_open(&f->from);
    for (size_t i = 0; i < PARTS; i++) {
        rig_init(&f->parts[i]);
        rig_open(&f->parts[i]);
    }
    make_collection(f);
    f->copier = (struct shard_copier){ .from = f->from.shard,
                                       .to = f->to,
                                       .clock = clock_real(),
                                       .rand = rand_system(),
                                       .stop = &f->stop };
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    collection_unref(f->to);
    for (size_t i = 0; i < PARTS; i++) { /* what they say of leaks counts the others' memory */
        (void)rig_release(&f->parts[i]);
    }
    return rig_release(&f->from) ? 0 : -1;
}

/* --- looks ------------------------------------------------------------------------------------ */

/* Each point is in the one part that has its slot, with its payload and its vector. */
static void assert_copied(struct fixture *f)
{
    struct arena arena;
    uint64_t points = 0;
    struct errbuf why = { 0 };
    const struct shard_fresh all = { .latest = true };
    uint64_t seen = 0;
    for (size_t i = 0; i < PARTS; i++) {
        assert_int_equal(shard_catch_up(f->parts[i].shard, &all, rig_deadline(), &seen, &why),
                         SHOAL_OK);
    }
    arena_init(&arena, 64u << 20);
    for (uint64_t id = 0; id < 2 * POINTS; id++) {
        const struct point_id point = point_id_num(id);
        const struct shard_record is = rig_fetch(&f->from, &arena, point);
        const size_t own = collection_shard_of(f->to, &f->to->groups[0], &point);
        for (size_t i = 0; i < PARTS; i++) {
            const struct shard_record copy = rig_fetch(&f->parts[i], &arena, point);
            assert_int_equal(copy.found, is.found && i == own);
            if (copy.found) {
                if (!slice_equal(copy.payload, is.payload)) {
                    fail_msg("point %d: %.*s, not %.*s", (int)id, (int)copy.payload.len,
                             copy.payload.data, (int)is.payload.len, is.payload.data);
                }
                assert_true(slice_equal(copy.payload, is.payload));
                assert_memory_equal(copy.vectors->of[0], is.vectors->of[0],
                                    RIG_DIM * sizeof(float));
                points++;
            }
        }
    }
    uint64_t count = 0;
    assert_int_equal(shard_count(f->from.shard, NULL, &count, &why), SHOAL_OK);
    assert_int_equal(points, count);
    arena_release(&arena);
}

/* --- writes ----------------------------------------------------------------------------------- */

/* What depends on what was there before, at the beginning and at the end of the ids. */
static void write_some(struct fixture *f, uint64_t round)
{
    const uint64_t places[] = { round, POINTS / 2 + round, POINTS - 10 + round };
    for (size_t i = 0; i < 3; i++) {
        const struct point_id id = point_id_num(places[i]);
        const struct slice patch = SLICE_LIT("{\"b\":1}");
        const struct slice other = SLICE_LIT("{\"a\":0}");
        (void)rig_upsert(&f->from, id, 5 * round, "{\"a\":1}");
        const struct op set = rig_filter_op(
            OP_SET_PAYLOAD, "{\"must\":[{\"key\":\"a\",\"match\":{\"value\":1}}]}", &patch);
        (void)rig_do(&f->from, &set);
        const struct op reset = rig_ids_op(OP_SET_PAYLOAD, &id, 1, &other);
        (void)rig_do(&f->from, &reset);
        (void)rig_delete(&f->from, point_id_num(places[i] + 3));
    }
    const struct op drop = rig_filter_op(
        OP_DELETE, "{\"must\":[{\"key\":\"b\",\"match\":{\"value\":2}}]}", NULL);
    (void)rig_do(&f->from, &drop);
}

/* Changes nothing where there is a point already: the copy must not take it for a new one. */
static void insert_only(struct fixture *f, uint64_t id)
{
    float v[RIG_DIM];
    struct shard_written w;
    struct errbuf why;
    const struct point_id point = point_id_num(id);
    const struct slice payload = SLICE_LIT("{\"inserted\":true}");
    rig_vector(1, v);
    const struct vectors vectors = vectors_single(v);
    struct op op = { .kind = OP_UPSERT,
                     .mode = OP_MODE_INSERT,
                     .points_len = 1,
                     .points = &point,
                     .of = { { .dim = RIG_DIM } },
                     .vectors = &vectors,
                     .payloads = &payload };
    assert_int_equal(rig_write(&f->from, &op, SHARD_VISIBLE, &w, &why), SHOAL_OK);
}

static void test_parts_have_what_the_shard_has(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    rig_upsert_many(&f->from, 0, POINTS);
    assert_int_equal(shard_copier_begin(&f->copier, &why), SHOAL_OK);
    for (uint64_t round = 0; !f->copier.has_all; round++) {
        write_some(f, round);
        insert_only(f, POINTS - 1);
        (void)rig_delete(&f->from, point_id_num(POINTS - 1)); /* it is not there when it is read */
        assert_int_equal(shard_copier_step(&f->copier, &why), SHOAL_OK);
        write_some(f, round + 20);
        insert_only(f, POINTS + round);
    }
    assert_int_equal(shard_set_closed(f->from.shard, 9, true, rig_deadline(), &why), SHOAL_OK);
    assert_int_equal(shard_copier_follow(&f->copier, &why), SHOAL_OK);
    shard_copier_end(&f->copier);
    assert_copied(f);
}

/* Whoever repeats an operation is answered as before, also by who has taken over. */
static void test_a_repeated_operation_is_done_once(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    struct shard_written w;
    struct slice payload = SLICE_LIT("{\"n\":1}");
    const struct point_id id = point_id_num(3);
    rig_upsert_many(&f->from, 0, 10);
    struct op before = rig_ids_op(OP_DELETE, &id, 1, NULL);
    rig_op_id(&f->from, &before);
    assert_int_equal(rig_write(&f->from, &before, SHARD_VISIBLE, &w, &why), SHOAL_OK);
    (void)rig_upsert(&f->from, id, 7, "{}");
    assert_int_equal(shard_copier_begin(&f->copier, &why), SHOAL_OK);
    assert_int_equal(shard_copier_step(&f->copier, &why), SHOAL_OK);
    struct op op = rig_ids_op(OP_SET_PAYLOAD, &id, 1, &payload);
    rig_op_id(&f->from, &op);
    assert_int_equal(rig_write(&f->from, &op, SHARD_VISIBLE, &w, &why), SHOAL_OK);
    payload = SLICE_LIT("{\"n\":2}"); /* which one that is done again would undo */
    const struct op later = rig_ids_op(OP_SET_PAYLOAD, &id, 1, &payload);
    (void)rig_do(&f->from, &later);
    assert_int_equal(shard_copier_follow(&f->copier, &why), SHOAL_OK);
    shard_copier_end(&f->copier);
    payload = SLICE_LIT("{\"n\":1}");
    const size_t own = collection_shard_of(f->to, &f->to->groups[0], &id);
    assert_int_equal(rig_write(&f->parts[own], &op, SHARD_VISIBLE, &w, &why), SHOAL_OK);
    assert_int_equal(w.changed, 1);
    assert_int_equal(rig_write(&f->parts[own], &before, SHARD_VISIBLE, &w, &why), SHOAL_OK);
    assert_int_equal(w.changed, 1);
    assert_copied(f);
}

static void test_a_closed_shard_takes_no_writes(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->from;
    struct errbuf why = { 0 };
    struct shard_written w;
    const struct point_id id = point_id_num(1);
    struct op op = rig_ids_op(OP_DELETE, &id, 1, NULL);
    rig_op_id(r, &op);
    rig_upsert_many(r, 0, 10);
    assert_int_equal(shard_set_closed(r->shard, 5, true, rig_deadline(), &why), SHOAL_OK);
    assert_int_equal(rig_write(r, &op, SHARD_VISIBLE, &w, &why), SHOAL_ECONFLICT);
    assert_int_equal(rig_write(r, &op, SHARD_DURABLE, &w, &why), SHOAL_ECONFLICT);
    rig_reopen(r);
    assert_true(shard_is_closed(r->shard));
    assert_int_equal(rig_write(r, &op, SHARD_DURABLE, &w, &why), SHOAL_ECONFLICT);
    /* By an earlier turn it is not opened; then the same operation is done. */
    assert_int_equal(shard_set_closed(r->shard, 4, false, rig_deadline(), &why), SHOAL_ECONFLICT);
    assert_int_equal(shard_set_closed(r->shard, 6, false, rig_deadline(), &why), SHOAL_OK);
    assert_int_equal(rig_write(r, &op, SHARD_VISIBLE, &w, &why), SHOAL_OK);
    assert_int_equal(w.changed, 1);
}

/* Clients repeat what is unavailable, and give up on a conflict. */
static void test_a_request_that_meets_a_closed_shard_is_to_be_repeated(void **state)
{
    struct fixture *f = *state;
    struct query_stats stats = { .work = 0 };
    struct query_written written;
    struct errbuf why = { 0 };
    uint64_t count = 0;
    const struct op op = { .kind = OP_DELETE, .filter = test_filter("{}") };
    const struct query_context ctx = { .clock = clock_real(),
                                       .deadline_ns = rig_deadline(),
                                       .arena = &test_filters,
                                       .latest = true,
                                       .stats = &stats };
    assert_int_equal(shard_set_closed(f->parts[0].shard, 1, true, rig_deadline(), &why), SHOAL_OK);
    assert_int_equal(query_write(f->to, &ctx, &op, SHARD_VISIBLE, &written, &why),
                     SHOAL_EUNAVAILABLE);
    assert_int_equal(query_count(f->to, &ctx, NULL, &count, &why), SHOAL_EUNAVAILABLE);
    assert_true(stats.met_change);
}

/* --- writers ---------------------------------------------------------------------------------- */

#define WRITERS 4
#define WRITES_MAX 5000

struct writer {
    struct rig *rig;
    uint64_t first; /* its points are its own */
    uint64_t len;   /* that were acknowledged, one after the other */
    struct thread thread;
};

/* Until the shard takes no more. They are only to be durable, so nobody waits for what comes of
 * them.
 */
static void write_on(void *arg)
{
    struct writer *w = arg;
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK && w->len < WRITES_MAX) {
        float v[RIG_DIM];
        struct shard_written written;
        struct errbuf why;
        const struct point_id id = point_id_num(w->first + w->len);
        const struct slice payload = { 0 };
        rig_vector(w->len, v);
        const struct vectors vectors = vectors_single(v);
        const struct op op = { .kind = OP_UPSERT,
                               .points_len = 1,
                               .points = &id,
                               .of = { { .dim = RIG_DIM } },
                               .vectors = &vectors,
                               .payloads = &payload };
        rc = rig_write(w->rig, &op, SHARD_DURABLE, &written, &why);
        w->len += rc == SHOAL_OK;
    }
}

static void test_what_is_acknowledged_was_taken(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->from;
    struct writer writers[WRITERS];
    struct errbuf why = { 0 };
    uint64_t acknowledged = 0;
    uint64_t there = 0;
    for (uint64_t turn = 1; turn <= 20; turn++) {
        for (size_t i = 0; i < WRITERS; i++) {
            writers[i] = (struct writer){ .rig = r, .first = turn * 1000000 + i * WRITES_MAX };
            assert_int_equal(thread_start(&writers[i].thread, "write", write_on, &writers[i], &why),
                             SHOAL_OK);
        }
        assert_int_equal(shard_set_closed(r->shard, turn, true, rig_deadline(), &why), SHOAL_OK);
        for (size_t i = 0; i < WRITERS; i++) {
            thread_join(&writers[i].thread);
            acknowledged += writers[i].len;
        }
        assert_int_equal(shard_set_closed(r->shard, turn, false, rig_deadline(), &why), SHOAL_OK);
        assert_int_equal(shard_count(r->shard, NULL, &there, &why), SHOAL_OK);
        assert_int_equal(there, acknowledged);
    }
}

static void test_an_entry_is_not_called_taken_once_its_closing_is_forgotten(void **state)
{
    struct shard *s = ((struct fixture *)*state)->from.shard;
    assert_int_equal(shard_set_closed(s, 1, true, rig_deadline(), NULL), SHOAL_OK);
    assert_int_equal(shard_set_closed(s, 2, true, rig_deadline(), NULL), SHOAL_OK);
    const uint64_t while_closed = shard_applied(s);
    assert_int_equal(shard_set_closed(s, 2, false, rig_deadline(), NULL), SHOAL_OK);
    assert_int_equal(shard__check_open_at(s, while_closed, NULL), SHOAL_ECONFLICT);
    assert_int_equal(shard_set_closed(s, 3, true, rig_deadline(), NULL), SHOAL_OK);
    assert_int_equal(shard__check_open_at(s, while_closed, NULL), SHOAL_ETIMEOUT);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_parts_have_what_the_shard_has),
        CASE(test_a_repeated_operation_is_done_once),
        CASE(test_a_closed_shard_takes_no_writes),
        CASE(test_a_request_that_meets_a_closed_shard_is_to_be_repeated),
        CASE(test_what_is_acknowledged_was_taken),
        CASE(test_an_entry_is_not_called_taken_once_its_closing_is_forgotten),
    };
#undef CASE
    return cmocka_run_group_tests_name("shard copier", tests, NULL, NULL);
}
