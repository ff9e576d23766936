/* Contact: whether the others can commit entries that this member never hears of. It is judged by
 * what the member knows anyway, so it costs no message.
 *
 * A leader steps down when no majority answers it, and a follower that hears no leader stands for
 * election. Each takes two seconds at most. A learner does neither, so the silence of its leader is
 * counted here. A quiescent member relies on the watch of its links, which wakes it within a second
 * (rlog_core_quiesce.c). The longest chain is that of a follower which is cut off together with its
 * quiescent leader, and takes RLOG_CONTACT_MS. */
#include "shard/log/rlog_core_parts.h"

/* A follower waits at most so long for its leader before it stands for election. */
#define SILENT_TICKS_MAX (2 * (uint64_t)ELECTION_TICKS)

/* Its disk keeps it from ticks or messages, so what raft knows of a leader means nothing. */
static bool is_stalled(const struct rlog_core *c)
{
    return c->stopped != SHOAL_OK || c->hung || c->apply_retry.due_ns != 0 || lacks_room(c);
}

static bool reaches_majority(const struct rlog_core *c)
{
    const struct raft_ids *voters = &c->members.voters;
    size_t reached = 0;
    for (size_t i = 0; i < voters->len; i++) {
        const uint64_t id = voters->ids[i];
        reached += id == c->config.node || c->config.link_epoch == NULL ||
                   c->config.link_epoch(c->config.link_arg, id) != 0;
    }
    return 2 * reached > voters->len;
}

static bool is_in_every_majority(const struct raft_ids *voters, uint64_t id)
{
    return voters->len <= 2 && raft_ids_have(voters, id);
}

/* While members come or go, an entry that is not applied here may have changed the majorities. */
static bool is_needed(const struct rlog_core *c, const struct raft_node_status *s)
{
    const struct raft_members *m = &c->members;
    const bool may_have_changed = m->learners.len + m->voters_before.len > 0 &&
                                  c->applied < s->last_index;
    return !may_have_changed && (is_in_every_majority(&m->voters, c->config.node) ||
                                 is_in_every_majority(&m->voters_before, c->config.node));
}

enum rlog_contact rlog_core_contact(const struct rlog_core *c)
{
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    const bool hears_leader = s.is_leader || s.is_quiescent ||
                              (s.leader != 0 && c->ticks - c->led_tick <= SILENT_TICKS_MAX);
    /* Searches continue when all disks are full. If the others go on without a stalled member that
     * they reach, their leader's messages tell its node so. */
    if (is_stalled(c) ? reaches_majority(c) : hears_leader) {
        return RLOG_CONTACT_LED;
    }
    if (is_needed(c, &s)) {
        return RLOG_CONTACT_NEEDED;
    }
    return reaches_majority(c) ? RLOG_CONTACT_ELECTING : RLOG_CONTACT_CUT_OFF;
}
