/* The world of test_rlog_world.h without chance, for tests of one thing at a time. */
#ifndef SHOAL_TESTS_SHARD_TEST_RLOG_CALM_H
#define SHOAL_TESTS_SHARD_TEST_RLOG_CALM_H

#include "tests/shard/test_rlog_world.h"

static inline struct rlog_status status_of(const struct member *m)
{
    struct rlog_status status;
    rlog_core_status(&m->core, &status);
    return status;
}

/* Of the members that are not cut off. NULL: none leads. */
static inline struct member *leader_of(struct sim *s)
{
    for (size_t i = 0; i < s->members_len; i++) {
        if (!s->members[i].is_cut_off && status_of(&s->members[i]).leader == i + 1) {
            return &s->members[i];
        }
    }
    return NULL;
}

/* All that there is to do but by `lost` and by the state machine of `slow`, for so long. */
static inline void run_without(struct sim *s, const struct member *lost, const struct member *slow,
                               uint64_t ms)
{
    const uint64_t end_ns = s->now_ns + ms * MS;
    s->healed = true;
    while (s->now_ns < end_ns) {
        for (size_t i = 0; i < s->members_len; i++) {
            struct member *m = &s->members[i];
            while (m != lost && do_next(m)) {
            }
            if (m->writing) {
                end_write(m);
            }
            if (m != slow) {
                end_work(m);
                end_state(m);
            }
        }
        while (s->letters_len > 0) {
            deliver(s);
        }
        pass_time(s);
    }
}

static inline void run_beside(struct sim *s, const struct member *slow, uint64_t ms)
{
    run_without(s, NULL, slow, ms);
}

/* A group that member 1 leads, with one acknowledged proposal that all have applied. */
static inline struct sim *group_new(size_t members)
{
    struct sim *s = sim_new(test_seed(), members);
    run_beside(s, NULL, 500);
    assert_ptr_equal(leader_of(s), &s->members[0]);
    propose(&s->members[0], RLOG_APPLIED);
    run_beside(s, NULL, 500);
    assert_int_equal(s->acknowledged, 1);
    return s;
}

/* Begins the next member, which knows the group's first members and waits to be added. */
static inline struct member *add_member(struct sim *s)
{
    struct member *m = &s->members[s->members_len++];
    m->born = true;
    member_begin(m);
    return m;
}

/* Whether the leader, if there is one, acknowledges a proposal within `ms`. */
static inline bool takes_write(struct sim *s, uint64_t ms)
{
    const uint64_t before = s->acknowledged;
    if (leader_of(s) != NULL) {
        propose(leader_of(s), RLOG_COMMITTED);
    }
    run_beside(s, NULL, ms);
    return s->acknowledged > before;
}

/* Brings the group to these voters, as bits, under a writer. Returns how many writes were not
 * acknowledged at once. */
static inline unsigned move_to(struct sim *s, unsigned voters)
{
    const uint64_t end_ns = s->now_ns + 20000 * MS;
    unsigned late = 0;
    s->wanted.voters = ids_of(voters);
    while (!move_members(s)) {
        late += !takes_write(s, 100);
        assert_true(s->now_ns < end_ns);
    }
    return late;
}

#endif
