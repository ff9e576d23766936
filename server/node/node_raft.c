/* What concerns the raft groups of all shards at once: their messages, the watch of the links to
 * other nodes, and handing over the lead before the process ends.
 *
 * The watch is a job of its own. The node's keeper may wait for the catalog for seconds, and
 * quiescent replicas must hear of a dead leader within one. */
#include "server/catalog/catalog_group.h"
#include "server/node/node_private.h"
#include "shard/shard_fresh.h"
#include "wire/raft_post.h"

/* A shard that the map does not have may come in a moment, or was deleted a moment ago: others must
 * not wait for long behind its messages. */
#define LETTERS_WAIT_MS 200u
/* Once a second the leases of the replicas are renewed, and the quiescent ones are counted. */
#define PROBES_PER_COUNT (1000u / RAFT_PROBE_MS)

/* --- messages --------------------------------------------------------------------------------- */

/* NULL: it is not open. A node that stops opens no shard, but its open ones still take messages:
 * they commit the writes under way, and hear who can take over the lead. */
static struct node_shard *acquire(struct node *n, uint64_t shard, uint64_t until_ns)
{
    struct node_shard *h = NULL;
    if (node_shard_acquire(n, shard, until_ns, &h, NULL) != SHOAL_ECANCELED) {
        return h;
    }
    SCOPED_LOCK(&n->mutex);
    h = node_shards__find(&n->shards, shard);
    if (h == NULL || h->shard == NULL || h->busy || n->refusal.code != SHOAL_OK) {
        return NULL;
    }
    h->refs++;
    return h;
}

enum shoal_err node__answer_letters(struct node *n, const struct frame *f, struct buf *reply,
                                    struct errbuf *why)
{
    const uint64_t until_ns = clock_mono_ns(n->config.clock) + LETTERS_WAIT_MS * NS_PER_MS;
    struct slice raw = f->raw;
    struct raft_letter letter;
    mutex_lock(&n->mutex);
    const bool serves = n->post != NULL && n->refusal.code == SHOAL_OK;
    mutex_unlock(&n->mutex);
    if (!serves) { /* so the others take it for silent, and elect leaders in its place */
        return err_set(why, SHOAL_EUNAVAILABLE, "this node serves no replicas");
    }
    while (raft_letters_next(&raw, &letter)) {
        struct node_shard *h = acquire(n, letter.group, until_ns);
        if (h != NULL) {
            struct raft_envelope m;
            if (shard_receive(h->shard, letter.message) != SHOAL_ECONFLICT &&
                raft_envelope_read(letter.message, &m)) {
                replica_lag_note(&h->lag, &m, shard_applied(h->shard),
                                 clock_mono_ns(n->config.clock));
            }
            node_shard_release(h);
        }
    }
    return raft_post_reply(n->post, f, reply);
}

/* --- all replicas ----------------------------------------------------------------------------- */

struct replica_visit {
    size_t count;   /* of shards for which the function returned true */
    bool some_busy; /* a replica was passed over, since it is being opened or closed */
};

/* Calls the function with each open shard that has other replicas. */
static struct replica_visit visit_replicas(struct node *n, bool (*function)(struct node_shard *h))
{
    struct replica_visit v = { .count = 0 };
    mutex_lock(&n->mutex);
    struct node_shard *h = node_shards__after(&n->shards, 0);
    for (; h != NULL; h = node_shards__after(&n->shards, h->id)) {
        v.some_busy = v.some_busy || (h->busy && h->member != 0);
        if (!h->busy && h->replicas != NULL) {
            h->refs++;
            mutex_unlock(&n->mutex);
            v.count += function(h);
            mutex_lock(&n->mutex);
            h->refs--;
        }
    }
    mutex_unlock(&n->mutex);
    return v;
}

static bool resign(struct node_shard *h)
{
    return shard_resign(h->shard, NULL, 0);
}

static bool hand_over(struct node_shard *h)
{
    struct node *n = h->node;
    uint64_t heirs[CATALOG_REPLICAS_MAX];
    mutex_lock(&n->mutex);
    const size_t len = directory_heirs(n->config.directory, n->map, node__shard_of(h->of, h->id),
                                       heirs);
    mutex_unlock(&n->mutex);
    return shard_resign(h->shard, heirs, len);
}

bool node_resign(struct node *n)
{
    return visit_replicas(n, resign).count > 0;
}

/* Whether the catalog may have let a replica of two go on without the one of this node. A catalog
 * of one copy is as silent when its node is down, which must fail no search. */
static bool may_be_replaced(struct node *n)
{
    uint64_t voters[CATALOG_REPLICAS_MAX];
    const uint64_t now_ns = clock_mono_ns(n->config.clock);
    if (directory_is_current(n->config.directory)) {
        n->catalog_heard_ns = now_ns;
        return false;
    }
    /* A map stays current for a while after the catalog was last heard. */
    const uint64_t silent_ms = (now_ns - n->catalog_heard_ns) / NS_PER_MS + DIRECTORY_AGE_MAX_MS;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(n->config.directory);
    return silent_ms >= n->config.replace_after_ms && catalog_group_voters(m, voters) > 2;
}

/* Returns whether the replica is quiescent. */
static bool renew_lease(struct node_shard *h)
{
    struct rlog_status status;
    shard_renew_lease(h->shard, h->node->may_be_replaced);
    shard_log_status(h->shard, &status);
    return status.is_quiescent;
}

static bool check_links(struct node_shard *h)
{
    shard_check_links(h->shard);
    return renew_lease(h);
}

enum shoal_err node__watch_links(void *node, struct errbuf *why)
{
    static const struct metric_desc desc = {
        .name = "shoal_replicas_quiescent",
        .help = "Replicas on this node whose shard is idle, so that they send no heartbeats."
    };
    struct node *n = node;
    const bool must_check = raft_post_probe(n->post) || n->must_check_links;
    (void)why;
    if (directory_is_sick(n->config.directory, 0)) { /* The keeper may be stuck on the disk. */
        (void)visit_replicas(n, hand_over);
    }
    if (n->probes++ % PROBES_PER_COUNT == 0 || must_check) {
        n->may_be_replaced = may_be_replaced(n);
        const struct replica_visit v = visit_replicas(n, must_check ? check_links : renew_lease);
        node__set_gauge(n, &desc, v.count);
        n->must_check_links = must_check && v.some_busy;
    }
    return SHOAL_OK;
}
