/* How new a read is: three replicas in one process, whose messages the test may lose. */
#include "base/scope.h"
#include "tests/shard/test_shard_rig.h"

#include <sched.h>
#include <stdatomic.h>

#define MEMBERS 3

struct replica {
    struct rig rig;
    struct shard_group group;
    struct replicas *all;
    atomic_bool is_cut; /* nothing comes or goes */
};

struct replicas {
    struct replica list[MEMBERS];
    atomic_bool are_open;
    atomic_int sending;
};

static const uint64_t voters[MEMBERS] = { 1, 2, 3 };

static void send_message(void *arg, uint64_t to, struct slice message)
{
    struct replica *from = arg;
    struct replica *receiver = &from->all->list[to - 1];
    atomic_fetch_add(&from->all->sending, 1);
    if (atomic_load(&from->all->are_open) && !atomic_load(&from->is_cut) &&
        !atomic_load(&receiver->is_cut)) {
        (void)shard_receive(receiver->rig.shard, message);
    }
    atomic_fetch_sub(&from->all->sending, 1);
}

static int setup_replicas(void **state)
{
    struct replicas *all = calloc(1, sizeof(*all));
    assert_non_null(all);
    for (size_t i = 0; i < MEMBERS; i++) {
        struct replica *r = &all->list[i];
        r->all = all;
        r->group = (struct shard_group){ .member = i + 1,
                                         .voters = voters,
                                         .voters_len = MEMBERS,
                                         .send = send_message,
                                         .send_arg = r };
        rig_init(&r->rig);
        r->rig.config.group = &r->group;
        rig_open(&r->rig);
    }
    atomic_store(&all->are_open, true);
    *state = all;
    return 0;
}

static int teardown_replicas(void **state)
{
    struct replicas *all = *state;
    atomic_store(&all->are_open, false);
    while (atomic_load(&all->sending) > 0) {
        (void)sched_yield();
    }
    for (size_t i = 0; i < MEMBERS; i++) {
        rig_close(&all->list[i].rig);
    }
    bool clean = false;
    for (size_t i = MEMBERS; i > 0; i--) { /* the first was there before all others */
        clean = rig_release(&all->list[i - 1].rig);
    }
    free(all);
    return clean ? 0 : -1;
}

static enum shoal_err write_vector(struct rig *r, uint32_t number, uint64_t id,
                                   enum shard_until until, struct shard_written *out)
{
    float v[RIG_DIM];
    struct errbuf why;
    const struct point_id point = point_id_num(id);
    const struct slice payload = SLICE_LIT("");
    rig_vector(id, v);
    struct vectors vectors = { .of = { NULL } };
    vectors.of[number] = v;
    struct op op = { .kind = OP_UPSERT,
                     .points_len = 1,
                     .points = &point,
                     .vectors = &vectors,
                     .payloads = &payload };
    op.of[number].dim = RIG_DIM;
    return rig_write(r, &op, until, out, &why);
}

static enum shoal_err write_by(struct rig *r, uint64_t id, enum shard_until until,
                               struct shard_written *out)
{
    return write_vector(r, 0, id, until, out);
}

/* By whichever replica leads, which is returned. */
static struct replica *write_point(struct replicas *all, uint64_t id, struct shard_written *out)
{
    for (size_t i = 0;; i++) {
        struct replica *r = &all->list[i % MEMBERS];
        const enum shoal_err rc = atomic_load(&r->is_cut)
                                      ? SHOAL_ENOTLEADER
                                      : write_by(&r->rig, id, SHARD_VISIBLE, out);
        if (rc == SHOAL_OK) {
            return r;
        }
        assert_int_equal(rc, SHOAL_ENOTLEADER);
        clock_pause_until(clock_real(), clock_mono_ns(clock_real()) + 1000000); /* an election */
    }
}

static enum shoal_err count(struct rig *r, struct shard_fresh fresh, uint64_t wait_ms,
                            struct shard_answer *out)
{
    struct arena arena;
    struct shard_request q = { .kind = SHARD_COUNT,
                               .fresh = fresh,
                               .deadline_ns = clock_mono_ns(clock_real()) + wait_ms * 1000000 };
    arena_init(&arena, 1u << 20);
    const enum shoal_err rc = shard_answer(r->shard, &q, &arena, out);
    arena_release(&arena);
    return rc;
}

static void test_every_replica_shows_what_is_asked_for(void **state)
{
    struct replicas *all = *state;
    struct shard_written w = { 0 };
    struct shard_answer a;
    for (uint64_t n = 1; n <= 50; n++) {
        (void)write_point(all, n, &w);
        for (size_t i = 0; i < MEMBERS; i++) {
            const struct shard_fresh fresh = { .latest = n % 2 == 0,
                                               .since = n % 2 == 0 ? 0 : w.index };
            assert_int_equal(count(&all->list[i].rig, fresh, 60000, &a), SHOAL_OK);
            assert_int_equal(a.count, n);
            assert_true(a.seen >= w.index);
        }
    }
}

static void test_a_replica_that_is_cut_off_answers_no_fresh_read(void **state)
{
    struct replicas *all = *state;
    struct shard_written w = { 0 };
    struct shard_answer a;
    struct replica *leader = write_point(all, 1, &w);
    struct replica *cut = leader == &all->list[0] ? &all->list[1] : &all->list[0];
    assert_int_equal(count(&cut->rig, (struct shard_fresh){ .since = w.index }, 60000, &a),
                     SHOAL_OK);
    atomic_store(&cut->is_cut, true);
    (void)write_point(all, 2, &w);
    assert_int_equal(count(&cut->rig, (struct shard_fresh){ 0 }, 60000, &a), SHOAL_OK);
    assert_int_equal(a.count, 1);
    assert_true(a.seen < w.index);
    assert_int_equal(count(&cut->rig, (struct shard_fresh){ .since = w.index }, 200, &a),
                     SHOAL_ENOTLEADER);
    assert_int_equal(count(&cut->rig, (struct shard_fresh){ .latest = true }, 200, &a),
                     SHOAL_ENOTLEADER);
    atomic_store(&cut->is_cut, false);
    assert_int_equal(count(&cut->rig, (struct shard_fresh){ .since = w.index }, 60000, &a),
                     SHOAL_OK);
    assert_int_equal(a.count, 2);
}

static void test_a_replica_that_is_behind_optimizes_all_acknowledged_writes(void **state)
{
    struct replicas *all = *state;
    struct shard_written w = { 0 };
    struct shard_answer a;
    struct replica *leader = write_point(all, 1, &w);
    struct replica *late = leader == &all->list[0] ? &all->list[1] : &all->list[0];
    atomic_store(&late->is_cut, true);
    (void)write_point(all, 2, &w);
    atomic_store(&late->is_cut, false);
    SCOPED(arena_release) struct arena arena = arena_make(1u << 20);
    struct shard_request optimize = { .kind = SHARD_OPTIMIZE };
    struct shard_request list = { .kind = SHARD_SEGMENTS };
    assert_int_equal(shard_answer(late->rig.shard, &optimize, &arena, &a), SHOAL_OK);
    assert_int_equal(shard_answer(late->rig.shard, &list, &arena, &a), SHOAL_OK);
    assert_int_equal(a.len, 2);
    assert_int_equal(a.segments[0].points, 0); /* the growing rows */
    assert_int_equal(a.segments[1].points, 2);
}

/* Others may know of a vector that was made while this one was away. */
static void test_a_replica_that_is_cut_off_refuses_no_vector(void **state)
{
    struct replicas *all = *state;
    struct shard_written w = { 0 };
    struct replica *leader = write_point(all, 1, &w);
    struct replica *cut = leader == &all->list[0] ? &all->list[1] : &all->list[0];
    assert_int_equal(write_vector(&leader->rig, 1, 2, SHARD_VISIBLE, &w), SHOAL_EINVAL);
    atomic_store(&cut->is_cut, true);
    assert_int_equal(write_vector(&cut->rig, 1, 2, SHARD_VISIBLE, &w), SHOAL_ENOTLEADER);
}

static void test_a_write_that_never_was_is_no_wait(void **state)
{
    struct replicas *all = *state;
    struct shard_written w = { 0 };
    struct shard_answer a;
    (void)write_point(all, 1, &w);
    for (size_t i = 0; i < MEMBERS; i++) {
        const struct shard_fresh fresh = { .since = w.index + 1000 };
        assert_int_equal(count(&all->list[i].rig, fresh, 60000, &a), SHOAL_ESESSION);
    }
}

static void test_a_session_that_saw_lost_writes_is_told_so(void **state)
{
    struct replicas *all = *state;
    struct shard_written w = { 0 };
    struct shard_answer a;
    struct rlog_status status;
    struct replica *leader = write_point(all, 1, &w);
    struct replica *cut = leader == &all->list[0] ? &all->list[1] : &all->list[0];
    const struct shard_fresh kept = { .since = w.index };
    assert_int_equal(count(&cut->rig, kept, 60000, &a), SHOAL_OK);
    atomic_store(&cut->is_cut, true);
    for (uint64_t id = 2; id <= 10; id++) {
        (void)write_point(all, id, &w);
    }
    shard_log_status(cut->rig.shard, &status);
    assert_in_range(status.stored_index, kept.since, w.index - 1);
    const uint64_t deadline_ns = clock_mono_ns(clock_real()) + UINT64_C(60000000000);
    assert_int_equal(shard_force_alone(cut->rig.shard, MEMBERS, deadline_ns, NULL), SHOAL_OK);
    atomic_store(&cut->is_cut, false);
    assert_int_equal(count(&cut->rig, (struct shard_fresh){ .since = w.index }, 60000, &a),
                     SHOAL_ESESSION);
    assert_int_equal(write_by(&cut->rig, 11, SHARD_VISIBLE, &w), SHOAL_OK);
    assert_int_equal(count(&cut->rig, kept, 60000, &a), SHOAL_OK);
    assert_int_equal(a.count, 2);
}

static void test_alone_it_shows_what_is_only_durable(void **state)
{
    struct rig *r = *state;
    struct shard_written w = { 0 };
    struct shard_answer a;
    for (uint64_t n = 1; n <= 50; n++) {
        assert_int_equal(write_by(r, n, SHARD_DURABLE, &w), SHOAL_OK);
        const struct shard_fresh fresh = { .latest = n % 2 == 0,
                                           .since = n % 2 == 0 ? 0 : w.index };
        assert_int_equal(count(r, fresh, 60000, &a), SHOAL_OK);
        assert_int_equal(a.count, n);
    }
    assert_int_equal(count(r, (struct shard_fresh){ .since = w.index + 1 }, 60000, &a),
                     SHOAL_ESESSION);
}

static void test_a_leader_with_room_admits_nothing_while_most_replicas_lack_it(void **state)
{
    struct shard_written w = { 0 };
    struct errbuf why;
    struct rig *leader = &write_point(*state, 1, &w)->rig;
    const struct point_id first = point_id_num(1);
    struct op deletion = { .kind = OP_DELETE, .points_len = 1, .points = &first };
    shard_set_admitter(leader->shard, SHARD_OTHER_ADMITS);
    assert_int_equal(write_by(leader, 2, SHARD_VISIBLE, &w), SHOAL_ENOTLEADER);
    assert_int_equal(rig_write(leader, &deletion, SHARD_VISIBLE, &w, &why), SHOAL_OK);
    shard_set_admitter(leader->shard, SHARD_LEADER_ADMITS);
    assert_int_equal(write_by(leader, 2, SHARD_VISIBLE, &w), SHOAL_OK);
}

int main(void)
{
#define WITH(test) cmocka_unit_test_setup_teardown(test, setup_replicas, teardown_replicas)
    const struct CMUnitTest tests[] = {
        WITH(test_every_replica_shows_what_is_asked_for),
        WITH(test_a_replica_that_is_cut_off_answers_no_fresh_read),
        WITH(test_a_replica_that_is_behind_optimizes_all_acknowledged_writes),
        WITH(test_a_replica_that_is_cut_off_refuses_no_vector),
        WITH(test_a_write_that_never_was_is_no_wait),
        WITH(test_a_session_that_saw_lost_writes_is_told_so),
        WITH(test_a_leader_with_room_admits_nothing_while_most_replicas_lack_it),
        cmocka_unit_test_setup_teardown(test_alone_it_shows_what_is_only_durable, rig_setup,
                                        rig_teardown),
    };
    return cmocka_run_group_tests_name("shard_fresh", tests, NULL, NULL);
}
