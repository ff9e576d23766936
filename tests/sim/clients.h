/* Clients of a simulated cluster, who write and read through any process. What is acknowledged, and
 * what a read sees, is compared with the truth at once. A read wants the latest state, or all that
 * its client has written and read before. */
#ifndef SHOAL_TESTS_SIM_CLIENTS_H
#define SHOAL_TESTS_SIM_CLIENTS_H

#include "tests/sim/process.h"

#include "query/replica_pick.h"

/* For one answer, and for a write with all its tries. */
#define PATIENCE_NS (1000 * MS)
#define WRITE_NS (8000 * MS)
/* A replica that is behind waits for so long, and asks the leader then (shard_fresh.c). */
#define FOLLOW_NS (50 * MS)
#define SHARDS 4 /* two of each collection */
#define SESSIONS 4

static const struct {
    const char *name;
    size_t replicas;
} collections[] = { { "triples", 3 }, { "pairs", 2 } };

struct cluster;

struct write {
    struct cluster *cluster;
    struct sim_op op;
    struct slice bytes; /* the same */
    size_t shard;
    size_t session;
    size_t gateway;
    uint64_t tries;
    uint64_t until_ns;
    enum rlog_until until;
    bool is_acknowledged;
    bool may_be_lost; /* It was acknowledged after the image of a disk was taken. */
    bool is_over;
};

/* What a gateway has learnt of the replicas of a shard. */
struct reader {
    struct replica_pick pick;
    struct process *holders[CATALOG_REPLICAS_MAX];
    size_t leader; /* who took the last write from here */
    uint64_t life;
};

/* How often each kind of trouble came. */
struct counts {
    size_t kills, wipes, foreign, moved_addresses, drops, restores, recoveries, older_disks;
    size_t late_writes; /* to a replica whose drop was complete */
};

struct cluster {
    struct world world;
    struct process processes[PROCESSES];
    struct reader readers[PROCESSES][SHARDS];
    struct write writes[OPS_MAX];
    uint32_t writes_len;
    uint32_t turns;
    uint64_t seen[SESSIONS][SHARDS]; /* entries */
    size_t reads;
    bool is_born, is_healed;
    struct counts counts;
    /* The operator's: */
    unsigned numbers;      /* given to names, addresses and disks */
    struct process *wiped; /* whose former node the cluster still has; NULL: none */
    uint64_t healed_ns;
    size_t creations;
    bool is_restoring; /* a restore has begun */
    struct points backup;
    struct sim_model backup_model;
};

static void run_for(struct cluster *c, uint64_t ns)
{
    const uint64_t until_ns = now_ns(&c->world) + ns;
    while (now_ns(&c->world) < until_ns) {
        run_next(&c->world);
    }
}

/* --- writes ----------------------------------------------------------------------------------- */

static const struct catalog_shard *shard_at(const struct process *p, size_t number)
{
    const struct slice name = slice_from_str(collections[number / 2].name);
    const struct catalog_collection *c = p->map == NULL ? NULL : catalog_map_find(p->map, name);
    return c == NULL ? NULL : &c->shards[number % 2];
}

/* One try of a write, on its way to a replica and back. */
struct call {
    struct write *write;
    uint64_t number;
    uint64_t group;
    struct process *to;
    enum shoal_err rc;
    uint64_t index; /* of the entry */
    uint64_t value; /* at which the operation was applied first, if it is applied */
};

static void try_write(void *arg, uint64_t number);

static void see(struct cluster *c, size_t session, size_t shard, uint64_t index)
{
    uint64_t *seen = &c->seen[session][shard];
    *seen = index > *seen ? index : *seen;
}

static void check_acknowledged(struct write *t, const struct call *call)
{
    struct group *g = group_of(&t->cluster->world, call->group);
    t->may_be_lost = g->may_fork;
    if (t->until == RLOG_APPLIED && !g->may_fork) {
        assert_true(call->value > 0 && call->value <= call->index && call->index <= g->applied_len);
        assert_int_equal(call->value, g->model.done[t->op.number].index);
    }
    t->is_acknowledged = true;
    see(t->cluster, t->session, t->shard, call->index);
    g->acknowledged = call->index > g->acknowledged ? call->index : g->acknowledged;
}

static void note_leader(const struct write *t, const struct call *call)
{
    struct reader *r = &t->cluster->readers[t->gateway][t->shard];
    for (size_t i = 0; i < r->pick.len; i++) {
        r->leader = r->holders[i] == call->to ? i : r->leader;
    }
}

static void on_reply(void *arg, uint64_t number)
{
    const struct call *call = arg;
    struct write *t = call->write;
    (void)number;
    if (t->is_over || call->number != t->tries) {
        return; /* another replica was asked meanwhile */
    }
    if (call->rc == SHOAL_OK) {
        t->is_over = true;
        note_leader(t, call);
        check_acknowledged(t, call);
    } else if (call->rc == SHOAL_ECONFLICT && t->op.kind >= SIM_CHANGES) {
        t->is_over = true; /* it is another one's turn */
    } else {
        after(&t->cluster->world, 20 * MS, try_write, t, t->tries);
    }
}

static void reply(struct call *call, enum shoal_err rc)
{
    call->rc = rc;
    send(call->to->world, call->to->number, call->write->gateway, on_reply, call, 0);
}

static void end_write_call(struct call *call, struct replica *by, enum shoal_err rc)
{
    if (rc == SHOAL_OK && call->write->until == RLOG_APPLIED) {
        call->value = points_find_op(&by->points, call->write->op.number);
    }
    reply(call, rc);
}

static void say_taken(struct call *call, struct replica *r)
{
    end_write_call(call, r, shard__check_open_at(r->points.shard, call->index, NULL));
}

static void await_applied(void *arg, uint64_t life)
{
    struct call *call = arg;
    struct replica *r = replica_of(call->to, call->group);
    if (life != r->life) {
        return;
    }
    if (r->state.applied < call->index) {
        after(r->world, MS, await_applied, call, life);
    } else {
        say_taken(call, r);
    }
}

/* A committed entry is taken, unless one before it has closed the shard. Where that may be, it is
 * waited for. As check_taken of shard_write.c. */
static void check_taken(struct call *call, struct replica *r)
{
    struct rlog_status s;
    rlog_core_status(&r->core, &s);
    if (r->closing_writes > 0 || s.applied_index < s.lead_index) {
        await_applied(call, r->life);
    } else {
        say_taken(call, r);
    }
}

/* What the state machine refuses for good is an answer, too. */
static void on_applied(struct ask *a, struct replica *by)
{
    struct call *call = a->arg;
    const bool is_refused = a->p.until == RLOG_APPLIED && a->p.result.rc == SHOAL_ECONFLICT;
    const enum shoal_err rc = a->p.rc == SHOAL_OK && is_refused ? SHOAL_ECONFLICT : a->p.rc;
    call->index = a->p.index;
    if (call->write->op.kind == SIM_CLOSE && rc != SHOAL_EUNAVAILABLE) {
        by->closing_writes--;
    }
    if (rc == SHOAL_OK && a->p.until == RLOG_COMMITTED) {
        check_taken(call, by);
    } else {
        end_write_call(call, by, rc);
    }
}

/* Of what was applied before, and for a closed shard, no entry is made. */
static bool answer_at_once(struct call *call, struct replica *r)
{
    const struct sim_op *op = &call->write->op;
    call->index = points_find_op(&r->points, op->number);
    call->value = call->index;
    const bool is_refused = call->index == 0 && op->kind < SIM_CHANGES &&
                            shard_is_closed(r->points.shard);
    if (call->index != 0 || is_refused) {
        reply(call, is_refused ? SHOAL_ECONFLICT : SHOAL_OK);
    }
    return call->index != 0 || is_refused;
}

static void on_call(void *arg, uint64_t life)
{
    struct call *call = arg;
    struct replica *r = replica_of(call->to, call->group);
    if (life != call->to->life || process_holds(call->to, on_call, call, life)) {
        return;
    }
    if (!r->is_open || !may_write(r)) {
        reply(call, SHOAL_EUNAVAILABLE);
        return;
    }
    if (answer_at_once(call, r)) {
        return;
    }
    const bool closes = call->write->op.kind == SIM_CLOSE;
    r->closing_writes += closes; /* before the entry is in the log */
    const enum shoal_err rc = replica_propose(r, call->write->bytes, call->write->until, on_applied,
                                              call, 0);
    if (rc != SHOAL_OK) {
        r->closing_writes -= closes;
        reply(call, rc);
    }
}

/* As channel_replicas.c: the next replica is asked after an error, or when no answer comes. */
static void try_write(void *arg, uint64_t number)
{
    struct write *t = arg;
    struct world *w = &t->cluster->world;
    const struct process *p = &t->cluster->processes[t->gateway];
    if (t->is_over || number != t->tries) {
        return;
    }
    t->is_over = now_ns(w) > t->until_ns;
    t->tries++;
    const struct catalog_shard *shard = shard_at(p, t->shard);
    if (!p->is_up || shard == NULL) { /* the client turns to another one */
        t->gateway = below(w, PROCESSES);
        after(w, 200 * MS, try_write, t, t->tries);
        return;
    }
    const struct catalog_replica *r = &shard->replicas[t->tries % shard->replicas_len];
    struct call *call = keep(w, sizeof(*call));
    *call = (struct call){
        .write = t, .number = t->tries, .group = shard->id, .to = dial_replica(p, r)
    };
    if (call->to != NULL) {
        send(w, t->gateway, call->to->number, on_call, call, call->to->life);
    }
    after(w, call->to != NULL ? PATIENCE_NS : 200 * MS, try_write, t, t->tries);
}

/* The operation gets the next number. */
static struct write *begin_op(struct cluster *c, size_t shard, size_t gateway, struct sim_op op)
{
    struct world *w = &c->world;
    struct write *t = &c->writes[c->writes_len];
    struct buf bytes;
    assert_true(c->writes_len == w->ops_len && w->ops_len < OPS_MAX);
    op.number = c->writes_len++;
    w->ops[w->ops_len++] = op;
    sim_op_encode(&op, &bytes);
    char *kept = memcpy(keep(w, bytes.len), bytes.data, bytes.len);
    *t = (struct write){ .cluster = c,
                         .op = op,
                         .bytes = slice_make(kept, bytes.len),
                         .shard = shard,
                         .session = below(w, SESSIONS),
                         .gateway = gateway,
                         .until_ns = now_ns(w) + WRITE_NS,
                         .until = op.kind < SIM_CHANGES && draw(w, 300) ? RLOG_COMMITTED
                                                                        : RLOG_APPLIED };
    buf_release(&bytes);
    if (w->provider_ns == 0 || op.kind != SIM_PUT) {
        try_write(t, 0);
        return t;
    }
    const uint64_t waits_ns = below(w, w->provider_ns);
    t->until_ns += waits_ns;
    after(w, waits_ns, try_write, t, 0);
    return t;
}

static struct write *begin_write(struct cluster *c, size_t shard, size_t gateway)
{
    struct world *w = &c->world;
    const struct sim_op op = {
        .kind = draw(w, 500) ? SIM_PUT : (enum sim_kind)below(w, SIM_CHANGES),
        .point = (uint32_t)below(w, POINTS),
        .color = (uint32_t)below(w, COLORS),
    };
    return begin_op(c, shard, gateway, op);
}

/* Closes a shard to writes for a while, as who splits it does. Its turn may be over by then. */
static void open_shard_again(void *arg, uint64_t number)
{
    const struct write *closed = arg;
    (void)number;
    if (!closed->cluster->is_healed) {
        const struct sim_op op = { .kind = SIM_OPEN, .turn = closed->op.turn };
        (void)begin_op(closed->cluster, closed->shard, closed->gateway, op);
    }
}

static void close_shard(struct cluster *c)
{
    struct world *w = &c->world;
    const struct sim_op op = { .kind = SIM_CLOSE, .turn = ++c->turns };
    struct write *t = begin_op(c, below(w, SHARDS), below(w, PROCESSES), op);
    after(w, below(w, 1000 * MS), open_shard_again, t, 0);
}

/* --- reads ------------------------------------------------------------------------------------ */

/* As channel_read.c: another replica is asked when one fails, and one more when it is late, as
 * replica_pick.h says. */
struct read {
    struct cluster *cluster;
    struct reader *reader;
    uint64_t life; /* of the reader */
    uint64_t group;
    size_t shard;
    size_t session; /* SESSIONS: it wants the latest state */
    uint64_t since; /* must be seen */
    size_t gateway;
    replica_set tried;
    size_t open;
    bool is_answered;
    bool is_over;
};

struct read_call {
    struct read *read;
    size_t at;
    struct process *to;
    uint64_t begun_ns;
    enum shoal_err rc;
    uint64_t seen;
    bool is_over;
};

static void ask_replica(struct read *t, size_t at);

static void end_call(struct read_call *call, enum shoal_err rc)
{
    struct read *t = call->read;
    struct replica_pick *pick = &t->reader->pick;
    const uint64_t at_ns = now_ns(&t->cluster->world);
    if (call->is_over || t->life != t->reader->life) {
        return;
    }
    call->is_over = true;
    t->open--;
    if (t->is_over) {
        replica_pick_dropped(pick, call->at);
        return;
    }
    if (rc == SHOAL_OK) {
        replica_pick_answered(pick, call->at, SHARD_FETCH, at_ns - call->begun_ns, at_ns);
        replica_pick_learn(pick, SHARD_FETCH, at_ns - call->begun_ns);
        t->is_over = true;
        t->is_answered = true;
        if (t->session < SESSIONS) {
            see(t->cluster, t->session, t->shard, call->seen);
        }
        t->cluster->reads++;
        return;
    }
    replica_pick_failed(pick, call->at, at_ns);
    const size_t next = replica_pick_next(pick, SHARD_FETCH, t->tried, at_ns);
    if (next < pick->len) {
        ask_replica(t, next);
    }
    t->is_over = t->open == 0;
}

static void on_read_reply(void *arg, uint64_t number)
{
    struct read_call *call = arg;
    (void)number;
    end_call(call, call->rc);
}

static void on_silence(void *arg, uint64_t number)
{
    (void)number;
    end_call(arg, SHOAL_EUNAVAILABLE);
}

static void reply_read(struct read_call *call, enum shoal_err rc)
{
    call->rc = rc;
    send(call->to->world, call->to->number, call->read->gateway, on_read_reply, call, 0);
}

static void read_here(struct read_call *call, const struct replica *r)
{
    call->seen = r->state.applied;
    assert_true(call->seen >= call->read->since || r->group->may_fork);
    reply_read(call, SHOAL_OK);
}

static void on_fresh(struct ask *a, struct replica *by)
{
    if (a->p.rc == SHOAL_OK) {
        by->has_caught_up = true;
        read_here(a->arg, by);
    } else {
        reply_read(a->arg, a->p.rc);
    }
}

static void ask_leader(void *arg, uint64_t life)
{
    struct read_call *call = arg;
    struct replica *r = replica_of(call->to, call->read->group);
    if (life != r->life) {
        return;
    }
    struct ask *a = keep(r->world, sizeof(*a));
    *a = (struct ask){ .p = { .until = RLOG_COMMITTED }, .answer = on_fresh, .arg = call };
    const enum shoal_err rc = rlog_core_read(&r->core, &a->p, now_ns(r->world));
    replica_run(r);
    if (rc != SHOAL_OK) {
        reply_read(call, rc);
    }
}

/* As shard_fresh.c. */
static void on_read_call(void *arg, uint64_t life)
{
    struct read_call *call = arg;
    const struct read *t = call->read;
    struct replica *r = replica_of(call->to, t->group);
    if (life != call->to->life || process_holds(call->to, on_read_call, call, life)) {
        return;
    }
    if (!r->is_open || (t->session < SESSIONS && now_ns(r->world) < r->lag.until_ns)) {
        reply_read(call, SHOAL_EUNAVAILABLE);
    } else if (t->session == SESSIONS || !r->has_caught_up) {
        ask_leader(call, r->life);
    } else if (r->state.applied >= t->since) {
        read_here(call, r);
    } else {
        after(r->world, FOLLOW_NS, ask_leader, call, r->life);
    }
}

static void ask_replica(struct read *t, size_t at)
{
    struct world *w = &t->cluster->world;
    struct read_call *call = keep(w, sizeof(*call));
    *call = (struct read_call){
        .read = t, .at = at, .to = t->reader->holders[at], .begun_ns = now_ns(w)
    };
    assert_true((t->tried >> at & 1) == 0);
    t->tried |= 1u << at;
    t->open++;
    replica_pick_begin(&t->reader->pick, at);
    if (call->to != NULL && call->to->is_up) {
        send(w, t->gateway, call->to->number, on_read_call, call, call->to->life);
    }
    after(w, PATIENCE_NS, on_silence, call, 0);
}

static void ask_as_well(void *arg, uint64_t first)
{
    struct read *t = arg;
    struct replica_pick *pick = &t->reader->pick;
    const uint64_t at_ns = now_ns(&t->cluster->world);
    if (t->is_over || t->life != t->reader->life) {
        return;
    }
    replica_pick_late(pick, first, replica_pick_patience(pick, SHARD_FETCH), at_ns);
    const size_t next = replica_pick_next(pick, SHARD_FETCH, t->tried, at_ns);
    if (next < pick->len && replica_pick_may_repeat(pick)) {
        ask_replica(t, next);
    }
}

/* What a gateway knows of a shard's replicas begins anew when they are others. */
static struct reader *reader_of(struct cluster *c, size_t gateway, size_t number,
                                const struct catalog_shard *shard)
{
    struct reader *r = &c->readers[gateway][number];
    const struct process *p = &c->processes[gateway];
    struct process *holders[CATALOG_REPLICAS_MAX] = { NULL };
    size_t own = shard->replicas_len;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        holders[i] = dial_replica(p, &shard->replicas[i]);
        own = holders[i] == p ? i : own;
    }
    if (r->pick.len != shard->replicas_len || memcmp(r->holders, holders, sizeof(holders)) != 0) {
        memcpy(r->holders, holders, sizeof(holders));
        r->life++;
        r->leader = REPLICA_PICK_MAX;
        replica_pick_init(&r->pick, shard->replicas_len, own, 2, rand_u64(&c->world.rand.source));
    }
    return r;
}

/* NULL: the gateway does not know the shard, or is down. */
static struct read *begin_read(struct cluster *c, size_t number, size_t gateway, size_t session)
{
    const struct catalog_shard *shard = shard_at(&c->processes[gateway], number);
    if (shard == NULL) {
        return NULL;
    }
    struct reader *r = reader_of(c, gateway, number, shard);
    struct read *t = keep(&c->world, sizeof(*t));
    *t = (struct read){ .cluster = c,
                        .reader = r,
                        .life = r->life,
                        .group = shard->id,
                        .shard = number,
                        .session = session,
                        .since = session < SESSIONS ? c->seen[session][number]
                                                    : group_of(&c->world, shard->id)->acknowledged,
                        .gateway = gateway };
    replica_set sick = 0;
    for (size_t i = 0; i < r->pick.len; i++) {
        sick |= (replica_set)is_sick(&c->processes[gateway], r->holders[i]) << i;
    }
    const size_t first = session == SESSIONS && r->leader < r->pick.len
                             ? r->leader
                             : replica_pick_first(&r->pick, SHARD_FETCH, sick, 0,
                                                  now_ns(&c->world));
    const uint64_t patience_ns = replica_pick_patience(&r->pick, SHARD_FETCH);
    ask_replica(t, first);
    if (patience_ns != UINT64_MAX) {
        after(&c->world, patience_ns, ask_as_well, t, first);
    }
    return t;
}

static void be_client(void *arg, uint64_t number)
{
    struct cluster *c = arg;
    if (c->is_healed) {
        return;
    }
    if (c->writes_len < OPS_MAX / 2) {
        (void)begin_write(c, below(&c->world, SHARDS), below(&c->world, PROCESSES));
    }
    const size_t session = draw(&c->world, 500) ? SESSIONS : below(&c->world, SESSIONS);
    (void)begin_read(c, below(&c->world, SHARDS), below(&c->world, PROCESSES), session);
    after(&c->world, below(&c->world, 80 * MS), be_client, c, number);
}

#endif
