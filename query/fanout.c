/* The shards of this process are asked by the caller's thread, one after the other, and by threads
 * that help it when that pays:
 *
 *     searches and other reads   as many as there are cores without a request to work on, and no
 *                                more than there is work for, judged by what it took the last time.
 *                                Under load nobody is woken: each core has its request already.
 *     writes                     one for each part: they wait for a sync of the log that all shards
 *                                share, and one sync serves those that wait together.
 *     maintenance                none: it takes minutes, and leaves the other cores to requests.
 *
 * A thread's part is one shard with its searches of all fan-outs. These are divided only where
 * there are more threads than shards, and never if they share a scan.
 *
 * A helper that comes late finds nothing left to do (base/pool_each.h), so none is waited for. */
#include "query/fanout.h"

#include "base/memory_budget.h"
#include "base/pool_each.h"
#include "base/thread.h"
#include "query/channel_local.h"
#include "query/channel_ops.h"
#include "query/channel_round.h"
#include "query/own.h"
#include "shard/filter/filter.h"
#include "wire/frame.h"

#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

/* Of the time that is left so much is kept back for later steps, at most. */
#define LATER_NS_MAX UINT64_C(500000000)
/* So much work is worth a thread: to wake one takes a tenth to a half of it. */
#define HELP_US 100u
/* A point with its payload or vectors is expected to take so much of a reply. */
#define RECORD_BYTES 4096u

uint64_t fanout_deadline(const struct collection *c, const struct query_context *ctx)
{
    if (ctx->partial == NULL || c->shards_len == 1) {
        return ctx->deadline_ns;
    }
    const uint64_t now_ns = clock_mono_ns(ctx->clock);
    const uint64_t left_ns = ctx->deadline_ns > now_ns ? ctx->deadline_ns - now_ns : 0;
    const uint64_t later_ns = left_ns / 5 < LATER_NS_MAX ? left_ns / 5 : LATER_NS_MAX;
    return ctx->deadline_ns - later_ns;
}

enum shoal_err fanout_init(struct fanout *f, const struct collection *c,
                           const struct query_context *ctx)
{
    assert(c->shards_len > 0 && ctx->clock != NULL);
    *f = (struct fanout){ .collection = c, .ctx = ctx, .len = c->shards_len };
    f->requests = arena_array(ctx->arena, f->len, sizeof(*f->requests));
    f->calls = arena_array(ctx->arena, f->len, sizeof(*f->calls));
    return f->requests == NULL || f->calls == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* --- running ---------------------------------------------------------------------------------- */

static struct channel *channel_of(const struct fanout *f, size_t shard)
{
    return f->collection->shards[shard].channel;
}

static uint64_t id_of(const struct fanout *f, size_t shard)
{
    return f->collection->shards[shard].id;
}

/* Whether the shard is asked, elsewhere or in this process. */
static bool is_asked_here(const struct fanout *f, size_t shard)
{
    return f->requests[shard] != NULL && !f->calls[shard].is_remote;
}

/* A replica that is behind would show points to readers that they no longer have. A shard's only
 * replica in this process is never behind a change of readers. */
static bool needs_latest(const struct fanout *f, size_t shard)
{
    const struct channel_ops *ops = channel_of(f, shard)->ops;
    const bool is_local = !ops->is_remote && ops->prepare == NULL;
    return f->ctx->latest ||
           (f->collection->has_readers && f->collection->own != NULL && !is_local);
}

static void prepare(struct fanout *f, size_t shard, struct channel_round *round)
{
    struct shard_request q = *f->requests[shard];
    q.flow = f->ctx->flow;
    q.sees_hidden = f->ctx->sees_hidden;
    if (shard_request_reads(q.kind)) {
        q.fresh.latest = needs_latest(f, shard);
        q.fresh.since = f->ctx->session == NULL ? 0
                                                : session_seen(f->ctx->session, id_of(f, shard));
    }
    const struct collection_own *own = f->collection->own;
    const enum shoal_err rc = own == NULL ? SHOAL_OK : own__hold(own, &q, f->ctx->arena);
    channel_call_release(&f->calls[shard]); /* of the run before */
    if (rc == SHOAL_OK) {
        channel__prepare_in(channel_of(f, shard), f->ctx->clock, &q,
                            shard_request_reads(q.kind) ? round : NULL, &f->calls[shard]);
        f->calls[shard].fetch_budget = f->ctx->stats == NULL ? NULL : &f->ctx->stats->fetched;
    } else {
        channel_refuse(channel_of(f, shard), f->ctx->clock, &q, rc, &f->calls[shard]);
    }
}

/* What the answer shows, the session has seen. */
static void remember(const struct fanout *f, size_t shard)
{
    const struct shard_answer *a = &f->calls[shard].result;
    const bool is_write = f->requests[shard]->kind == SHARD_WRITE;
    const uint64_t index = is_write ? a->written.index : a->seen;
    if (f->ctx->session != NULL && a->rc == SHOAL_OK && index > 0) {
        session_see(f->ctx->session, id_of(f, shard), index, is_write);
    }
}

/* A failure carries no work in its message. When a heavy filter runs into the deadline, the time
 * stands for the work. */
static void count_work(struct fanout *f, size_t shard)
{
    struct channel_call *call = &f->calls[shard];
    uint64_t work = call->result.work;
    if (f->ctx->stats == NULL) {
        return;
    }
    if (call->result.rc == SHOAL_ETIMEOUT && work == 0) {
        struct shard_request *q = &call->request;
        const struct filter **filter = q->kind == SHARD_WRITE ? &q->write.filter
                                                              : shard_request_filter(q);
        const bool is_heavy = filter != NULL && filter_weight(*filter) > FILTER_LIGHT_WEIGHT_MAX;
        work = is_heavy ? call->result.took_ns : 0;
    }
    atomic_fetch_add_explicit(&f->ctx->stats->work, work, memory_order_relaxed);
}

/* What the shards of this process do for fan-outs that run together. */
struct local_work {
    struct fanout *const *list;
    size_t len;
    size_t calls, shards; /* that are asked here */
    uint64_t us;          /* that all calls are expected to take */
    enum shard_request_kind kind;
    bool shares_scan;
    size_t step;   /* so many fan-outs make one part with one shard */
    size_t slices; /* parts of each shard */
};

static struct local_work survey(struct fanout *const *list, size_t len)
{
    struct local_work w = { .list = list, .len = len };
    for (size_t s = 0; s < list[0]->len; s++) {
        const size_t before = w.calls;
        for (size_t i = 0; i < len; i++) {
            if (is_asked_here(list[i], s)) {
                const struct shard_request *q = list[i]->requests[s];
                w.kind = q->kind;
                w.us += channel__expected_us(channel_of(list[i], s), q->kind);
                w.shares_scan |= q->kind == SHARD_SEARCH && q->search.shared_scan != NULL;
                w.calls++;
            }
        }
        w.shards += w.calls > before;
    }
    return w;
}

static unsigned count_helpers(const struct local_work *w)
{
    if (w->calls < 2 || w->kind == SHARD_OPTIMIZE || w->kind == SHARD_VERIFY) {
        return 0;
    }
    if (w->kind == SHARD_WRITE) {
        return (unsigned)w->calls - 1;
    }
    const uint64_t worth = MIN(w->us / HELP_US, (w->shares_scan ? w->shards : w->calls) - 1);
    const unsigned idle = worth > 0 ? channel__idle_cores() : 0;
    return worth < idle ? (unsigned)worth : idle;
}

static bool run_part(void *arg, size_t part, unsigned worker)
{
    const struct local_work *w = arg;
    const size_t shard = part / w->slices;
    const size_t first = part % w->slices * w->step;
    struct channel_call *calls[CHANNEL_GROUP_MAX];
    struct channel_group group;
    uint32_t len = 0;
    (void)worker;
    for (size_t i = first; i < MIN(first + w->step, w->len); i++) {
        if (is_asked_here(w->list[i], shard)) {
            calls[len++] = &w->list[i]->calls[shard];
        }
    }
    const bool is_group = len > 1 && w->kind == SHARD_SEARCH;
    group.len = 0;
    for (size_t i = 0; i < len; i++) {
        calls[i]->group = is_group ? &group : NULL;
        calls[i]->together = is_group ? len : 1;
        channel_start(calls[i]);
        calls[i]->group = NULL;
    }
    channel_group_answer(&group);
    return true;
}

static void run_local(struct fanout *const *list, size_t len, struct pool *pool)
{
    struct local_work w = survey(list, len);
    if (w.calls == 0) {
        return;
    }
    const unsigned helpers = pool != NULL ? count_helpers(&w) : 0;
    w.step = MIN(howmany(len, howmany(helpers + 1, w.shards)), CHANNEL_GROUP_MAX);
    w.slices = howmany(len, w.step);
    pool_each(pool, helpers, w.slices * list[0]->len, run_part, &w);
}

/* A reply cannot wait once it has come. After a refusal the request fails by itself. */
static void reserve_reply(struct fanout *f, const struct shard_request *q)
{
    const struct shard_fetch *what = shard_request_what(q);
    size_t rows = q->kind == SHARD_SEARCH ? q->search.k : 0;
    rows = q->kind == SHARD_FETCH ? q->fetch.len : rows;
    rows = q->kind == SHARD_SCROLL ? q->scroll.limit : rows;
    rows = q->kind == SHARD_ORDER ? q->order.limit : rows;
    const size_t bytes = rows < WIRE_MESSAGE_MAX / RECORD_BYTES ? rows * RECORD_BYTES
                                                                : WIRE_MESSAGE_MAX;
    if ((what->with_payload || what->spaces != 0) && memory_take(bytes)) {
        f->reserved_bytes += bytes;
    }
}

/* Prepares all calls to one shard. Those that work elsewhere begin now. A read that is repeated at
 * another replica goes alone. */
static void start_remote(struct fanout *const *list, size_t len, size_t shard,
                         struct channel_round *round)
{
    round->lead = NULL;
    round->together = 0;
    for (size_t i = 0; i < len; i++) {
        round->together += list[i]->requests[shard] != NULL;
    }
    for (size_t i = 0; i < len; i++) {
        struct fanout *f = list[i];
        struct channel_call *call = &f->calls[shard];
        if (f->requests[shard] == NULL) {
            continue;
        }
        prepare(f, shard, round);
        if (call->is_remote) {
            reserve_reply(f, f->requests[shard]);
            channel_start(call);
        }
        call->round = NULL;
        round->lead = round->lead == NULL && call->refused == SHOAL_OK ? call : round->lead;
    }
}

static void finish(struct fanout *f)
{
    for (size_t s = 0; s < f->len; s++) {
        if (f->requests[s] != NULL) {
            channel_wait(&f->calls[s]);
            remember(f, s);
            count_work(f, s);
        }
    }
}

void fanouts_run(struct fanout *const *list, size_t len, struct pool *helpers)
{
    if (len == 0) {
        return;
    }
    SCOPED(channel_round_release) struct channel_round round;
    channel_round_init(&round);
    for (size_t i = 0; i < len; i++) {
        assert(list[i]->collection == list[0]->collection);
        memory_give(list[i]->reserved_bytes); /* of the run before */
        list[i]->reserved_bytes = 0;
    }
    for (size_t shard = 0; shard < list[0]->len; shard++) {
        start_remote(list, len, shard, &round);
    }
    channel_round_send(&round);
    run_local(list, len, helpers);
    channel_round_wait(&round);
    for (size_t i = 0; i < len; i++) {
        finish(list[i]);
    }
}

void fanout_run(struct fanout *f)
{
    fanouts_run(&f, 1, f->collection->helpers);
}

enum shoal_err fanout_ask_all(struct fanout *f, const struct collection *c,
                              const struct query_context *ctx, const struct shard_request *request)
{
    assert(request != NULL);
    TRY(fanout_init(f, c, ctx));
    for (size_t i = 0; i < f->len; i++) {
        f->requests[i] = request;
    }
    fanout_run(f);
    return SHOAL_OK;
}

void fanout_release(struct fanout *f)
{
    for (size_t i = 0; f->calls != NULL && i < f->len; i++) {
        channel_call_release(&f->calls[i]);
    }
    memory_give(f->reserved_bytes);
    f->reserved_bytes = 0;
}

/* --- failures --------------------------------------------------------------------------------- */

const char *fanout_reason(const struct fanout *f, size_t shard)
{
    const struct shard_answer *r = &f->calls[shard].result;
    return err_why(&r->why, r->rc) + r->why.at_len;
}

/* Another node that is late while other shards have answered may do better the next time. Any other
 * timeout blames the request, which would take as long again. */
static bool is_straggler(const struct fanout *f, size_t shard)
{
    bool has_answer = false;
    for (size_t i = 0; i < f->len; i++) {
        has_answer = has_answer || (fanout_asked(f, i) && f->calls[i].result.rc == SHOAL_OK);
    }
    return has_answer && f->calls[shard].is_remote;
}

static enum shoal_err name_missing(const struct fanout *f, size_t shard, enum shoal_err rc,
                                   struct errbuf *why)
{
    const bool passes = rc == SHOAL_ENOTLEADER || (rc == SHOAL_ETIMEOUT && is_straggler(f, shard));
    return err_because(why, ERR_CAUSE_SHARD_MISSING,
                       err_set(why, passes ? SHOAL_EUNAVAILABLE : rc,
                               "shard %" PRIu32 " of `%s` did not answer: %s",
                               f->collection->shards[shard].number, f->collection->name,
                               fanout_reason(f, shard)));
}

enum shoal_err fanout_error(const struct fanout *f, size_t shard, struct errbuf *why)
{
    const struct shard_answer *r = &f->calls[shard].result;
    const bool reads = shard_request_reads(f->calls[shard].request.kind);
    enum shoal_err rc = r->rc;
    if (reads && !fanout_is_refusal(rc)) {
        if (f->ctx->partial != NULL) { /* The caller may go on without this read. */
            missing_shards_add(f->ctx->partial, id_of(f, shard));
        }
        return name_missing(f, shard, rc, why);
    }
    if (reads && rc == SHOAL_ECONFLICT) {
        rc = SHOAL_EUNAVAILABLE;
        if (f->ctx->stats != NULL) {
            atomic_store(&f->ctx->stats->met_change, true);
        }
    }
    return err_receive(why, rc, slice_from_str(err_why(&r->why, r->rc)), r->why.detail);
}

enum shoal_err fanout_first_error(const struct fanout *f, struct errbuf *why)
{
    for (size_t i = 0; i < f->len; i++) {
        const struct shard_answer *r = &f->calls[i].result;
        if (fanout_asked(f, i) && r->rc != SHOAL_OK) {
            return fanout_error(f, i, why);
        }
    }
    return SHOAL_OK;
}

bool fanout_is_refusal(enum shoal_err rc)
{
    switch (rc) {
    case SHOAL_EINVAL:
    case SHOAL_EVALIDATION:
    case SHOAL_EPARSE:
    case SHOAL_EUNSUPPORTED:
    case SHOAL_ESESSION:
    case SHOAL_EDENIED:
    case SHOAL_ECONFLICT: /* the shard was split (shard_catch_up) */
    case SHOAL_ETOOBIG: return true;
    default: return false;
    }
}

enum shoal_err fanout_judge(const struct fanout *f, struct query_coverage *coverage,
                            struct errbuf *why)
{
    size_t failed = 0;
    for (size_t i = 0; i < f->len; i++) {
        const struct shard_answer *r = &f->calls[i].result;
        if (!fanout_asked(f, i) || r->rc == SHOAL_OK) {
            continue;
        }
        if (coverage == NULL || fanout_is_refusal(r->rc)) {
            return fanout_error(f, i, why);
        }
        coverage_lose(coverage, i);
        if (f->ctx->partial != NULL) {
            missing_shards_add(f->ctx->partial, id_of(f, i));
        }
        failed++;
    }
    if (failed == 0 || (coverage->answered > 0 && f->ctx->partial != NULL)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = fanout_first_error(f, why);
    return err_prefix(why, rc == SHOAL_ETIMEOUT ? rc : SHOAL_EUNAVAILABLE,
                      "%" PRIu32 " of %" PRIu32 " shards answered", coverage->answered,
                      coverage->asked);
}
