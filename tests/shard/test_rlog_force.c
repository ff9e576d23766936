/* A member is forced to go on alone: in whatever state chance has left it, with kills on the way,
 * and beside former members that still live. */
#include "tests/shard/test_rlog_calm.h"

#include "shard/log/raft_envelope.h"

#define ROUNDS 60

/* What the others have applied beyond the survivor's log is lost, and so is their say. */
static void leave_behind(struct sim *s, struct member *survivor)
{
    uint64_t kept = survivor->log.first_index - 1;
    while (kept < survivor->log.last_index && kept < s->truth_len &&
           survivor->entries[kept + 1].term == s->truth[kept + 1].term) {
        kept++;
    }
    s->truth_len = kept;
    s->acknowledged_index = 0;
    for (size_t i = 0; i < s->reads_len; i++) {
        s->reads[i].acknowledged_index = 0;
    }
}

static struct read *begin_force(struct member *m, uint64_t former_max)
{
    struct sim *s = m->sim;
    assert_true(s->reads_len < READS_MAX);
    struct read *r = &s->reads[s->reads_len++];
    *r = (struct read){ .at = m, .p = { .until = RLOG_COMMITTED, .rc = SHOAL_ETIMEOUT } };
    assert_int_equal(rlog_core_force_alone(&m->core, former_max, &r->p, s->now_ns), SHOAL_OK);
    return r;
}

/* Only `m` runs, a step at a time, and may be killed between any two. */
static void force_with_kills(struct member *m)
{
    struct sim *s = m->sim;
    const struct read *r = begin_force(m, MEMBERS_MAX);
    for (size_t i = 0; r->at != NULL || r->p.rc != SHOAL_OK; i++) {
        assert_true(i < HEAL_STEPS_MAX);
        s->disk_full = i < 20 && draw(s, 200);
        if (r->at == NULL) {
            r = begin_force(m, MEMBERS_MAX);
        } else if (i < 60 && draw(s, 50)) {
            member_kill(m);
            r = begin_force(m, MEMBERS_MAX);
        } else if (m->writing && draw(s, 500)) {
            end_write(m);
        } else if (m->work != RLOG_NOTHING && draw(s, 500)) {
            end_work(m);
        } else if (!do_next(m)) {
            pass_time(s);
        }
        if (m->core.write != WRITE_RESTORE && !m->writing) {
            leave_behind(s, m);
        }
    }
    s->disk_full = false;
}

static void test_any_member_can_go_on_alone_with_all_of_its_log(void **state)
{
    (void)state;
    unsigned joint = 0;
    unsigned learners = 0;
    for (uint64_t round = 0; round < ROUNDS || joint == 0 || learners == 0; round++) {
        struct sim *s = sim_new(test_seed() + round, 3);
        struct member *m = &s->members[round % 3];
        const uint64_t steps = rand_below(&s->rand.source, STEPS / 2);
        for (size_t i = 0; i < steps && m->members.voters_before.len == 0; i++) {
            step(s);
            trouble(s);
            if (draw(s, 3)) {
                want_members(s);
            }
            if (draw(s, 50)) {
                (void)move_members(s);
            }
        }
        joint += m->members.voters_before.len > 0;
        learners += raft_ids_have(&m->members.learners, m->id);
        s->short_of_memory = false;
        const struct rlog_status before = status_of(m);
        assert_int_equal(before.stored_index, m->log.last_index);
        assert_int_equal(before.stored_term, m->log.last_index < m->log.first_index
                                                 ? m->log.cut_term
                                                 : m->entries[m->log.last_index].term);
        const bool is_changing = m->writing || m->core.write == WRITE_RESTORE;
        force_with_kills(m);
        assert_true(is_changing || m->applied >= before.stored_index);
        member_kill(m);
        for (size_t i = 0; i < 200; i++) {
            (void)do_next(m);
            end_work(m);
        }
        assert_int_equal(status_of(m).leader, m->id);
        assert_int_equal(m->members.voters.len, 1);
        assert_int_equal(m->members.learners.len + m->members.voters_before.len, 0);
        sim_free(s);
    }
}

static void force(struct member *m, uint64_t former_max)
{
    const struct read *r = begin_force(m, former_max);
    run_beside(m->sim, NULL, 500);
    assert_null(r->at);
    assert_int_equal(r->p.rc, SHOAL_OK);
}

static void test_an_entry_that_was_not_committed_is_kept(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    struct member *m = &s->members[0];
    m->is_cut_off = true;
    s->members[1].is_cut_off = true;
    propose(m, RLOG_APPLIED);
    run_beside(s, NULL, 3000);
    assert_int_equal(s->asked[1].p.rc, SHOAL_EUNAVAILABLE);
    force(m, 3);
    assert_memory_equal(s->truth[3].data, s->asked[1].data, sizeof(s->asked[1].data));
    sim_free(s);
}

/* The former members are a majority with a leader, as after an operator's mistake. */
static void test_former_members_do_not_disturb_the_new_group(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    struct member *m = &s->members[2];
    m->is_cut_off = true;
    force(m, 3);
    m->is_cut_off = false;
    const uint64_t term = status_of(m).term;
    const struct raft_members wanted = { .voters = ids_of(8 | 16 | 32) };
    add_member(s);
    add_member(s);
    for (int i = 0; i < 100; i++) {
        assert_int_not_equal(rlog_core_set_members(&m->core, &wanted), SHOAL_ENOTLEADER);
        run_beside(s, NULL, 100);
    }
    assert_int_equal(rlog_core_set_members(&m->core, &wanted), SHOAL_OK);
    assert_int_equal(status_of(m).term, term);
    /* The survivor follows, and then restarts: it is still deaf to the old leader. */
    assert_true(rlog_core_resign(&m->core, NULL, 0));
    run_beside(s, NULL, 500);
    member_kill(m);
    run_beside(s, NULL, 5000);
    assert_in_range(status_of(m).leader, 4, 5);
    assert_int_equal(status_of(m).term, term + 1);
    assert_false(status_of(m).has_forgotten);
    assert_int_equal(status_of(&s->members[0]).leader, 1);
    assert_true(status_of(&s->members[0]).term < RAFT_TERM_FENCE / 2);
    /* A call that comes again does not throw the new members out. */
    force(m, 3);
    assert_int_equal(m->members.voters.len, 3);
    sim_free(s);
}

static void test_a_second_call_changes_nothing(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    struct member *m = &s->members[1];
    force(m, 3);
    const struct rlog_status first = status_of(m);
    force(m, 3);
    assert_int_equal(status_of(m).term, first.term);
    assert_int_equal(status_of(m).stored_index, first.stored_index);
    sim_free(s);
}

/* Member 3 comes back with the disk that it had before a write which it has acknowledged. */
static struct sim *group_with_an_older_disk(bool has_all_members)
{
    static struct member image;
    struct sim *s = group_new(3);
    struct member *m = &s->members[2];
    image = *m;
    s->members[1].is_cut_off = !has_all_members;
    assert_true(takes_write(s, 500));
    m->log = image.log;
    m->applied = image.applied;
    m->durable = image.durable;
    member_kill(m);
    return s;
}

static void run_without_giving_up(struct sim *s, uint64_t ms)
{
    for (uint64_t i = 0; i < ms / 100; i++) {
        run_beside(s, NULL, 100);
        assert_false(status_of(&s->members[2]).has_forgotten);
    }
}

static void test_a_forgetful_member_is_given_up_only_if_the_others_can_go_on(void **state)
{
    (void)state;
    struct sim *s = group_with_an_older_disk(true);
    run_beside(s, NULL, 10000);
    assert_true(status_of(&s->members[2]).has_forgotten);
    sim_free(s);

    s = group_with_an_older_disk(false);
    run_without_giving_up(s, 10000);
    assert_true(takes_write(s, 500));
    sim_free(s);
}

/* The network repeats an append. The member rejects it each time, and the leader takes those
 * answers for its majority. */
static void test_a_forgetful_member_is_kept_if_its_leader_counts_on_it(void **state)
{
    (void)state;
    struct sim *s = group_with_an_older_disk(false);
    run_without_giving_up(s, 300);
    propose(&s->members[0], RLOG_COMMITTED);
    while (do_next(&s->members[0])) {
    }
    size_t at = 0;
    struct raft_envelope m = { .type = 0 };
    for (; m.type != RAFT_APPEND || m.to != 3; at++) {
        assert_true(at < s->letters_len);
        assert_true(raft_envelope_read(slice_make(s->letters[at].bytes, s->letters[at].len), &m));
    }
    char append[256];
    const size_t len = s->letters[at - 1].len;
    assert_true(len <= sizeof(append));
    memcpy(append, s->letters[at - 1].bytes, len);
    for (int i = 0; i < 10; i++) {
        assert_int_equal(rlog_core_receive(&s->members[2].core, slice_make(append, len)), SHOAL_OK);
        run_without_giving_up(s, 500);
        assert_ptr_equal(leader_of(s), &s->members[0]);
    }
    run_without_giving_up(s, 10000);
    assert_true(takes_write(s, 500));
    sim_free(s);
}

/* The leader's process is stopped, and so it notices late that it has no majority. */
static void test_a_forgetful_member_is_kept_if_its_leader_was_held_up(void **state)
{
    (void)state;
    struct sim *s = group_with_an_older_disk(false);
    run_without_giving_up(s, 500);
    s->members[0].core.tick_due_ns = s->now_ns + (4000 * MS);
    run_without_giving_up(s, 15000);
    assert_true(takes_write(s, 500));
    sim_free(s);
}

static void test_no_voter_leaves_in_favour_of_one_that_differs(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    struct rlog_core *leader = &s->members[0].core;
    s->wanted.voters = ids_of(2 | 4);
    leader->rivals.differing = ids_of(4);
    for (int i = 0; i < 50; i++) {
        assert_false(move_members(s));
        assert_true(takes_write(s, 100));
    }
    assert_int_equal(leader->members.voters.len, 3);
    sim_free(s);
}

static void test_an_outvoted_member_is_part_of_no_majority(void **state)
{
    (void)state;
    struct sim *s = group_new(3);
    s->members[2].core.rivals.is_outvoted = true;
    s->members[0].is_cut_off = true;
    run_beside(s, NULL, 10000);
    assert_null(leader_of(s));
    s->members[2].core.rivals.is_outvoted = false;
    run_beside(s, NULL, 10000);
    assert_true(takes_write(s, 500));
    sim_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_any_member_can_go_on_alone_with_all_of_its_log),
        cmocka_unit_test(test_an_entry_that_was_not_committed_is_kept),
        cmocka_unit_test(test_former_members_do_not_disturb_the_new_group),
        cmocka_unit_test(test_a_second_call_changes_nothing),
        cmocka_unit_test(test_a_forgetful_member_is_given_up_only_if_the_others_can_go_on),
        cmocka_unit_test(test_a_forgetful_member_is_kept_if_its_leader_counts_on_it),
        cmocka_unit_test(test_a_forgetful_member_is_kept_if_its_leader_was_held_up),
        cmocka_unit_test(test_no_voter_leaves_in_favour_of_one_that_differs),
        cmocka_unit_test(test_an_outvoted_member_is_part_of_no_majority),
    };
    return cmocka_run_group_tests_name("rlog_force", tests, NULL, NULL);
}
