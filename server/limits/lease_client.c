/* A job collects the limiter's requests and sends one call to each owner. Replies arrive on
 * the transport's threads, which hand them to the limiter. The job then frees the calls.
 *
 * The owner of a budget follows from the list of nodes. The last few lists are kept, because an
 * owner must know how long it has been one: when a node joins or leaves, the budgets that do not
 * move keep their buckets. */
#include "server/limits/lease_client.h"

#include "base/job.h"
#include "base/json/json_codec.h"
#include "base/mem.h"
#include "base/thread.h"
#include "limit/lease.h"
#include "limit/lease_redis.h"
#include "server/directory/problems.h"
#include "server/limits/lease_text.h"
#include "server/limits/rule_follower.h"

#include <assert.h>
#include <string.h>

#define BATCH 64
#define ANSWER_MAX (4u << 20)
#define BUDGETS_MAX 1000000
#define VIEWS_MAX 8
/* The job rests so long between two looks at the leases, and longer while there are none. */
#define SOON_MS 20
#define IDLE_MS 200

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
    struct rule_follower follower;
    struct lease_redis *redis; /* NULL: nodes are the owners */
    struct job job;            /* It is in no group: requests need leases until the process ends. */
    struct job watch;          /* It wakes the job for each new map. */
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    struct lease_call *sent; /* under way */
    struct lease_call *ended;
    size_t silent_len;
    uint64_t silent[CATALOG_NODES_MAX]; /* nodes that did not answer the last time */
    uint64_t own_id;                    /* this node's id; 0: the process is no node */
    size_t views_len;
    struct view views[VIEWS_MAX]; /* the latest first */
    /* used by the job alone */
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
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice text;
    struct rpc_call rpc = { .rpc = &lease_rpc, .reply = &text };
    struct json_value v;
    struct limiter *limiter = call->client->config.limiter;
    const uint64_t now_ns = clock_mono_ns(call->client->config.clock);
    size_t n = 0;
    if (message.len > 0 && rpc_decode(&rpc, message, NULL) == SHOAL_OK &&
        json_parse(text, &doc, NULL) == SHOAL_OK && json_kind(json_root(doc)) == JSON_ARRAY) {
        for (struct json_iter it = json_iter(json_root(doc));
             n < call->len && json_next(&it, NULL, &v); n++) {
            struct lease_reply reply = { .id = LEASE_ID_NONE };
            const bool is_reply = json_decode(&lease_reply_type, v, NULL, &reply, NULL) == SHOAL_OK;
            limiter_lease_answer(limiter, &call->places[n], is_reply ? &reply : NULL, now_ns);
        }
    }
    report_unanswered(call->client, call->places + n, call->len - n);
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
    job_wake_in(&c->job, IDLE_MS); /* It may have become idle, if the other nodes have left. */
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

/* After success the call belongs to on_reply. */
static enum shoal_err post(struct lease_client *c, struct lease_call *call, const char *url,
                           const struct buf *json)
{
    SCOPED(buf_release) struct buf message = buf_make(ANSWER_MAX);
    const struct slice asks = buf_slice(json);
    TRY(json->failed);
    TRY(rpc_encode(&(struct rpc_call){ .rpc = &lease_rpc, .request = &asks }, LEASE_ASK_MS,
                   &message));
    TRY(peers_get(c->config.peers, url, &call->peer, NULL));
    mutex_lock(&c->mutex);
    call->next = c->sent;
    c->sent = call;
    mutex_unlock(&c->mutex);
    const enum shoal_err rc = transport_call(call->peer.peer, buf_slice(&message), LEASE_ASK_MS,
                                             on_reply, call);
    if (rc != SHOAL_OK) {
        mutex_lock(&c->mutex);
        take_from_sent(c, call);
        mutex_unlock(&c->mutex);
        call->peer.release(call->peer.arg);
    }
    return rc;
}

/* Returns false if this process does not own the budget, or cannot answer. */
static bool answer_own(struct lease_client *c, const struct lease_ask *ask,
                       struct lease_reply *reply)
{
    uint64_t since_ns;
    return owned_since(c, ask, &since_ns) &&
           lease_owner_answer(c->owner, ask, since_ns, clock_mono_ns(c->config.clock), reply) ==
               SHOAL_OK;
}

/* Sends all requests for this node in one call. */
static void send_to(struct lease_client *c, const struct catalog_node *node, const uint64_t *owners,
                    size_t len)
{
    struct json_writer w;
    SCOPED(buf_release) struct buf json = buf_make(ANSWER_MAX);
    struct lease_call *call = mem_alloc(sizeof(*call));
    if (call == NULL) {
        return; /* The limiter treats the requests as lost. */
    }
    *call = (struct lease_call){ .client = c, .node = node->id };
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
    if (!is_sent || post(c, call, catalog_node_address(node).text, &json) != SHOAL_OK) {
        report_unanswered(c, call->places, call->len);
        mem_free(call);
    }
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
            struct lease_reply reply;
            const bool is_answered = answer_own(c, &c->asks[i], &reply);
            limiter_lease_answer(c->config.limiter, &c->places[i], is_answered ? &reply : NULL,
                                 clock_mono_ns(c->config.clock));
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
    const char *failure = lease_redis_failure(c->redis);
    if (failure[0] == '\0') {
        problem_clear(c->config.directory, PROBLEM_LIMITS_STORE, "", "");
    } else {
        problem_report(c->config.directory, PROBLEM_LIMITS_STORE, "", "", "%s", failure);
    }
    const uint64_t now_ns = clock_mono_ns(c->config.clock);
    for (size_t i = 0; i < len; i++) {
        limiter_lease_answer(c->config.limiter, &c->places[i], is_answered[i] ? &replies[i] : NULL,
                             now_ns);
    }
}

/* --- the job ---------------------------------------------------------------------------------- */

static size_t count_gateways(struct lease_client *c, const struct catalog_map *m)
{
    const size_t gateways = follow_nodes(c, m);
    /* Redis is only named when there are other gateways. */
    return c->redis != NULL && gateways == 1 ? 2 : gateways;
}

static enum shoal_err run(void *arg, struct errbuf *why)
{
    struct lease_client *c = arg;
    struct limiter *limiter = c->config.limiter;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(c->config.directory);
    (void)why;
    const size_t gateways = count_gateways(c, m);
    limiter_set_gateways(limiter, gateways);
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
    free_ended(c);
    if (gateways > 1) { /* An idle limiter has no leases to return. */
        job_wake_in(&c->job, limiter_tenants(limiter) > 0 ? SOON_MS : IDLE_MS);
    }
    return SHOAL_OK;
}

static enum shoal_err wake(void *job, struct errbuf *why)
{
    (void)why;
    job_wake(job);
    return SHOAL_OK;
}

/* --- answering -------------------------------------------------------------------------------- */

static enum shoal_err answer(void *client, struct rpc_call *call, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf text = buf_make(WIRE_MESSAGE_MAX / 2);
    struct json_value v;
    struct json_writer w;
    TRY(json_parse(*(const struct slice *)call->request, &doc, why));
    json_writer_init(&w, &text);
    json_begin_array(&w);
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &v);) {
        struct lease_ask ask;
        struct lease_reply reply;
        TRY(lease_text_read_ask(v, &ask, why));
        if (answer_own(client, &ask, &reply)) {
            json_type_write(&w, &lease_reply_type, &reply);
        } else {
            json_put_null(&w); /* The sender treats this as no answer. */
        }
    }
    json_end_array(&w);
    return rpc_keep_text(call, &text);
}

const struct rpc lease_rpc = { .name = "limits.lease",
                               .request = &rpc_verbatim_type,
                               .reply = &rpc_verbatim_type,
                               .handler = answer };

/* --- life ------------------------------------------------------------------------------------- */

SCOPE_POINTER(struct lease_client, lease_client_free);

enum shoal_err lease_client_new(const struct lease_client_config *config, struct lease_client **out,
                                struct errbuf *why)
{
    *out = NULL;
    SCOPED(lease_client_free) struct lease_client *c = mem_calloc(1, sizeof(*c));
    TRY_ALLOC(c);
    c->config = *config;
    mutex_init(&c->mutex);
    cond_init(&c->changed);
    if (config->redis != NULL) {
        TRY(lease_redis_new(config->redis, config->clock, &c->redis, why));
    }
    TRY(lease_owner_new(BUDGETS_MAX, config->rand, &c->owner));
    c->usage = (struct usage_sources){ .limiter = config->limiter,
                                       .owner = c->owner,
                                       .directory = config->directory,
                                       .peers = config->peers,
                                       .clock = config->clock };
    TRY(usage_readers_new(config->rand, &c->usage.readers, why));
    c->job = (struct job){ .name = "limits", .run = run, .arg = c };
    c->watch = (struct job){ .name = "limits",
                             .run = wake,
                             .arg = &c->job,
                             .group = directory_jobs(config->directory),
                             .follows_catalog = true };
    /* A request that comes before the job's first run must not get a budget of its own. */
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(config->directory);
    limiter_set_gateways(config->limiter, count_gateways(c, m));
    limiter_set_lease_job(config->limiter, &c->job);
    TRY(job_start(&c->job, why));
    TRY(job_start(&c->watch, why));
    TRY(rule_follower_start(&c->follower, &c->usage, why));
    *out = TAKE(c);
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
    rule_follower_stop(&c->follower);
    job_stop(&c->watch);
    job_stop(&c->job);
    limiter_set_lease_job(c->config.limiter, NULL);
    limiter_set_gateways(c->config.limiter, 1);
    mutex_lock(&c->mutex);
    while (c->sent != NULL) {
        cond_wait(&c->changed, &c->mutex);
    }
    mutex_unlock(&c->mutex);
    free_ended(c);
    lease_redis_free(c->redis);
    lease_owner_free(c->owner);
    limiter_free(c->usage.readers);
    cond_release(&c->changed);
    mutex_release(&c->mutex);
    mem_free(c);
}
