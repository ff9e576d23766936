/* Reads that see all writes that were acknowledged before. The leader is asked for its commit index
 * and makes sure, by a round of heartbeats, that it still leads. When this index is applied here,
 * the state machine may be read. One question is under way at most; whoever comes meanwhile waits
 * for the next one, which is then for all of them. */
#include "shard/log/rlog_core_parts.h"

#include <assert.h>

/* A question or its answer may be lost, and a new leader does not answer before it has committed
 * something, which is soon: so the first times follow each other faster. A leader that asks itself
 * knows when that is. */
#define ASK_AGAIN_TICKS_MAX 5u
#define ASK_TIMES_MAX 20u

enum shoal_err rlog_core_read(struct rlog_core *c, struct rlog_proposal *p, uint64_t now_ns)
{
    assert(p->data.len == 0 && p->until == RLOG_COMMITTED);
    if (c->stopped != SHOAL_OK) {
        return c->stopped;
    }
    if (lacks_room(c) && !c->leads && !decides_alone(c)) {
        return SHOAL_EFULL; /* it would wait for what cannot come */
    }
    if (c->reads.len + c->reads_asked.len + c->reads_known.len >= RLOG_QUEUE_LEN_MAX) {
        return SHOAL_EBUSY;
    }
    raft_node_wake(c->node, 0);
    list_push(&c->reads, p);
    if (!is_forcing(c)) {
        rlog__ask_reads(c, now_ns);
    }
    return SHOAL_OK;
}

static void ask(struct rlog_core *c, uint64_t now_ns)
{
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    c->asked_early = s.is_leader && s.commit < c->lead_index;
    const unsigned ticks = c->reads_again < ASK_AGAIN_TICKS_MAX ? c->reads_again + 1
                                                                : ASK_AGAIN_TICKS_MAX;
    raft_node_read(c->node, ++c->read_ticket);
    c->read_due_ns = now_ns + ticks * c->config.tick_ns;
}

void rlog__ask_reads(struct rlog_core *c, uint64_t now_ns)
{
    if (c->reads_asked.head == NULL) {
        c->read_due_ns = 0;
        c->reads_again = 0;
        list_move(&c->reads_asked, &c->reads);
    }
    if (c->reads_asked.head == NULL) {
        return;
    }
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    if (c->rests) { /* nobody else is there, and all that is stored is committed */
        const struct raft_read read = { .ticket = c->read_ticket, .index = s.commit };
        rlog__hear_reads(c, &read, 1);
    } else if (c->read_due_ns == 0 || (c->asked_early && s.commit >= c->lead_index) ||
               (now_ns >= c->read_due_ns && ++c->reads_again < ASK_TIMES_MAX)) {
        ask(c, now_ns);
    } else if (now_ns >= c->read_due_ns) {
        rlog__answer_all(c, &c->reads_asked, SHOAL_EUNAVAILABLE);
    }
}

void rlog__hear_reads(struct rlog_core *c, const struct raft_read *reads, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (reads[i].ticket != c->read_ticket) {
            continue; /* it was asked again */
        }
        for (struct rlog_proposal *p = list_pop(&c->reads_asked); p != NULL;
             p = list_pop(&c->reads_asked)) {
            p->index = reads[i].index;
            list_push(&c->reads_known, p);
        }
    }
    rlog__answer_reads(c);
}

void rlog__answer_reads(struct rlog_core *c)
{
    for (size_t left = c->reads_known.len; left > 0; left--) {
        struct rlog_proposal *p = list_pop(&c->reads_known);
        if (p->index <= c->applied) {
            rlog__answer(c, p, SHOAL_OK);
        } else {
            list_push(&c->reads_known, p);
        }
    }
}
