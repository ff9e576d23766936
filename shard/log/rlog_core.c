#include "shard/log/rlog_core_parts.h"

#include <assert.h>
#include <inttypes.h>

/* Between two members that stand for the first election of a group. */
#define BEGIN_TICKS 2u
/* Data of one batch, beyond the first proposal: what one sync writes, and how long the others
 * wait. */
#define BATCH_BYTES_MAX (16u << 20)
#define RETRY_MIN_NS (20u * 1000000u)
#define RETRY_MAX_NS (1000u * 1000000u)

/* --- answers ---------------------------------------------------------------------------------- */

void rlog__answer(struct rlog_core *c, struct rlog_proposal *p, enum shoal_err rc)
{
    p->rc = rc;
    p->index = rc == SHOAL_OK ? p->index : 0;
    list_push(&c->answered, p);
}

void rlog__answer_all(struct rlog_core *c, struct rlog_list *l, enum shoal_err rc)
{
    assert(rc != SHOAL_OK);
    for (struct rlog_proposal *p = list_pop(l); p != NULL; p = list_pop(l)) {
        rlog__answer(c, p, rc);
    }
}

static void answer_committed(struct rlog_core *c, uint64_t commit)
{
    if (commit <= c->answered_commit) {
        return;
    }
    c->answered_commit = commit;
    for (size_t left = c->pending.len; left > 0; left--) {
        struct rlog_proposal *p = list_pop(&c->pending);
        if (p->index <= commit && p->until == RLOG_COMMITTED) {
            rlog__answer(c, p, SHOAL_OK);
            continue;
        }
        if (p->index <= commit && p->committed != NULL) {
            atomic_store(p->committed, p->index);
        }
        list_push(&c->pending, p);
    }
}

/* --- what failed, and when it is tried again -------------------------------------------------- */

bool rlog__retry_is_due(const struct rlog_retry *r, uint64_t now_ns)
{
    return r->due_ns == 0 || now_ns >= r->due_ns;
}

void rlog__retry_later(struct rlog_retry *r, uint64_t now_ns)
{
    const uint64_t doubled = r->due_ns == 0 ? RETRY_MIN_NS : r->wait_ns * 2;
    r->wait_ns = doubled < RETRY_MAX_NS ? doubled : RETRY_MAX_NS;
    r->due_ns = now_ns + r->wait_ns;
}

void rlog__tell(struct rlog_core *c, enum rlog_news news, enum shoal_err rc,
                const struct errbuf *why)
{
    c->news |= news;
    err_set(&c->why, rc, "%s", err_why(why, rc));
}

void rlog_core_stop(struct rlog_core *c, enum shoal_err rc)
{
    assert(rc != SHOAL_OK);
    struct rlog_list *const waiting[] = { &c->pending,     &c->queue,       &c->reads,
                                          &c->reads_asked, &c->reads_known, &c->forcing };
    c->stopped = rc;
    for (size_t i = 0; i < sizeof(waiting) / sizeof(waiting[0]); i++) {
        rlog__answer_all(c, waiting[i], rc);
    }
}

void rlog__fail(struct rlog_core *c, enum shoal_err rc, const struct errbuf *why)
{
    rlog__tell(c, RLOG_STOPPED, rc, why);
    rlog_core_stop(c, rc);
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err rlog__begin_node(struct rlog_core *c, const struct rlog_stored *stored,
                                struct errbuf *why)
{
    const struct log_group_state *state = &stored->state;
    struct raft_node_config config = {
        .id = c->config.node,
        .members = &c->members,
        .hard_state = state->hard_state,
        .cut_index = state->first_index - 1,
        .cut_term = state->cut_term,
        .last_index = state->last_index,
        .runs = stored->runs,
        .runs_len = stored->runs_len,
        .applied = c->applied,
        .election_ticks = ELECTION_TICKS,
        .heartbeat_ticks = HEARTBEAT_TICKS,
        .seed = c->config.seed,
        .read = c->config.read,
        .read_arg = c->config.read_arg,
    };
    /* The stored commit lags: it is written with the next entries. What was applied is committed,
     * and so is all that the only voter has synced. So is the entry that made the members: one that
     * has left by it tells so when it refuses a vote, and the others need its vote no more. */
    const uint64_t members_index = c->members.index <= state->last_index ? c->members.index : 0;
    const uint64_t known = members_index > c->applied ? members_index : c->applied;
    if (decides_alone(c)) {
        config.hard_state.commit = state->last_index;
    } else if (config.hard_state.commit < known) {
        config.hard_state.commit = known;
    }
    struct raft_node *node = raft_node_new(&config);
    if (node == NULL) { /* the entries were checked a moment ago: memory it is, or their types */
        return err_set(why, SHOAL_ENOMEM, "group %" PRIu64 ": its entries cannot be read",
                       c->config.group);
    }
    raft_node_free(c->node);
    c->node = node;
    c->first_index = state->first_index;
    c->stored_index = state->last_index;
    c->stored_term = stored->runs_len > 0 ? stored->runs[stored->runs_len - 1].term
                                          : state->cut_term;
    c->log_bytes = state->bytes;
    c->may_send = false;
    c->ahead_bytes = 0;
    c->write = WRITE_NONE;
    c->answered_commit = 0;
    c->unapplied_bytes = 0;
    return SHOAL_OK;
}

enum shoal_err rlog_core_init(struct rlog_core *c, const struct rlog_core_config *config,
                              const struct rlog_stored *stored, struct errbuf *why)
{
    assert(config->members.voters.len > 0 && config->applied <= stored->state.last_index);
    *c = (struct rlog_core){ .config = *config,
                             .members = config->members,
                             .applied = config->applied,
                             .cut_bytes = config->log_bytes_keep,
                             .read_ticket = config->seed };
    struct rlog_list *const lists[] = { &c->queue,       &c->pending,     &c->answered, &c->reads,
                                        &c->reads_asked, &c->reads_known, &c->forcing };
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        list_init(lists[i]);
    }
    rlog__history_init(c, stored);
    return rlog__begin_node(c, stored, why);
}

/* In a group that nobody has led yet the members need not wait until they miss a leader. They stand
 * one after the other, so that they do not stand against each other. */
static void stand_in_turn(struct rlog_core *c)
{
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    const size_t turn = c->ticks / BEGIN_TICKS;
    if (s.term == 0 && c->ticks % BEGIN_TICKS == 0 && turn < c->members.voters.len &&
        c->members.voters.ids[turn] == c->config.node) {
        raft_node_campaign(c->node);
    }
}

void rlog_core_start(struct rlog_core *c, uint64_t now_ns)
{
    if (decides_alone(c)) {
        struct raft_node_status s;
        raft_node_campaign(c->node);
        raft_node_status(c->node, &s);
        c->rests = is_alone(c) && s.is_leader; /* not before changes of members are applied */
    } else {
        stand_in_turn(c);
    }
    c->tick_due_ns = now_ns + c->config.tick_ns;
}

void rlog_core_release(struct rlog_core *c)
{
    assert(c->queue.head == NULL && c->pending.head == NULL && c->answered.head == NULL);
    assert(c->reads.head == NULL && c->reads_asked.head == NULL && c->reads_known.head == NULL);
    assert(c->write != WRITE_SENT && !is_forcing(c));
    raft_node_free(c->node);
    c->node = NULL;
}

/* --- proposals, messages, time ---------------------------------------------------------------- */

enum shoal_err rlog__refusal(const struct rlog_core *c, const struct raft_node_status *s)
{
    if (c->stopped != SHOAL_OK) {
        return c->stopped;
    }
    if (lacks_room(c)) {
        return SHOAL_EFULL;
    }
    return s->is_leader && !is_forcing(c) ? SHOAL_OK : SHOAL_ENOTLEADER;
}

enum shoal_err rlog_core_propose(struct rlog_core *c, struct rlog_proposal *p, uint64_t now_ns)
{
    struct raft_node_status s;
    raft_node_wake(c->node, 0); /* also a follower: the writer may have found the leader dead */
    raft_node_status(c->node, &s);
    const enum shoal_err rc = rlog__refusal(c, &s);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (rlog_core_hangs(c, now_ns) || c->queue.len + c->pending.len >= RLOG_QUEUE_LEN_MAX ||
        c->queue.bytes + c->pending.bytes + p->data.len > RLOG_QUEUE_BYTES_MAX) {
        return SHOAL_EBUSY;
    }
    list_push(&c->queue, p);
    return SHOAL_OK;
}

enum shoal_err rlog_core_receive(struct rlog_core *c, struct slice message)
{
    if (c->stopped != SHOAL_OK) {
        return c->stopped;
    }
    if (is_forcing(c)) {
        return SHOAL_EBUSY;
    }
    struct raft_envelope m;
    const bool is_read = raft_envelope_read(message, &m); /* Raft refuses what is malformed. */
    if (is_read && !rlog__agrees(c, message, &m)) {
        return SHOAL_ECONFLICT;
    }
    /* With a hung disk a follower falls silent, or its leader would fill its memory. */
    const bool is_busy = c->apply_retry.due_ns != 0 || c->unapplied_bytes > RLOG_QUEUE_BYTES_MAX ||
                         (c->hung && !c->leads && is_read &&
                          (m.type == RAFT_APPEND || m.type == RAFT_HEARTBEAT));
    /* A leader tells each member no more of the commit index than that member has acknowledged. So
     * a heartbeat that raft refuses shows a log that is older than the member once had. */
    const bool is_heartbeat = is_read && m.type == RAFT_HEARTBEAT && m.to == c->config.node;
    const bool is_taken = !is_busy && raft_node_step(c->node, message);
    if (!is_busy && !is_taken && is_heartbeat) {
        rlog__note_forgotten(c, &m);
    }
    if (is_taken && is_read && m.type == RAFT_APPEND) {
        rlog__note_append(c, &m);
    }
    if (is_taken && is_read && (m.type == RAFT_APPEND || m.type == RAFT_HEARTBEAT)) {
        c->led_tick = c->ticks;
    }
    if (lacks_room(c) && is_heartbeat) {
        return SHOAL_EFULL;
    }
    return is_busy ? SHOAL_EBUSY : SHOAL_OK;
}

static bool needs_ticks(const struct rlog_core *c)
{
    struct raft_node_status s;
    if (is_alone(c) || is_forcing(c) || c->apply_retry.due_ns != 0) {
        return false;
    }
    raft_node_status(c->node, &s);
    return !s.is_quiescent;
}

/* A vote is synced by the candidate and then by the voter. The time for that does not count, or
 * with slow disks each election would be given up before its end. */
static bool awaits_votes(const struct rlog_core *c, uint64_t now_ns)
{
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    return s.leader == 0 && (c->write == WRITE_SENT || now_ns < c->write_echo_ns);
}

/* One tick at most: a member that was held up must not find its leader missed at once. */
void rlog_core_tick(struct rlog_core *c, uint64_t now_ns)
{
    if (c->stopped == SHOAL_OK && now_ns >= c->tick_due_ns && needs_ticks(c)) {
        if (!awaits_votes(c, now_ns)) {
            raft_node_tick(c->node);
        }
        c->ticks++;
        stand_in_turn(c);
        rlog__quiesce(c);
        c->tick_due_ns = now_ns + c->config.tick_ns;
    }
}

static void sooner(uint64_t *due_ns, uint64_t other_ns)
{
    if (other_ns != 0 && (*due_ns == 0 || other_ns < *due_ns)) {
        *due_ns = other_ns;
    }
}

uint64_t rlog_core_due_ns(const struct rlog_core *c)
{
    uint64_t due_ns = 0;
    if (c->stopped != SHOAL_OK) {
        return 0;
    }
    if (is_forcing(c)) {
        const struct rlog_retry *r = c->write == WRITE_RESTORE ? &c->write_retry : &c->force_retry;
        return c->work == RLOG_NOTHING ? r->due_ns : 0;
    }
    if (c->work == RLOG_NOTHING) {
        sooner(&due_ns, c->apply_retry.due_ns);
    }
    if (!c->describing && raft_node_wants_snapshot(c->node)) { /* else nothing would come of it */
        sooner(&due_ns, c->describe_retry.due_ns);
    }
    if (c->write == WRITE_NONE || c->write == WRITE_HELD ||
        (c->write == WRITE_RESTORE && c->work == RLOG_NOTHING)) {
        sooner(&due_ns, c->write_retry.due_ns);
    }
    if (needs_ticks(c)) {
        sooner(&due_ns, c->tick_due_ns);
    }
    if (c->reads_asked.head != NULL) {
        sooner(&due_ns, c->read_due_ns);
    }
    return due_ns;
}

static bool is_member(const struct rlog_core *c)
{
    const struct raft_members *m = &c->members;
    const uint64_t id = c->config.node;
    return raft_ids_have(&m->voters, id) || raft_ids_have(&m->learners, id) ||
           raft_ids_have(&m->voters_before, id) || raft_ids_have(&m->learners_next, id);
}

void rlog_core_status(const struct rlog_core *c, struct rlog_status *out)
{
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    *out = (struct rlog_status){
        .term = s.term,
        .leader = is_member(c) ? s.leader : 0,            /* nobody leads one that has left */
        .last_index = c->rests ? s.commit : s.last_index, /* without the term's own entry */
        .committed_index = s.commit,
        .applied_index = c->applied,
        .first_index = c->first_index,
        .stored_index = c->stored_index,
        .stored_term = c->stored_term,
        .log_bytes = c->log_bytes,
        .lead_index = s.is_leader && c->leads ? c->lead_index : UINT64_MAX,
        .has_forgotten = s.last_index < c->once_had,
        .has_diverged = s.has_diverged || c->rivals.is_outvoted,
        .is_quiescent = s.is_quiescent,
        .stopped = c->stopped,
        .is_sole_voter = c->members.voters.len == 1 && c->members.voters_before.len <= 1,
        .outgoing_len = c->members.voters_before.len,
    };
    _Static_assert(RLOG_MEMBERS_MAX == RAFT_MEMBERS_MAX, "both lists have one size");
    memcpy(out->outgoing, c->members.voters_before.ids, sizeof(out->outgoing));
}

/* --- what raft has to say --------------------------------------------------------------------- */

/* Takes a batch's worth of proposals to raft. */
static void propose_some(struct rlog_core *c)
{
    while (c->queue.head != NULL && c->ahead_bytes <= BATCH_BYTES_MAX) {
        struct rlog_proposal *p = list_pop(&c->queue);
        p->index = raft_node_propose(c->node, p->data);
        if (p->index != 0) {
            c->ahead_bytes += p->data.len;
            list_push(&c->pending, p);
            continue;
        }
        struct raft_node_status s;
        raft_node_status(c->node, &s);
        rlog__answer(c, p, s.is_leader ? SHOAL_EBUSY : SHOAL_ENOTLEADER);
    }
}

static void listen(struct rlog_core *c)
{
    if (!c->may_send) {
        raft_node_take(c->node, &c->to_send);
        c->may_send = c->to_send.messages_len > 0;
        rlog__hear_reads(c, c->to_send.reads, c->to_send.reads_len);
    }
    rlog__hold_write(c);
}

/* Of two members one is about to leave, perhaps. What came behind that change could be in its log
 * alone after a crash. It would not vote for the other one then, which has not applied the change
 * and needs the vote. So proposals wait until the change is applied. */
static bool parts_from_other(const struct rlog_core *c)
{
    struct raft_node_status s;
    if (c->members.voters.len != 2 && c->members.voters_before.len != 2) {
        return false;
    }
    raft_node_status(c->node, &s);
    return s.is_leader && s.members_change;
}

/* Alone, proposals wait while others are written: a write that finds no room is taken back, and
 * takes with it what raft has got since. */
static bool may_propose(const struct rlog_core *c)
{
    return c->apply_retry.due_ns == 0 && !parts_from_other(c) && c->handover.heir == 0 &&
           (c->write == WRITE_NONE || (c->write == WRITE_SENT && !is_alone(c)));
}

static void step_raft(struct rlog_core *c, uint64_t now_ns)
{
    if (c->write == WRITE_NONE && c->write_retry.due_ns != 0) {
        if (!rlog__retry_is_due(&c->write_retry, now_ns)) {
            return;
        }
        listen(c); /* what found no room was taken back; is there more? */
        if (c->write != WRITE_NONE || c->may_send) {
            return;
        }
        retry_over(&c->write_retry);
        c->log_full = false;
    }
    if (may_propose(c)) {
        propose_some(c);
    }
    c->rests = c->rests && c->pending.head == NULL;
    if (!c->rests) {
        listen(c);
    }
}

/* The others have left: there is no leader to be missed. */
static void lead_alone(struct rlog_core *c)
{
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    if (!s.is_leader && c->tick_due_ns != 0) {
        raft_node_campaign(c->node);
    }
}

/* Hands what was fetched to raft, which gives it back to be written, unless entries that came
 * meanwhile have made it useless. */
static void accept_fetched(struct rlog_core *c)
{
    if (c->fetch == FETCH_HERE && c->write == WRITE_NONE && c->work == RLOG_NOTHING &&
        !c->may_send && raft_node_accept(c->node)) {
        c->fetch = FETCH_NONE;
        listen(c);
    }
}

/* Answers those whose entries are committed, and those of whose entries nothing will be known:
 * what raft got in a term that is over may be committed by another leader, or not. */
static void follow_raft(struct rlog_core *c)
{
    struct raft_node_status s;
    raft_node_status(c->node, &s);
    if (!s.is_leader || s.term != c->pending_term) {
        rlog__answer_all(c, &c->pending, SHOAL_EUNAVAILABLE);
        c->pending_term = s.term;
    }
    if (s.is_leader && !c->leads) {
        c->lead_index = s.last_index;
    }
    c->leads = s.is_leader;
    answer_committed(c, s.commit);
    const enum shoal_err rc = rlog__refusal(c, &s);
    if (rc != SHOAL_OK) {
        rlog__answer_all(c, &c->queue, rc);
    }
}

bool rlog_core_next(struct rlog_core *c, uint64_t now_ns, struct rlog_todo *out)
{
    *out = (struct rlog_todo){ .what = RLOG_NOTHING };
    c->hung = rlog_core_hangs(c, now_ns);
    if (c->stopped == SHOAL_OK && !is_forcing(c)) {
        follow_raft(c);
        rlog__hand_over(c);
        rlog__ask_reads(c, now_ns);
        step_raft(c, now_ns);
        accept_fetched(c);
        if (decides_alone(c) && c->write == WRITE_NONE) {
            lead_alone(c);
        }
        follow_raft(c);
    }
    if (c->answered.head != NULL) {
        out->what = RLOG_ANSWER;
        out->answered = c->answered.head;
        list_init(&c->answered);
        return true;
    }
    if (c->stopped != SHOAL_OK) {
        return false;
    }
    if (is_forcing(c)) { /* a snapshot may have replaced the log already: the state follows first */
        return c->write == WRITE_RESTORE ? rlog__next_of_worker(c, now_ns, out)
                                         : rlog__next_force(c, now_ns, out);
    }
    if (c->may_send) {
        out->what = RLOG_SEND;
        out->messages = c->to_send.messages;
        out->messages_len = c->to_send.messages_len;
        c->may_send = false;
        return true;
    }
    if (c->write == WRITE_HELD && rlog__retry_is_due(&c->write_retry, now_ns)) {
        out->what = RLOG_WRITE;
        rlog__begin_write(c, now_ns, &out->write);
        return true;
    }
    return rlog__next_work(c, now_ns, out);
}
