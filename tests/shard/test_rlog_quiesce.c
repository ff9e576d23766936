/* An idle group stops its heartbeats, and does all that it did before as soon. */
#include "tests/shard/test_rlog_calm.h"

#define ROUNDS 12
/* After so long the watch of the links calls a dead process silent. */
#define WATCH_MS 800

static size_t quiescent_len(const struct sim *s)
{
    size_t len = 0;
    for (size_t i = 0; i < s->members_len; i++) {
        len += !s->members[i].is_cut_off && status_of(&s->members[i]).is_quiescent;
    }
    return len;
}

/* Within some seconds so many members need no tick and send nothing. */
static void check_falls_silent(struct sim *s, size_t members)
{
    run_beside(s, NULL, 6000);
    assert_int_equal(quiescent_len(s), members);
    const uint64_t sent = s->sent;
    run_beside(s, NULL, 5000);
    assert_int_equal(s->sent, sent);
    for (size_t i = 0; i < s->members_len; i++) {
        assert_true(s->members[i].is_cut_off || rlog_core_due_ns(&s->members[i].core) == 0);
    }
}

static struct sim *quiescent_group(size_t members)
{
    struct sim *s = group_new(members);
    check_falls_silent(s, members);
    return s;
}

static void die(struct member *m)
{
    m->is_cut_off = true;
    run_beside(m->sim, NULL, WATCH_MS);
    set_epoch(m, 0);
}

static void come_back(struct member *m)
{
    m->is_cut_off = false;
    member_kill(m);
}

static void test_a_write_and_a_read_wake_the_group_without_an_election(void **state)
{
    (void)state;
    for (size_t members = 2; members <= 5; members++) {
        struct sim *s = quiescent_group(members);
        const uint64_t term = status_of(&s->members[0]).term;
        assert_true(takes_write(s, 100));
        check_falls_silent(s, members);
        ask_read(&s->members[1]);
        run_beside(s, NULL, 100);
        assert_int_equal(s->seen, 1);
        check_falls_silent(s, members);
        propose(&s->members[1], RLOG_COMMITTED); /* which is refused */
        check_falls_silent(s, members);
        assert_int_equal(status_of(&s->members[0]).term, term);
        sim_free(s);
    }
}

/* Milliseconds from the leader's death until a follower stands for election. */
static uint64_t time_to_miss_leader(struct sim *s, bool is_asked)
{
    const uint64_t begun_ns = s->now_ns;
    s->members[0].is_cut_off = true;
    run_beside(s, NULL, WATCH_MS - 100);
    if (is_asked) {
        propose(&s->members[1], RLOG_COMMITTED);
        ask_read(&s->members[2]);
    }
    run_beside(s, NULL, 100);
    set_epoch(&s->members[0], 0);
    while (status_of(&s->members[1]).leader == 1 && status_of(&s->members[2]).leader == 1) {
        run_beside(s, NULL, 1);
        assert_true(s->now_ns < begun_ns + 10000 * MS);
    }
    return (s->now_ns - begun_ns) / MS;
}

static void test_a_dead_leader_is_missed_as_soon_as_in_a_group_that_is_awake(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    const uint64_t awake_ms = time_to_miss_leader(s, false);
    sim_free(s);
    for (int is_asked = 0; is_asked < 2; is_asked++) {
        s = quiescent_group(3);
        assert_in_range(time_to_miss_leader(s, is_asked), WATCH_MS, awake_ms + 250);
        run_beside(s, NULL, 3000);
        assert_true(takes_write(s, 100));
        sim_free(s);
    }
}

static void test_a_group_rests_beside_a_dead_member_which_catches_up_when_it_is_back(void **state)
{
    (void)state;
    for (size_t dead = 0; dead < 2; dead++) {
        struct sim *s = quiescent_group(3);
        die(&s->members[dead]);
        check_falls_silent(s, 2);
        assert_true(takes_write(s, 100));
        check_falls_silent(s, 2);
        come_back(&s->members[dead]);
        run_beside(s, NULL, 500);
        assert_int_equal(s->members[dead].applied, s->truth_len);
        check_falls_silent(s, 3);
        sim_free(s);
    }
}

/* Its process answers, so nothing would tell the leader when the member does. */
static void test_a_leader_stays_awake_for_a_member_that_misses_entries(void **state)
{
    (void)state;
    struct sim *s = quiescent_group(3);
    s->members[2].is_cut_off = true;
    assert_true(takes_write(s, 100));
    run_beside(s, NULL, 10000);
    assert_false(status_of(&s->members[0]).is_quiescent);
    s->members[2].is_cut_off = false;
    check_falls_silent(s, 3);
    assert_int_equal(s->members[2].applied, s->truth_len);
    sim_free(s);
}

static void test_a_leader_without_a_majority_steps_down(void **state)
{
    (void)state;
    struct sim *s = quiescent_group(3);
    die(&s->members[1]);
    die(&s->members[2]);
    run_beside(s, NULL, 2500);
    assert_null(leader_of(s));
    sim_free(s);
}

static void test_members_change_and_the_lead_moves_in_a_quiescent_group(void **state)
{
    (void)state;
    struct sim *s = quiescent_group(3);
    assert_true(rlog_core_resign(&s->members[0].core, NULL, 0));
    run_beside(s, NULL, 200);
    assert_in_range(leader_of(s)->id, 2, 3);
    check_falls_silent(s, 3);
    const struct member *new = add_member(s);
    s->wanted.voters = ids_of(2 | 4 | 8 | 16);
    for (int i = 0; !move_members(s); i++) {
        run_beside(s, NULL, 100);
        assert_true(i < 100);
    }
    check_falls_silent(s, 4);
    assert_int_equal(new->applied, s->truth_len);
    sim_free(s);
}

/* Writes and idle times take turns, while messages are lost and members killed. Then nobody asks
 * any more: the group comes to rest by itself, with a leader and with all entries everywhere. */
static void test_whatever_happens_a_group_rests_with_a_leader_and_all_entries(void **state)
{
    (void)state;
    uint64_t rests = 0;
    for (uint64_t round = 0; round < ROUNDS; round++) {
        struct sim *s = sim_new(test_seed() + round, round % 4 == 0 ? 5 : 3);
        for (size_t i = 0; i < 4 * STEPS; i++) {
            s->is_idle = i % STEPS > STEPS / 8;
            step(s);
            if (!s->is_idle || draw(s, 30)) {
                trouble(s);
                s->disk_full = s->disk_full && !s->is_idle;
                s->short_of_memory = s->short_of_memory && !s->is_idle;
            }
            rests += i % 100 == 0 && quiescent_len(s) == s->members_len;
        }
        run_beside(s, NULL, 10000);
        check_falls_silent(s, s->members_len);
        assert_non_null(leader_of(s));
        for (size_t i = 0; i < s->members_len; i++) {
            assert_int_equal(s->members[i].applied, s->truth_len);
            assert_int_equal(status_of(&s->members[i]).leader, leader_of(s)->id);
        }
        assert_true(s->truth_len >= s->acknowledged_index);
        sim_free(s);
    }
    assert_true(rests > ROUNDS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_write_and_a_read_wake_the_group_without_an_election),
        cmocka_unit_test(test_a_dead_leader_is_missed_as_soon_as_in_a_group_that_is_awake),
        cmocka_unit_test(test_a_group_rests_beside_a_dead_member_which_catches_up_when_it_is_back),
        cmocka_unit_test(test_a_leader_stays_awake_for_a_member_that_misses_entries),
        cmocka_unit_test(test_a_leader_without_a_majority_steps_down),
        cmocka_unit_test(test_members_change_and_the_lead_moves_in_a_quiescent_group),
        cmocka_unit_test(test_whatever_happens_a_group_rests_with_a_leader_and_all_entries),
    };
    return cmocka_run_group_tests_name("rlog_quiesce", tests, NULL, NULL);
}
