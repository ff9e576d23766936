#include "server/node/node_lease.h"

#include "base/log.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_fence.h"
#include "server/node/node_private.h"
#include "shard/shard_copy.h"

#include <inttypes.h>

_Static_assert(DIRECTORY_AGE_MAX_MS <= CATALOG_LEASE_MS, "a current map is the lease");

/* The map is read after the lease, so that it is at least the confirmed one. */
static enum shoal_err check_lease(struct node_shard *h, uint64_t deadline_ns, struct errbuf *why)
{
    struct node *n = h->node;
    struct directory *d = n->config.directory;
    if (!directory_is_current(d)) {
        directory_catch_up(d, deadline_ns);
    }
    if (!directory_is_current(d)) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "node %s has the only replica of shard %" PRIu64 ", and takes no writes "
                       "until it hears from the catalog again",
                       n->config.name, h->id);
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(d);
    SCOPED_LOCK(&n->mutex);
    node__follow_map(n);
    /* A shard that was split stays for a while, and its own refusal redirects the write. */
    const bool is_placed = n->map->epoch >= m->epoch && !h->leaving &&
                           (h->split_ns == 0 || shard_is_closed(h->shard));
    return is_placed
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNAVAILABLE, "shard %" PRIu64 " is being removed", h->id);
}

/* On a sick disk a write may wait long before it finds that another replica leads. */
static bool is_for_another(const struct node_shard *h, const struct shard_request *q)
{
    const struct node_config *c = &h->node->config;
    if (q->kind == SHARD_WRITE && h->replicas != NULL && directory_is_sick(c->directory, 0)) {
        struct rlog_status log;
        shard_log_status(h->shard, &log);
        return log.lead_index == UINT64_MAX;
    }
    return h->lag.until_ns != 0 && shard_request_reads(q->kind) && !q->fresh.latest &&
           clock_mono_ns(c->clock) < h->lag.until_ns;
}

enum shoal_err node_shard__answer(void *handle, struct shard_request *q, struct arena *arena,
                                  struct shard_answer *out)
{
    struct node_shard *h = handle;
    if (is_for_another(h, q)) {
        *out = (struct shard_answer){ .rc = SHOAL_ENOTLEADER };
        return err_set(&out->why, out->rc, "this replica is behind, and does not lead");
    }
    if (q->kind != SHARD_WRITE) {
        return shard_answer(h->shard, q, arena, out);
    }
    const bool was_sole = shard_is_sole_voter(h->shard);
    *out = (struct shard_answer){ .rc = SHOAL_OK };
    enum shoal_err rc = was_sole ? check_lease(h, q->deadline_ns, &out->why) : SHOAL_OK;
    rc = rc == SHOAL_OK ? shard_answer(h->shard, q, arena, out) : rc;
    if (rc == SHOAL_OK && !was_sole && shard_is_sole_voter(h->shard)) {
        rc = check_lease(h, q->deadline_ns, &out->why);
    }
    out->rc = rc;
    return rc;
}

/* Returns whether a read may have to wait for the shard's leader, or be refused for lack of one. */
static bool may_wait(struct node_shard *h, const struct shard_request *q)
{
    return q->fresh.latest || is_for_another(h, q) || !shard_follow(h->shard) ||
           shard_applied(h->shard) < q->fresh.since;
}

/* A read that may wait goes ahead alone, so that the others need not wait one after the other: they
 * share what it has learnt of the leader, or its failure to learn that. */
void node_shard__answer_all(void *handle, const struct shard_job *jobs, size_t len)
{
    struct node_shard *h = handle;
    bool has_latest = false;
    for (; len > 0 && !has_latest && may_wait(h, jobs->request); jobs++, len--) {
        const enum shoal_err rc = node_shard__answer(h, jobs->request, jobs->arena, jobs->answer);
        if (rc == SHOAL_ENOTLEADER || rc == SHOAL_EUNAVAILABLE) {
            for (size_t i = 1; i < len; i++) {
                *jobs[i].answer = *jobs->answer;
            }
            return;
        }
        has_latest = rc == SHOAL_OK && jobs->request->fresh.latest;
    }
    for (size_t i = 0; i < len && has_latest; i++) {
        jobs[i].request->fresh.latest = false;
    }
    shard_answer_all(h->shard, jobs, len);
}

static bool holds(void *arg, uint64_t shard)
{
    const struct node *n = arg;
    return node_shards__find(&n->shards, shard) != NULL;
}

void node__confirm_fences(struct node *n)
{
    struct errbuf why = { 0 };
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    mutex_lock(&n->mutex);
    const bool is_due = catalog_fence_confirm(n->map, n->id, holds, n, &command);
    mutex_unlock(&n->mutex);
    const enum shoal_err rc = is_due ? node__propose(n, &command, NULL, &why) : SHOAL_OK;
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) { /* The next look tries again. */
        log_warn("the catalog does not know yet that dropped shards are gone", LOG_ERR(rc, &why));
    }
}
