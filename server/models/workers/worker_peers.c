#include "server/models/workers/worker_peers.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "wire/handshake.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define ASK_TIMEOUT_MS 5000
#define ARGUMENT_MAX 4096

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
    struct worker_link *link = mem_alloc(sizeof(*link));
    if (link == NULL) {
        return SHOAL_ENOMEM;
    }
    *link = (struct worker_link){ .peers = peers, .address = *address };
    const char *url = address->relay[0] != '\0' ? address->relay : address->url;
    const enum shoal_err rc = transport_dial(peers->transport, address_in_zone(url, zone).text,
                                             &link->peer, why);
    if (rc != SHOAL_OK) {
        mem_free(link);
        return rc;
    }
    mutex_lock(&peers->lock);
    link->next = peers->links;
    peers->links = link;
    if (peers->stopped) {
        transport_peer_close(link->peer);
    }
    mutex_unlock(&peers->lock);
    *out = link;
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

enum shoal_err worker_link_call(struct worker_link *link, struct wire_worker_call call,
                                uint32_t timeout_ms, struct buf *out, struct errbuf *why)
{
    const struct wire_meta meta = { .timeout_ms = timeout_ms };
    struct transport_reply *reply = NULL;
    struct buf request;
    call.to = slice_from_str(link->address.relay[0] != '\0' ? link->address.url : "");
    buf_init(&request, WIRE_MESSAGE_MAX);
    enum shoal_err rc = wire_encode_worker_call(&request, WIRE_WORKER_CALL, &meta, &call);
    if (rc == SHOAL_OK) {
        rc = transport_call_wait(link->peer, buf_slice(&request), timeout_ms, &reply, why);
    }
    buf_release(&request);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct arena unused; /* Only lists are allocated, and this reply has none. */
    struct slice bytes;
    arena_init(&unused, WIRE_MESSAGE_MAX);
    rc = wire_read_piece_reply(transport_reply_bytes(reply), &unused, &bytes, why);
    if (rc == SHOAL_OK) {
        rc = buf_append_slice(out, bytes);
    }
    arena_release(&unused);
    transport_reply_free(reply);
    return rc;
}

enum shoal_err worker_link_ask(struct worker_link *link, const char *op, struct json_writer *w,
                               struct json_doc **out, struct errbuf *why)
{
    struct buf reply;
    *out = NULL;
    json_end_object(w);
    buf_init(&reply, WIRE_PIECE_MAX);
    const struct wire_worker_call call = { .op = slice_from_str(op), .json = buf_slice(w->out) };
    enum shoal_err rc = w->out->failed;
    if (rc == SHOAL_OK) {
        rc = worker_link_call(link, call, ASK_TIMEOUT_MS, &reply, why);
    }
    if (rc == SHOAL_OK) {
        rc = json_parse(buf_slice(&reply), out, why);
    }
    buf_release(&reply);
    buf_release(w->out);
    return rc;
}

/* --- listing ---------------------------------------------------------------------------------- */

static enum shoal_err ask_gateway(struct worker_peers *peers, const struct worker_address *gateway,
                                  const char *model, struct json_doc **out, struct errbuf *why)
{
    struct worker_link *link = NULL;
    enum shoal_err rc = worker_link_open(peers, gateway, "", &link, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct buf text;
    struct json_writer w;
    buf_init(&text, ARGUMENT_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_str(&w, "model", model == NULL ? "" : model);
    rc = worker_link_ask(link, WORKER_RELAY_LIST, &w, out, why);
    worker_link_close(link);
    return rc;
}

static bool parse_address(struct json_value v, struct worker_address *out)
{
    *out = (struct worker_address){ .relay = "" };
    (void)json_copy_string(v, "zone", out->zone, sizeof(out->zone));
    return json_copy_string(v, "name", out->name, sizeof(out->name)) &&
           json_copy_string(v, "url", out->url, sizeof(out->url));
}

/* Appends the workers of a gateway's list, but for the one at `own_url`. */
static void take_workers(struct json_value list, const char *gateway, const char *own_url,
                         struct worker_list *out)
{
    struct json_value v;
    for (struct json_iter it = json_iter(list);
         out->len < WORKER_PEERS_MAX && json_next(&it, NULL, &v);) {
        struct worker_address *a = &out->workers[out->len];
        if (json_is_true(v, "is_gateway") || !parse_address(v, a) || strcmp(a->url, own_url) == 0) {
            continue;
        }
        if (strncmp(a->url, "ipc://", strlen("ipc://")) == 0) {
            (void)snprintf(a->relay, sizeof(a->relay), "%s", gateway);
        }
        out->len++;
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
    struct json_doc *own = NULL;
    out->len = 0;
    mutex_lock(&peers->lock);
    const struct worker_address first = peers->gateway;
    mutex_unlock(&peers->lock);
    const enum shoal_err rc = ask_gateway(peers, &first, model, &own, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "the gateway lists no workers");
    }
    take_workers(json_root(own), first.url, peers->own_url, out);
    struct json_value v;
    for (struct json_iter it = json_iter(json_root(own)); json_next(&it, NULL, &v);) {
        struct worker_address gateway;
        struct json_doc *other = NULL;
        /* A gateway that is down, or of an earlier version, has no workers to offer. */
        if (json_is_true(v, "is_gateway") && parse_address(v, &gateway) &&
            ask_gateway(peers, &gateway, model, &other, NULL) == SHOAL_OK) {
            take_workers(json_root(other), gateway.url, "", out);
        }
        json_free(other);
    }
    json_free(own);
    shuffle(peers->rand, out);
    return SHOAL_OK;
}
