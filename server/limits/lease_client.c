/* The thread collects what is to be sent, and sends it in one call for each owner. Answers come on
 * the transport's threads, which hand them to the limiter; the thread frees the calls.
 *
 * Who owns a budget follows from the list of nodes. Each list that was in force lately is kept,
 * since an owner has to know since when it has been one: while a node joins or leaves, budgets that
 * stay where they were keep their buckets. */
#include "server/limits/lease_client.h"

#include "base/mem.h"
#include "base/thread.h"
#include "limit/lease.h"
#include "limit/lease_redis.h"
#include "server/limits/lease_text.h"
#include "wire/message.h"

#include <assert.h>
#include <string.h>

#define BATCH 64
#define ANSWER_MAX (4u << 20)
#define BUDGETS_MAX 1000000
#define VIEWS_MAX 8
#define NS_PER_MS UINT64_C(1000000)
/* Between two looks at the leases; where nothing is leased, at whether the process stops. */
#define SOON_NS (20 * NS_PER_MS)
#define IDLE_NS (200 * NS_PER_MS)

/* The nodes at a time. */
struct view {
    uint64_t since_ns;
    size_t len;
    uint64_t ids[CATALOG_NODES_MAX];
};

struct lease_client_call {
    struct lease_client_call *next; /* of those under way, or of those that have ended */
    struct lease_client *lease_client;
    struct channel_peer peer;
    uint64_t node;
    bool is_told; /* the limiter knows how it ended; guarded by the lease client's mutex */
    size_t len;   /* 0: it only asks whether the node is there */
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
    /* guarded by mutex */
    bool is_stopping;
    struct lease_client_call *sent; /* under way */
    struct lease_client_call *ended;
    size_t silent_len;
    uint64_t silent[CATALOG_NODES_MAX]; /* nodes that did not answer the last time */
    uint64_t own_id;                    /* of this node; 0: it is none */
    size_t views_len;
    struct view views[VIEWS_MAX]; /* the latest first */
    /* the thread's own */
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

/* Since when this node has owned the budget without a break, as far as is known. False: it does
 * not.
 */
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

/* Returns how many gateways there are: the nodes, and this process if it is none. */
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
 * Of such a node the limiter is told at once, so that no request waits for it, and an empty call
 * asks whether it is back. */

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
    const struct lease_client_call *call = c->sent;
    while (call != NULL && call->node != node) {
        call = call->next;
    }
    return call != NULL;
}

static void tell_away(struct lease_client *c, const struct lease_place *places, size_t len)
{
    const uint64_t now_ns = clock_mono_ns(c->config.clock);
    for (size_t i = 0; i < len; i++) {
        limiter_lease_answer(c->config.limiter, &places[i], NULL, now_ns);
    }
}

/* Tells of every other call to the node that it is in vain. The calls themselves end later. */
static void give_up(struct lease_client *c, uint64_t node)
{
    struct lease_place places[BATCH];
    size_t len = 1;
    while (len > 0) {
        len = 0;
        mutex_lock(&c->mutex);
        for (struct lease_client_call *call = c->sent; call != NULL && len == 0;
             call = call->next) {
            if (call->node == node && !call->is_told) {
                call->is_told = true;
                len = call->len;
                memcpy(places, call->places, len * sizeof(places[0]));
            }
        }
        mutex_unlock(&c->mutex);
        tell_away(c, places, len);
    }
}

/* --- sending ---------------------------------------------------------------------------------- */

static void take_replies(struct lease_client_call *call, struct slice message)
{
    struct arena arena;
    struct slice json;
    struct json_doc *doc = NULL;
    struct json_value v;
    struct limiter *limiter = call->lease_client->config.limiter;
    const uint64_t now_ns = clock_mono_ns(call->lease_client->config.clock);
    size_t n = 0;
    arena_init(&arena, ANSWER_MAX);
    if (message.len > 0 && wire_read_json(message, &arena, &json, NULL) == SHOAL_OK &&
        json_parse(json, &doc, NULL) == SHOAL_OK && json_kind(json_root(doc)) == JSON_ARRAY) {
        for (struct json_iter it = json_iter(json_root(doc));
             n < call->len && json_next(&it, NULL, &v); n++) {
            struct lease_reply reply;
            const bool is_reply = lease_text_read_reply(v, &reply);
            limiter_lease_answer(limiter, &call->places[n], is_reply ? &reply : NULL, now_ns);
        }
    }
    tell_away(call->lease_client, call->places + n, call->len - n);
    json_free(doc);
    arena_release(&arena);
}

static void take_from_sent(struct lease_client *c, struct lease_client_call *call)
{
    struct lease_client_call **link = &c->sent;
    assert(mutex_is_held(&c->mutex));
    while (*link != call) {
        link = &(*link)->next;
    }
    *link = call->next;
}

static void on_reply(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct lease_client_call *call = arg;
    struct lease_client *c = call->lease_client;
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

/* The peer is given back here, because that may wait for the transport's threads. */
static void free_ended(struct lease_client *c)
{
    mutex_lock(&c->mutex);
    struct lease_client_call *ended = c->ended;
    c->ended = NULL;
    mutex_unlock(&c->mutex);
    while (ended != NULL) {
        struct lease_client_call *next = ended->next;
        ended->peer.release(ended->peer.arg);
        mem_free(ended);
        ended = next;
    }
}

/* On failure nothing was sent, and the limiter has been told so. */
static void post(struct lease_client *c, struct lease_client_call *call, const char *url,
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
    tell_away(c, call->places, call->len);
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

/* All asks that are for this node, in one call. */
static void send_to(struct lease_client *c, const struct catalog_node *node, const uint64_t *owners,
                    size_t len)
{
    struct json_writer w;
    struct buf json;
    struct lease_client_call *call = mem_alloc(sizeof(*call));
    if (call == NULL) {
        return; /* as if it was lost */
    }
    *call = (struct lease_client_call){ .lease_client = c, .node = node->id };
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
    if (call->len == 0 || (silent && asked)) {
        tell_away(c, call->places, call->len);
        mem_free(call);
    } else if (silent) {
        tell_away(c, call->places, call->len);
        call->len = 0;
        buf_reset(&json);
        (void)buf_append_str(&json, "[]");
        post(c, call, catalog_node_address(node).text, &json);
    } else {
        post(c, call, catalog_node_address(node).text, &json);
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

static bool is_stopping(struct lease_client *c)
{
    mutex_lock(&c->mutex);
    const bool stopping = c->is_stopping;
    mutex_unlock(&c->mutex);
    return stopping;
}

/* Until there is something to do. An idle limiter has nothing to give back. */
static void rest(struct lease_client *c, size_t gateways, uint64_t epoch)
{
    const uint64_t now_ns = clock_mono_ns(c->config.clock);
    struct limiter *limiter = c->config.limiter;
    if (gateways > 1) {
        limiter_lease_await(limiter, c->config.clock,
                            now_ns + (limiter_tenants(limiter) > 0 ? SOON_NS : IDLE_NS));
    } else if (directory_wait(c->config.directory, epoch, now_ns + IDLE_NS) == SHOAL_ECANCELED) {
        limiter_lease_await(limiter, c->config.clock, now_ns + IDLE_NS); /* the process stops */
    }
}

static void run(void *arg)
{
    struct lease_client *c = arg;
    struct limiter *limiter = c->config.limiter;
    size_t gateways = 1;
    while (!is_stopping(c)) {
        struct catalog_map *m = directory_map(c->config.directory);
        size_t now_gateways = follow_nodes(c, m);
        if (c->redis != NULL && now_gateways == 1) {
            now_gateways = 2; /* it is there because there are others */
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
        rest(c, gateways, epoch);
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
            json_put_null(&w); /* as if it had not answered */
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
    mutex_lock(&c->mutex);
    c->is_stopping = true;
    mutex_unlock(&c->mutex);
    limiter_set_gateways(c->config.limiter, 1); /* wakes the thread */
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
