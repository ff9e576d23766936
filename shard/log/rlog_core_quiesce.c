/* Quiescence: the members of an idle group stop their ticks and heartbeats.
 *
 * When all entries have been applied everywhere for two seconds, the leader offers it with its
 * heartbeats (deps/raft/src/quiesce.rs). Followers stop at their next tick, and the leader stops
 * once all have agreed. Any other message, a proposal, a read or a change of members wakes a
 * member, and it wakes the others.
 *
 * Whether the others still live is then watched once for all groups, from process to process: each
 * link has an epoch (struct rlog_config). A member notes the epochs when it stops, and wakes when
 * one of them changes. A follower counts the time that the watch has taken to notice, so a dead
 * leader is replaced as soon as in a group that is awake, whether or not anybody asks. A leader
 * does not wait for a member whose process is silent: its return changes the epoch.
 *
 * Safety needs none of this. Reads ask a majority and hold no lease, so a stopped clock is only a
 * slow one. CockroachDB quiesces ranges in this way. Rejected: waking on requests alone, as the
 * first of them would wait for a whole election. */
#include "shard/log/rlog_core_parts.h"

/* The watch calls a process silent after so many ticks (wire/raft_post.h). */
#define WATCH_TICKS 8u

static uint64_t link_epoch(const struct rlog_core *c, uint64_t member)
{
    return c->config.link_epoch(c->config.link_arg, member);
}

/* A leader watches all voters, itself among them; a follower watches its leader. */
static bool watches(const struct raft_node_status *s, uint64_t member)
{
    return s->is_leader || member == s->leader;
}

/* Learners come and go, and stand for no election that would wake the others. */
static bool may_quiesce(const struct rlog_core *c)
{
    return c->config.link_epoch != NULL && c->members.learners.len == 0 &&
           c->members.voters_before.len == 0 && c->handover.heirs.len == 0 &&
           c->queue.head == NULL && c->reads.head == NULL && c->reads_asked.head == NULL &&
           c->fetch == FETCH_NONE;
}

void rlog__quiesce(struct rlog_core *c)
{
    const struct raft_ids *voters = &c->members.voters;
    struct raft_ids silent = { .len = 0 };
    struct raft_node_status s;
    if (!may_quiesce(c)) {
        raft_node_wake(c->node, 0);
        return;
    }
    raft_node_status(c->node, &s);
    if (!s.is_idle || !raft_ids_have(voters, s.leader)) {
        return;
    }
    for (size_t i = 0; i < voters->len; i++) {
        const uint64_t id = voters->ids[i];
        c->epochs[i] = watches(&s, id) ? link_epoch(c, id) : 0;
        if (watches(&s, id) && c->epochs[i] == 0) {
            (void)raft_ids_add(&silent, id);
        }
    }
    if (!raft_ids_have(&silent, s.leader)) {
        raft_node_quiesce(c->node, &silent);
    }
}

void rlog_core_check_links(struct rlog_core *c)
{
    const struct raft_ids *voters = &c->members.voters;
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    for (size_t i = 0; i < voters->len && s.relies_on_link; i++) {
        if (watches(&s, voters->ids[i]) && link_epoch(c, voters->ids[i]) != c->epochs[i]) {
            raft_node_wake(c->node, WATCH_TICKS);
            return;
        }
    }
}
