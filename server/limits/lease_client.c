/* The thread collects the limiter's requests and sends one call to each owner. Replies arrive on
 * the transport's threads, which hand them to the limiter. The thread then frees the calls.
 *
 * The owner of a budget follows from the list of nodes. The last few lists are kept, because an
 * owner must know how long it has been one: when a node joins or leaves, the budgets that do not
 * move keep their buckets. */
#include "server/limits/lease_client.h"

#include "base/mem.h"
#include "base/thread.h"
#include "limit/lease.h"
#include "limit/lease_redis.h"
#include "server/limits/lease_text.h"
#include "wire/json_call.h"

#include <assert.h>
#include <string.h>

#define BATCH 64
#define ANSWER_MAX (4u << 20)
#define BUDGETS_MAX 1000000
#define VIEWS_MAX 8
#define NS_PER_MS UINT64_C(1000000)
/* The thread sleeps so long between two looks at the leases, and longer while there are none. */
#define SOON_NS (20 * NS_PER_MS)
#define IDLE_NS (200 * NS_PER_MS)

/* The list of nodes as it was from some time on. */
struct view {
    uint64_t since_ns;
    size_t len;
    uint64_t ids[CATALOG_NODES_MAX];
};

struct lease_call {
    struct lease_call *next; /* in the list `sent` or `ended` */
    struct lease_client *client;
    struct channel_peer peer;
    uint64_t node;
    bool is_told; /* The limiter knows the outcome. The client's mutex guards this. */
    size_t len;   /* 0: the call is only a probe */
    struct lease_place places[BATCH];
};

struct lease_client {
    struct lease_client_config config;
    struct lease_owner *owner;
    struct usage_sources usage;
    struct lease_redis *redis; /* NULL: nodes are the owners */
    struct thread thread;
    struct mutex mutex;
    struct cond changed;
    _Atomic bool is_stopping;
    /* guarded by mutex */
    struct lease_call *sent; /* under way */
    struct lease_call *ended;
    size_t silent_len;
    uint64_t silent[CATALOG_NODES_MAX]; /* nodes that did not answer the last time */
    uint64_t own_id;                    /* this node's id; 0: the process is no node */
    size_t views_len;
    struct view views[VIEWS_MAX]; /* the latest first */
    /* used by the thread alone */
    struct lease_ask asks[BATCH];
    struct lease_place places[BATCH];
};

/* --- who owns what ---------------------------------------------------------------------------- */

static uint64_t owner_in(const struct view *v, const struct lease_ask *ask)
{
    return v->len == 0 ? 0
                       : v->ids[lease_owner_of(v->ids, v->len, ask->kind,
                                               slice_make(ask->name, ask->name_len), &ask->rule)];
}

/* Finds since when this node has owned the budget without a break, as far as the lists go back.
 * Returns false if it is not the owner. */
static bool owned_since(struct lease_client *c, const struct lease_ask *ask, uint64_t *since_ns)
{
    mutex_lock(&c->mutex);
    size_t n = 0;
    while (c->own_id != 0 && n < c->views_len && owner_in(&c->views[n], ask) == c->own_id) {
        *since_ns = c->views[n++].since_ns;
    }
    mutex_unlock(&c->mutex);
    return n > 0;
}

static bool is_same(const struct view *v, const struct catalog_map *m)
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (i >= v->len || v->ids[i] != m->nodes[i].id) {
            return false;
        }
    }
    return v->len == m->nodes_len;
}

/* Notes the present nodes. Returns the number of gateways: the nodes, and this process if it is no
 * node. */
static size_t follow_nodes(struct lease_client *c, const struct catalog_map *m)
{
    uint64_t own_id = 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        own_id = directory_is_self(c->config.directory, &m->nodes[i]) ? m->nodes[i].id : own_id;
    }
    mutex_lock(&c->mutex);
    c->own_id = own_id;
    if (c->views_len == 0 || !is_same(&c->views[0], m)) {
        c->views_len += c->views_len < VIEWS_MAX;
        memmove(&c->views[1], &c->views[0], (c->views_len - 1) * sizeof(c->views[0]));
        c->views[0] = (struct view){ .since_ns = clock_mono_ns(c->config.clock),
                                     .len = m->nodes_len };
        for (size_t i = 0; i < m->nodes_len; i++) {
            c->views[0].ids[i] = m->nodes[i].id;
        }
    }
    mutex_unlock(&c->mutex);
    const size_t gateways = m->nodes_len + (own_id == 0 && m->nodes_len > 0);
    return gateways == 0 ? 1 : gateways;
}

/* --- nodes that do not answer -------------------------------------------------------------------
 * A request for such a node fails at once, so that no client waits for it. An empty call probes
 * whether the node is back. */

static bool is_silent(const struct lease_client *c, uint64_t node)
{
    for (size_t i = 0; i < c->silent_len; i++) {
        if (c->silent[i] == node) {
            return true;
        }
    }
    return false;
}

static void set_silent(struct lease_client *c, uint64_t node, bool silent)
{
    size_t n = 0;
    assert(mutex_is_held(&c->mutex));
    for (size_t i = 0; i < c->silent_len; i++) {
        if (c->silent[i] != node) {
            c->silent[n++] = c->silent[i];
        }
    }
    if (silent && n < CATALOG_NODES_MAX) {
        c->silent[n++] = node;
    }
    c->silent_len = n;
}

static bool is_asked(const struct lease_client *c, uint64_t node)
{
    const struct lease_call *call = c->sent;
    while (call != NULL && call->node != node) {
        call = call->next;
    }
    return call != NULL;
}

static void report_unanswered(struct lease_client *c, const struct lease_place *places, size_t len)
{
    const uint64_t now_ns = clock_mono_ns(c->config.clock);
    for (size_t i = 0; i < len; i++) {
        limiter_lease_answer(c->config.limiter, &places[i], NULL, now_ns);
    }
}

/* Reports the node's other calls as unanswered. The calls themselves end later. */
static void give_up(struct lease_client *c, uint64_t node)
{
    struct lease_place places[BATCH];
    size_t len = 1;
    while (len > 0) {
        len = 0;
        mutex_lock(&c->mutex);
        for (struct lease_call *call = c->sent; call != NULL && len == 0; call = call->next) {
            if (call->node == node && !call->is_told) {
                call->is_told = true;
                len = call->len;
                memcpy(places, call->places, len * sizeof(places[0]));
            }
        }
        mutex_unlock(&c->mutex);
        report_unanswered(c, places, len);
    }
}

/* --- sending ---------------------------------------------------------------------------------- */

static void take_replies(struct lease_call *call, struct slice message)
{
    struct json_doc *doc = NULL;
    struct json_value v;
    struct limiter *limiter = call->client->config.limiter;
    const uint64_t now_ns = clock_mono_ns(call->client->config.clock);
    size_t n = 0;
    if (message.len > 0 && json_call_parse(message, &doc, NULL) == SHOAL_OK &&
        json_kind(json_root(doc)) == JSON_ARRAY) {
        for (struct json_iter it = json_iter(json_root(doc));
             n < call->len && json_next(&it, NULL, &v); n++) {
            struct lease_reply reply;
            const bool is_reply = lease_text_read_reply(v, &reply);
            limiter_lease_answer(limiter, &call->places[n], is_reply ? &reply : NULL, now_ns);
        }
    }
    report_unanswered(call->client, call->places + n, call->len - n);
    json_free(doc);
}

static void take_from_sent(struct lease_client *c, struct lease_call *call)
{
    struct lease_call **link = &c->sent;
    assert(mutex_is_held(&c->mutex));
    while (*link != call) {
        link = &(*link)->next;
    }
    *link = call->next;
}

static void on_reply(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct lease_call *call = arg;
    struct lease_client *c = call->client;
    mutex_lock(&c->mutex);
    const bool is_told = call->is_told;
    call->is_told = true;
    set_silent(c, call->node, rc != SHOAL_OK);
    mutex_unlock(&c->mutex);
    if (!is_told) {
        take_replies(call, rc == SHOAL_OK ? transport_reply_bytes(reply) : SLICE_LIT(""));
    }
    transport_reply_free(reply);
    if (rc != SHOAL_OK) {
        give_up(c, call->node);
    }
    mutex_lock(&c->mutex);
    take_from_sent(c, call);
    call->next = c->ended;
    c->ended = call;
    cond_broadcast(&c->changed);
    mutex_unlock(&c->mutex);
}

/* Peers are released here and not in on_reply, since that may wait for the transport's threads. */
static void free_ended(struct lease_client *c)
{
    mutex_lock(&c->mutex);
    struct lease_call *ended = c->ended;
    c->ended = NULL;
    mutex_unlock(&c->mutex);
    while (ended != NULL) {
        struct lease_call *next = ended->next;
        ended->peer.release(ended->peer.arg);
        mem_free(ended);
        ended = next;
    }
}

/* Sends the call. If that fails, it reports the requests as unanswered and frees the call. */
static void post(struct lease_client *c, struct lease_call *call, const char *url,
                 const struct buf *json)
{
    struct buf message;
    const struct wire_meta meta = { .timeout_ms = LEASE_ASK_MS };
    const struct wire_call what = { .op = SLICE_LIT("limits.lease"), .json = buf_slice(json) };
    buf_init(&message, ANSWER_MAX);
    enum shoal_err rc = json->failed;
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = wire_encode_call(&message, WIRE_CALL, &meta, &what);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = peers_get(c->config.peers, url, &call->peer, NULL);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    mutex_lock(&c->mutex);
    call->next = c->sent;
    c->sent = call;
    mutex_unlock(&c->mutex);
    rc = transport_call(call->peer.peer, buf_slice(&message), LEASE_ASK_MS, on_reply, call);
    if (rc == SHOAL_OK) {
        buf_release(&message);
        return;
    }
    mutex_lock(&c->mutex);
    take_from_sent(c, call);
    mutex_unlock(&c->mutex);
    call->peer.release(call->peer.arg);
fail:
    buf_release(&message);
    report_unanswered(c, call->places, call->len);
    mem_free(call);
}

static void answer_self(struct lease_client *c, size_t i)
{
    uint64_t since_ns;
    struct lease_reply reply;
    const uint64_t now_ns = clock_mono_ns(c->config.clock);
    const bool ok = owned_since(c, &c->asks[i], &since_ns) &&
                    lease_owner_answer(c->owner, &c->asks[i], since_ns, now_ns, &reply) == SHOAL_OK;
    limiter_lease_answer(c->config.limiter, &c->places[i], ok ? &reply : NULL, now_ns);
}

/* Sends all requests for this node in one call. */
static void send_to(struct lease_client *c, const struct catalog_node *node, const uint64_t *owners,
                    size_t len)
{
    struct json_writer w;
    struct buf json;
    struct lease_call *call = mem_alloc(sizeof(*call));
    if (call == NULL) {
        return; /* The limiter treats the requests as lost. */
    }
    *call = (struct lease_call){ .client = c, .node = node->id };
    buf_init(&json, ANSWER_MAX);
    json_writer_init(&w, &json);
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        if (owners[i] == node->id) {
            lease_text_put_ask(&w, &c->asks[i]);
            call->places[call->len++] = c->places[i];
        }
    }
    json_end_array(&w);
    mutex_lock(&c->mutex);
    const bool silent = is_silent(c, node->id);
    const bool asked = is_asked(c, node->id);
    mutex_unlock(&c->mutex);
    const bool is_sent = call->len > 0 && !(silent && asked);
    if (silent) { /* The call becomes a probe. */
        report_unanswered(c, call->places, call->len);
        call->len = 0;
        buf_reset(&json);
        (void)buf_append_str(&json, "[]");
    }
    if (is_sent) {
        post(c, call, catalog_node_address(node).text, &json);
    } else {
        mem_free(call);
    }
    buf_release(&json);
}

static void send_all(struct lease_client *c, const struct catalog_map *m, size_t len)
{
    uint64_t owners[BATCH];
    mutex_lock(&c->mutex);
    const struct view view = c->views[0];
    const uint64_t own_id = c->own_id;
    mutex_unlock(&c->mutex);
    for (size_t i = 0; i < len; i++) {
        owners[i] = owner_in(&view, &c->asks[i]);
        if (owners[i] == own_id) {
            answer_self(c, i);
        }
    }
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (m->nodes[i].id != own_id) {
            send_to(c, &m->nodes[i], owners, len);
        }
    }
}

static void ask_redis(struct lease_client *c, size_t len)
{
    struct lease_reply replies[BATCH];
    bool is_answered[BATCH];
    lease_redis_answer(c->redis, c->asks, len, replies, is_answered);
    const uint64_t now_ns = clock_mono_ns(c->config.clock);
    for (size_t i = 0; i < len; i++) {
        limiter_lease_answer(c->config.limiter, &c->places[i], is_answered[i] ? &replies[i] : NULL,
                             now_ns);
    }
}

/* --- the thread ------------------------------------------------------------------------------- */

/* An idle limiter has no leases to return, so the thread may sleep longer. */
static void await_work(struct lease_client *c, size_t gateways, uint64_t epoch)
{
    const uint64_t now_ns = clock_mono_ns(c->config.clock);
    struct limiter *limiter = c->config.limiter;
    if (gateways > 1) {
        limiter_lease_await(limiter, c->config.clock,
                            now_ns + (limiter_tenants(limiter) > 0 ? SOON_NS : IDLE_NS));
    } else if (directory_wait(c->config.directory, epoch, now_ns + IDLE_NS) == SHOAL_ECANCELED) {
        limiter_lease_await(limiter, c->config.clock, now_ns + IDLE_NS); /* The process stops. */
    }
}

static void run(void *arg)
{
    struct lease_client *c = arg;
    struct limiter *limiter = c->config.limiter;
    size_t gateways = 1;
    while (!c->is_stopping) {
        struct catalog_map *m = directory_map(c->config.directory);
        size_t now_gateways = follow_nodes(c, m);
        if (c->redis != NULL && now_gateways == 1) {
            now_gateways = 2; /* Redis is only named when there are other gateways. */
        }
        if (now_gateways != gateways) {
            gateways = now_gateways;
            limiter_set_gateways(limiter, gateways);
        }
        size_t len = gateways == 1 ? 0 : BATCH;
        while (len == BATCH) {
            len = limiter_lease_asks(limiter, clock_mono_ns(c->config.clock), c->places, c->asks,
                                     BATCH);
            if (c->redis != NULL) {
                ask_redis(c, len);
            } else if (len > 0) {
                send_all(c, m, len);
            }
        }
        const uint64_t epoch = m->epoch;
        catalog_map_unref(m);
        free_ended(c);
        await_work(c, gateways, epoch);
    }
}

/* --- answering -------------------------------------------------------------------------------- */

enum shoal_err lease_client_answer(struct lease_client *c, struct slice json, struct buf *out,
                                   struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_value v;
    struct json_writer w;
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_writer_init(&w, out);
    json_begin_array(&w);
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &v);) {
        struct lease_ask ask;
        struct lease_reply reply;
        uint64_t since_ns;
        rc = lease_text_read_ask(v, &ask, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
        if (owned_since(c, &ask, &since_ns) &&
            lease_owner_answer(c->owner, &ask, since_ns, clock_mono_ns(c->config.clock), &reply) ==
                SHOAL_OK) {
            lease_text_put_reply(&w, &reply);
        } else {
            json_put_null(&w); /* The sender treats this as no answer. */
        }
    }
    json_end_array(&w);
    rc = out->failed;
done:
    json_free(doc);
    return rc;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err lease_client_new(const struct lease_client_config *config, struct lease_client **out,
                                struct errbuf *why)
{
    *out = NULL;
    struct lease_client *c = mem_calloc(1, sizeof(*c));
    if (c == NULL) {
        return SHOAL_ENOMEM;
    }
    c->config = *config;
    mutex_init(&c->mutex);
    cond_init(&c->changed);
    enum shoal_err rc = SHOAL_OK;
    if (config->redis != NULL) {
        rc = lease_redis_new(config->redis, config->clock, &c->redis, why);
    }
    if (rc == SHOAL_OK) {
        rc = lease_owner_new(BUDGETS_MAX, config->rand, &c->owner);
    }
    if (rc == SHOAL_OK) {
        rc = thread_start(&c->thread, "limits", run, c, why);
    }
    if (rc != SHOAL_OK) {
        lease_client_free(c);
        return rc;
    }
    c->usage = (struct usage_sources){ .limiter = config->limiter,
                                       .owner = c->owner,
                                       .directory = config->directory,
                                       .peers = config->peers,
                                       .clock = config->clock };
    *out = c;
    return SHOAL_OK;
}

const struct usage_sources *lease_client_usage(const struct lease_client *c)
{
    return &c->usage;
}

void lease_client_free(struct lease_client *c)
{
    if (c == NULL) {
        return;
    }
    c->is_stopping = true;
    limiter_set_gateways(c->config.limiter, 1); /* This wakes the thread. */
    thread_join(&c->thread);
    mutex_lock(&c->mutex);
    while (c->sent != NULL) {
        cond_wait(&c->changed, &c->mutex);
    }
    mutex_unlock(&c->mutex);
    free_ended(c);
    lease_redis_free(c->redis);
    lease_owner_free(c->owner);
    cond_release(&c->changed);
    mutex_release(&c->mutex);
    mem_free(c);
}
