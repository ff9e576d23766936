/* Handing over the lead, and changes of the members, while some members are dead or slow. */
#include "tests/shard/test_rlog_calm.h"

static void test_a_leader_that_ends_is_not_missed(void **state)
{
    (void)state;
    struct sim *s = sim_new(test_seed(), 3);
    run_beside(s, NULL, 1000);
    struct member *leader = leader_of(s);
    rlog_core_resign(&leader->core, NULL, 0);
    run_beside(s, NULL, 200); /* less than an election takes */
    assert_non_null(leader_of(s));
    assert_ptr_not_equal(leader_of(s), leader);
    sim_free(s);
}

static void test_the_lead_goes_to_an_heir(void **state)
{
    (void)state;
    struct sim *s = sim_new(test_seed(), 3);
    run_beside(s, NULL, 1000);
    for (uint64_t turn = 0; turn < 6; turn++) {
        const uint64_t heirs[] = { 9, 3 - turn % 3 }; /* there is no member 9 */
        rlog_core_resign(&leader_of(s)->core, heirs, 2);
        run_beside(s, NULL, 500);
        assert_ptr_equal(leader_of(s), &s->members[heirs[1] - 1]);
    }
    sim_free(s);
}

/* The member dies the moment before: it has every entry, and has answered every heartbeat. */
static void test_a_leader_does_not_resign_to_a_dead_member(void **state)
{
    (void)state;
    for (size_t dead = 1; dead < 3; dead++) {
        struct sim *s = group_new(3);
        s->members[dead].is_cut_off = true;
        assert_true(rlog_core_resign(&s->members[0].core, NULL, 0));
        run_beside(s, NULL, 200);
        assert_ptr_equal(leader_of(s), &s->members[3 - dead]);
        assert_false(rlog_core_resign(&s->members[0].core, NULL, 0));
        sim_free(s);
    }
}

static void test_a_leader_without_a_living_heir_goes_on(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    const uint64_t heir = 2;
    s->members[1].is_cut_off = true;
    for (int i = 0; i < 50; i++) {
        const bool is_under_way = rlog_core_resign(&s->members[0].core, &heir, 1);
        assert_true(i < 5 || !is_under_way);
        assert_true(takes_write(s, 100));
    }
    sim_free(s);
}

static void test_another_heir_is_taken_after_a_failed_transfer(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    struct rlog_core *leader = &s->members[0].core;
    assert_true(rlog_core_resign(leader, NULL, 0));
    while (leader->handover.heir == 0) {
        for (size_t i = 0; i < 3; i++) {
            (void)do_next(&s->members[i]);
        }
        deliver(s);
    }
    const uint64_t first = leader->handover.heir;
    s->members[first - 1].is_cut_off = true;
    propose(&s->members[0], RLOG_COMMITTED);
    run_beside(s, NULL, 1500);
    assert_int_equal(leader_of(s)->id, 5 - first);
    /* The proposal has waited, and is not told that the service is overloaded. */
    assert_null(s->asked[1].at);
    assert_int_not_equal(s->asked[1].p.rc, SHOAL_EBUSY);
    sim_free(s);
}

static void test_the_leader_is_moved_beside_a_dead_member(void **state)
{
    (void)state;
    for (size_t dead = 1; dead < 3; dead++) {
        struct sim *s = group_new(3);
        s->members[dead].is_cut_off = true;
        add_member(s);
        assert_in_range(move_to(s, 4 | 8 | 16), 0, 3);
        sim_free(s);
    }
}

static void test_a_new_voter_takes_over_when_all_that_stay_are_dead(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    s->members[2].is_cut_off = true;
    add_member(s);
    add_member(s);
    assert_in_range(move_to(s, 8 | 16 | 32), 0, 3);
    assert_in_range(leader_of(s)->id, 4, 5);
    sim_free(s);
}

/* With its vote needed, the group would have no majority. */
static void test_a_learner_that_has_died_gets_no_vote(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    struct member *learner = add_member(s);
    s->wanted.learners = ids_of(16);
    (void)move_to(s, 2 | 4 | 8);
    run_beside(s, NULL, 1000);
    assert_int_equal(learner->applied, s->truth_len);
    learner->is_cut_off = true;
    s->members[1].is_cut_off = true;
    run_beside(s, NULL, 1500);
    s->wanted = (struct raft_members){ .voters = ids_of(2 | 4 | 16) };
    for (int i = 0; i < 50; i++) {
        assert_false(move_members(s));
        assert_true(takes_write(s, 100));
    }
    sim_free(s);
}

/* Of two voters that are in place, either may go on alone when the other is lost. */
static void test_voters_are_not_in_place_while_one_disk_has_the_last_write(void **state)
{
    (void)state;
    struct sim *s = group_new(1);
    struct member *second = add_member(s);
    s->wanted.learners = ids_of(4);
    (void)move_to(s, 2);
    run_beside(s, NULL, 1000);
    second->is_cut_off = true;
    assert_true(takes_write(s, 100));
    s->wanted = (struct raft_members){ .voters = ids_of(2 | 4) };
    for (int i = 0; i < 5; i++) {
        assert_false(move_members(s));
        run_beside(s, NULL, 100);
    }
    assert_int_equal(s->members[0].core.members.voters.len, 2);
    second->is_cut_off = false;
    (void)move_to(s, 2 | 4);
    sim_free(s);
}

/* The old leader has the longer log, so it refuses the vote that the new one seems to need. */
static void test_a_leader_that_crashes_as_it_leaves_lets_the_next_one_lead(void **state)
{
    (void)state;
    struct sim *s = group_new(1);
    struct member *old = &s->members[0];
    struct member *new = add_member(s);
    s->wanted.voters = ids_of(4);
    while (old->members.voters_before.len == 0) {
        (void)move_members(s);
        run_beside(s, NULL, 1);
    }
    const uint64_t leaving = status_of(old).last_index;
    while (status_of(old).committed_index < leaving) {
        run_beside(s, old, 1);
    }
    new->is_cut_off = true;
    run_beside(s, old, 100);
    assert_true(old->work == RLOG_APPLY && old->applying.changes_members);
    old->members = old->applying.members;
    old->work = RLOG_NOTHING;
    old->log.hard_state.commit = leaving - 1;
    old->entries[++old->log.last_index] = (struct stored){ .term = old->log.hard_state.term };
    member_kill(old);
    run_beside(s, NULL, 3000);
    new->is_cut_off = false;
    run_beside(s, NULL, 5000);
    assert_ptr_equal(leader_of(s), new);
    sim_free(s);
}

static void test_a_member_that_installs_a_snapshot_stands_for_no_election(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    struct member *slow = &s->members[2];
    slow->is_cut_off = true;
    while (s->members[0].log.first_index <= slow->log.last_index + 1) {
        assert_true(takes_write(s, 100));
    }
    slow->is_cut_off = false;
    while (slow->work != RLOG_RESTORE) {
        run_beside(s, slow, 1);
        end_state(slow);
        if (slow->work != RLOG_RESTORE) {
            end_work(slow);
        }
    }
    s->members[0].is_cut_off = true;
    run_beside(s, slow, 10000);
    assert_int_equal(slow->work, RLOG_RESTORE);
    run_beside(s, NULL, 5000);
    assert_true(takes_write(s, 200));
    assert_int_equal(s->restored, 1);
    sim_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_leader_that_ends_is_not_missed),
        cmocka_unit_test(test_the_lead_goes_to_an_heir),
        cmocka_unit_test(test_a_leader_does_not_resign_to_a_dead_member),
        cmocka_unit_test(test_a_leader_without_a_living_heir_goes_on),
        cmocka_unit_test(test_another_heir_is_taken_after_a_failed_transfer),
        cmocka_unit_test(test_the_leader_is_moved_beside_a_dead_member),
        cmocka_unit_test(test_a_new_voter_takes_over_when_all_that_stay_are_dead),
        cmocka_unit_test(test_a_learner_that_has_died_gets_no_vote),
        cmocka_unit_test(test_voters_are_not_in_place_while_one_disk_has_the_last_write),
        cmocka_unit_test(test_a_leader_that_crashes_as_it_leaves_lets_the_next_one_lead),
        cmocka_unit_test(test_a_member_that_installs_a_snapshot_stands_for_no_election),
    };
    return cmocka_run_group_tests_name("rlog_members", tests, NULL, NULL);
}
