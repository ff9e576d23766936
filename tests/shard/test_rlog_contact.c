/* A member notices in time that it is cut off, whatever its role, and no other believes so. */
#include "tests/shard/test_rlog_calm.h"

/* After so long the watch of the links calls a process silent. */
#define WATCH_MS 800
/* An idle group is quiescent after so long. */
#define IDLE_MS 6000

static enum rlog_contact contact_of(const struct member *m)
{
    return rlog_core_contact(&m->core);
}

/* The world has one epoch for each process, so the member sees the others fall silent. */
static void isolate(struct member *m)
{
    struct sim *s = m->sim;
    m->is_cut_off = true;
    run_beside(s, NULL, WATCH_MS);
    for (struct member *other = s->members; other < s->members + s->members_len; other++) {
        if (other != m) {
            set_epoch(other, 0);
        }
    }
    run_beside(s, NULL, RLOG_CONTACT_MS - WATCH_MS);
}

static void test_a_leader_and_a_follower_notice_that_they_are_cut_off(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        const bool is_idle = i / 2 == 1;
        struct sim *s = group_new(3);
        struct member *m = &s->members[i % 2];
        run_beside(s, NULL, is_idle ? IDLE_MS : 0);
        assert_int_equal(status_of(m).is_quiescent, is_idle);
        assert_int_equal(contact_of(m), RLOG_CONTACT_LED);
        isolate(m);
        assert_int_equal(contact_of(m), RLOG_CONTACT_CUT_OFF);
        sim_free(s);
    }
}

static void test_a_learner_notices_that_it_is_cut_off(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    struct member *learner = add_member(s);
    s->wanted.voters = ids_of(2 | 4 | 8);
    s->wanted.learners = ids_of(16);
    for (int i = 0; i < 60; i++) {
        (void)move_members(s);
        run_beside(s, NULL, 100);
    }
    assert_true(raft_ids_have(&learner->core.members.learners, learner->id));
    assert_int_equal(contact_of(learner), RLOG_CONTACT_LED);
    isolate(learner);
    assert_int_equal(contact_of(learner), RLOG_CONTACT_CUT_OFF);
    sim_free(s);
}

static void test_either_of_two_is_needed_for_every_write(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct sim *s = group_new(2);
        isolate(&s->members[i]);
        assert_int_equal(contact_of(&s->members[i]), RLOG_CONTACT_NEEDED);
        sim_free(s);
    }
}

static void test_a_member_without_a_leader_is_not_led_though_its_links_live(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    s->members[1].is_cut_off = true;
    run_beside(s, NULL, RLOG_CONTACT_MS);
    assert_int_equal(contact_of(&s->members[0]), RLOG_CONTACT_LED);
    assert_int_equal(contact_of(&s->members[1]), RLOG_CONTACT_ELECTING);
    assert_int_equal(contact_of(&s->members[2]), RLOG_CONTACT_LED);
    sim_free(s);
}

static void test_an_idle_group_stays_in_contact_without_messages(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    run_beside(s, NULL, IDLE_MS);
    const uint64_t sent = s->sent;
    for (size_t i = 0; i < 30; i++) {
        assert_int_equal(contact_of(&s->members[i % 3]), RLOG_CONTACT_LED);
        run_beside(s, NULL, 1000);
    }
    assert_int_equal(s->sent, sent);
    sim_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_leader_and_a_follower_notice_that_they_are_cut_off),
        cmocka_unit_test(test_a_learner_notices_that_it_is_cut_off),
        cmocka_unit_test(test_either_of_two_is_needed_for_every_write),
        cmocka_unit_test(test_a_member_without_a_leader_is_not_led_though_its_links_live),
        cmocka_unit_test(test_an_idle_group_stays_in_contact_without_messages),
    };
    return cmocka_run_group_tests_name("rlog_contact", tests, NULL, NULL);
}
