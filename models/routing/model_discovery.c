#include "models/routing/model_discovery.h"

#include "base/job.h"
#include "base/mem.h"
#include "models/routing/model_fleet.h"
#include "wire/rpc.h"

#define EVERY_MS 1000

/* The peers of a round are kept until the next one has them, so their connections stay. */
struct round {
    size_t len;
    struct channel_peer peers[];
};

struct model_discovery {
    struct model_router *model_router;
    struct directory *directory;
    struct peers *peers;
    struct job job;
    struct mutex mutex;
    struct transport_peer *asked; /* the peer of the call under way, or NULL; guarded by mutex */
    struct round *last;           /* the job's */
};

static void round_free(struct round *r)
{
    for (size_t i = 0; r != NULL && i < r->len; i++) {
        r->peers[i].release(r->peers[i].arg);
    }
    mem_free(r);
}

/* Notes the peer, so that stopping can end the call to it. Returns false if it is too late. */
static bool note_call(struct model_discovery *d, struct transport_peer *peer)
{
    SCOPED_LOCK(&d->mutex);
    d->asked = peer;
    return !job_is_cancelled(&d->job);
}

static enum shoal_err ask_gateway(struct model_discovery *d, struct transport_peer *peer)
{
    static const struct rpc list_rpc = { .name = MODEL_FLEET_CALL, .reply = &rpc_verbatim_type };
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice text;
    struct rpc_call call = { .rpc = &list_rpc, .reply = &text, .arena = &arena };
    TRY(rpc_wait(&call, peer, EVERY_MS, NULL));
    TRY(json_parse(text, &doc, NULL));
    return model_router_register_remote(d->model_router, json_root(doc), NULL);
}

/* A gateway that does not answer offers no models. */
static enum shoal_err ask_all(void *arg, struct errbuf *why)
{
    struct model_discovery *d = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d->directory);
    struct round *r = mem_calloc(1, sizeof(*r) + (m->nodes_len * sizeof(r->peers[0])));
    TRY_ALLOC(r);
    for (size_t i = 0; i < m->nodes_len; i++) {
        struct channel_peer peer;
        if (directory_is_self(d->directory, &m->nodes[i]) ||
            peers_get(d->peers, catalog_node_address(&m->nodes[i]).text, &peer, why) != SHOAL_OK) {
            continue;
        }
        if (note_call(d, peer.peer)) {
            (void)ask_gateway(d, peer.peer);
        }
        (void)note_call(d, NULL);
        r->peers[r->len++] = peer;
    }
    round_free(d->last);
    d->last = r;
    return SHOAL_OK;
}

enum shoal_err model_discovery_new(struct model_router *model_router, struct directory *directory,
                                   struct peers *peers, struct model_discovery **out,
                                   struct errbuf *why)
{
    *out = NULL;
    struct model_discovery *d = mem_alloc(sizeof(*d));
    TRY_ALLOC(d);
    *d = (struct model_discovery){
        model_router, directory, peers,
        .job = { .name = "models", .run = ask_all, .arg = d, .every_ms = EVERY_MS }
    };
    mutex_init(&d->mutex);
    const enum shoal_err rc = job_start(&d->job, why);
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
    job_cancel(&d->job);
    mutex_lock(&d->mutex);
    transport_peer_close(d->asked);
    mutex_unlock(&d->mutex);
    job_stop(&d->job);
    round_free(d->last);
    mutex_release(&d->mutex);
    mem_free(d);
}
