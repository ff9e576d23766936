#include "base/json/json_codec.h"
#include "base/mem.h"
#include "query/info_json.h"
#include "server/node/log_loss.h"
#include "server/node/node_descriptors.h"
#include "server/node/node_files.h"
#include "server/node/node_lease.h"
#include "server/node/node_pictures.h"
#include "server/node/node_private.h"
#include "server/node/node_restores.h"
#include "server/node/node_use.h"
#include "server/node/shard_replicas.h"
#include "server/node/shard_split.h"
#include "shard/store/store_reserve.h"
#include "wire/frame.h"
#include "wire/raft_post.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

/* Whoever asks may have seen a newer map than this node, but not for long: who asks for shards that
 * never were must not hold up the threads that answer. */
#define UNKNOWN_WAIT_MS 2000u
/* For the node's keeper to close some, when twice as many are open as may stay. */
#define ROOM_WAIT_MS 200u

static enum shoal_err source_acquire(void *arg, uint64_t shard, uint64_t deadline_ns, void **handle,
                                     struct shard **out, struct errbuf *why)
{
    struct node_shard *h = NULL;
    enum shoal_err rc = node_shard_acquire(arg, shard, deadline_ns, &h, why);
    assert(rc != SHOAL_OK || h != NULL);
    *handle = h;
    *out = rc == SHOAL_OK ? h->shard : NULL;
    return rc;
}

static bool source_recall(void *arg, uint64_t shard, struct arena *arena, struct shard_answer *out)
{
    return node_shard_recall(arg, shard, arena, out);
}

static void source_release(void *arg, void *handle)
{
    (void)arg;
    node_shard_release(handle);
}

const struct channel_source *node_source(struct node *n)
{
    return &n->source;
}

/* --- life ----------------------------------------------------------------------------------- */

static char *find_url(void *arg, uint64_t node)
{
    const struct node *n = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(n->config.directory);
    const struct catalog_node *found = catalog_map_node(m, node);
    return found == NULL ? NULL : mem_strdup(catalog_node_address(found).text);
}

static enum shoal_err open_parts(struct node *n, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    const struct node_config *c = &n->config;
    const struct node_pictures_config pictures = {
        .dir = c->dir, .disk = c->disk, .clock = c->clock, .rand = c->rand
    };
    uint64_t lost_below = 0;
    TRY(log_loss_read(c->disk, c->dir, &lost_below, why));
    atomic_init(&n->lost_below, lost_below);
    TRY(node_pictures_new(&pictures, &n->pictures, why));
    TRY(node_restores_new(c, &n->restores));
    TRY(node_path(path, why, "%s/reserve", c->dir));
    TRY(store_reserve_new(path, &n->reserve));
    TRY(catalog_map_new(&n->map));
    if (c->transport != NULL) {
        const struct raft_post_config post = { .transport = c->breaker,
                                               .kind = WIRE_RAFT,
                                               .find_url = find_url,
                                               .arg = n,
                                               .seed = rand_u64(c->rand) };
        TRY(raft_post_new(&post, &n->post));
    }
    TRY(shard_split_new(n, &n->split, why));
    n->keeper = (struct job){ .name = "node",
                              .run = node__keep,
                              .arg = n,
                              .group = directory_jobs(c->directory),
                              .follows_catalog = true };
    n->link_watch = (struct job){
        .name = "links", .run = node__watch_links, .arg = n, .every_ms = RAFT_PROBE_MS
    };
    TRY(node_expiry_start(n, why));
    TRY(job_start(&n->keeper, why));
    return n->post == NULL ? SHOAL_OK : job_start(&n->link_watch, why);
}

SCOPE_POINTER(struct node, node_close);

enum shoal_err node_open(const struct node_config *config, struct node **out, struct errbuf *why)
{
    *out = NULL;
    SCOPED(node_close) struct node *n = mem_calloc(1, sizeof(*n));
    TRY_ALLOC(n);
    n->config = *config;
    n->source = (struct channel_source){ .recall = source_recall,
                                         .acquire = source_acquire,
                                         .release = source_release,
                                         .answer = node_shard__answer,
                                         .answer_all = node_shard__answer_all,
                                         .note_use = node_use_note,
                                         .arg = n };
    mutex_init(&n->mutex);
    cond_init(&n->changed);
    n->config.name = mem_strdup(config->name);
    n->config.identity = mem_strdup(config->identity);
    n->config.url = mem_strdup(config->url);
    n->config.dir = mem_strdup(config->dir);
    if (n->config.name == NULL || n->config.identity == NULL || n->config.url == NULL ||
        n->config.dir == NULL) {
        return SHOAL_ENOMEM;
    }
    TRY(open_parts(n, why));
    *out = TAKE(n);
    return SHOAL_OK;
}

void node_stop(struct node *n)
{
    job_cancel(&n->keeper);
    job_cancel(&n->link_watch);
    job_cancel(&n->expiry.job);
    mutex_lock(&n->mutex);
    n->stopping = true;
    cond_broadcast(&n->changed);
    /* All of them before node_close waits for the first: else the next shard's build would begin
     * where one was canceled. */
    for (size_t i = 0; i < n->shards.len; i++) {
        const struct node_shard *h = n->shards.list[i];
        if (h->shard != NULL && !h->busy) {
            shard_cancel_builds(h->shard);
        }
    }
    mutex_unlock(&n->mutex);
    if (n->pictures != NULL) {
        node_pictures_stop(n->pictures);
    }
    if (n->restores != NULL) {
        node_restores_stop(n->restores);
    }
    if (n->split != NULL) {
        shard_split_stop(n->split);
    }
}

void node_close(struct node *n)
{
    if (n == NULL) {
        return;
    }
    node_stop(n);
    job_stop(&n->keeper);
    job_stop(&n->link_watch);
    job_stop(&n->expiry.job);
    shard_split_free(n->split);
    node_use_save(n);
    for (size_t i = 0; i < n->shards.len; i++) {
        struct node_shard *h = n->shards.list[i];
        assert(h->refs == 0 && !h->busy);
        node_shard__close(h);
    }
    raft_post_free(n->post);
    node_shards__release(&n->shards);
    catalog_map_unref(n->map);
    node_pictures_free(n->pictures);
    node_restores_free(n->restores);
    store_reserve_free(n->reserve);
    cond_release(&n->changed);
    mutex_release(&n->mutex);
    mem_free((char *)n->config.name);
    mem_free((char *)n->config.identity);
    mem_free((char *)n->config.url);
    mem_free((char *)n->config.dir);
    mem_free(n);
}

const struct clock *node_clock(const struct node *n)
{
    return n->config.clock;
}

enum shoal_err node__propose(const struct node *n, struct buf *command, uint64_t *value,
                             struct errbuf *why)
{
    uint64_t unused = 0;
    return directory_propose_printed(n->config.directory, command,
                                     clock_mono_ns(n->config.clock) + NODE_PROPOSE_WAIT_NS,
                                     value != NULL ? value : &unused, why);
}

void node__set_gauge(const struct node *n, const struct metric_desc *desc, size_t value)
{
    struct metric_gauge *gauge = NULL;
    if (n->config.metrics != NULL && metrics_gauge(n->config.metrics, desc, &gauge) == SHOAL_OK) {
        metric_set(gauge, (double)value);
    }
}

uint64_t node_id(struct node *n)
{
    SCOPED_LOCK(&n->mutex);
    return n->id;
}

bool node_ready(struct node *n)
{
    SCOPED_LOCK(&n->mutex);
    bool ready = n->id != 0 && n->map->epoch != 0 && !n->stopping && n->refusal.code == SHOAL_OK;
    for (size_t i = 0; i < n->shards.len && ready; i++) {
        ready = n->shards.list[i]->leaving || n->shards.list[i]->failure == NULL;
    }
    return ready;
}

bool node_is_refilling(struct node *n)
{
    return atomic_load(&n->is_refilling);
}

enum shoal_err node_wait_ready(struct node *n, uint64_t deadline_ns, struct errbuf *why)
{
    bool in_time = true;
    SCOPED_LOCK(&n->mutex);
    while (n->map->epoch == 0 && !n->stopping && n->refusal.code == SHOAL_OK && in_time) {
        in_time = clock_wait_until(n->config.clock, &n->changed, &n->mutex, deadline_ns);
    }
    if (n->stopping) {
        return SHOAL_ECANCELED;
    }
    if (n->refusal.code != SHOAL_OK) {
        return err_set(why, SHOAL_ECONFLICT, "%s", n->refusal.text);
    }
    return n->map->epoch == 0
               ? err_set(why, SHOAL_ETIMEOUT, "this node has not joined its cluster yet")
               : SHOAL_OK;
}

/* --- handles -------------------------------------------------------------------------------- */

/* Mutex held. False: to be waited for. */
static bool try_acquire(struct node *n, uint64_t shard, struct node_shard **out, enum shoal_err *rc,
                        struct errbuf *why)
{
    assert(mutex_is_held(&n->mutex));
    struct errbuf open_why = { 0 };
    struct node_shard *h = node_shards__find(&n->shards, shard);
    *rc = SHOAL_OK;
    if (h == NULL) { /* the map may be a newer one */
        node__follow_map(n);
        h = node_shards__find(&n->shards, shard);
    }
    if (n->stopping) {
        *rc = err_set(why, SHOAL_ECANCELED, "the node is stopping");
        return true;
    }
    if (n->refusal.code != SHOAL_OK) {
        *rc = err_set(why, SHOAL_EUNAVAILABLE, "%s", n->refusal.text);
        return true;
    }
    if (h != NULL && h->busy && h->member != 0 && directory_is_sick(n->config.directory, 0)) {
        *rc = err_set(why, SHOAL_EUNAVAILABLE, "shard %" PRIu64 " waits for a slow disk", shard);
        return true;
    }
    if (h == NULL || (h->busy && !h->leaving)) {
        return false;
    }
    if (node_shard__is_outdated(h) ||
        (h->replicas != NULL && replica_copy_waits(h->replicas->state))) {
        n->has_work = true; /* its keeper opens it anew as soon as nobody uses it */
        return false;
    }
    if (h->shard == NULL && !h->leaving) {
        *rc = h->failure != NULL ? h->failure->rc : node__open_shard(n, h, &open_why);
    }
    if (h->leaving) {
        *rc = err_set(why, SHOAL_EUNAVAILABLE, "shard %" PRIu64 " is being removed", shard);
    } else if (*rc != SHOAL_OK) {
        err_set(why, *rc, "shard %" PRIu64 " is out of service: %s", shard,
                err_why(h->failure != NULL ? &h->failure->why : &open_why, *rc));
    } else {
        node_shards__touch(&n->shards, h);
        h->refs++;
        *out = h;
    }
    return true;
}

/* Mutex held. Whoever asks for all shards in turn opens them no faster than others are closed. It
 * waits for a moment only: those that are open may all be at work. */
static void wait_for_room(struct node *n, uint64_t shard, uint64_t now_ns)
{
    assert(mutex_is_held(&n->mutex));
    const uint64_t until_ns = now_ns + ROOM_WAIT_MS * 1000000u;
    const struct node_shard *h = node_shards__find(&n->shards, shard);
    while (h != NULL && h->shard == NULL &&
           (n->shards.open_len >= 2 * NODE_OPEN_MAX ||
            node__descriptors_exceed(NODE_DELAYS_OPENING)) &&
           !n->stopping && clock_wait_until(n->config.clock, &n->changed, &n->mutex, until_ns)) {
        h = node_shards__find(&n->shards, shard);
    }
}

enum shoal_err node_shard_acquire(struct node *n, uint64_t shard, uint64_t deadline_ns,
                                  struct node_shard **out, struct errbuf *why)
{
    *out = NULL;
    enum shoal_err rc = SHOAL_OK;
    const uint64_t now_ns = clock_mono_ns(n->config.clock);
    const uint64_t unknown_until_ns = now_ns + UNKNOWN_WAIT_MS * 1000000u;
    SCOPED_LOCK(&n->mutex);
    wait_for_room(n, shard, now_ns);
    while (!try_acquire(n, shard, out, &rc, why)) {
        const bool is_known = node_shards__find(&n->shards, shard) != NULL;
        const bool is_unknown = !is_known && n->map->epoch > 0;
        const uint64_t until_ns = is_unknown && unknown_until_ns < deadline_ns ? unknown_until_ns
                                                                               : deadline_ns;
        if (clock_mono_ns(n->config.clock) >= until_ns) {
            return err_set(why, SHOAL_EUNAVAILABLE,
                           is_known ? "shard %" PRIu64 " is still being opened"
                                    : "this node does not hold shard %" PRIu64,
                           shard);
        }
        (void)clock_wait_until(n->config.clock, &n->changed, &n->mutex, until_ns);
    }
    return rc;
}

bool node_shard_recall(struct node *n, uint64_t shard, struct arena *arena,
                       struct shard_answer *out)
{
    *out = (struct shard_answer){ .rc = SHOAL_OK };
    mutex_lock(&n->mutex);
    const struct node_shard *h = node_shards__find(&n->shards, shard);
    const bool is_known = h != NULL && h->shard == NULL && h->info != NULL && !h->leaving &&
                          h->first_expiry_us > node_expiry_now_us(n);
    const char *info = is_known ? arena_strndup(arena, h->info, strlen(h->info)) : NULL;
    mutex_unlock(&n->mutex);
    return info != NULL &&
           json_decode_text(&shard_info_type, slice_from_str(info), arena, out, NULL) == SHOAL_OK;
}

struct shard *node_shard_get(struct node_shard *h)
{
    assert(h->shard != NULL);
    return h->shard;
}

void node_shard_release(struct node_shard *h)
{
    SCOPED_LOCK(&h->node->mutex);
    assert(h->refs > 0);
    h->refs--;
}
