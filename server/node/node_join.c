/* What a node tells the catalog of itself: that it is there, and whether it has room. */
#include "base/log.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_zones.h"
#include "server/directory/directory_calls.h"
#include "server/node/log_loss.h"
#include "server/node/node_private.h"
#include "shard/upkeep/build_budget.h"

/* Bytes that a node has to spare, or it gets no other shard. */
#define ROOM_MIN (INT64_C(256) << 20)
/* For the first map. A catalog that nobody has joined yet sends none. */
#define MAP_WAIT_NS UINT64_C(500000000)
#define ZONE_ASK_NS UINT64_C(1000000000)
#define ZONE_CHECK_EVERY_NS UINT64_C(5000000000)

/* The map is a late one now: shards that it does not have yet never had a log here. */
static void bound_loss(struct node *n, uint64_t below)
{
    struct errbuf why = { 0 };
    if (atomic_load(&n->lost_below) != LOG_LOSS_ALL) {
        return;
    }
    atomic_store(&n->lost_below, below);
    const enum shoal_err rc = log_loss_bound(n->config.disk, n->config.dir, below, &why);
    if (rc != SHOAL_OK) { /* with the next start again */
        log_warn("which shards have lost their log could not be kept", LOG_ERR(rc, &why));
    }
}

/* Only the node's keeper refuses it. */
static bool is_refused(const struct node *n)
{
    return n->refusal.code != SHOAL_OK;
}

static bool is_there(void *arg, const char *address)
{
    const struct node *n = arg;
    return directory_reaches(n->config.directory, address);
}

static void note_joined(struct node *n)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(n->config.directory);
    n->membership.has_joined = true;
    bound_loss(n, m->next_shard);
    SCOPED_LOCK(&n->mutex);
    n->joined_epoch = m->epoch;
}

static void note_outcome(struct node *n, enum membership_step step, enum shoal_err rc, uint64_t id,
                         const struct errbuf *why)
{
    if (step == MEMBERSHIP_JOIN && rc == SHOAL_OK && !n->membership.has_joined) {
        log_info("node joined", LOG_STR("name", n->config.name), LOG_U64("node", id));
        note_joined(n);
    } else if (step == MEMBERSHIP_REPLACE && rc == SHOAL_OK) {
        log_warn("this node replaces one of its name or address that does not answer; the "
                 "replicas of that one are made anew");
    } else if (step == MEMBERSHIP_REPLACE && !n->is_told) {
        log_warn("the node that this one replaces cannot be removed yet", LOG_ERR(rc, why));
        n->is_told = true;
    }
}

/* A node that is away has no doubt to tell. */
static bool doubts_zone(struct node *n, const struct catalog_node *other)
{
    bool believes = true;
    struct rpc_call call = { .rpc = &directory_zone_rpc,
                             .reply = &believes,
                             .deadline_ns = clock_mono_ns(n->config.clock) + ZONE_ASK_NS };
    return !other->is_lost && strcmp(other->identity, n->config.identity) != 0 &&
           directory_rpc_node(n->config.directory, other, NULL, &call, NULL) == SHOAL_OK &&
           !believes;
}

/* A node whose certificate names a zone believes no --zone, and calls nobody who is listed in a
 * zone by that alone. A replica here would then keep its shard from taking writes. So all nodes are
 * asked before this one joins, and later one at a time. */
static void check_zone(struct node *n, const struct catalog_map *m)
{
    const struct transport *t = n->config.transport;
    const uint64_t now_ns = clock_mono_ns(n->config.clock);
    if (t->is_zone_certified || n->is_zone_unproved || m->nodes_len == 0 ||
        now_ns < n->zone_check_ns) {
        return;
    }
    const size_t asks = n->zone_checks == 0 ? m->nodes_len : 1;
    n->zone_check_ns = now_ns + ZONE_CHECK_EVERY_NS;
    for (size_t i = 0; i < asks && !n->is_zone_unproved; i++) {
        const struct catalog_node *other = &m->nodes[n->zone_checks++ % m->nodes_len];
        n->is_zone_unproved = doubts_zone(n, other);
        if (n->is_zone_unproved) {
            log_warn("another node believes only certificates, and this node's names no zone. It "
                     "counts as in none, once it holds no replica that needs one; give it a "
                     "certificate with its zone",
                     LOG_STR("zone", t->zone), LOG_STR("other", other->name));
        }
    }
}

static const char *zone_to_tell(struct node *n, const struct catalog_map *m)
{
    const char *zone = n->config.transport == NULL ? "" : n->config.transport->zone;
    if (zone[0] == '\0') {
        return NULL;
    }
    check_zone(n, m);
    const struct catalog_node *self = catalog_map_identity(m, n->config.identity);
    const bool gives_up = n->is_zone_unproved &&
                          (self == NULL ||
                           catalog_zones_check_change(m, self, "", NULL) == SHOAL_OK);
    return gives_up ? "" : zone;
}

/* Does what the membership asks for next. After a join, *id is the node's. */
static enum shoal_err take_step(struct node *n, uint64_t *id, struct errbuf *why)
{
    TRY(node__check_claim(n, why));
    directory_announce(n->config.directory);
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(n->config.directory);
    n->membership.zone = zone_to_tell(n, m);
    const enum membership_step step = membership_next(
        &n->membership, m, clock_mono_ns(n->config.clock), &command, why);
    atomic_store(&n->is_refilling, n->membership.is_refilling);
    if (step == MEMBERSHIP_EXPELLED) {
        node__expel(n, why);
    }
    if (step != MEMBERSHIP_JOIN && step != MEMBERSHIP_REPLACE) {
        return step == MEMBERSHIP_REST ? SHOAL_OK : SHOAL_ECONFLICT;
    }
    const enum shoal_err rc = node__propose(n, &command, id, why);
    note_outcome(n, step, rc, *id, why);
    if (step == MEMBERSHIP_JOIN &&
        rc == SHOAL_EVALIDATION) { /* Its zone or release does not fit. */
        node__refuse(n, why);
    }
    return rc;
}

/* Tells the catalog when there is no room for another shard here, and when there is again. */
static void tell_room(struct node *n)
{
    const struct node_config *config = &n->config;
    struct errbuf why = { 0 };
    int64_t room = 0;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(n->config.directory);
    const struct catalog_node *self = m->nodes_len > 1 ? catalog_map_node(m, n->id) : NULL;
    if (self == NULL || directory_is_sick(config->directory, 0) || /* It stays marked. */
        build_budget_disk_room(config->budget, config->disk, config->dir, &room, NULL) !=
            SHOAL_OK) {
        return;
    }
    const bool is_full = room < (self->is_full ? 2 * ROOM_MIN : ROOM_MIN) ||
                         build_budget_refusal(config->budget) != NULL;
    if (is_full == self->is_full) {
        return;
    }
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    (void)catalog_command_mark(&command, n->id, CATALOG_MARK_FULL, is_full);
    const enum shoal_err rc = node__propose(n, &command, NULL, &why);
    if (rc == SHOAL_OK && is_full) {
        log_warn("this node is short of room; it gets no more shards, and others lead for it");
    } else if (rc == SHOAL_OK) {
        log_info("this node has room again");
    } else if (rc != SHOAL_ECANCELED) { /* with the next look again */
        log_warn("the cluster does not know yet whether this node has room", LOG_ERR(rc, &why));
    }
}

void node__plan_large_segments(struct node *n)
{
    const struct node_config *c = &n->config;
    int64_t room = 0;
    const bool has_room = build_budget_disk_room(c->budget, c->disk, c->dir, &room, NULL) ==
                              SHOAL_OK &&
                          room > 0;
    build_budget_set_large_room(c->budget, has_room ? (uint64_t)room : 0);
}

/* What the last map says; 0: nothing of this node. */
static uint64_t recall_id(const struct node *n)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(n->config.directory);
    const struct catalog_node *self = catalog_map_identity(m, n->config.identity);
    return self == NULL ? 0 : self->id;
}

uint64_t node__join(struct node *n)
{
    struct errbuf why = { 0 };
    uint64_t id = 0;
    bool told = false;
    n->membership = (struct membership){ .name = n->config.name,
                                         .identity = n->config.identity,
                                         .url = n->config.url,
                                         .is_there = is_there,
                                         .arg = n,
                                         .is_new = n->config.is_new };
    const uint64_t until_ns = clock_mono_ns(n->config.clock) + MAP_WAIT_NS;
    if (directory_knows_others(n->config.directory) && /* the claim is checked by their map */
        directory_wait(n->config.directory, 0, until_ns) == SHOAL_ECANCELED) {
        return 0;
    }
    do {
        err_clear(&why);
        const enum shoal_err rc = take_step(n, &id, &why);
        if (rc == SHOAL_OK) {
            uint64_t value = 0;
            (void)take_step(n, &value, &why); /* It knows whom it replaces before it is ready. */
            return id;
        }
        if (is_refused(n)) {
            return 0;
        }
        if (!told) {
            log_warn("this node has not joined its cluster yet", LOG_STR("name", n->config.name),
                     LOG_ERR(rc, &why));
            told = true;
        }
        id = rc == SHOAL_ECONFLICT || rc == SHOAL_ECANCELED ? 0 : recall_id(n);
    } while (id == 0 && job_pause(&n->keeper, 500));
    return id;
}

bool node__tell_catalog(struct node *n)
{
    struct errbuf why = { 0 };
    uint64_t id = 0;
    if (take_step(n, &id, &why) == SHOAL_OK) { /* Otherwise the next look tries again. */
        tell_room(n);
    }
    return !is_refused(n);
}
