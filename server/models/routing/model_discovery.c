#include "server/models/routing/model_discovery.h"

#include "base/mem.h"
#include "base/thread.h"
#include "wire/json_call.h"

#define EVERY_MS 1000

struct model_discovery {
    struct model_router *model_router;
    struct directory *directory;
    struct peers *peers;
    const struct clock *clock;
    struct thread thread;
    struct mutex mutex;
    struct cond changed;
    _Atomic bool stopping;        /* It is set under the mutex. */
    struct transport_peer *asked; /* the peer of the call under way, or NULL; guarded by mutex */
};

/* Notes the peer, so that stopping can end the call to it. Returns false if it is too late. */
static bool note_call(struct model_discovery *d, struct transport_peer *peer)
{
    mutex_lock(&d->mutex);
    d->asked = peer;
    const bool going = !d->stopping;
    mutex_unlock(&d->mutex);
    return going;
}

/* A gateway that does not answer, or whose version knows no such call, offers no models. */
static void ask_gateway(struct model_discovery *d, const char *url)
{
    struct channel_peer peer;
    struct json_doc *reply = NULL;
    if (peers_get(d->peers, url, &peer, NULL) != SHOAL_OK) {
        return;
    }
    if (note_call(d, peer.peer) && json_call_wait(peer.peer, "generator.list", SLICE_LIT("{}"),
                                                  EVERY_MS, &reply, NULL) == SHOAL_OK) {
        (void)model_router_register_remote(d->model_router, json_root(reply), NULL);
    }
    (void)note_call(d, NULL);
    json_free(reply);
    peer.release(peer.arg);
}

static void run(void *arg)
{
    struct model_discovery *d = arg;
    while (!d->stopping) {
        const uint64_t until_ns = clock_mono_ns(d->clock) + EVERY_MS * UINT64_C(1000000);
        struct catalog_map *m = directory_map(d->directory);
        for (size_t i = 0; i < m->nodes_len && !d->stopping; i++) {
            if (!directory_is_self(d->directory, &m->nodes[i])) {
                ask_gateway(d, catalog_node_address(&m->nodes[i]).text);
            }
        }
        catalog_map_unref(m);
        mutex_lock(&d->mutex);
        bool in_time = true;
        while (!d->stopping && in_time) {
            in_time = clock_wait_until(d->clock, &d->changed, &d->mutex, until_ns);
        }
        mutex_unlock(&d->mutex);
    }
}

enum shoal_err model_discovery_new(struct model_router *model_router, struct directory *directory,
                                   struct peers *peers, const struct clock *clock,
                                   struct model_discovery **out, struct errbuf *why)
{
    *out = NULL;
    struct model_discovery *d = mem_calloc(1, sizeof(*d));
    if (d == NULL) {
        return SHOAL_ENOMEM;
    }
    d->model_router = model_router;
    d->directory = directory;
    d->peers = peers;
    d->clock = clock;
    mutex_init(&d->mutex);
    cond_init(&d->changed);
    const enum shoal_err rc = thread_start(&d->thread, "models", run, d, why);
    if (rc != SHOAL_OK) {
        model_discovery_free(d);
        return rc;
    }
    *out = d;
    return SHOAL_OK;
}

void model_discovery_free(struct model_discovery *d)
{
    if (d == NULL) {
        return;
    }
    mutex_lock(&d->mutex);
    d->stopping = true;
    transport_peer_close(d->asked);
    cond_broadcast(&d->changed);
    mutex_unlock(&d->mutex);
    thread_join(&d->thread);
    cond_release(&d->changed);
    mutex_release(&d->mutex);
    mem_free(d);
}
