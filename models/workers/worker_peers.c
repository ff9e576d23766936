#include "models/workers/worker_peers.h"

#include "base/mem.h"
#include "wire/handshake.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define ASK_TIMEOUT_MS 5000

struct worker_link {
    struct worker_peers *peers;
    struct worker_address address;
    struct transport_peer *peer;
    struct worker_link *next; /* guarded by the lock of `peers` */
};

struct worker_peers {
    struct transport *transport;
    const struct rand_source *rand;
    char own_url[WIRE_URL_MAX + 1];
    struct mutex lock;
    /* guarded by lock */
    struct worker_address gateway;
    struct worker_link *links;
    bool stopped;
};

enum shoal_err worker_peers_new(struct transport *transport, const struct rand_source *rand,
                                const char *gateway, struct worker_peers **out)
{
    struct worker_peers *peers = *out = mem_calloc(1, sizeof(*peers));
    if (peers == NULL) {
        return SHOAL_ENOMEM;
    }
    peers->transport = transport;
    peers->rand = rand;
    (void)snprintf(peers->gateway.url, sizeof(peers->gateway.url), "%s", gateway);
    mutex_init(&peers->lock);
    return SHOAL_OK;
}

void worker_peers_set_own_url(struct worker_peers *peers, const char *url)
{
    (void)snprintf(peers->own_url, sizeof(peers->own_url), "%s", url);
}

void worker_peers_set_gateway(struct worker_peers *peers, const char *url)
{
    mutex_lock(&peers->lock);
    (void)snprintf(peers->gateway.url, sizeof(peers->gateway.url), "%s", url);
    mutex_unlock(&peers->lock);
}

void worker_peers_stop(struct worker_peers *peers)
{
    if (peers == NULL) {
        return;
    }
    mutex_lock(&peers->lock);
    peers->stopped = true;
    for (const struct worker_link *link = peers->links; link != NULL; link = link->next) {
        transport_peer_close(link->peer);
    }
    mutex_unlock(&peers->lock);
}

void worker_peers_free(struct worker_peers *peers)
{
    if (peers == NULL) {
        return;
    }
    assert(peers->links == NULL);
    mutex_release(&peers->lock);
    mem_free(peers);
}

/* --- links ------------------------------------------------------------------------------------ */

enum shoal_err worker_link_open(struct worker_peers *peers, const struct worker_address *address,
                                const char *zone, struct worker_link **out, struct errbuf *why)
{
    *out = NULL;
    SCOPED(mem_free) struct worker_link *link = mem_alloc(sizeof(*link));
    TRY_ALLOC(link);
    *link = (struct worker_link){ .peers = peers, .address = *address };
    const char *url = address->relay[0] != '\0' ? address->relay : address->url;
    TRY(transport_dial(peers->transport, address_in_zone(url, zone).text, &link->peer, why));
    SCOPED_LOCK(&peers->lock);
    link->next = peers->links;
    peers->links = link;
    if (peers->stopped) {
        transport_peer_close(link->peer);
    }
    *out = TAKE(link);
    return SHOAL_OK;
}

void worker_link_close(struct worker_link *link)
{
    if (link == NULL) {
        return;
    }
    struct worker_peers *peers = link->peers;
    mutex_lock(&peers->lock);
    struct worker_link **at = &peers->links;
    while (*at != link) {
        at = &(*at)->next;
    }
    *at = link->next;
    mutex_unlock(&peers->lock);
    transport_peer_free(link->peer);
    mem_free(link);
}

struct transport_peer *worker_link_peer(const struct worker_link *link)
{
    return link->peer;
}

enum shoal_err worker_link_call(struct worker_link *link, struct rpc_call call, uint32_t timeout_ms,
                                struct buf *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf request = buf_make(WIRE_MESSAGE_MAX);
    SCOPED(transport_reply_free) struct transport_reply *reply = NULL;
    struct slice bytes = { NULL, 0 };
    assert(call.rpc->has_bytes && (out != NULL) == (call.rpc->reply == &rpc_verbatim_type));
    call.relay_to = slice_from_str(link->address.relay[0] != '\0' ? link->address.url : "");
    call.reply = out != NULL ? &bytes : call.reply;
    TRY(rpc_encode(&call, timeout_ms, &request));
    TRY(transport_call_wait(link->peer, buf_slice(&request), timeout_ms, &reply, why));
    TRY(rpc_decode(&call, transport_reply_bytes(reply), why));
    return out != NULL ? buf_append_slice(out, bytes) : SHOAL_OK;
}

enum shoal_err worker_link_ask(struct worker_link *link, struct rpc_call call, struct errbuf *why)
{
    return worker_link_call(link, call, ASK_TIMEOUT_MS, NULL, why);
}

/* --- listing ---------------------------------------------------------------------------------- */

static const struct json_key question_keys[] = { { JSON_FIELD_BY("model", json_slice_type) } };
const struct json_type worker_question_type = { JSON_OBJECT_TYPE(struct slice, question_keys) };

static const struct json_key address_keys[] = {
    { JSON_FIELD("name", struct worker_address, name) },
    { JSON_FIELD("url", struct worker_address, url) },
    { JSON_FIELD("zone", struct worker_address, zone) },
    { JSON_FIELD("is_gateway", struct worker_address, is_gateway) },
};
static const struct json_type address_type = { JSON_OBJECT_TYPE(struct worker_address,
                                                                address_keys) };
static const struct json_key listing_key = { JSON_FIELD_LIST(NULL, struct worker_listing, list, len,
                                                             address_type) };
const struct json_type worker_listing_type = { JSON_BARE_TYPE(struct worker_listing, listing_key) };

static enum shoal_err ask_gateway(struct worker_peers *peers, const struct worker_address *gateway,
                                  struct slice model, struct arena *arena,
                                  struct worker_listing *out, struct errbuf *why)
{
    static const struct rpc list_rpc = { WORKER_LIST_RPC };
    SCOPED(worker_link_close) struct worker_link *link = NULL;
    TRY(worker_link_open(peers, gateway, "", &link, why));
    return worker_link_ask(link, (struct rpc_call){ &list_rpc, &model, out, .arena = arena }, why);
}

/* Appends the workers of a gateway's list, but for the one at `own_url`. */
static void take_workers(const struct worker_listing *told, const char *gateway,
                         const char *own_url, struct worker_list *out)
{
    for (size_t i = 0; i < told->len && out->len < WORKER_PEERS_MAX; i++) {
        struct worker_address a = told->list[i];
        if (a.is_gateway || a.url[0] == '\0' || strcmp(a.url, own_url) == 0) {
            continue;
        }
        if (strncmp(a.url, "ipc://", strlen("ipc://")) == 0) {
            (void)snprintf(a.relay, sizeof(a.relay), "%s", gateway);
        }
        out->workers[out->len++] = a;
    }
}

/* Workers that ask at the same time then choose different peers. */
static void shuffle(const struct rand_source *rand, struct worker_list *list)
{
    for (size_t len = list->len; len > 1; len--) {
        struct worker_address *other = &list->workers[rand_below(rand, len)];
        const struct worker_address taken = *other;
        *other = list->workers[len - 1];
        list->workers[len - 1] = taken;
    }
}

enum shoal_err worker_peers_list(struct worker_peers *peers, const char *model,
                                 struct worker_list *out, struct errbuf *why)
{
    const struct slice name = slice_from_str(model);
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    struct worker_listing own = { .len = 0 };
    out->len = 0;
    mutex_lock(&peers->lock);
    const struct worker_address first = peers->gateway;
    mutex_unlock(&peers->lock);
    TRY_PREFIX(ask_gateway(peers, &first, name, &arena, &own, why), why,
               "the gateway lists no workers");
    take_workers(&own, first.url, peers->own_url, out);
    for (size_t i = 0; i < own.len; i++) {
        struct worker_listing other = { .len = 0 };
        /* A gateway that is down has no workers to offer. */
        if (own.list[i].is_gateway &&
            ask_gateway(peers, &own.list[i], name, &arena, &other, NULL) == SHOAL_OK) {
            take_workers(&other, own.list[i].url, "", out);
        }
    }
    shuffle(peers->rand, out);
    return SHOAL_OK;
}
