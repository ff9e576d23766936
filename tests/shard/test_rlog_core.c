/* The core of a replicated log, in the world of test_rlog_world.h. Once all is well again after any
 * trouble, all members come to hold the same, and take new proposals. In some runs members come and
 * go meanwhile. */
#include "tests/shard/test_rlog_calm.h"

#include "tests/support/rounds.h"

/* --- the whole -------------------------------------------------------------------------------- */

static void check_acknowledged(const struct sim *s)
{
    for (size_t i = 0; i < s->asked_len; i++) {
        const struct asked *a = &s->asked[i];
        if (a->acknowledged) {
            assert_true(a->p.index <= s->truth_len);
            assert_memory_equal(s->truth[a->p.index].data, a->data, sizeof(a->data));
        }
    }
}

static bool is_wanted(const struct sim *s, uint64_t id)
{
    bool found = s->wanted.voters.len == 0 && id <= s->members_len;
    for (size_t i = 0; i < s->wanted.voters.len; i++) {
        found = found || s->wanted.voters.ids[i] == id;
    }
    for (size_t i = 0; i < s->wanted.learners.len; i++) {
        found = found || s->wanted.learners.ids[i] == id;
    }
    return found;
}

static bool all_is_done(struct sim *s)
{
    bool done = move_members(s);
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        const struct member *m = &s->members[i];
        done = done && (!is_wanted(s, m->id) || m->applied == s->truth_len);
    }
    for (size_t i = 0; i < s->asked_len && done; i++) {
        const struct asked *a = &s->asked[s->asked_len - 1 - i]; /* the latest are open longest */
        done = a->at == NULL && (!a->acknowledged || a->p.index <= s->truth_len);
    }
    return done;
}

static struct sim *run(uint64_t seed, size_t members, bool changes)
{
    struct sim *s = sim_new(seed, members);
    for (size_t i = 0; i < STEPS; i++) {
        step(s);
        trouble(s);
        if (changes && draw(s, 2)) {
            want_members(s);
        }
        if (changes && draw(s, 20)) {
            (void)move_members(s);
        }
    }
    s->healed = true;
    s->disk_full = false;
    s->short_of_memory = false;
    const uint64_t before = s->acknowledged;
    size_t steps = 0;
    while (!all_is_done(s) || s->acknowledged == before) {
        step(s);
        if (++steps > HEAL_STEPS_MAX) {
            fail_msg("seed %" PRIu64 " with %zu members: no progress though all is well", seed,
                     members);
        }
    }
    check_acknowledged(s);
    return s;
}

static void check_runs(size_t members, bool changes)
{
    const uint64_t rounds = test_rounds(10, 25);
    uint64_t acknowledged = 0;
    uint64_t kills = 0;
    uint64_t seen = 0;
    uint64_t restored = 0;
    for (uint64_t i = 0; i < rounds; i++) {
        struct sim *s = run(test_seed() + i, members, changes);
        acknowledged += s->acknowledged;
        kills += s->kills;
        seen += s->seen;
        restored += s->restored;
        sim_free(s);
    }
    assert_true(acknowledged > 20 * rounds && kills > rounds && seen > rounds);
    assert_true(!changes || restored > 0);
}

static void test_one_member_loses_nothing_that_it_acknowledged(void **state)
{
    (void)state;
    check_runs(1, false);
}

static void test_three_members_apply_the_same_whatever_happens(void **state)
{
    (void)state;
    check_runs(3, false);
}

static void test_members_come_and_go_and_nothing_is_lost(void **state)
{
    (void)state;
    check_runs(1, true);
    check_runs(3, true);
}

static void test_a_seed_repeats_itself(void **state)
{
    (void)state;
    for (size_t members = 1; members <= 3; members += 2) {
        struct sim *first = run(test_seed(), members, members == 3);
        struct sim *second = run(test_seed(), members, members == 3);
        assert_int_equal(first->trace, second->trace);
        sim_free(first);
        sim_free(second);
    }
}

/* --- one thing at a time ---------------------------------------------------------------------- */

/* Who makes a collection waits for it. */
static void test_a_new_group_has_a_leader_soon(void **state)
{
    (void)state;
    struct sim *s = sim_new(test_seed(), 3);
    run_beside(s, NULL, 100);
    assert_ptr_equal(leader_of(s), &s->members[0]);
    sim_free(s);
    s = sim_new(test_seed(), 3);
    run_without(s, &s->members[0], NULL, 500);
    assert_ptr_equal(leader_of(s), &s->members[1]);
    sim_free(s);
}

/* Brings a group of one to three for so long, without `lost`. Returns the number of voters then;
 * *least are the fewest beyond one that there ever were. */
static size_t grow(struct sim *s, const struct member *lost, uint64_t ms, size_t *least)
{
    const struct raft_ids *voters = &s->members[0].core.members.voters;
    *least = SIZE_MAX;
    for (uint64_t at = 0; at < ms; at += 20) {
        (void)move_members(s);
        run_without(s, lost, NULL, 20);
        *least = voters->len > 1 && voters->len < *least ? voters->len : *least;
    }
    return voters->len;
}

/* Of two voters either would keep the group from a majority. */
static void test_a_group_of_one_becomes_one_of_three_at_once(void **state)
{
    (void)state;
    for (int round = 0; round < 2; round++) {
        const bool is_whole = round == 0;
        struct sim *s = sim_new(test_seed(), 1);
        size_t least = 0;
        propose(&s->members[0], RLOG_COMMITTED);
        run_beside(s, NULL, 500);
        s->wanted.voters = ids_of(2 | 4 | 8);
        for (s->members_len = 1; s->members_len < 3; s->members_len++) {
            s->members[s->members_len].born = true;
            member_begin(&s->members[s->members_len]);
        }
        const size_t soon = grow(s, is_whole ? NULL : &s->members[2], 2000, &least);
        assert_int_equal(soon, is_whole ? 3 : 1);
        assert_int_equal(least, is_whole ? 3 : SIZE_MAX);
        /* One that does not come keeps the others waiting for a while only. */
        assert_int_equal(grow(s, is_whole ? NULL : &s->members[2], 5000, &least), is_whole ? 3 : 2);
        sim_free(s);
    }
}

/* Otherwise the leader would be left with the only copy of what the two have acknowledged. */
static void test_no_voter_leaves_while_the_only_other_one_is_away(void **state)
{
    (void)state;
    struct sim *s = sim_new(test_seed(), 3);
    const struct member *away = &s->members[1];
    size_t least = 0;
    run_beside(s, NULL, 500);
    assert_ptr_equal(leader_of(s), &s->members[0]);
    propose(&s->members[0], RLOG_COMMITTED);
    run_without(s, away, NULL, 3000);
    s->wanted.voters = ids_of(2 | 4);
    assert_int_equal(grow(s, away, 5000, &least), 3);
    assert_int_equal(grow(s, NULL, 5000, &least), 2);
    sim_free(s);
}

/* Whoever follows may know less of them than the leader. */
static void test_only_the_leader_says_that_the_members_are_there(void **state)
{
    (void)state;
    struct sim *s = sim_new(test_seed(), 3);
    const struct raft_members as_begun = { .voters = ids_of(2 | 4 | 8) };
    propose(&s->members[0], RLOG_COMMITTED);
    run_beside(s, NULL, 3000);
    for (size_t i = 0; i < 3; i++) {
        struct member *m = &s->members[i];
        assert_true(m->applied > 0);
        assert_int_equal(rlog_core_set_members(&m->core, &as_begun),
                         m == leader_of(s) ? SHOAL_OK : SHOAL_ENOTLEADER);
    }
    sim_free(s);
}

static void test_a_slow_state_machine_costs_no_leader_its_place(void **state)
{
    (void)state;
    struct sim *s = sim_new(test_seed(), 3);
    while (leader_of(s) == NULL) {
        run_beside(s, NULL, 100);
    }
    struct member *leader = leader_of(s);
    struct rlog_status before;
    struct rlog_status after;
    rlog_core_status(&leader->core, &before);
    propose(leader, RLOG_APPLIED);
    run_beside(s, leader, 60000);
    assert_int_equal(leader->work, RLOG_APPLY);
    propose(leader, RLOG_APPLIED); /* it is written and committed meanwhile */
    run_beside(s, leader, 1000);
    rlog_core_status(&leader->core, &after);
    assert_int_equal(after.term, before.term);
    assert_int_equal(after.leader, leader->id);
    assert_true(atomic_load(&s->asked[1].committed) > after.applied_index);
    sim_free(s);
}

static void test_one_member_writes_nothing_before_the_first_proposal(void **state)
{
    (void)state;
    struct sim *s = sim_new(test_seed(), 1);
    struct member *m = &s->members[0];
    struct rlog_status status;
    s->healed = true;
    run_beside(s, NULL, 1000);
    rlog_core_status(&m->core, &status);
    assert_int_equal(status.leader, m->id);
    assert_int_equal(status.last_index, 0);
    assert_int_equal(m->log.last_index, 0);
    assert_int_equal(m->log.hard_state.term, 0);
    propose(m, RLOG_APPLIED);
    run_beside(s, NULL, 1000);
    assert_true(s->asked[0].acknowledged);
    assert_int_equal(m->log.last_index, 2); /* one write for the term's own entry and this one */
    assert_int_equal(m->log.hard_state.term, status.term);
    sim_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_member_loses_nothing_that_it_acknowledged),
        cmocka_unit_test(test_three_members_apply_the_same_whatever_happens),
        cmocka_unit_test(test_members_come_and_go_and_nothing_is_lost),
        cmocka_unit_test(test_a_seed_repeats_itself),
        cmocka_unit_test(test_a_new_group_has_a_leader_soon),
        cmocka_unit_test(test_a_group_of_one_becomes_one_of_three_at_once),
        cmocka_unit_test(test_no_voter_leaves_while_the_only_other_one_is_away),
        cmocka_unit_test(test_only_the_leader_says_that_the_members_are_there),
        cmocka_unit_test(test_a_slow_state_machine_costs_no_leader_its_place),
        cmocka_unit_test(test_one_member_writes_nothing_before_the_first_proposal),
    };
    return cmocka_run_group_tests_name("rlog_core", tests, NULL, NULL);
}
