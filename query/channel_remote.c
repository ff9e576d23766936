/* A shard behind a node's address: requests are encoded, sent by the transport, and the reply is
 * read in place on the waiting thread. */
#include "base/mem.h"
#include "query/channel_ops.h"
#include "query/channel_round.h"
#include "query/shard_calls.h"
#include "shard/filter/filter.h"
#include "shard/filter/formula.h"
#include "wire/bundle.h"
#include "wire/message.h"

/* More than its deadline, for a node to tell what came of a write until then. */
#define LATE_REPLY_MS 250u
/* For so long a node that has refused a bundle gets none. It may be upgraded meanwhile. */
#define UNBUNDLED_NS UINT64_C(10000000000)

struct remote_channel {
    struct channel base;
    struct channel_peer peer;
    uint64_t shard;
    struct schema schema;
    _Atomic uint64_t bundles_from_ns;
};

/* What the transport answers to. It belongs to two: the call, which may be released before there is
 * an answer, and the transport's callback. The last one frees it. */
struct ticket {
    struct mutex mutex;
    struct channel_call *call; /* NULL: nobody waits any more */
    struct round_latch *latch; /* of the call's round, or NULL; the callback's reference */
    unsigned owners;
    /* This is the call's. Beside the records, its hits would begin a large block of its arena. */
    struct arena hits;
};

/* Mutex held, and given back. */
static void leave(struct ticket *t)
{
    const bool is_last = --t->owners == 0;
    mutex_unlock(&t->mutex);
    if (is_last) {
        mutex_release(&t->mutex);
        mem_free(t);
    }
}

/* --- request ---------------------------------------------------------------------------------- */

/* A message has filters and formulas as JSON. */
static enum shoal_err print_trees(struct shard_request *q, struct arena *arena, struct errbuf *why)
{
    const struct filter **filter = shard_request_filter(q);
    if (q->kind == SHARD_SEARCH) {
        q->formula_json = formula_json(q->search.formula.tree);
    }
    return filter == NULL ? SHOAL_OK : filter_print(*filter, arena, &q->filter_json, why);
}

static bool is_failure(enum shoal_err rc, const struct transport_reply *reply)
{
    struct frame f;
    return rc != SHOAL_OK || frame_decode(transport_reply_bytes(reply), &f, NULL) != SHOAL_OK ||
           f.status != SHOAL_OK;
}

static void finish(struct channel_call *call, enum shoal_err rc, struct transport_reply *reply)
{
    call->result.rc = rc;
    call->reply = reply;
    if (rc != SHOAL_OK) {
        /* As a place, so that fanout_reason can leave it out. */
        err_at(&call->result.why, rc, "shard %llu",
               (unsigned long long)((const struct remote_channel *)call->channel)->shard);
    }
    channel__finish(call);
}

static void on_reply(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct ticket *t = arg;
    struct round_latch *latch = t->latch;
    const bool has_failed = latch != NULL && is_failure(rc, reply);
    mutex_lock(&t->mutex);
    if (t->call != NULL) {
        finish(t->call, rc, reply);
    } else {
        transport_reply_free(reply);
    }
    leave(t);
    if (latch != NULL) {
        round_latch_end(latch, has_failed);
    }
}

/* *timeout_ms is how long the reply is to be waited for. */
static enum shoal_err encode_request(const struct remote_channel *r, struct channel_call *call,
                                     struct buf *message, uint32_t *timeout_ms)
{
    struct shard_request q = call->request;
    *timeout_ms = channel__timeout_ms(call);
    const struct wire_meta meta = { .timeout_ms = *timeout_ms, .trace_id = q.trace_id };
    if (*timeout_ms == 0) {
        return SHOAL_ETIMEOUT;
    }
    q.shard = r->shard;
    if (q.kind == SHARD_WRITE && q.write.until == SHARD_IN_TIME) {
        q.write.until = SHARD_VISIBLE; /* a node takes it so: it cannot tell anybody later */
        *timeout_ms += LATE_REPLY_MS;
    }
    const enum shoal_err rc = print_trees(&q, &call->arena, &call->result.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (shard_rpcs[q.kind].name != NULL) {
        const struct rpc_call rpc = { &shard_rpcs[q.kind], &q.shard, .trace_id = meta.trace_id };
        return rpc_encode(&rpc, meta.timeout_ms, message);
    }
    return wire_encode_shard(message, &meta, &q);
}

static enum shoal_err send_request(struct remote_channel *r, struct channel_call *call)
{
    struct channel_round *round = call->waiter->round;
    SCOPED(buf_release) struct buf own = buf_make(WIRE_MESSAGE_MAX);
    struct buf *message = round != NULL ? &round->message : &own;
    uint32_t timeout_ms = 0;
    buf_reset(message);
    TRY(encode_request(r, call, message, &timeout_ms));
    if (round != NULL && call->begun_ns >= atomic_load(&r->bundles_from_ns)) {
        return bundler_call(&round->bundler, r->peer.peer, buf_slice(message), timeout_ms, on_reply,
                            call->own);
    }
    return transport_call(r->peer.peer, buf_slice(message), timeout_ms, on_reply, call->own);
}

/* Replaces the reply that has refused the call's bundle, and waits for that. */
static enum shoal_err send_alone(struct remote_channel *r, struct channel_call *call)
{
    struct buf message;
    uint32_t timeout_ms = 0;
    atomic_store(&r->bundles_from_ns, clock_mono_ns(call->clock) + UNBUNDLED_NS);
    transport_reply_free(call->reply);
    call->reply = NULL;
    buf_init(&message, WIRE_MESSAGE_MAX);
    enum shoal_err rc = encode_request(r, call, &message, &timeout_ms);
    if (rc == SHOAL_OK) {
        rc = transport_call_wait(r->peer.peer, buf_slice(&message), timeout_ms, &call->reply,
                                 &call->result.why);
    }
    buf_release(&message);
    return rc;
}

static void remote_begin(struct channel *ch, struct channel_call *call)
{
    struct channel_round *round = call->waiter->round;
    struct ticket *t = mem_alloc(sizeof(*t));
    struct round_latch *latch = t != NULL && round != NULL ? channel_round_add(round, call->clock)
                                                           : NULL;
    if (t == NULL || (round != NULL && latch == NULL)) {
        mem_free(t);
        finish(call, SHOAL_ENOMEM, NULL);
        return;
    }
    *t = (struct ticket){
        .call = call, .latch = latch, .owners = 2, .hits = arena_make(CHANNEL_ARENA_MAX)
    };
    mutex_init(&t->mutex);
    call->own = t;
    const enum shoal_err rc = send_request((struct remote_channel *)ch, call);
    if (rc != SHOAL_OK) {
        on_reply(t, rc, NULL);
    }
}

static void remote_release(struct channel_call *call)
{
    struct ticket *t = call->own;
    if (t != NULL) {
        arena_release(&t->hits);
        mutex_lock(&t->mutex);
        t->call = NULL;
        leave(t);
    }
}

/* --- answer ----------------------------------------------------------------------------------- */

/* What a node sends must be of the spaces that we know. */
static bool knows_spaces(const struct schema *schema, const struct vector_spaces *spaces)
{
    if (spaces->len > schema->spaces_len) {
        return false;
    }
    for (uint32_t i = 0; i < spaces->len; i++) {
        if (spaces->list[i].kind != schema->spaces[i].kind ||
            spaces->list[i].dim != schema->spaces[i].dim) {
            return false;
        }
    }
    return true;
}

/* Whether the answer is one to the request, whatever a node says. */
static enum shoal_err check_answer(const struct channel_call *call, const struct shard_answer *a,
                                   struct errbuf *why)
{
    const struct shard_request *q = &call->request;
    if (!knows_spaces(&((const struct remote_channel *)call->channel)->schema, &a->spaces)) {
        return err_set(why, SHOAL_EPROTO, "a shard answered vectors of another form");
    }
    bool fits = true;
    switch (q->kind) {
    case SHARD_SEARCH: fits = a->len <= q->search.k; break;
    case SHARD_ORDER: fits = a->len <= q->order.limit && (a->len == 0 || a->orders != NULL); break;
    case SHARD_FACET: fits = a->len > 0 || !a->more; break;
    case SHARD_TERMS: fits = a->terms.len == q->terms.len; break;
    case SHARD_WRITE:
        return a->written.visible || q->write.until != SHARD_VISIBLE ? SHOAL_OK : SHOAL_ETIMEOUT;
    default: break;
    }
    return fits ? SHOAL_OK : err_set(why, SHOAL_EPROTO, "a shard answered what was not asked for");
}

/* What a message leaves out: whoever asked for vectors gets a list of them with each point, and be
 * it an empty one; and of a search the hits have no records. */
static enum shoal_err complete(struct channel_call *call, struct shard_answer *a)
{
    static const struct vectors none;
    const bool with_vectors = shard_request_what(&call->request)->spaces != 0;
    const size_t len = a->records == NULL ? 0 : a->len;
    const size_t hits_len = call->request.kind == SHARD_SEARCH ? len : 0;
    struct ticket *t = call->own;
    struct shard_hit *hits = arena_array(&t->hits, hits_len, sizeof(*hits));
    if (hits == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        a->records[i].found = true;
        if (with_vectors && a->records[i].vectors == NULL) {
            a->records[i].vectors = &none;
        }
    }
    for (size_t i = 0; i < hits_len; i++) {
        hits[i] = (struct shard_hit){ .id = a->records[i].id,
                                      .version = a->records[i].version,
                                      .score = a->records[i].score };
    }
    a->hits = hits;
    return SHOAL_OK;
}

static enum shoal_err read_reply(struct channel_call *call)
{
    const struct slice bytes = transport_reply_bytes(call->reply);
    const enum shard_request_kind kind = call->request.kind;
    struct shard_answer *result = &call->result;
    struct shard_answer a;
    if (shard_rpcs[kind].name != NULL) {
        struct rpc_call rpc = { &shard_rpcs[kind], .reply = &a, .arena = &call->arena };
        a = *result; /* A call without a reply leaves it as it is. */
        TRY(rpc_decode(&rpc, bytes, &result->why));
        a.took_ns = result->took_ns;
        *result = a;
        return SHOAL_OK;
    }
    enum shoal_err rc = wire_read_shard(bytes, kind, &call->arena, &a, &result->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_answer(call, &a, &result->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = complete(call, &a);
    if (rc != SHOAL_OK) {
        return rc;
    }
    a.took_ns = result->took_ns; /* as seen from here */
    *result = a;
    return SHOAL_OK;
}

static enum shoal_err remote_read(struct channel_call *call)
{
    const enum shoal_err rc = bundle_was_refused(transport_reply_bytes(call->reply))
                                  ? send_alone((struct remote_channel *)call->channel, call)
                                  : SHOAL_OK;
    return rc == SHOAL_OK ? read_reply(call) : rc;
}

/* --- life ------------------------------------------------------------------------------------- */

static void remote_free(struct channel *ch)
{
    struct remote_channel *r = (struct remote_channel *)ch;
    if (r->peer.release != NULL) {
        r->peer.release(r->peer.arg);
    }
    mem_free(r);
}

static bool remote_is_silent(const struct channel *ch)
{
    return transport_peer_is_silent(((const struct remote_channel *)ch)->peer.peer);
}

static struct transport_peer *remote_peer(const struct channel *ch)
{
    return ((const struct remote_channel *)ch)->peer.peer;
}

static const struct channel_ops remote_ops = {
    .is_remote = true,
    .begin = remote_begin,
    .release = remote_release,
    .read = remote_read,
    .free = remote_free,
    .is_silent = remote_is_silent,
    .peer = remote_peer,
};

enum shoal_err channel_remote_new(const struct channel_peer *peer, uint64_t shard,
                                  const struct schema *schema, struct channel **out)
{
    *out = NULL;
    struct remote_channel *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    r->base.ops = &remote_ops;
    r->peer = *peer;
    r->shard = shard;
    r->schema = *schema;
    *out = &r->base;
    return SHOAL_OK;
}
