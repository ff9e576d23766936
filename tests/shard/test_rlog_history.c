/* A member whose hashing was interrupted adopts its leader's history. */
#include "tests/shard/test_rlog_calm.h"

/* All members have applied the same entries, and exchange their histories from now on. */
static struct sim *group_with_histories(void)
{
    struct sim *s = group_new(3);
    s->may_fork = true;
    return s;
}

/* Starts the member with a disk that has a snapshot up to `index`, and neither log nor history. */
static void start_from_snapshot(struct member *m, uint64_t index)
{
    m->log.hard_state.commit = index;
    m->log.cut_term = m->entries[index].term;
    m->log.first_index = index + 1;
    m->log.last_index = index;
    m->applied = index;
    m->durable = index;
    member_kill(m);
    assert_int_equal(m->core.history.len, 0);
}

static void assert_same_history(const struct member *a, const struct member *b)
{
    const struct log_history *h = &a->core.history;
    assert_int_equal(h->len, b->core.history.len);
    assert_memory_equal(h->terms, b->core.history.terms, h->len * sizeof(h->terms[0]));
}

static void test_a_member_of_an_idle_group_adopts_the_history_at_once(void **state)
{
    (void)state;
    struct sim *s = group_with_histories();
    struct member *m = &s->members[2];
    start_from_snapshot(m, m->applied);
    run_beside(s, NULL, 500);
    assert_same_history(m, &s->members[0]);
    sim_free(s);
}

static void test_a_member_that_lags_adopts_the_history_when_it_gets_there(void **state)
{
    (void)state;
    struct sim *s = group_with_histories();
    struct member *m = &s->members[2];
    start_from_snapshot(m, m->applied);
    m->is_cut_off = true;
    assert_true(takes_write(s, 300));
    m->is_cut_off = false;
    while (m->core.history.index < s->members[0].applied) {
        assert_true(s->now_ns < 20000 * MS);
        run_beside(s, NULL, 1);
    }
    assert_int_equal(status_of(m).committed_index, s->members[0].applied);
    assert_same_history(m, &s->members[0]);
    sim_free(s);
}

/* The forgetful member hears of an entry from the witness, but gets another one in its place. */
static void test_members_with_equal_logs_are_a_majority_after_an_older_disk(void **state)
{
    (void)state;
    struct sim *s = group_with_histories();
    struct member *witness = &s->members[0];
    struct member *absent = &s->members[1];
    struct member *forgetful = &s->members[2];
    absent->is_cut_off = true;
    assert_true(takes_write(s, 500));
    start_from_snapshot(forgetful, absent->applied);
    run_beside(s, NULL, 500);

    witness->is_cut_off = true;
    absent->is_cut_off = false;
    run_beside(s, NULL, 20000);
    assert_true(takes_write(s, 500));

    witness->is_cut_off = false;
    run_beside(s, NULL, 10000);
    assert_true(status_of(witness).has_diverged);
    assert_false(status_of(absent).has_diverged || status_of(forgetful).has_diverged);
    sim_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_member_of_an_idle_group_adopts_the_history_at_once),
        cmocka_unit_test(test_a_member_that_lags_adopts_the_history_when_it_gets_there),
        cmocka_unit_test(test_members_with_equal_logs_are_a_majority_after_an_older_disk),
    };
    return cmocka_run_group_tests_name("rlog_history", tests, NULL, NULL);
}
