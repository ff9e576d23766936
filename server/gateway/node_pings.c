#include "server/gateway/node_pings.h"

#include "base/buf.h"
#include "base/thread.h"
#include "wire/frame.h"

#include <assert.h>

struct pings;

struct ping {
    struct pings *all;
    struct channel_peer peer;
    bool *answers;
};

struct pings {
    struct mutex mutex;
    struct cond changed;
    size_t pending; /* guarded by the mutex, as the answers are until it is 0 */
    struct ping list[CATALOG_NODES_MAX];
};

static void on_reply(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct ping *p = arg;
    struct pings *all = p->all;
    transport_reply_free(reply);
    mutex_lock(&all->mutex);
    *p->answers = rc == SHOAL_OK;
    all->pending--;
    cond_signal(&all->changed); /* under the lock, since the waiter frees both */
    mutex_unlock(&all->mutex);
}

static void begin(struct pings *all, struct ping *p, struct slice frame)
{
    mutex_lock(&all->mutex);
    all->pending++;
    mutex_unlock(&all->mutex);
    if (transport_call(p->peer.peer, frame, NODE_PINGS_MS, on_reply, p) != SHOAL_OK) {
        mutex_lock(&all->mutex);
        all->pending--;
        mutex_unlock(&all->mutex);
    }
}

void node_pings(struct peers *peers, struct directory *directory, const struct catalog_map *m,
                bool answers[CATALOG_NODES_MAX])
{
    const struct frame ping = { .kind = WIRE_PING, .timeout_ms = NODE_PINGS_MS };
    struct pings all = { .pending = 0 };
    struct buf frame;
    assert(m->nodes_len <= CATALOG_NODES_MAX);
    mutex_init(&all.mutex);
    cond_init(&all.changed);
    buf_init(&frame, 1024);
    const bool can_ask = peers != NULL && frame_encode(&frame, &ping) == SHOAL_OK;
    for (size_t i = 0; i < m->nodes_len; i++) {
        struct ping *p = &all.list[i];
        *p = (struct ping){ .all = &all, .answers = &answers[i] };
        const struct catalog_node *n = &m->nodes[i];
        answers[i] = directory_is_self(directory, n);
        if (!answers[i] && can_ask &&
            peers_get(peers, directory_address(directory, n->url, n->identity).text, &p->peer,
                      NULL) == SHOAL_OK) {
            begin(&all, p, buf_slice(&frame));
        }
    }
    mutex_lock(&all.mutex);
    while (all.pending > 0) {
        cond_wait(&all.changed, &all.mutex);
    }
    mutex_unlock(&all.mutex);
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (all.list[i].peer.peer != NULL) {
            all.list[i].peer.release(all.list[i].peer.arg);
        }
    }
    buf_release(&frame);
    cond_release(&all.changed);
    mutex_release(&all.mutex);
}
