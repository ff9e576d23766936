#include "server/models/model_discovery.h"

#include "base/mem.h"
#include "base/thread.h"
#include "wire/message.h"

#include <string.h>

#define EVERY_MS 1000
#define ANSWER_MAX (1u << 20)

struct model_discovery {
    struct model_router *model_router;
    struct directory *directory;
    struct peers *peers;
    const struct clock *clock;
    struct thread thread;
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    bool stopping;
    struct transport_peer *asked; /* a call to it is under way; NULL: none is */
};

static enum shoal_err take_answer(struct model_discovery *f, struct slice message,
                                  struct errbuf *why)
{
    struct arena arena;
    struct slice json;
    struct json_doc *doc = NULL;
    arena_init(&arena, ANSWER_MAX);
    enum shoal_err rc = wire_read_json(message, &arena, &json, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = model_router_register_remote(f->model_router, json_root(doc), why);
done:
    json_free(doc);
    arena_release(&arena);
    return rc;
}

/* False when the finder stops, which ends the call. */
static bool note_call(struct model_discovery *f, struct transport_peer *peer)
{
    mutex_lock(&f->mutex);
    f->asked = peer;
    const bool going = !f->stopping;
    mutex_unlock(&f->mutex);
    return going;
}

/* One that does not answer, or is of a version that knows no such call, has no models for us. */
static void ask_gateway(struct model_discovery *f, const char *url)
{
    struct channel_peer peer;
    struct buf request;
    struct transport_reply *reply = NULL;
    const struct wire_meta meta = { .timeout_ms = EVERY_MS };
    const struct wire_call call = { .op = SLICE_LIT("generator.list"), .json = SLICE_LIT("{}") };
    if (peers_get(f->peers, url, &peer, NULL) != SHOAL_OK) {
        return;
    }
    buf_init(&request, ANSWER_MAX);
    if (wire_encode_call(&request, WIRE_CALL, &meta, &call) == SHOAL_OK &&
        note_call(f, peer.peer) &&
        transport_call_wait(peer.peer, buf_slice(&request), EVERY_MS, &reply, NULL) == SHOAL_OK) {
        (void)take_answer(f, transport_reply_bytes(reply), NULL);
        transport_reply_free(reply);
    }
    (void)note_call(f, NULL);
    buf_release(&request);
    peer.release(peer.arg);
}

static bool is_stopping(struct model_discovery *f)
{
    mutex_lock(&f->mutex);
    const bool stopping = f->stopping;
    mutex_unlock(&f->mutex);
    return stopping;
}

static void run(void *arg)
{
    struct model_discovery *f = arg;
    while (!is_stopping(f)) {
        const uint64_t until_ns = clock_mono_ns(f->clock) + EVERY_MS * UINT64_C(1000000);
        struct catalog_map *m = directory_map(f->directory);
        for (size_t i = 0; i < m->nodes_len && !is_stopping(f); i++) {
            if (!directory_is_self(f->directory, &m->nodes[i])) {
                ask_gateway(f, catalog_node_address(&m->nodes[i]).text);
            }
        }
        catalog_map_unref(m);
        mutex_lock(&f->mutex);
        bool in_time = true;
        while (!f->stopping && in_time) {
            in_time = clock_wait_until(f->clock, &f->changed, &f->mutex, until_ns);
        }
        mutex_unlock(&f->mutex);
    }
}

enum shoal_err model_discovery_new(struct model_router *model_router, struct directory *directory,
                                   struct peers *peers, const struct clock *clock,
                                   struct model_discovery **out, struct errbuf *why)
{
    *out = NULL;
    struct model_discovery *f = mem_calloc(1, sizeof(*f));
    if (f == NULL) {
        return SHOAL_ENOMEM;
    }
    f->model_router = model_router;
    f->directory = directory;
    f->peers = peers;
    f->clock = clock;
    mutex_init(&f->mutex);
    cond_init(&f->changed);
    const enum shoal_err rc = thread_start(&f->thread, "models", run, f, why);
    if (rc != SHOAL_OK) {
        model_discovery_free(f);
        return rc;
    }
    *out = f;
    return SHOAL_OK;
}

void model_discovery_free(struct model_discovery *f)
{
    if (f == NULL) {
        return;
    }
    mutex_lock(&f->mutex);
    f->stopping = true;
    transport_peer_close(f->asked);
    cond_broadcast(&f->changed);
    mutex_unlock(&f->mutex);
    thread_join(&f->thread);
    cond_release(&f->changed);
    mutex_release(&f->mutex);
    mem_free(f);
}
