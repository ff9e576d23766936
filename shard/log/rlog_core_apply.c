/* All that a worker does for a group: applying entries, cutting the log, and whole states, which
 * go to members that miss more than the log has. */
#include "shard/log/log_format.h"
#include "shard/log/rlog_core_parts.h"

#include <assert.h>
#include <inttypes.h>

/* A member that is away for long does not keep a log from being cut beyond so many times what a log
 * keeps anyway. When it comes back it gets the whole state. */
#define LAG_TIMES 16u

/* --- applying --------------------------------------------------------------------------------- */

static bool take_members(struct rlog_core *c, struct rlog_applying *a)
{
    const struct log_entry *e = &a->stored[0];
    a->len = 1;
    a->entries[0] = (struct rlog_entry){ .index = e->index, .term = e->term };
    if (e->index <= c->members.index) {
        return true; /* stored before a crash, or part of a snapshot */
    }
    a->changes_members = raft_node_members_after(c->node, e, &a->members);
    if (!a->changes_members) {
        struct errbuf why;
        const enum shoal_err rc = err_set(
            &why, SHOAL_EUNSUPPORTED,
            "entry %" PRIu64 " changes the members in a way that this version does not know",
            e->index);
        c->work = RLOG_NOTHING;
        rlog__fail(c, rc, &why);
    }
    return a->changes_members;
}

static bool take_entries(struct rlog_core *c, struct rlog_applying *a)
{
    a->changes_members = false;
    a->len = raft_node_unapplied(c->node, a->stored, c->apply_one ? 1 : RLOG_APPLY_LEN_MAX,
                                 RLOG_APPLY_BYTES_MAX);
    assert(a->len > 0);
    for (size_t i = 0; i < a->len; i++) {
        const struct log_entry *e = &a->stored[i];
        assert(e->index == c->applied + 1 + i);
        a->results[i] = (struct rlog_result){ .rc = SHOAL_OK };
        if (e->type != RAFT_ENTRY_NORMAL && i == 0) {
            return take_members(c, a);
        }
        if (e->type != RAFT_ENTRY_NORMAL) { /* on its own, the next time */
            a->len = i;
            break;
        }
        a->entries[i] = (struct rlog_entry){ .index = e->index, .term = e->term, .data = e->data };
    }
    return true;
}

bool rlog_core_take(struct rlog_core *c, struct rlog_applying *a)
{
    assert(c->work == RLOG_APPLY);
    if (!take_entries(c, a)) {
        return false;
    }
    rlog__history_add(c, a);
    return true;
}

static void apply_succeeded(struct rlog_core *c, const struct rlog_applying *a)
{
    const uint64_t first = c->applied + 1;
    uint64_t bytes = 0;
    for (size_t i = 0; i < a->len; i++) {
        bytes += log__entry_bytes(a->stored[i].data.len);
    }
    c->unapplied_bytes -= bytes < c->unapplied_bytes ? bytes : c->unapplied_bytes;
    c->applied += a->len;
    c->unsaved_bytes = a->saves_history ? 0 : c->unsaved_bytes;
    c->apply_one = false;
    c->apply_rc = SHOAL_OK;
    retry_over(&c->apply_retry);
    if (a->changes_members) {
        raft_node_apply_members(c->node, &a->stored[0]);
        c->members = a->members;
    }
    raft_node_applied(c->node, c->applied);
    while (c->pending.head != NULL && c->pending.head->index <= c->applied) {
        struct rlog_proposal *p = list_pop(&c->pending);
        assert(p->index >= first);
        p->result = a->results[p->index - first];
        rlog__answer(c, p, SHOAL_OK);
    }
    rlog__answer_reads(c);
}

void rlog_core_applied(struct rlog_core *c, const struct rlog_applying *a, enum shoal_err rc,
                       const struct errbuf *why, uint64_t now_ns)
{
    assert(c->work == RLOG_APPLY);
    c->work = RLOG_NOTHING;
    if (rc == SHOAL_OK) {
        apply_succeeded(c, a);
    } else if (rc == SHOAL_EFULL && a->len > 1) { /* the first may make room for those behind it */
        c->apply_one = true;
    } else if (rc == SHOAL_EFULL || rc == SHOAL_ENOMEM) {
        if (c->apply_retry.due_ns == 0) {
            rlog__tell(c, RLOG_APPLYING_WAITS, rc, why);
        }
        c->apply_one = false;
        c->apply_rc = rc;
        rlog__retry_later(&c->apply_retry, now_ns);
    } else {
        rlog__fail(c, rc, why);
    }
}

/* --- cutting ---------------------------------------------------------------------------------- */

/* With others in the group a part of the log stays, for whoever misses a little: the leader knows
 * what that is, and a follower that may lead next keeps what came since its last cut. */
static uint64_t keep_limit(const struct rlog_core *c)
{
    if (is_alone(c)) {
        return RLOG_ALL;
    }
    if (!c->config.sends_state) {
        return 0; /* what is cut off could not be made up for */
    }
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    const bool waits = s.is_leader && c->log_bytes <= LAG_TIMES * c->config.log_bytes_keep;
    return waits && s.missed_index <= c->cut_through ? s.missed_index - 1 : c->cut_through;
}

/* For a member that is to come the beginning goes, whoever misses it: one that is away may be away
 * for good. */
static uint64_t cut_limit(const struct rlog_core *c)
{
    const uint64_t kept = keep_limit(c);
    const uint64_t limit = kept > c->erase_through ? kept : c->erase_through;
    return c->must_cut && c->config.sends_state && limit < c->first_index ? c->first_index : limit;
}

static bool wants_cut(const struct rlog_core *c)
{
    const bool may_cut = is_alone(c) || c->config.sends_state;
    return may_cut && (c->log_bytes > c->cut_bytes || c->erase_through >= c->first_index ||
                       (c->must_cut && c->applied >= c->first_index));
}

enum shoal_err rlog_core_erase(struct rlog_core *c, uint64_t through, bool spares_lag)
{
    struct raft_node_status s;
    if (c->first_index > through || c->stopped != SHOAL_OK) {
        return c->first_index > through ? SHOAL_OK : c->stopped;
    }
    raft_node_status(c->node, &s);
    const bool waits = spares_lag && s.is_leader && s.missed_index <= through;
    if (!waits && through <= c->applied && through > c->erase_through) {
        c->erase_through = through;
    }
    return SHOAL_EBUSY;
}

void rlog_core_cut(struct rlog_core *c, enum shoal_err rc, const struct errbuf *why,
                   const struct log_group_state *now, uint64_t durable, uint64_t now_ns)
{
    assert(c->work == RLOG_CUT);
    c->work = RLOG_NOTHING;
    const bool was_cut = now != NULL && now->first_index > c->first_index;
    if (was_cut) {
        raft_node_cut(c->node, now->first_index - 1, now->cut_term);
        c->first_index = now->first_index;
        c->log_bytes = now->bytes;
    }
    c->must_cut = false;
    c->erase_through = 0;
    c->cut_through = durable > c->cut_through ? durable : c->cut_through;
    /* What is left may not be cut now: not before it grew by a good part. */
    const uint64_t again = c->log_bytes + c->config.log_bytes_keep / 4;
    c->cut_bytes = again > c->config.log_bytes_keep ? again : c->config.log_bytes_keep;
    if (rc == SHOAL_EFULL || rc == SHOAL_ENOMEM) {
        rlog__tell(c, RLOG_NOT_CUT, rc, why);
    } else if (rc != SHOAL_OK) {
        rlog__fail(c, rc, why);
        return;
    }
    rlog__write_after_cut(c, was_cut, now_ns);
}

/* --- whole states ----------------------------------------------------------------------------- */

void rlog_core_described(struct rlog_core *c, enum shoal_err rc, uint64_t index, struct slice data,
                         uint64_t now_ns)
{
    assert(c->describing);
    c->describing = false;
    /* One that was applied a moment ago, and is not known as applied here, may change the members.
     */
    if (rc != SHOAL_OK || index > c->applied) {
        rlog__retry_later(&c->describe_retry, now_ns);
        return;
    }
    retry_over(&c->describe_retry);
    raft_node_give_snapshot(c->node, index, data);
}

void rlog_core_fetched(struct rlog_core *c, enum shoal_err rc)
{
    assert(c->fetch == FETCH_SENT);
    c->fetch = rc == SHOAL_OK ? FETCH_HERE : FETCH_NONE;
    if (rc != SHOAL_OK) {
        raft_node_decline(c->node);
    }
}

void rlog_core_restored(struct rlog_core *c, enum shoal_err rc, const struct errbuf *why,
                        uint64_t now_ns)
{
    assert(c->work == RLOG_RESTORE && c->write == WRITE_RESTORE);
    c->work = RLOG_NOTHING;
    if (rc == SHOAL_EFULL || rc == SHOAL_ENOMEM) {
        rlog__tell(c, RLOG_APPLYING_WAITS, rc, why);
        rlog__retry_later(&c->write_retry, now_ns);
        return;
    }
    if (rc == SHOAL_ECANCELED) {
        rlog_core_stop(c, SHOAL_EUNAVAILABLE);
        return;
    }
    if (rc != SHOAL_OK) {
        rlog__fail(c, rc, why);
        return;
    }
    const struct raft_snapshot *s = &c->writing.snapshot;
    assert(s->index > c->applied);
    c->members = s->members;
    c->applied = s->index;
    log_history_skip(&c->history, s->index, s->term);
    c->first_index = s->index + 1;
    c->stored_index = s->index;
    c->stored_term = s->term;
    c->log_bytes = 0;
    c->unapplied_bytes = 0;
    c->cut_through = s->index;
    c->write = WRITE_NONE;
    retry_over(&c->write_retry);
    raft_node_written(c->node);
    rlog__answer_reads(c);
}

/* --- what is next ----------------------------------------------------------------------------- */

static bool wants_apply(struct rlog_core *c, uint64_t now_ns)
{
    if (!rlog__retry_is_due(&c->apply_retry, now_ns)) {
        return false;
    }
    struct log_entry first;
    if (raft_node_unapplied(c->node, &first, 1, RLOG_APPLY_BYTES_MAX) > 0) {
        return true;
    }
    c->apply_rc = SHOAL_OK;
    retry_over(&c->apply_retry);
    return false;
}

static enum rlog_what next_of_worker(struct rlog_core *c, uint64_t now_ns)
{
    switch (c->write) {
    case WRITE_TAKEN_BACK: return RLOG_LOAD;
    case WRITE_NO_ROOM: return RLOG_CUT;
    case WRITE_RESTORE:
        return rlog__retry_is_due(&c->write_retry, now_ns) ? RLOG_RESTORE : RLOG_NOTHING;
    default: break;
    }
    if (wants_apply(c, now_ns)) {
        return RLOG_APPLY;
    }
    if (wants_cut(c)) {
        return RLOG_CUT;
    }
    return RLOG_NOTHING;
}

static bool next_of_states(struct rlog_core *c, uint64_t now_ns, struct rlog_todo *out)
{
    if (c->fetch == FETCH_NONE && raft_node_offered(c->node, &out->snapshot)) {
        out->what = RLOG_FETCH;
        c->fetch = FETCH_SENT;
        return true;
    }
    if (!c->describing && raft_node_wants_snapshot(c->node) &&
        rlog__retry_is_due(&c->describe_retry, now_ns)) {
        out->what = RLOG_DESCRIBE;
        out->described_first = c->first_index - 1;
        c->describing = true;
        return true;
    }
    return false;
}

bool rlog__next_work(struct rlog_core *c, uint64_t now_ns, struct rlog_todo *out)
{
    return (c->config.sends_state && next_of_states(c, now_ns, out)) ||
           rlog__next_of_worker(c, now_ns, out);
}

bool rlog__next_of_worker(struct rlog_core *c, uint64_t now_ns, struct rlog_todo *out)
{
    if (c->work != RLOG_NOTHING) {
        return false;
    }
    c->work = next_of_worker(c, now_ns);
    out->what = c->work;
    if (c->work == RLOG_CUT) {
        out->cut_through = cut_limit(c);
    } else if (c->work == RLOG_RESTORE) {
        out->snapshot = c->writing.snapshot;
        out->hard_state = c->writing.hard_state;
    }
    return c->work != RLOG_NOTHING;
}
