#include "query/channel_read.h"

#include "base/pool_wait.h"
#include "query/channel_round.h"

#include <assert.h>
#include <string.h>

struct attempt {
    struct channel_call call;
    size_t at; /* which replica */
    bool is_open;
};

struct replica_read {
    uint64_t late_ns; /* from then on another one is asked as well; UINT64_MAX: no more */
    bool is_overdue;  /* it was late before, and no second call was left */
    replica_set tried;
    size_t len;
    struct attempt *list[REPLICA_PICK_MAX];
    struct attempt first; /* Most reads need no other. */
};

/* --- which one -------------------------------------------------------------------------------- */

void channel_set_resort(struct channel *ch, struct channel_resort resort)
{
    ch->resort = resort;
}

static unsigned kind_of(const struct channel_call *call)
{
    return call->together > 1 ? REPLICA_PICK_TOGETHER : call->request.kind;
}

/* Those that would not answer, or not soon, or not well: others are asked before them. */
static replica_set left_out(const struct channel_readers *r)
{
    replica_set out = r->coming;
    for (size_t i = 0; i < r->len; i++) {
        const struct channel_resort *by = &r->list[i]->resort;
        const bool is_last = by->is_last != NULL && by->is_last(by->arg, by->process);
        out |= (replica_set)(is_last || channel_is_silent(r->list[i])) << i;
    }
    return out;
}

/* Those whose nodes get a message in this round anyway. */
static replica_set asked_anyway(const struct channel_readers *r, const struct channel_round *round)
{
    replica_set asked = 0;
    for (size_t i = 0; i < r->len && round != NULL; i++) {
        const struct channel *ch = r->list[i];
        asked |=
            (replica_set)(ch->ops->peer != NULL && bundler_has(&round->bundler, ch->ops->peer(ch)))
            << i;
    }
    return asked;
}

/* Who wants the latest state asks the leader, if it is known: others would have to ask it, too. */
void channel_read__prepare(struct channel_readers *r, struct channel_call *call)
{
    struct shard_fresh *fresh = &call->request.fresh;
    const replica_set out = left_out(r);
    const size_t leader = atomic_load(&r->leader);
    const uint64_t written = session_seen(r->written, r->shard);
    if (call->lead != NULL) {
        call->way = call->lead->way;
    } else if (fresh->latest && leader < r->len && (out >> leader & 1) == 0) {
        call->way = leader;
    } else {
        const replica_set asked = asked_anyway(r, call->round);
        mutex_lock(&r->mutex);
        r->pick.own_reads = channel__local_reads();
        call->way = replica_pick_first(&r->pick, kind_of(call), out, asked,
                                       clock_mono_ns(call->clock));
        mutex_unlock(&r->mutex);
    }
    fresh->since = written > fresh->since ? written : fresh->since;
    call->is_remote = channel_is_remote(r->list[call->way]);
}

/* --- asking ----------------------------------------------------------------------------------- */

/* False: out of memory. */
static bool ask(struct channel_readers *r, struct channel_call *call, size_t at)
{
    struct replica_read *q = call->own;
    struct attempt *a = q->len == 0 ? &q->first : arena_alloc(&call->arena, sizeof(*a));
    if (a == NULL) {
        return false;
    }
    a->at = at;
    a->is_open = true;
    assert(q->len < r->len && (q->tried >> at & 1) == 0);
    q->list[q->len++] = a;
    q->tried |= 1u << at;
    mutex_lock(&r->mutex);
    replica_pick_begin(&r->pick, at);
    mutex_unlock(&r->mutex);
    channel__begin_for(r->list[at], call, &a->call);
    return true;
}

void channel_read__begin(struct channel_readers *r, struct channel_call *call)
{
    struct replica_read *q = arena_alloc(&call->arena, sizeof(*q));
    call->own = q;
    if (q == NULL) {
        call->result.rc = SHOAL_ENOMEM;
        channel__finish(call);
        return;
    }
    memset(q, 0, offsetof(struct replica_read, first));
    (void)ask(r, call, call->way); /* The first needs no memory. */
    mutex_lock(&r->mutex);
    const uint64_t patience_ns = replica_pick_patience_for(&r->pick, kind_of(call), call->together);
    mutex_unlock(&r->mutex);
    q->late_ns = patience_ns == UINT64_MAX ? UINT64_MAX : call->begun_ns + patience_ns;
    if (call->round != NULL && q->late_ns < call->round->late_ns) {
        call->round->late_ns = q->late_ns;
    }
}

/* In the place of one that failed. False: there is none, or no time. */
static bool ask_next(struct channel_readers *r, struct channel_call *call)
{
    const struct replica_read *q = call->own;
    if (channel__timeout_ms(call) == 0) {
        return false;
    }
    const replica_set out = left_out(r);
    const uint64_t now_ns = clock_mono_ns(call->clock);
    mutex_lock(&r->mutex);
    size_t at = replica_pick_next(&r->pick, kind_of(call), q->tried | out, now_ns);
    if (at == r->len) {
        at = replica_pick_next(&r->pick, kind_of(call), q->tried, now_ns);
    }
    mutex_unlock(&r->mutex);
    return at < r->len && ask(r, call, at);
}

/* Nobody has answered. Where a replica is there, and only lacks a leader to tell it the latest
 * write, there will be one soon: they are asked again. */
static bool ask_again(struct channel_readers *r, struct channel_call *call)
{
    struct replica_read *q = call->own;
    bool may_come = false;
    for (size_t i = 0; i < q->len; i++) {
        may_come = may_come || q->list[i]->call.result.rc == SHOAL_ENOTLEADER;
    }
    if (!may_come || channel__timeout_ms(call) == 0) {
        return false;
    }
    channel__pause(call);
    if (channel__timeout_ms(call) == 0) {
        return false;
    }
    for (size_t i = 0; i < q->len; i++) {
        channel_call_release(&q->list[i]->call);
    }
    q->len = 0;
    q->tried = 0;
    return ask_next(r, call);
}

/* Returns whether the first of the call's round has asked a second replica. */
static bool follows_second_call(const struct channel_call *call)
{
    const struct replica_read *lead = call->lead != NULL ? call->lead->own : NULL;
    return lead != NULL && lead->len > 1;
}

/* Beside the first one, which is late. */
static void ask_as_well(struct channel_readers *r, struct channel_call *call)
{
    struct replica_read *q = call->own;
    const replica_set out = left_out(r);
    const uint64_t now_ns = clock_mono_ns(call->clock);
    mutex_lock(&r->mutex);
    replica_pick_late(&r->pick, q->list[0]->at, now_ns - call->begun_ns, now_ns);
    const size_t at = replica_pick_next(&r->pick, kind_of(call), q->tried | out, now_ns);
    const bool may = at < r->len && (follows_second_call(call) ||
                                     (q->is_overdue ? replica_pick_may_borrow(&r->pick)
                                                    : replica_pick_may_repeat(&r->pick)));
    mutex_unlock(&r->mutex);
    q->is_overdue = !may && !q->is_overdue;
    q->late_ns = q->is_overdue
                     ? call->begun_ns + REPLICA_PICK_OVERDUE * (q->late_ns - call->begun_ns)
                     : UINT64_MAX;
    if (may) {
        (void)ask(r, call, at); /* without memory the first one is all there is */
    }
}

/* --- answers ---------------------------------------------------------------------------------- */

static struct attempt *find_ended(const struct replica_read *q)
{
    for (size_t i = 0; i < q->len; i++) {
        if (q->list[i]->is_open && q->list[i]->call.done) {
            return q->list[i];
        }
    }
    return NULL;
}

/* NULL: it is late. */
static struct attempt *await(struct channel_call *call)
{
    const struct replica_read *q = call->own;
    struct attempt *a;
    bool in_time = true;
    mutex_lock(&call->mutex);
    while ((a = find_ended(q)) == NULL && in_time) {
        POOL_WAITING();
        in_time = clock_wait_until(call->clock, &call->cond, &call->mutex, q->late_ns);
    }
    mutex_unlock(&call->mutex);
    return a;
}

/* Whether another replica may do better. One that has too much to do says so at once: it must not
 * look fast. */
static bool may_differ(enum shoal_err rc)
{
    switch (rc) {
    case SHOAL_EBUSY:
    case SHOAL_ENOMEM:
    case SHOAL_EUNAVAILABLE:
    case SHOAL_ENOTLEADER:
    case SHOAL_ECANCELED:
    case SHOAL_ECORRUPT:
    case SHOAL_EIO: return true;
    default: return false;
    }
}

/* What was written through this process is not there any more, as after the shard was put back to
 * an earlier state. That is not the client's concern, who asked for no more than this process did.
 */
static void forget_written(struct channel_readers *r, struct channel_call *call,
                           struct shard_answer *a)
{
    const uint64_t written = session_seen(r->written, r->shard);
    if (a->rc == SHOAL_ESESSION && written > 0 && written >= call->request.fresh.since) {
        session_forget(r->written);
        call->request.fresh.since = 0;
        a->rc = err_set(&a->why, SHOAL_EUNAVAILABLE, "the shard was put back to an earlier state");
    }
}

/* Whether it is the answer. */
static bool take(struct channel_readers *r, struct channel_call *call, struct attempt *a)
{
    const uint64_t now_ns = clock_mono_ns(call->clock);
    struct shard_answer *result = &a->call.result;
    const uint64_t took_ns = result->took_ns / call->together;
    channel__take(&a->call);
    forget_written(r, call, result);
    const bool failed = may_differ(result->rc);
    a->is_open = false;
    mutex_lock(&r->mutex);
    if (failed) {
        replica_pick_failed(&r->pick, a->at, now_ns);
    } else {
        replica_pick_answered(&r->pick, a->at, kind_of(call), took_ns, now_ns);
    }
    mutex_unlock(&r->mutex);
    return !failed;
}

/* Those that were late are not waited for. */
static void drop_others(struct channel_readers *r, struct channel_call *call, uint64_t first_ns)
{
    const struct replica_read *q = call->own;
    mutex_lock(&r->mutex);
    for (size_t i = 0; i < q->len; i++) {
        if (q->list[i]->is_open) {
            replica_pick_dropped(&r->pick, q->list[i]->at);
        }
    }
    if (call->lead == NULL) {
        replica_pick_learn(&r->pick, kind_of(call), first_ns / call->together);
    }
    mutex_unlock(&r->mutex);
    for (size_t i = 0; i < q->len; i++) {
        if (q->list[i]->is_open) {
            channel_call_release(&q->list[i]->call);
        }
    }
}

void channel_read__wait(struct channel_readers *r, struct channel_call *call)
{
    const struct replica_read *q = call->own;
    struct attempt *a = NULL;
    if (q == NULL || call->done) {
        return;
    }
    size_t open = 1;
    while (open > 0) {
        a = await(call);
        if (a == NULL) {
            const size_t before = q->len;
            ask_as_well(r, call);
            open += q->len - before;
            continue;
        }
        open--;
        if (take(r, call, a)) {
            break;
        }
        open += open == 0 && !atomic_load(r->stopping) && (ask_next(r, call) || ask_again(r, call));
    }
    drop_others(r, call,
                a == q->list[0] ? a->call.result.took_ns
                                : clock_mono_ns(call->clock) - call->begun_ns);
    call->result = a->call.result;
    channel__finish(call);
}

void channel_read__release(struct channel_call *call)
{
    const struct replica_read *q = call->own;
    for (size_t i = 0; q != NULL && i < q->len; i++) {
        channel_call_release(&q->list[i]->call);
    }
}
