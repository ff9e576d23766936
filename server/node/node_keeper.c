/* A node follows the catalog's map, but opens a shard when it is first asked for: whoever asks
 * opens it, others wait. So a start takes no longer for ten thousand shards than for one.
 *
 * The node's keeper does what nobody waits for. It tells open shards of changed settings, removes
 * those that the map has no more, tries again what could not be opened, and opens the shards that
 * nobody asked for since the start, one after the other, so that interrupted work goes on and
 * damage is found; and again as often as their files are to be read. When more than NODE_OPEN_MAX
 * are open, or they hold too many descriptors, it closes the one that was asked for longest ago.
 *
 * A shard leaves in three steps: it is marked as leaving (no new references), its last reference
 * goes, the keeper closes and removes it.
 *
 * Lock order: node.mutex, then the directory's. It is not held over opening or closing a shard:
 * meanwhile the shard is `busy`, and whoever wants it waits. Only the node's keeper closes. */
#include "base/json/json_codec.h"
#include "base/log.h"
#include "base/mem.h"
#include "query/info_json.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_recovery.h"
#include "server/node/diverged_replica.h"
#include "server/node/node_descriptors.h"
#include "server/node/node_lease.h"
#include "server/node/node_pictures.h"
#include "server/node/node_private.h"
#include "server/node/node_restores.h"
#include "server/node/node_sleep.h"
#include "server/node/replica_rule.h"
#include "server/node/shard_replicas.h"
#include "server/node/shard_split.h"
#include "server/node/stray_copies.h"
#include "shard/shard_erase.h"
#include "shard/shard_expiry.h"

#include <assert.h>

/* Where it is not said: as shards do. */
#define SCRUB_EVERY_MS (UINT64_C(7) * 24 * 3600 * 1000)
/* So long a shard stays that was split or fell asleep: for gateways that have not seen the map yet.
 */
#define SPLIT_STAYS_MS 10000u
/* Between two looks while as many are open as may be. */
#define LOOK_MS 100u
/* Between two steps of a change of replicas. */
#define STEP_MS 50u
/* Of what is remembered of a closed shard. */
#define INFO_MAX (1u << 20)

/* --- following the map ------------------------------------------------------------------------ */

static enum shoal_err place_shard(struct node *n, struct catalog_collection *of,
                                  const struct catalog_shard *shard)
{
    struct node_shard *h = node_shards__find(&n->shards, shard->id);
    if (h == NULL) {
        h = node_shards__add(&n->shards, n, shard->id);
        TRY_ALLOC(h);
    }
    if (h->of == NULL || h->of->revision != of->revision) {
        h->changed = true;
        mem_free(h->info);
        h->info = NULL;
    }
    h->restored = shard->restored && !catalog_shard_on(shard, n->id)->joined;
    h->leaving = false;
    h->split_ns = 0;
    h->is_part = shard->fills != 0;
    h->awaited = catalog_shard_moves(shard);
    n->has_work = n->has_work || h->awaited || (h->shard != NULL && h->changed);
    catalog_collection_ref(of);
    catalog_collection_unref(h->of);
    h->of = of;
    h->member = shard_replicas_member(shard, n->id);
    n->has_work = n->has_work || node_shard__is_outdated(h);
    n->some_begin = n->some_begin || (h->member != 0 && !h->has_begun);
    return SHOAL_OK;
}

/* A collection that is being restored has no shards here yet. */
static bool is_placed(const struct catalog_collection *c)
{
    return c != NULL && !catalog_is_pending(c);
}

static bool is_shard_of(const struct catalog_collection *c, uint64_t shard, uint64_t node)
{
    for (size_t i = 0; is_placed(c) && i < c->shards_len; i++) {
        if (c->shards[i].id == shard && catalog_shard_on(&c->shards[i], node) != NULL) {
            return true;
        }
    }
    return false;
}

/* A catalog_change_fn. A shard that is leaving is deleted: only those are marked that the new map
 * has not, also when the rest fails. */
static enum shoal_err follow_collection(void *arg, struct catalog_collection *was,
                                        struct catalog_collection *is, struct errbuf *why)
{
    struct node *n = arg;
    (void)why;
    for (size_t i = 0; is_placed(was) && i < was->shards_len; i++) {
        struct node_shard *h = node_shards__find(&n->shards, was->shards[i].id);
        if (h != NULL && !is_shard_of(is, h->id, n->id)) {
            const bool was_split = is_placed(is) &&
                                   (was->shards[i].parts != 0 || catalog_is_asleep(is) ||
                                    was->sleep.state == CATALOG_CLOSING);
            h->leaving = !was_split;
            h->split_ns = was_split
                              ? clock_mono_ns(n->config.clock) + SPLIT_STAYS_MS * UINT64_C(1000000)
                              : 0;
            n->has_work = true;
        }
    }
    for (size_t i = 0; is_placed(is) && i < is->shards_len; i++) {
        if (catalog_shard_on(&is->shards[i], n->id) != NULL) {
            TRY(place_shard(n, is, &is->shards[i]));
        }
    }
    return SHOAL_OK;
}

static bool is_doubtful(const struct node *n, const struct catalog_map *m)
{
    struct catalog *c = directory_borrow(n->config.directory);
    if (c == NULL) {
        return false;
    }
    const bool is_so = catalog_doubts_map(c, m);
    directory_give_back(n->config.directory);
    return is_so;
}

void node__follow_map(struct node *n)
{
    assert(mutex_is_held(&n->mutex));
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(n->config.directory);
    /* By the map that expels this node, it would remove all its files. */
    if (n->id != 0 && m->epoch > n->map->epoch && !is_doubtful(n, m) &&
        !catalog_is_expelled(m, n->config.identity) &&
        catalog_map_compare(n->map, m, follow_collection, n, NULL) == SHOAL_OK) {
        struct catalog_map *old = n->map;
        n->map = m;
        m = old;
        cond_broadcast(&n->changed);
    }
}

/* --- the node's keeper ------------------------------------------------------------------------ */

/* A failure is met again with the next look. */
static void go_alone(const struct node *n, const struct node_shard *h,
                     const struct catalog_shard *shard)
{
    struct errbuf why = { 0 };
    const uint64_t deadline_ns = clock_mono_ns(n->config.clock) + NODE_PROPOSE_WAIT_NS;
    const enum shoal_err rc = shard_force_alone(h->shard, shard->members, deadline_ns, &why);
    if (rc == SHOAL_OK) {
        log_warn("a shard goes on with the replica of this node alone; the others are lost",
                 LOG_U64("shard", h->id));
    } else {
        log_warn("a shard cannot go on without its lost replicas yet", LOG_U64("shard", h->id),
                 LOG_ERR(rc, &why));
    }
}

/* Brings the shard's group towards the members that the map says. True: they are in place. */
static bool bring_replicas(const struct node *n, struct node_shard *h,
                           const struct catalog_collection *of)
{
    const struct catalog_shard *shard = node__shard_of(of, h->id);
    struct replica_view view = { .now_ns = clock_mono_ns(n->config.clock) };
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    view.is_in_place = shard_replicas_change(h->replicas, h->shard, shard) == SHOAL_OK;
    view.is_led = shard_is_led(h->shard);
    switch (replica_rule_move(of, shard, n->id, &view, &h->unled_ns, &command)) {
    case REPLICA_RESTS: return true;
    case REPLICA_SETTLES: return node__propose(n, &command, NULL, NULL) == SHOAL_OK;
    case REPLICA_GIVES_UP: (void)node__propose(n, &command, NULL, NULL); break;
    case REPLICA_GOES_ALONE: go_alone(n, h, shard); break;
    case REPLICA_WAITS: break;
    }
    return false;
}

/* Mutex held, as for those below. The keeper alone closes: an open shard stays. */
static void tell_change(struct node *n, struct node_shard *h)
{
    assert(mutex_is_held(&n->mutex));
    struct catalog_collection *of = h->of;
    catalog_collection_ref(of);
    h->changed = false;
    mutex_unlock(&n->mutex);
    shard_set_options(h->shard, &of->options);
    const bool has_schema = node_shard__bring_schema(h, of, h->shard) == SHOAL_OK;
    const bool is_behind = !shard_split_is_settled(n->split, h->shard, h->id) || !has_schema;
    const bool is_moving = h->replicas != NULL && !bring_replicas(n, h, of);
    const bool has_turn = node_sleep_follow(n, h->id, h->shard,
                                            node_sleep_turn(of, node__shard_of(of, h->id)));
    mutex_lock(&n->mutex);
    if (h->moving && !is_moving) {
        log_info("the replicas of a shard are in place", LOG_U64("shard", h->id));
    }
    h->moving = is_moving;
    n->is_moving = n->is_moving || is_moving || !has_turn;
    h->changed = h->changed || is_behind || is_moving || !has_turn;
    n->has_work = n->has_work || h->changed;
    catalog_collection_unref(of);
}

/* The map may have it again in the end: then it begins without files. */
static void remove_shard(struct node *n, struct node_shard *h)
{
    assert(mutex_is_held(&n->mutex));
    struct errbuf why = { 0 };
    char dir[DISK_PATH_MAX];
    struct catalog_collection *of = h->of;
    catalog_collection_ref(of);
    if (h->shard != NULL) {
        node_shards__closed(&n->shards, h);
    }
    h->busy = true;
    mutex_unlock(&n->mutex);
    node_shard__close(h);
    enum shoal_err rc = node__shard_dir(n, h->id, dir, &why);
    if (rc == SHOAL_OK) {
        const struct shard_config config = node__shard_config(n, h, of, dir);
        const bool is_kept = h->damaged_as != 0 || diverged_replica_member(n, h->id) != 0;
        rc = is_kept ? node__put_aside(n, &config, &why) : shard_remove(&config, &why);
    }
    if (rc == SHOAL_OK) {
        rc = replica_copy_remove(n->config.disk, n->config.dir, h->id, &why);
    }
    if (rc != SHOAL_OK) {
        log_warn("a deleted shard's files could not be removed", LOG_U64("shard", h->id),
                 LOG_STR("dir", dir), LOG_ERR(rc, &why));
    } else {
        log_info("shard removed", LOG_U64("shard", h->id));
    }
    mutex_lock(&n->mutex);
    catalog_collection_unref(of);
    h->busy = false;
    cond_broadcast(&n->changed);
    if (h->leaving) {
        node_shards__remove(&n->shards, h);
        node_shard__free(h);
    }
}

/* Opens it with other replicas, or with what came from one, as soon as nobody uses it. */
static void renew(struct node *n, struct node_shard *h)
{
    struct errbuf why = { 0 };
    if (h->refs > 0) {
        shard_interrupt_erasure(h->shard);
        n->has_work = true;
        return;
    }
    h->busy = true;
    node_shards__closed(&n->shards, h);
    mutex_unlock(&n->mutex);
    node_shard__close(h);
    mutex_lock(&n->mutex);
    h->busy = false;
    (void)node__open_shard(n, h, &why); /* it keeps what came of it */
}

static void look_after(struct node *n, struct node_shard *h)
{
    assert(mutex_is_held(&n->mutex));
    struct errbuf why;
    if (h->split_ns != 0) {
        h->leaving = clock_mono_ns(n->config.clock) >= h->split_ns;
        n->has_work = true;
        if (!h->leaving) {
            return;
        }
    }
    if (h->awaited) { /* others wait for each step of it */
        n->is_moving = true;
        n->has_work = true;
    }
    if (h->leaving && h->refs == 0 && !h->busy) {
        remove_shard(n, h);
    } else if (h->leaving || h->busy) {
        if (!h->busy) {
            shard_interrupt_erasure(h->shard); /* It has users, so it is open. */
        }
        n->has_work = true;                        /* later */
        n->is_moving = n->is_moving || h->leaving; /* A drop may wait for it. */
    } else if (node_shard__is_outdated(h) ||
               (h->replicas != NULL && replica_copy_waits(h->replicas->state))) {
        renew(n, h);
    } else if (h->shard != NULL && h->changed) {
        tell_change(n, h);
    } else if (h->failure != NULL && clock_mono_ns(n->config.clock) >= h->failure->retry_ns) {
        (void)node__open_shard(n, h, &why); /* it keeps what came of it */
    } else if (h->failure != NULL) {
        n->has_work = true;
    } else if (h->shard == NULL && h->awaited) {
        (void)node__open_shard(n, h, &why);
    }
}

static void look_after_all(struct node *n)
{
    assert(mutex_is_held(&n->mutex));
    n->is_moving = false;
    if (!n->has_work) {
        return;
    }
    n->has_work = false;
    struct node_shard *h = node_shards__after(&n->shards, 0);
    while (h != NULL && !n->stopping) {
        const uint64_t id = h->id;
        look_after(n, h);
        h = node_shards__after(&n->shards, id);
    }
}

static uint64_t next_round_ns(const struct node *n)
{
    const uint64_t every_ms = n->config.scrub.every_ms;
    return clock_mono_ns(n->config.clock) +
           (every_ms != 0 ? every_ms : SCRUB_EVERY_MS) * UINT64_C(1000000);
}

/* Closed shards do not read their files again (upkeep/scrubber.h): each is opened for it. */
static void begin_round(struct node *n)
{
    assert(mutex_is_held(&n->mutex));
    if (n->config.scrub.bytes_per_s != 0 && clock_mono_ns(n->config.clock) >= n->next_round_ns) {
        n->looked_upto = 0;
        n->next_round_ns = next_round_ns(n);
    }
}

/* Opens the next shard that was not open in this round. False: there is none. */
static bool look_at_next(struct node *n)
{
    assert(mutex_is_held(&n->mutex));
    struct errbuf why;
    struct node_shard *h = node_shards__after(&n->shards, n->looked_upto);
    while (h != NULL && (h->shard != NULL || h->failure != NULL || h->busy || h->leaving)) {
        h = node_shards__after(&n->shards, h->id);
    }
    n->looked_upto = h == NULL ? node_shards__last(&n->shards) : h->id;
    if (h == NULL || n->stopping) {
        return false;
    }
    (void)node__open_shard(n, h, &why);
    return true;
}

/* NULL: out of memory, or it cannot be told. Then it is opened to be asked. */
static char *print_info(struct shard *shard)
{
    struct shard_request request = { .kind = SHARD_INFO };
    struct shard_answer answer;
    SCOPED(arena_release) struct arena arena = arena_make(INFO_MAX);
    SCOPED(buf_release) struct buf text = buf_make(INFO_MAX);
    size_t len = 0;
    const bool is_printed = shard_answer(shard, &request, &arena, &answer) == SHOAL_OK &&
                            json_encode(&shard_info_type, &answer, &text) == SHOAL_OK &&
                            buf_cstr(&text) != NULL;
    return is_printed ? buf_detach(&text, &len) : NULL;
}

/* Mutex held, and given away meanwhile. One that is at work stays open. */
static void close_shard(struct node *n, struct node_shard *h)
{
    assert(mutex_is_held(&n->mutex));
    struct shard *shard = h->shard;
    char *info = NULL;
    assert(h->refs == 0 && !h->busy);
    h->busy = true;
    mutex_unlock(&n->mutex);
    const bool may_close = shard_rests(shard);
    const uint32_t unerased_s = may_close ? shard_unerased_since(shard) : ERASURE_UNKNOWN;
    const int64_t first_expiry_us = may_close ? shard_first_expiry(shard) : 0;
    if (may_close) {
        info = print_info(shard);
        shard_shelve(shard);
    }
    mutex_lock(&n->mutex);
    h->busy = false;
    if (may_close) {
        h->shard = NULL;
        h->unerased_s = unerased_s;
        h->first_expiry_us = first_expiry_us;
        node_shards__closed(&n->shards, h);
        mem_free(h->info);
        h->info = h->changed ? NULL : info;
        mem_free(h->changed ? info : NULL);
    }
    cond_broadcast(&n->changed);
}

static bool has_surplus(const struct node_shards *s)
{
    return s->open_len > NODE_OPEN_MAX || node__descriptors_exceed(NODE_CLOSES_SHARDS);
}

/* Looks at each once a call. */
static void close_surplus(struct node *n)
{
    assert(mutex_is_held(&n->mutex));
    struct node_shards *s = &n->shards;
    for (size_t left = s->open_len; left > 0 && has_surplus(s) && !n->stopping; left--) {
        struct node_shard *h = s->oldest;
        node_shards__touch(s, h);
        if (h->refs == 0 && !h->leaving && !h->awaited) {
            close_shard(n, h);
        }
    }
}

/* Returns the pause until the next round. */
static uint64_t look_at_shards(struct node *n)
{
    assert(mutex_is_held(&n->mutex));
    node__follow_map(n);
    look_after_all(n);
    const bool some_begin = node__look_at_replicas(n);
    const bool looked = look_at_next(n);
    node_expiry_look(n);
    if (!looked) {
        begin_round(n);
    }
    n->is_crowded = has_surplus(&n->shards) ||
                    (n->is_crowded && n->shards.open_len < n->shards.len);
    close_surplus(n);
    if (n->is_crowded || looked) {
        return n->is_crowded ? LOOK_MS : 0;
    }
    return n->is_moving || some_begin ? STEP_MS : NODE_REOPEN_MS;
}

enum shoal_err node__keep(void *node, struct errbuf *why)
{
    struct node *n = node;
    (void)why;
    if (n->id == 0) {
        const uint64_t id = node__join(n);
        node_quota_follow(n); /* No shard is open before it has its id. */
        node__plan_large_segments(n);
        SCOPED_LOCK(&n->mutex);
        n->id = id;
        n->next_round_ns = next_round_ns(n);
    }
    if (n->id == 0 || job_is_cancelled(&n->keeper)) {
        job_cancel(&n->keeper);
        return SHOAL_ECANCELED;
    }
    mutex_lock(&n->mutex);
    const uint64_t pause_ms = look_at_shards(n);
    SCOPED(catalog_map_unref) struct catalog_map *m = n->map;
    catalog_map_ref(m);
    mutex_unlock(&n->mutex);
    if (n->membership.has_joined) {
        n->is_tidy = n->is_tidy || node__remove_leftovers(n, m);
        node__confirm_fences(n);
    }
    if (m->epoch != n->swept_epoch) { /* A dropped collection's name may soon be another's. */
        (void)stray_copies_sweep(n, &(struct stray_sweep){ 0 }, NULL); /* The eraser retries. */
        n->swept_epoch = m->epoch;
    }
    node_pictures_sweep(n->pictures);
    node_restores_sweep(n->restores);
    node_quota_follow(n);
    node__plan_large_segments(n);
    if (!node__tell_catalog(n)) {
        shard_split_stop(n->split);
        job_cancel(&n->keeper);
        return SHOAL_ECANCELED;
    }
    shard_split_look(n->split);
    job_wake_in(&n->keeper, pause_ms);
    return SHOAL_OK;
}
