#include "server/node/shard_split.h"

#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_split.h"
#include "server/node/node_private.h"
#include "server/node/shard_copier.h"

#include <assert.h>
#include <inttypes.h>

/* For the shard to be closed. */
#define STEP_NS (UINT64_C(5000) * NS_PER_MS)
/* For the shard to be opened, here. */
#define OPEN_NS (UINT64_C(100) * NS_PER_MS)
/* Between two pages. */
#define REST_NS_MAX (UINT64_C(200) * NS_PER_MS)
/* Before it is tried again, and after each failure twice as long, up to some minutes. */
#define AGAIN_NS (UINT64_C(1000) * NS_PER_MS)
#define LATER_MAX 8u
/* So often what came meanwhile is copied before the shard is closed, at most: each time there is
 * less, unless writes come as fast as they are copied. */
#define ROUNDS_MAX 8u
/* So few operations are copied in some milliseconds. */
#define OPS_FEW 4u

struct shard_split {
    struct node *node;
    struct job job;              /* A run is one try. */
    atomic_bool stop;            /* The try is to end. */
    _Atomic uint64_t first_part; /* that it fills; 0: none yet */
    uint64_t shard;              /* that it splits */
    /* The job's while it runs: */
    unsigned failures; /* one after the other */
    uint64_t again_ns; /* not to begin before */
};

/* What one try knows. */
struct splitting {
    struct shard_split *s;
    const char *collection;
    uint64_t first_part;
    uint32_t schema_version; /* that the parts were made with */
    struct session written;
    struct shard *shard;
    uint64_t closed_ns; /* since when writes to it wait */
};

/* --- ways to the parts ------------------------------------------------------------------------ */

static void free_peer(void *arg)
{
    transport_peer_free(arg);
}

static enum shoal_err replica_channel(struct node *self, const struct catalog_map *m,
                                      const struct catalog_collection *c, uint64_t shard,
                                      uint64_t node, struct channel **out, struct errbuf *why)
{
    if (node == node_id(self)) {
        return channel_local_new(node_source(self), shard, out);
    }
    const struct catalog_node *n = catalog_map_node(m, node);
    struct transport_peer *peer = NULL;
    if (n == NULL || self->config.transport == NULL) {
        return err_set(why, SHOAL_EUNAVAILABLE, "there is no way to node %" PRIu64, node);
    }
    TRY(transport_dial(self->config.transport, catalog_node_address(n).text, &peer, why));
    const struct channel_peer way = { .peer = peer, .release = free_peer, .arg = peer };
    const enum shoal_err rc = channel_remote_new(&way, shard, &c->schema, out);
    if (rc != SHOAL_OK) {
        transport_peer_free(peer);
    }
    return rc;
}

static enum shoal_err part_channel(struct splitting *t, const struct catalog_map *m,
                                   const struct catalog_collection *c,
                                   const struct catalog_shard *part, struct channel **out,
                                   struct errbuf *why)
{
    struct channel *list[CATALOG_REPLICAS_MAX];
    const struct channel_replicas_config config = { .shard = part->id,
                                                    .rand = t->s->node->config.rand,
                                                    .written = &t->written,
                                                    .stopping = &t->s->stop };
    enum shoal_err rc = SHOAL_OK;
    size_t len = 0;
    for (; len < part->replicas_len && rc == SHOAL_OK; len += rc == SHOAL_OK) {
        rc = replica_channel(t->s->node, m, c, part->id, part->replicas[len].node, &list[len], why);
    }
    if (rc == SHOAL_OK) {
        rc = channel_replicas_new(&config, list, len, out);
    }
    while (rc != SHOAL_OK && len > 0) {
        channel_free(list[--len]);
    }
    return rc;
}

/* The parts as a collection of their own. */
static enum shoal_err reach_parts(struct splitting *t, const struct catalog_map *m,
                                  const struct catalog_collection *c,
                                  const struct catalog_shard *parts, size_t len,
                                  struct collection **out, struct errbuf *why)
{
    struct collection_shard *shards = mem_calloc(len, sizeof(*shards));
    const struct collection_config config = {
        .name = slice_from_str(c->name), .schema = &c->schema, .shards_len = len, .shards = shards
    };
    enum shoal_err rc = shards == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    size_t made = 0;
    for (; made < len && rc == SHOAL_OK; made += rc == SHOAL_OK) {
        shards[made] = (struct collection_shard){ .id = parts[made].id,
                                                  .slots_end = parts[made].slots_end };
        rc = part_channel(t, m, c, &parts[made], &shards[made].channel, why);
    }
    rc = rc == SHOAL_OK ? collection_new(&config, out) : rc;
    while (rc != SHOAL_OK && made > 0) {
        channel_free(shards[--made].channel);
    }
    mem_free(shards);
    return rc;
}

/* --- steps ------------------------------------------------------------------------------------ */

static uint64_t after_ns(const struct shard_split *s, uint64_t ns)
{
    return clock_mono_ns(s->node->config.clock) + ns;
}

static enum shoal_err fill(struct splitting *t, struct errbuf *why)
{
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    (void)catalog_command_fill(&command, slice_from_str(t->collection), t->s->shard);
    return node__propose(t->s->node, &command, &t->first_part, why);
}

static enum shoal_err take_over(const struct splitting *t, struct errbuf *why)
{
    const struct catalog_take_over change = { .collection = slice_from_str(t->collection),
                                              .shard = t->s->shard,
                                              .first_part = t->first_part,
                                              .schema_version = t->schema_version };
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    (void)catalog_command_take_over(&command, &change);
    return node__propose(t->s->node, &command, NULL, why);
}

static enum shoal_err set_closed(const struct splitting *t, bool closed, struct errbuf *why)
{
    return shard_set_closed(t->shard, t->first_part, closed, after_ns(t->s, STEP_NS), why);
}

/* As long as the work took: requests come first. */
static void rest(const struct clock *clock, uint64_t begun_ns)
{
    const uint64_t now_ns = clock_mono_ns(clock);
    const uint64_t took_ns = now_ns - begun_ns;
    clock_pause_until(clock, now_ns + (took_ns < REST_NS_MAX ? took_ns : REST_NS_MAX));
}

/* The shard stays open while most is copied, and is closed for the rest. */
static enum shoal_err copy(struct splitting *t, struct shard_copier *c, struct errbuf *why)
{
    TRY(shard_copier_begin(c, why));
    while (!c->has_all) {
        const uint64_t begun_ns = clock_mono_ns(c->clock);
        TRY(shard_copier_step(c, why));
        rest(c->clock, begun_ns);
    }
    shard_copy_bound(t->shard, SHARD_COPY_BYTES_LAST);
    uint64_t ops = 0;
    unsigned rounds = 0;
    do {
        ops = c->ops;
        TRY(shard_copier_follow(c, why));
    } while (c->ops - ops > OPS_FEW && ++rounds < ROUNDS_MAX);
    t->closed_ns = clock_mono_ns(c->clock);
    TRY(set_closed(t, true, why));
    return shard_copier_follow(c, why);
}

static enum shoal_err find_parts(struct splitting *t, struct collection **out, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(t->s->node->config.directory);
    const struct catalog_collection *c = NULL;
    const struct catalog_shard *shard = catalog_split_next(m, &c);
    const struct catalog_shard *parts = shard == NULL ? NULL : catalog_split_parts(c, shard);
    if (parts == NULL || parts->id != t->first_part) {
        return SHOAL_ECANCELED;
    }
    t->schema_version = c->schema.version;
    return reach_parts(t, m, c, parts, shard->parts, out, why);
}

static enum shoal_err split(struct splitting *t, struct errbuf *why)
{
    struct shard_split *s = t->s;
    SCOPED(node_shard_release) struct node_shard *h = NULL;
    SCOPED(collection_unref) struct collection *parts = NULL;
    TRY(node_shard_acquire(s->node, s->shard, after_ns(s, STEP_NS), &h, why));
    t->shard = node_shard_get(h);
    log_info("a shard is being split", LOG_U64("shard", s->shard), LOG_STR("of", t->collection));
    TRY(fill(t, why));
    atomic_store(&s->first_part, t->first_part);
    TRY(find_parts(t, &parts, why));
    if (shard_is_closed(t->shard)) { /* by a try before this one */
        TRY(set_closed(t, false, why));
    }
    struct shard_copier c = { .from = t->shard,
                              .to = parts,
                              .clock = s->node->config.clock,
                              .rand = s->node->config.rand,
                              .stop = &s->stop };
    const enum shoal_err rc = copy(t, &c, why);
    shard_copier_end(&c);
    if (rc != SHOAL_OK && t->closed_ns != 0) { /* nobody was asked to let the parts take over */
        (void)set_closed(t, false, NULL);
    }
    TRY(rc);
    log_info("a shard was copied to its parts", LOG_U64("shard", s->shard),
             LOG_U64("points", c.points), LOG_U64("writes", c.ops));
    return take_over(t, why);
}

/* --- the job ---------------------------------------------------------------------------------- */

static enum shoal_err run(void *arg, struct errbuf *why)
{
    struct shard_split *s = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->node->config.directory);
    const struct catalog_collection *c = NULL;
    const struct catalog_shard *shard = catalog_split_next(m, &c);
    const bool is_next = shard != NULL && shard->id == s->shard;
    struct splitting t = { .s = s, .collection = is_next ? c->name : NULL };
    session_init(&t.written);
    const enum shoal_err rc = is_next ? split(&t, why) : SHOAL_ECANCELED;
    session_release(&t.written);
    if (rc == SHOAL_OK) {
        log_info(
            "a shard was split", LOG_U64("shard", s->shard), LOG_STR("of", t.collection),
            LOG_U64("waited_ms", (clock_mono_ns(s->node->config.clock) - t.closed_ns) / NS_PER_MS));
    } else if (rc != SHOAL_ECANCELED) {
        log_warn("a shard could not be split; it is tried again", LOG_U64("shard", s->shard),
                 LOG_ERR(rc, why));
    }
    s->failures = rc == SHOAL_OK || rc == SHOAL_ECANCELED ? 0 : s->failures + 1;
    const uint64_t wait_ns = AGAIN_NS << (s->failures < LATER_MAX ? s->failures : LATER_MAX);
    s->again_ns = rc == SHOAL_OK ? 0 : after_ns(s, wait_ns);
    return rc;
}

/* Whether this node's replica leads the shard. One that is not open does not. */
static bool leads(const struct shard_split *s, const struct catalog_shard *shard)
{
    SCOPED(node_shard_release) struct node_shard *h = NULL;
    return catalog_shard_on(shard, node_id(s->node)) != NULL &&
           node_shard_acquire(s->node, shard->id, after_ns(s, OPEN_NS), &h, NULL) == SHOAL_OK &&
           shard_leads(node_shard_get(h));
}

/* What is being done. Others may have begun anew. */
static bool is_wanted(const struct shard_split *s, const struct catalog_collection *c,
                      const struct catalog_shard *shard)
{
    const uint64_t first = atomic_load(&s->first_part);
    if (shard == NULL || shard->id != s->shard) {
        return false;
    }
    const struct catalog_shard *parts = catalog_split_parts(c, shard);
    return first == 0 || (parts != NULL && parts->id == first);
}

void shard_split_look(struct shard_split *s)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->node->config.directory);
    const struct catalog_collection *c = NULL;
    const struct catalog_shard *shard = catalog_split_next(m, &c);
    if (job_is_busy(&s->job)) {
        if (!is_wanted(s, c, shard)) {
            atomic_store(&s->stop, true); /* cancelled, or taken over */
        }
    } else if (shard != NULL && clock_mono_ns(s->node->config.clock) >= s->again_ns &&
               leads(s, shard)) {
        s->shard = shard->id;
        atomic_store(&s->stop, false);
        atomic_store(&s->first_part, 0);
        job_wake(&s->job);
    }
}

/* --- a split that was cancelled --------------------------------------------------------------- */

/* The turn by which the shard can be opened: whoever splits it later has a later one, also when the
 * map is an old one here. 0: it is to be split, or is gone. */
static uint64_t turn_to_open(const struct shard_split *s, uint64_t id)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->node->config.directory);
    const struct catalog_collection *c = node__collection_of(m, id);
    const bool stays = c != NULL && c->sleep.state != CATALOG_CLOSING &&
                       node__shard_of(c, id)->parts == 0;
    return stays ? m->next_shard - 1 : 0;
}

bool shard_split_is_settled(const struct shard_split *s, struct shard *shard, uint64_t id)
{
    struct errbuf why = { 0 };
    const uint64_t turn = shard_is_closed(shard) ? turn_to_open(s, id) : 0;
    if (turn == 0) {
        return true;
    }
    const enum shoal_err rc = shard_set_closed(shard, turn, false, after_ns(s, STEP_NS), &why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTLEADER) {
        log_warn("a shard does not take writes again yet", LOG_U64("shard", id), LOG_ERR(rc, &why));
    }
    return rc == SHOAL_OK;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err shard_split_new(struct node *n, struct shard_split **out, struct errbuf *why)
{
    SCOPED(mem_free) struct shard_split *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    s->node = n;
    s->job = (struct job){ .name = "split", .run = run, .arg = s, .first_ms = JOB_WHEN_WOKEN };
    TRY(job_start(&s->job, why));
    *out = TAKE(s);
    return SHOAL_OK;
}

void shard_split_stop(struct shard_split *s)
{
    job_cancel(&s->job); /* first, so that no try begins with the flag cleared */
    atomic_store(&s->stop, true);
}

void shard_split_free(struct shard_split *s)
{
    if (s != NULL) {
        shard_split_stop(s);
        job_stop(&s->job);
        mem_free(s);
    }
}
