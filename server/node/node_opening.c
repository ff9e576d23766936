/* Opening a shard: by whoever asks for it first, or by the node's keeper (node_keeper.c). */
#include "base/log.h"
#include "base/mem.h"
#include "server/directory/directory_version.h"
#include "server/node/diverged_replica.h"
#include "server/node/lost_replica.h"
#include "server/node/node_descriptors.h"
#include "server/node/node_files.h"
#include "server/node/node_private.h"
#include "server/node/node_restores.h"
#include "server/node/shard_replicas.h"
#include "shard/shard_copy.h"
#include "shard/shard_expiry.h"

#include <assert.h>
#include <inttypes.h>

/* For a shard's log to take a change of the schema. */
#define SCHEMA_WAIT_MS 5000u

enum shoal_err node_shard__bring_schema(const struct node_shard *h,
                                        const struct catalog_collection *of, struct shard *shard)
{
    struct errbuf why = { 0 };
    const uint64_t deadline_ns = clock_mono_ns(h->node->config.clock) +
                                 SCHEMA_WAIT_MS * UINT64_C(1000000);
    enum shoal_err rc = shard_set_schema(shard, &of->schema, deadline_ns, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTLEADER) { /* the leader's node brings it */
        log_warn("a shard has not taken a change of the collection's vectors yet",
                 LOG_U64("shard", h->id), LOG_ERR(rc, &why));
    }
    return rc;
}

enum shoal_err node__shard_dir(const struct node *n, uint64_t id, char out[DISK_PATH_MAX],
                               struct errbuf *why)
{
    return node_path(out, why, "%s/shards/%" PRIu64, n->config.dir, id);
}

static bool has_earlier_peers(void *directory)
{
    return directory_version(directory) < CLUSTER_0_7;
}

struct shard_config node__shard_config(const struct node *n, const struct node_shard *h,
                                       const struct catalog_collection *of, const char *dir)
{
    return (struct shard_config){
        .id = h->id,
        .dir = dir,
        .schema = of->schema,
        .options = of->options,
        .log = n->config.log,
        .builders = n->config.builders,
        .awaited_builders = n->config.awaited_builders,
        .budget = n->config.budget,
        .reserve = n->reserve,
        .scrub = n->config.scrub,
        .log_bytes_keep = n->config.log_bytes_keep,
        .disk = n->config.disk,
        .clock = n->config.clock,
        .rand = n->config.rand,
        .metrics = n->config.metrics,
        .collection = of->name,
        .has_earlier_peers = has_earlier_peers,
        .peers_arg = n->config.directory,
    };
}

const struct catalog_shard *node__shard_of(const struct catalog_collection *c, uint64_t id)
{
    size_t i = 0;
    while (c->shards[i].id != id) {
        i++;
        assert(i < c->shards_len);
    }
    return &c->shards[i];
}

static enum shoal_err open_files(struct node *n, const struct node_shard *h,
                                 const struct catalog_collection *of, bool is_map_current,
                                 struct shard **out, struct shard_replicas **replicas,
                                 struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    TRY(node__shard_dir(n, h->id, dir, why));
    TRY(lost_replica_check(n, of, node__shard_of(of, h->id), dir, is_map_current, why));
    if (h->restored) {
        TRY(node_restore_adopt(n->restores, h->id, why));
    }
    struct shard_config config = node__shard_config(n, h, of, dir);
    SCOPED(shard_replicas_free) struct shard_replicas *others = NULL;
    TRY(shard_replicas_new(n, &config, node__shard_of(of, h->id), &others, why));
    config.group = others == NULL ? NULL : &others->group;
    enum shoal_err rc = shard_open(&config, out, why);
    if (rc == SHOAL_ECANCELED && others != NULL && replica_copy_waits(others->state)) {
        TRY(replica_copy_adopt(others->state, why));
        rc = shard_open(&config, out, why);
    }
    TRY(rc);
    shard_set_expiry_clock(*out, (struct expiry_clock){ node_expiry_now_us, n });
    if (others != NULL) {
        replica_copy_set_shard(others->state, *out);
    }
    *replicas = TAKE(others);
    return SHOAL_OK;
}

/* The member whose files were damaged has left the group: the next one begins without them. */
static enum shoal_err clear_place(const struct node *n, const struct node_shard *h,
                                  const struct catalog_collection *of, struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    TRY(node__shard_dir(n, h->id, dir, why));
    const struct shard_config config = node__shard_config(n, h, of, dir);
    return node__put_aside(n, &config, why);
}

/* Others look at a busy shard's pointers under the mutex, so these go before what they point to. */
void node_shard__close(struct node_shard *h)
{
    struct errbuf why = { 0 };
    mutex_lock(&h->node->mutex);
    struct shard *shard = h->shard;
    struct shard_replicas *replicas = h->replicas;
    const bool stays = !h->leaving;
    h->shard = NULL;
    h->replicas = NULL;
    mutex_unlock(&h->node->mutex);
    if (replicas != NULL) {
        replica_copy_stop(replicas->state);
    }
    shard_close(shard);
    if (stays && replicas != NULL && replica_copy_waits(replicas->state)) {
        const enum shoal_err rc = replica_copy_adopt(replicas->state, &why);
        if (rc != SHOAL_OK) { /* it is tried again when the shard is opened */
            log_warn("a shard's files could not be replaced", LOG_U64("shard", h->id),
                     LOG_ERR(rc, &why));
        }
    }
    shard_replicas_free(replicas);
}

void node__note_failure(struct node *n, struct node_shard *h, enum shoal_err rc,
                        const struct errbuf *why)
{
    assert(mutex_is_held(&n->mutex));
    if (h->failure == NULL || h->failure->rc != rc) { /* not with each new attempt */
        log_error("shard is out of service", LOG_U64("shard", h->id), LOG_ERR(rc, why));
    }
    if (h->failure == NULL) {
        h->failure = mem_calloc(1, sizeof(*h->failure)); /* without it, who asks opens it again */
    }
    if (h->failure != NULL) {
        *h->failure = (struct node_failure){ .rc = rc,
                                             .why = *why,
                                             .retry_ns = clock_mono_ns(n->config.clock) +
                                                         NODE_REOPEN_MS * 1000000u };
    }
    n->has_work = true;
}

enum shoal_err node__open_shard(struct node *n, struct node_shard *h, struct errbuf *why)
{
    assert(mutex_is_held(&n->mutex));
    assert(h->shard == NULL && !h->busy);
    struct shard *shard = NULL;
    struct shard_replicas *replicas = NULL;
    struct catalog_collection *of = h->of;
    const uint64_t member = h->member;
    const uint64_t damaged_as = h->damaged_as;
    const bool is_map_current = n->joined_epoch != 0 && n->map->epoch >= n->joined_epoch;
    catalog_collection_ref(of);
    err_clear(why);
    h->busy = true;
    h->changed = false;
    mutex_unlock(&n->mutex);
    const uint64_t former = damaged_as != 0 || member == 0 ? damaged_as
                                                           : diverged_replica_member(n, h->id);
    const bool is_replaced = former != 0 && member > former;
    const enum shoal_err cleared = is_replaced ? clear_place(n, h, of, why) : SHOAL_OK;
    enum shoal_err rc = cleared;
    if (rc == SHOAL_OK && node__descriptors_exceed(NODE_REFUSES_OPENING)) {
        rc = err_set(why, SHOAL_EUNAVAILABLE,
                     "the open shards have reached the limit of open files; raise ulimit -Hn");
    }
    rc = rc == SHOAL_OK ? open_files(n, h, of, is_map_current, &shard, &replicas, why) : rc;
    const bool is_behind = rc == SHOAL_OK && (node_shard__bring_schema(h, of, shard) != SHOAL_OK ||
                                              shard_is_closed(shard));
    mutex_lock(&n->mutex);
    h->changed = h->changed || of->sleep.turn != 0;
    catalog_collection_unref(of);
    h->busy = false;
    h->shard = shard;
    h->replicas = replicas;
    h->opened_as = member;
    h->damaged_as = rc == SHOAL_OK || (is_replaced && cleared == SHOAL_OK) ? 0 : h->damaged_as;
    h->has_begun = false;
    n->some_begin = n->some_begin || replicas != NULL;
    h->changed = h->changed || is_behind || replicas != NULL;
    if (rc == SHOAL_OK) {
        mem_free(h->failure);
        h->failure = NULL;
        n->has_work = n->has_work || h->changed || h->leaving;
        node_shards__touch(&n->shards, h);
    } else {
        node__note_failure(n, h, rc, why);
    }
    cond_broadcast(&n->changed);
    return rc;
}
