/* Divergence: members whose logs differ in committed entries, after one was started from an older
 * copy of its disk.
 *
 * Each message carries its sender's history (log_history.h), except for appends and their answers,
 * which are many. A member drops the messages of one whose history differs from its own. So it
 * gives that one no vote and no acknowledgement, and only members that agree can form a majority.
 *
 * A leader steps down when it has not heard a majority for an election's time. So a leader that
 * keeps sending heartbeats has one, and a member that differs from it has lost: it has diverged,
 * and its owner replaces it. Rejected: losing to any leader at once. A member with the abandoned
 * log often has the highest term, and the majority would then lose to it one by one.
 *
 * Of an append only the terms are checked. */
#include "shard/log/log_format.h"
#include "shard/log/rlog_core_parts.h"

/* A leader without a majority notices within two elections' time. */
#define OUTVOTED_TICKS (3 * (uint64_t)ELECTION_TICKS)
/* A rival that does not lead calls for an election within two elections' time. */
#define DISPUTE_TICKS (5 * (uint64_t)ELECTION_TICKS)
/* A start reads so much of the log to bring the saved history up to date. */
#define UNSAVED_BYTES_MAX (4U << 20)

/* --- the own history -------------------------------------------------------------------------- */

void rlog__history_init(struct rlog_core *c, const struct rlog_stored *stored)
{
    uint64_t term = stored->state.cut_term;
    for (size_t i = 0; i < stored->runs_len && stored->runs[i].first_index <= c->applied; i++) {
        term = stored->runs[i].term;
    }
    c->history = stored->history;
    c->unsaved_bytes = stored->unsaved_bytes;
    log_history_skip(&c->history, c->applied, term);
}

static void ban(struct rlog_core *c, struct rlog_leader leader)
{
    c->rivals.banned = leader;
    c->rivals.claim.index = 0;
}

/* A claim is judged when this member has come to its last entry. It is not adopted sooner: after an
 * older disk other entries may arrive instead, and a member whose history belies its log can form a
 * majority with nobody. */
static void check_claim(struct rlog_core *c)
{
    const struct rlog_rivals *r = &c->rivals;
    if (r->claim.index != c->history.index) {
        return;
    }
    if (log_history_differs(&c->history, &r->claim)) {
        ban(c, r->claimant);
    } else if (r->adopts_claim && r->claim.term == c->history.term) {
        c->history = r->claim;
        c->unsaved_bytes = UNSAVED_BYTES_MAX;
    }
}

/* A member that is alone has nobody to compare with. It also forgets its hashes: those that an
 * earlier version took from a leader may be of entries that were lost with the majority. */
static void skip_entries(struct rlog_core *c, const struct log_entry *last)
{
    c->unsaved_bytes = c->history.len > 0 ? UNSAVED_BYTES_MAX : c->unsaved_bytes;
    c->history.len = 0;
    c->history.index = last->index;
    c->history.term = last->term;
}

void rlog__history_add(struct rlog_core *c, struct rlog_applying *a)
{
    if (is_alone(c)) {
        skip_entries(c, &a->stored[a->len - 1]);
    }
    for (size_t i = 0; i < a->len; i++) {
        if (a->stored[i].index > c->history.index) {
            log_history_add(&c->history, &a->stored[i]);
            c->unsaved_bytes += log__entry_bytes(a->stored[i].data.len);
            check_claim(c);
        }
    }
    a->saves_history = c->unsaved_bytes >= UNSAVED_BYTES_MAX;
    if (a->saves_history) {
        a->history = c->history;
    }
}

size_t rlog_core_trailer(const struct rlog_core *c, struct slice message,
                         char out[RAFT_HISTORY_FIELD_MAX])
{
    struct raft_envelope m;
    const bool has_one = raft_envelope_read(message, &m) && m.type != RAFT_APPEND &&
                         m.type != RAFT_APPEND_RESPONSE;
    return has_one ? raft_history_field(&c->history, out) : 0;
}

/* --- the histories of others ------------------------------------------------------------------ */

static void note_verdict(struct rlog_core *c, uint64_t member, bool differs)
{
    const struct raft_ids before = c->rivals.differing;
    struct raft_ids *now = &c->rivals.differing;
    now->len = 0;
    if (differs) {
        (void)raft_ids_add(now, member);
    }
    for (size_t i = 0; i < before.len; i++) { /* A full list has members that have left. */
        if (before.ids[i] != member) {
            (void)raft_ids_add(now, before.ids[i]);
        }
    }
}

/* Keeps the leader's history as a claim. A member whose hashing was interrupted, as by a snapshot,
 * is to adopt it, so that the two can be compared from then on. */
static void learn_from_leader(struct rlog_core *c, const struct raft_envelope *m,
                              const struct log_history *theirs)
{
    const struct log_term_hash *head = log_history_head(theirs);
    if (head == NULL || theirs->index < c->history.index) {
        return;
    }
    const struct log_term_hash *own = log_history_head(&c->history);
    const bool is_interrupted = own == NULL ? c->history.index > 0
                                            : own->is_partial != 0 && own->first != head->first;
    struct rlog_rivals *r = &c->rivals;
    if (theirs->index == c->history.index ? is_interrupted : r->claim.index <= c->history.index) {
        r->claim = *theirs;
        r->claimant = (struct rlog_leader){ .member = m->from, .term = m->term };
        r->adopts_claim = is_interrupted;
        check_claim(c);
    }
}

static bool is_sender(struct rlog_leader leader, const struct raft_envelope *m)
{
    return leader.member == m->from && leader.term == m->term;
}

static void hear_rival_leader(struct rlog_core *c, const struct raft_envelope *m)
{
    struct rlog_rivals *r = &c->rivals;
    if (!is_sender(r->leader, m) || c->ticks - r->last_tick > ELECTION_TICKS) {
        r->leader = (struct rlog_leader){ .member = m->from, .term = m->term };
        r->first_tick = c->ticks;
    }
    r->last_tick = c->ticks;
    r->is_outvoted = r->is_outvoted || c->ticks - r->first_tick >= OUTVOTED_TICKS;
}

/* The member is replaced only if that leader keeps a majority without it. Otherwise the group may
 * need its vote, and the next leader sends it what it lacks. A leader that has paused may not have
 * counted its majority meanwhile, so the wait begins again. */
void rlog__note_forgotten(struct rlog_core *c, const struct raft_envelope *m)
{
    struct rlog_rivals *r = &c->rivals;
    if (!is_sender(r->accuser, m) || c->ticks - r->accused_last_tick > ELECTION_TICKS) {
        r->accuser = (struct rlog_leader){ .member = m->from, .term = m->term };
        r->accused_tick = c->ticks;
    }
    r->accused_last_tick = c->ticks;
    if (c->ticks - r->accused_tick >= OUTVOTED_TICKS && m->commit > c->once_had) {
        c->once_had = m->commit;
    }
}

/* The leader counts each answer towards its majority, also a rejection. The append cannot be
 * dropped instead, since the member catches up by rejecting it. */
void rlog__note_append(struct rlog_core *c, const struct raft_envelope *m)
{
    if (is_sender(c->rivals.accuser, m)) {
        c->rivals.accused_tick = c->ticks;
    }
}

bool rlog__agrees(struct rlog_core *c, struct slice message, const struct raft_envelope *m)
{
    struct raft_node_status s;
    struct log_history theirs;
    raft_node_status(c->node, &s);
    const bool is_fenced = m->term != 0 && s.term >= RAFT_TERM_FENCE / 2 &&
                           m->term <= s.term - (RAFT_TERM_FENCE / 2);
    if (m->to != c->config.node || is_fenced) {
        return true; /* Raft ignores these. */
    }
    const bool is_current = m->term >= s.term;
    const bool has_history = log_history_decode(m->history, &theirs);
    if (has_history) {
        const bool differs = log_history_differs(&c->history, &theirs);
        note_verdict(c, m->from, differs);
        if (!differs && is_current && m->type == RAFT_HEARTBEAT &&
            !is_sender(c->rivals.banned, m)) {
            learn_from_leader(c, m, &theirs);
        }
    } else if (m->type == RAFT_APPEND && is_current &&
               raft_append_contradicts(message, &c->history)) {
        /* The entries that differ need not be committed, so the histories may not show them. */
        ban(c, (struct rlog_leader){ .member = m->from, .term = m->term });
    }
    if (!raft_ids_have(&c->rivals.differing, m->from) && !is_sender(c->rivals.banned, m)) {
        /* A member that has lost is being replaced. Elected by one that cannot tell the difference
         * yet, it would pass its log on, and split those that remain. */
        return !c->rivals.is_outvoted;
    }
    if (m->type == RAFT_HEARTBEAT) {
        hear_rival_leader(c, m);
        c->rivals.agreed_index = has_history ? log_history_agreed(&c->history, &theirs) : 0;
    }
    c->rivals.quiet_tick = c->ticks + DISPUTE_TICKS;
    raft_node_wake(c->node, 0);
    return false;
}

struct rlog_dispute rlog_core_dispute(const struct rlog_core *c)
{
    const struct rlog_rivals *r = &c->rivals;
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    const bool rival_leads = r->leader.member != 0 && c->ticks - r->last_tick <= ELECTION_TICKS;
    return (struct rlog_dispute){
        .is_open = c->ticks < r->quiet_tick && (s.leader == 0 || rival_leads),
        .agreed_index = r->agreed_index,
    };
}
