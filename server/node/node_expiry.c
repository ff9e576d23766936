#include "server/node/node_expiry.h"

#include "server/directory/directory_version.h"
#include "server/node/node_private.h"
#include "shard/shard_copy.h"
#include "shard/shard_expiry.h"

#include <inttypes.h>

#define NS_PER_MICROSECOND 1000
/* Reads ask the directory for the time so often at most. */
#define OFFSET_NS (100 * NS_PER_MS)
#define LOOK_NS NS_PER_S
/* The job goes on to the next shard after so long, and comes back. */
#define TURN_NS (20 * NS_PER_S)

struct expiry_choice {
    struct slice collection; /* empty: all */
    int64_t until_us;        /* 0: nothing may be deleted */
    uint64_t deadline_ns;    /* 0: each shard has a turn */
};

/* --- time ------------------------------------------------------------------------------------- */

int64_t node_expiry_now_us(void *node)
{
    struct node *n = node;
    struct node_expiry *e = &n->expiry;
    const uint64_t mono_ns = clock_mono_ns(n->config.clock);
    const int64_t mono_us = (int64_t)(mono_ns / NS_PER_MICROSECOND);
    if (mono_ns < atomic_load(&e->offset_until_ns)) {
        return mono_us + atomic_load(&e->offset_us);
    }
    const int64_t now_us = (int64_t)(directory_time_ns(n->config.directory, TIME_TO_STAMP) /
                                     NS_PER_MICROSECOND);
    const uint64_t asked_ns = clock_mono_ns(n->config.clock);
    atomic_store(&e->offset_us, now_us - (int64_t)(asked_ns / NS_PER_MICROSECOND));
    atomic_store(&e->offset_until_ns, asked_ns + OFFSET_NS);
    return now_us;
}

/* A gateway of 0.6.0 stores the member as any other, so nothing is deleted beside one. */
static int64_t time_to_delete_us(const struct node *n)
{
    struct directory *d = n->config.directory;
    return directory_version(d) < CLUSTER_0_7
               ? 0
               : (int64_t)(directory_time_ns(d, TIME_TO_DELETE) / NS_PER_MICROSECOND);
}

/* The mutex is held. */
static int64_t time_of_job_us(const struct node *n)
{
    const int64_t now_us = time_to_delete_us(n);
    return now_us > 0 && n->map->nodes_len > 1 ? now_us - (TIME_SKEW_MS * INT64_C(1000)) : now_us;
}

/* --- shards ----------------------------------------------------------------------------------- */

/* The mutex is held. The part of a split gets its deletions from the shard that it copies. One that
 * was not open since the start has no bound, and the keeper soon opens it. */
static int64_t bound_of(const struct node_shard *h, bool is_asked)
{
    if (h->leaving || h->split_ns != 0 || h->is_part) {
        return EXPIRY_NEVER;
    }
    if (h->shard != NULL && !h->busy) {
        return shard_expiry_bound(h->shard);
    }
    return is_asked || (!h->busy && h->failure == NULL && h->first_expiry_us != 0)
               ? h->first_expiry_us
               : EXPIRY_NEVER;
}

static enum shoal_err expire_shard(struct shard *s, const struct expiry_choice *c,
                                   uint64_t deadline_ns, struct errbuf *why)
{
    static const struct shard_fresh acknowledged = { .latest = true };
    uint64_t seen = 0;
    if (shard_first_expiry(s) > c->until_us || shard_is_closed(s)) {
        return SHOAL_OK;
    }
    if (c->deadline_ns != 0) { /* It may just have been opened, and have no leader yet. */
        TRY(shard_catch_up(s, &acknowledged, deadline_ns, &seen, why));
    }
    return shard_leads(s) ? shard_expire(s, c->until_us, deadline_ns, why) : SHOAL_OK;
}

/* The mutex is held, and given away meanwhile. An open shard keeps its place among the others. */
static enum shoal_err expire_held(struct node *n, struct node_shard *h,
                                  const struct expiry_choice *c, struct errbuf *why)
{
    const uint64_t id = h->id;
    const bool is_open = h->shard != NULL && !h->busy;
    const uint64_t deadline_ns = c->deadline_ns != 0 ? c->deadline_ns
                                                     : clock_mono_ns(n->config.clock) + TURN_NS;
    h->refs += is_open;
    mutex_unlock(&n->mutex);
    enum shoal_err rc = is_open ? SHOAL_OK : node_shard_acquire(n, id, deadline_ns, &h, why);
    if (rc == SHOAL_OK) {
        rc = expire_shard(node_shard_get(h), c, deadline_ns, why);
        node_shard_release(h);
    }
    mutex_lock(&n->mutex);
    return rc;
}

/* The job comes again, so it is no failure if a turn ends, or another replica takes over. */
static bool passes(enum shoal_err rc)
{
    return rc == SHOAL_ETIMEOUT || rc == SHOAL_ENOTLEADER || rc == SHOAL_ECONFLICT;
}

/* The mutex is held, and given away meanwhile. */
static enum shoal_err expire_shards(struct node *n, const struct expiry_choice *c,
                                    struct errbuf *why)
{
    const bool is_asked = c->deadline_ns != 0;
    enum shoal_err result = SHOAL_OK;
    uint64_t after = 0;
    for (struct node_shard *h = node_shards__after(&n->shards, 0);
         h != NULL && !n->stopping && c->until_us > 0; h = node_shards__after(&n->shards, after)) {
        struct errbuf cause = { 0 };
        const bool is_meant = c->collection.len == 0 || slice_is(c->collection, h->of->name);
        after = h->id;
        const enum shoal_err rc = is_meant && bound_of(h, is_asked) <= c->until_us
                                      ? expire_held(n, h, c, &cause)
                                      : SHOAL_OK;
        if (rc != SHOAL_OK && (is_asked || !passes(rc))) {
            result = err_set(why, rc, "shard %" PRIu64 ": %s", after, err_why(&cause, rc));
        }
    }
    return n->stopping ? err_set(why, SHOAL_ECANCELED, "the node is stopping") : result;
}

/* --- on request ------------------------------------------------------------------------------- */

enum shoal_err node_expire(struct node *n, struct slice collection, uint64_t deadline_ns,
                           struct errbuf *why)
{
    const struct expiry_choice choice = { collection, time_to_delete_us(n), deadline_ns };
    SCOPED_LOCK(&n->mutex);
    return expire_shards(n, &choice, why);
}

static enum shoal_err answer_expire(void *node, struct rpc_call *call, struct errbuf *why)
{
    const uint64_t soon_ns = clock_mono_ns(node_clock(node)) + NODE_PROPOSE_WAIT_NS;
    TRY(node_wait_ready(node, soon_ns, why));
    return node_expire(node, *(const struct slice *)call->request, call->deadline_ns, why);
}

const struct rpc node_expire_rpc = {
    .name = "shard.expire",
    .request = RPC_ONE("collection", struct slice, json_slice_type),
    .handler = answer_expire,
};

/* --- in the background ------------------------------------------------------------------------ */

void node_expiry_look(struct node *n)
{
    const uint64_t now_ns = clock_mono_ns(n->config.clock);
    int64_t first_us = EXPIRY_NEVER;
    if (now_ns < n->expiry.look_ns) {
        return;
    }
    n->expiry.look_ns = now_ns + LOOK_NS;
    for (size_t i = 0; i < n->shards.len; i++) {
        const int64_t bound_us = bound_of(n->shards.list[i], false);
        first_us = bound_us < first_us ? bound_us : first_us;
    }
    if (first_us != EXPIRY_NEVER && first_us <= time_of_job_us(n)) {
        job_wake(&n->expiry.job);
    }
}

static enum shoal_err run(void *node, struct errbuf *why)
{
    struct node *n = node;
    SCOPED_LOCK(&n->mutex);
    const struct expiry_choice choice = { .until_us = time_of_job_us(n) };
    return expire_shards(n, &choice, why);
}

enum shoal_err node_expiry_start(struct node *n, struct errbuf *why)
{
    n->expiry.job = (struct job){ .name = "expiry",
                                  .run = run,
                                  .arg = n,
                                  .first_ms = JOB_WHEN_WOKEN,
                                  .group = directory_jobs(n->config.directory),
                                  .failure = "expired points are hidden, but not deleted yet" };
    return job_start(&n->expiry.job, why);
}
