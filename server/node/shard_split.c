#include "server/node/shard_split.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_split.h"
#include "server/node/shard_copier.h"

#include <assert.h>
#include <inttypes.h>

#define NS_PER_MS UINT64_C(1000000)
/* For the catalog to take a command, and for the shard to be closed. */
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
    struct shard_split_config config;
    struct thread thread;
    bool is_started;             /* there is a thread to be joined */
    atomic_bool is_over;         /* it has ended */
    atomic_bool stop;            /* it is to end */
    atomic_bool is_closing;      /* and none is to begin any more */
    _Atomic uint64_t first_part; /* that it fills; 0: none yet */
    uint64_t shard;              /* that it splits */
    /* The thread's while it runs: */
    unsigned failures; /* one after the other */
    uint64_t again_ns; /* not to begin before */
};

/* What one try knows. */
struct splitting {
    struct shard_split *s;
    char *collection;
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

static enum shoal_err replica_channel(const struct shard_split_config *config,
                                      const struct catalog_map *m,
                                      const struct catalog_collection *c, uint64_t shard,
                                      uint64_t node, struct channel **out, struct errbuf *why)
{
    if (node == node_id(config->node)) {
        return channel_local_new(node_source(config->node), shard, out);
    }
    const struct catalog_node *n = catalog_map_node(m, node);
    struct transport_peer *peer = NULL;
    if (n == NULL || config->transport == NULL) {
        return err_set(why, SHOAL_EUNAVAILABLE, "there is no way to node %" PRIu64, node);
    }
    enum shoal_err rc = transport_dial(config->transport, catalog_node_address(n).text, &peer, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct channel_peer way = { .peer = peer, .release = free_peer, .arg = peer };
    rc = channel_remote_new(&way, shard, &c->schema, out);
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
                                                    .rand = t->s->config.rand,
                                                    .written = &t->written,
                                                    .stopping = &t->s->stop };
    enum shoal_err rc = SHOAL_OK;
    size_t len = 0;
    for (; len < part->replicas_len && rc == SHOAL_OK; len += rc == SHOAL_OK) {
        rc = replica_channel(&t->s->config, m, c, part->id, part->replicas[len].node, &list[len],
                             why);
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
    return clock_mono_ns(s->config.clock) + ns;
}

static enum shoal_err fill(struct splitting *t, struct errbuf *why)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_fill(&command, slice_from_str(t->collection), t->s->shard);
    return directory_propose_printed(t->s->config.directory, &command, after_ns(t->s, STEP_NS),
                                     &t->first_part, why);
}

static enum shoal_err take_over(const struct splitting *t, struct errbuf *why)
{
    const struct catalog_take_over change = { .collection = slice_from_str(t->collection),
                                              .shard = t->s->shard,
                                              .first_part = t->first_part,
                                              .schema_version = t->schema_version };
    struct buf command;
    uint64_t value = 0;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_take_over(&command, &change);
    return directory_propose_printed(t->s->config.directory, &command, after_ns(t->s, STEP_NS),
                                     &value, why);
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
static enum shoal_err copy(struct splitting *t, const struct collection *parts, struct errbuf *why)
{
    struct shard_copier c = { .from = t->shard,
                              .to = parts,
                              .clock = t->s->config.clock,
                              .rand = t->s->config.rand,
                              .stop = &t->s->stop };
    enum shoal_err rc = shard_copier_begin(&c, why);
    while (rc == SHOAL_OK && !c.has_all) {
        const uint64_t begun_ns = clock_mono_ns(c.clock);
        rc = shard_copier_step(&c, why);
        rest(c.clock, begun_ns);
    }
    shard_copy_bound(t->shard, SHARD_COPY_BYTES_LAST);
    uint64_t ops = 0;
    unsigned rounds = 0;
    do {
        ops = c.ops;
        rc = rc == SHOAL_OK ? shard_copier_follow(&c, why) : rc;
    } while (rc == SHOAL_OK && c.ops - ops > OPS_FEW && ++rounds < ROUNDS_MAX);
    if (rc == SHOAL_OK) {
        t->closed_ns = clock_mono_ns(c.clock);
        rc = set_closed(t, true, why);
    }
    rc = rc == SHOAL_OK ? shard_copier_follow(&c, why) : rc;
    shard_copier_end(&c);
    if (rc != SHOAL_OK && t->closed_ns != 0) { /* nobody was asked to let the parts take over */
        (void)set_closed(t, false, NULL);
    }
    if (rc == SHOAL_OK) {
        log_info("a shard was copied to its parts", LOG_U64("shard", t->s->shard),
                 LOG_U64("points", c.points), LOG_U64("writes", c.ops));
    }
    return rc;
}

static enum shoal_err find_parts(struct splitting *t, struct collection **out, struct errbuf *why)
{
    struct catalog_map *m = directory_map(t->s->config.directory);
    const struct catalog_collection *c = NULL;
    const struct catalog_shard *shard = catalog_split_next(m, &c);
    const struct catalog_shard *parts = shard == NULL ? NULL : catalog_split_parts(c, shard);
    enum shoal_err rc = SHOAL_ECANCELED;
    if (parts != NULL && parts->id == t->first_part) {
        t->schema_version = c->schema.version;
        rc = reach_parts(t, m, c, parts, shard->parts, out, why);
    }
    catalog_map_unref(m);
    return rc;
}

static enum shoal_err split(struct splitting *t, struct errbuf *why)
{
    struct collection *parts = NULL;
    enum shoal_err rc = fill(t, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    atomic_store(&t->s->first_part, t->first_part);
    rc = find_parts(t, &parts, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (shard_is_closed(t->shard)) { /* by a try before this one */
        rc = set_closed(t, false, why);
    }
    rc = rc == SHOAL_OK ? copy(t, parts, why) : rc;
    rc = rc == SHOAL_OK ? take_over(t, why) : rc;
    collection_unref(parts);
    return rc;
}

/* --- the thread ------------------------------------------------------------------------------- */

static char *find_collection(const struct shard_split *s)
{
    struct catalog_map *m = directory_map(s->config.directory);
    const struct catalog_collection *c = NULL;
    const struct catalog_shard *shard = catalog_split_next(m, &c);
    char *name = shard != NULL && shard->id == s->shard ? mem_strdup(c->name) : NULL;
    catalog_map_unref(m);
    return name;
}

static void run(void *arg)
{
    struct shard_split *s = arg;
    struct splitting t = { .s = s, .collection = find_collection(s) };
    struct node_shard *h = NULL;
    struct errbuf why = { 0 };
    session_init(&t.written);
    enum shoal_err rc = t.collection == NULL ? SHOAL_ECANCELED
                                             : node_shard_acquire(s->config.node, s->shard,
                                                                  after_ns(s, STEP_NS), &h, &why);
    if (rc == SHOAL_OK) {
        t.shard = node_shard_get(h);
        log_info("a shard is being split", LOG_U64("shard", s->shard), LOG_STR("of", t.collection));
        rc = split(&t, &why);
        node_shard_release(h);
    }
    if (rc == SHOAL_OK) {
        log_info("a shard was split", LOG_U64("shard", s->shard), LOG_STR("of", t.collection),
                 LOG_U64("waited_ms", (clock_mono_ns(s->config.clock) - t.closed_ns) / NS_PER_MS));
    } else if (rc != SHOAL_ECANCELED) {
        log_warn("a shard could not be split; it is tried again", LOG_U64("shard", s->shard),
                 LOG_ERR(rc, &why));
    }
    s->failures = rc == SHOAL_OK || rc == SHOAL_ECANCELED ? 0 : s->failures + 1;
    const uint64_t wait_ns = AGAIN_NS << (s->failures < LATER_MAX ? s->failures : LATER_MAX);
    s->again_ns = rc == SHOAL_OK ? 0 : after_ns(s, wait_ns);
    session_release(&t.written);
    mem_free(t.collection);
    atomic_store(&s->is_over, true);
}

/* Whether this node's replica leads the shard. One that is not open does not. */
static bool leads(const struct shard_split *s, const struct catalog_shard *shard)
{
    struct node_shard *h = NULL;
    if (catalog_shard_on(shard, node_id(s->config.node)) == NULL ||
        node_shard_acquire(s->config.node, shard->id, after_ns(s, OPEN_NS), &h, NULL) != SHOAL_OK) {
        return false;
    }
    const bool is_leader = shard_leads(node_shard_get(h));
    node_shard_release(h);
    return is_leader;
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
    struct catalog_map *m = directory_map(s->config.directory);
    const struct catalog_collection *c = NULL;
    const struct catalog_shard *shard = catalog_split_next(m, &c);
    if (s->is_started && atomic_load(&s->is_over)) {
        thread_join(&s->thread);
        s->is_started = false;
    }
    if (s->is_started && !is_wanted(s, c, shard)) {
        atomic_store(&s->stop, true); /* cancelled, or taken over */
    }
    const bool is_early = !s->is_started && clock_mono_ns(s->config.clock) < s->again_ns;
    if (!s->is_started && shard != NULL && !is_early && !atomic_load(&s->is_closing) &&
        leads(s, shard)) {
        s->shard = shard->id;
        atomic_store(&s->stop, false);
        atomic_store(&s->is_over, false);
        atomic_store(&s->first_part, 0);
        s->is_started = thread_start(&s->thread, "split", run, s, NULL) == SHOAL_OK;
        if (atomic_load(&s->is_closing)) {
            atomic_store(&s->stop, true);
        }
    }
    catalog_map_unref(m);
}

/* --- a split that was cancelled --------------------------------------------------------------- */

/* The turn by which the shard can be opened: whoever splits it later has a later one, also when the
 * map is an old one here. 0: it is to be split, or is gone. */
static uint64_t turn_to_open(const struct shard_split *s, uint64_t id)
{
    struct catalog_map *m = directory_map(s->config.directory);
    uint64_t turn = 0;
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        for (size_t k = 0; k < c->shards_len && c->sleep.state != CATALOG_CLOSING; k++) {
            turn = c->shards[k].id == id && c->shards[k].parts == 0 ? m->next_shard - 1 : turn;
        }
    }
    catalog_map_unref(m);
    return turn;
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

enum shoal_err shard_split_new(const struct shard_split_config *config, struct shard_split **out)
{
    *out = mem_calloc(1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    (*out)->config = *config;
    return SHOAL_OK;
}

void shard_split_stop(struct shard_split *s)
{
    atomic_store(&s->is_closing, true);
    atomic_store(&s->stop, true);
}

void shard_split_free(struct shard_split *s)
{
    if (s != NULL) {
        shard_split_stop(s);
        if (s->is_started) {
            thread_join(&s->thread);
        }
        mem_free(s);
    }
}
