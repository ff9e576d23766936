/* A member of a replicated log: does what its core asks for. It may be killed between any two such
 * things: what was being written is there or not, and what the state machine had not synced may be
 * lost. */
#ifndef SHOAL_TESTS_SIM_REPLICA_H
#define SHOAL_TESTS_SIM_REPLICA_H

#include "tests/sim/worker.h"

/* --- what the core asks for ------------------------------------------------------------------- */

/* A proposal or a read, which has one answer, or none if its replica is killed. */
struct ask {
    struct rlog_proposal p;
    void (*answer)(struct ask *a, struct replica *by);
    void *arg;
    uint64_t number;
};

static inline void answer_all(struct replica *r, struct rlog_proposal *p)
{
    while (p != NULL) {
        struct ask *a = (struct ask *)p;
        p = p->next;
        a->answer(a, r);
    }
}

static inline void wake(void *arg, uint64_t life)
{
    struct replica *r = arg;
    if (life == r->life && !process_holds(r->process, wake, r, life)) {
        const bool could_not_apply = r->core.apply_retry.due_ns != 0;
        r->alarm_ns = 0;
        rlog_core_tick(&r->core, now_ns(r->world));
        replica_run(r);
        if (could_not_apply && r->core.apply_retry.due_ns == 0) { /* Its ticks go on at once. */
            rlog_core_tick(&r->core, now_ns(r->world));
            replica_run(r);
        }
        const uint64_t due_ns = rlog_core_due_ns(&r->core);
        assert_true(due_ns == 0 || due_ns > now_ns(r->world)); /* else its thread would spin */
    }
}

static inline void set_alarm(struct replica *r)
{
    const uint64_t due_ns = rlog_core_due_ns(&r->core);
    const uint64_t at_ns = now_ns(r->world);
    if (due_ns != 0 && (r->alarm_ns == 0 || due_ns < r->alarm_ns)) {
        r->alarm_ns = due_ns;
        after(r->world, due_ns > at_ns ? due_ns - at_ns : 0, wake, r, r->life);
    }
}

static inline void begin(struct replica *r, const struct rlog_todo *todo)
{
    struct world *w = r->world;
    const uint64_t took_ns = process_disk_ns(r->process);
    switch (todo->what) {
    case RLOG_ANSWER: answer_all(r, todo->answered); break;
    case RLOG_SEND:
        for (size_t i = 0; i < todo->messages_len; i++) {
            process_post(r, &todo->messages[i]);
        }
        break;
    case RLOG_WRITE:
        assert_false(r->is_writing);
        r->is_writing = true;
        r->write = todo->write;
        after(w, took_ns, end_write, r, r->life);
        break;
    case RLOG_DESCRIBE:
        r->described_first = todo->described_first;
        after(w, 2 * took_ns, end_describe, r, r->life);
        break;
    case RLOG_FETCH:
        r->fetched.len = todo->snapshot.data.len;
        r->fetched.data = memcpy(keep(w, r->fetched.len), todo->snapshot.data.data, r->fetched.len);
        after(w, 4 * took_ns, end_fetch, r, r->life);
        break;
    default: r->work = *todo; after(w, below(w, took_ns + 1), end_work, r, r->life);
    }
}

static inline void replica_run(struct replica *r)
{
    struct rlog_todo todo;
    struct rlog_status s;
    while (rlog_core_next(&r->core, now_ns(r->world), &todo)) {
        begin(r, &todo);
    }
    rlog_core_status(&r->core, &s);
    assert_true(r->group->may_fork || !s.has_diverged);
    if (s.leader == r->id) {
        check_leader(r->world, r->group, s.term, r->id);
    }
    if (s.stopped == SHOAL_EUNAVAILABLE) { /* it has fetched another state */
        after(r->world, below(r->world, 20 * MS), open_again, r, r->life);
        return;
    }
    if (s.stopped != SHOAL_OK) {
        process_fail(r->process);
        return;
    }
    set_alarm(r);
}

/* --- life ------------------------------------------------------------------------------------- */

/* What is committed is applied before the member takes part. */
static inline void replay(struct replica *r)
{
    struct rlog_todo todo = { .what = RLOG_APPLY };
    while (todo.what == RLOG_APPLY && rlog_core_next(&r->core, now_ns(r->world), &todo)) {
        if (todo.what != RLOG_APPLY) {
            begin(r, &todo);
            continue;
        }
        assert_true(rlog_core_take(&r->core, &applying));
        apply_entries(r);
        rlog_core_applied(&r->core, &applying, SHOAL_OK, NULL, now_ns(r->world));
    }
}

/* A crash may have come between the log's new beginning and the state that belongs to it. */
static inline void open_points(struct replica *r)
{
    const struct clock *clock = &r->world->clock.clock;
    points_open(&r->points, r->group->id, clock);
    if (points_applied(&r->points) + 1 < r->log.first_index) {
        points_kill(&r->points, false);
        points_adopt(&r->points);
        points_open(&r->points, r->group->id, clock);
        assert_int_equal(points_applied(&r->points) + 1, r->log.first_index);
    }
    r->state.applied = points_applied(&r->points);
    if (r->state.applied > 0) {
        check_points(r);
    }
}

/* Begins a member, or goes on with what its disk has. `first`: the group's members as far as one
 * that was never there knows them. */
static inline void replica_open(struct replica *r, uint64_t id, const struct raft_members *first)
{
    assert_false(r->is_open);
    if (!r->is_there) {
        r->is_there = true;
        r->log = (struct log_group_state){ .first_index = 1 };
        r->members = *first;
        r->state = (struct state){ .applied = 0 };
        if (is_catalog(r)) {
            assert_int_equal(catalog_map_new(&r->state.map), SHOAL_OK);
        }
        state_set(&r->durable, &r->state);
    }
    if (!is_catalog(r)) {
        open_points(r);
    }
    const struct rlog_core_config config = { .group = r->group->id,
                                             .node = id,
                                             .members = r->members,
                                             .applied = r->state.applied,
                                             .tick_ns = 100 * MS,
                                             .log_bytes_keep = 4000,
                                             .seed = rand_u64(&r->world->rand.source),
                                             .sends_state = true,
                                             .read = read_entries,
                                             .read_arg = r,
                                             .link_epoch = is_catalog(r) ? NULL
                                                                         : process_link_epoch,
                                             .link_arg = r };
    struct rlog_stored stored = load(r);
    load_history(r, &stored);
    assert_int_equal(rlog_core_init(&r->core, &config, &stored, NULL), SHOAL_OK);
    r->id = id;
    r->is_open = true;
    r->work.what = RLOG_NOTHING;
    r->is_writing = false;
    r->alarm_ns = 0;
    r->unled_ns = 0;
    r->is_forced = false;
    r->closing_writes = 0;
    r->has_caught_up = false;
    replay(r);
    rlog_core_start(&r->core, now_ns(r->world));
    replica_run(r);
}

static inline void replica_kill(struct replica *r)
{
    struct world *w = r->world;
    if (!r->is_open) {
        return;
    }
    if (r->is_writing && draw(w, 500)) {
        write_batch(r);
    }
    if (r->work.what == RLOG_APPLY && draw(w, 500) && rlog_core_take(&r->core, &applying)) {
        apply_entries(r);
    }
    if (r->work.what == RLOG_RESTORE && draw(w, 500)) {
        restore(r);
    }
    if (r->work.what == RLOG_FORCE && draw(w, 500)) {
        store_forced(r);
    }
    const bool is_power_cut = draw(w, 300);
    if (is_power_cut && is_catalog(r)) {
        state_set(&r->state, &r->durable);
    }
    points_kill(&r->points, is_power_cut);
    raft_node_free(r->core.node);
    r->core.node = NULL;
    r->is_open = false;
    r->life++;
}

static inline void open_again(void *arg, uint64_t life)
{
    struct replica *r = arg;
    if (life == r->life) {
        replica_kill(r);
        replica_open(r, r->id, NULL);
    }
}

/* With its files. */
static inline void replica_remove(struct replica *r)
{
    replica_kill(r);
    const struct state none = { .applied = 0 };
    state_set(&r->state, &none);
    state_set(&r->durable, &none);
    if (r->is_there && !is_catalog(r)) {
        points_remove(&r->points);
    }
    r->is_there = false;
    r->history = (struct log_history){ .index = 0 };
    r->world->diverged += r->given_up.has_diverged;
    r->given_up = (struct given_up){ .member = 0 };
}

#endif
