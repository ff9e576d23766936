/* Forced reconfiguration: one member of a group that has lost its majority becomes the only voter.
 *
 * The member stops taking messages and ticks, and waits for the write and the work that are under
 * way. Then one transaction stores the new members and the new term, and the raft node begins again
 * from what is stored, as after a crash. So a crash at any point leaves the old group or the new.
 *
 * All stored entries count as committed. The new members carry the index of the last one, so that
 * changes of the members that the log still holds are skipped. The term jumps by RAFT_TERM_FENCE,
 * which keeps the former members out (raft_face.h). */
#include "shard/log/rlog_core_parts.h"

#include <assert.h>

/* Whether a member has come since the group was forced. */
static bool has_newer_member(const struct rlog_core *c, uint64_t former_max)
{
    const struct raft_members *m = &c->members;
    const struct raft_ids *const lists[] = { &m->voters, &m->learners, &m->voters_before };
    bool found = false;
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        found = found || (lists[i]->len > 0 && lists[i]->ids[lists[i]->len - 1] > former_max);
    }
    return found;
}

static bool leads_alone(const struct rlog_core *c)
{
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    return is_alone(c) && s.is_leader && !s.members_change;
}

enum shoal_err rlog_core_force_alone(struct rlog_core *c, uint64_t former_max,
                                     struct rlog_proposal *p, uint64_t now_ns)
{
    assert(p->data.len == 0 && p->until == RLOG_COMMITTED);
    if (c->stopped != SHOAL_OK) {
        return c->stopped;
    }
    if (c->config.node > former_max) {
        return SHOAL_EINVAL;
    }
    if (!is_forcing(c) && (has_newer_member(c, former_max) || leads_alone(c))) {
        return rlog_core_read(c, p, now_ns);
    }
    if (c->forcing.len >= RLOG_QUEUE_LEN_MAX) {
        return SHOAL_EBUSY;
    }
    list_push(&c->forcing, p);
    rlog__answer_all(c, &c->pending, SHOAL_EUNAVAILABLE);
    rlog__answer_all(c, &c->queue, SHOAL_ENOTLEADER);
    return SHOAL_OK;
}

bool rlog__next_force(struct rlog_core *c, uint64_t now_ns, struct rlog_todo *out)
{
    if (c->write == WRITE_SENT || c->work != RLOG_NOTHING ||
        !rlog__retry_is_due(&c->force_retry, now_ns)) {
        return false;
    }
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    c->work = RLOG_FORCE;
    out->what = RLOG_FORCE;
    out->members = (struct raft_members){ .index = c->stored_index,
                                          .voters = { .ids = { c->config.node }, .len = 1 } };
    out->hard_state = (struct log_hard_state){ .term = s.term + RAFT_TERM_FENCE,
                                               .vote = c->config.node,
                                               .commit = c->stored_index };
    return true;
}

void rlog_core_forced(struct rlog_core *c, enum shoal_err rc, const struct errbuf *why,
                      const struct rlog_stored *stored, uint64_t now_ns)
{
    assert(c->work == RLOG_FORCE);
    struct errbuf begin_why = { 0 };
    c->work = RLOG_NOTHING;
    if (c->stopped != SHOAL_OK) {
        return;
    }
    if (rc == SHOAL_OK) {
        assert(stored->state.last_index == c->stored_index);
        c->members = (struct raft_members){ .index = c->stored_index,
                                            .voters = { .ids = { c->config.node }, .len = 1 } };
        rc = rlog__begin_node(c, stored, &begin_why);
        why = &begin_why;
    }
    if (rc == SHOAL_ENOMEM || rc == SHOAL_EFULL) {
        rlog__retry_later(&c->force_retry, now_ns);
        return;
    }
    if (rc != SHOAL_OK) {
        rlog__fail(c, rc, why);
        return;
    }
    retry_over(&c->force_retry);
    retry_over(&c->write_retry);
    c->log_full = false;
    c->made_room = false;
    c->rests = false;
    c->leads = false;
    c->once_had = 0;
    c->rivals = (struct rlog_rivals){ .is_outvoted = false };
    c->grows_until = 0;
    c->news |= RLOG_WAS_FORCED;
    /* A read may wait for an entry that was lost with the majority. The callers are answered like
     * reads: when this member leads, and has applied its whole log. */
    list_move(&c->reads, &c->reads_known);
    list_move(&c->reads, &c->reads_asked);
    list_move(&c->reads, &c->forcing);
    raft_node_campaign(c->node);
}
