#include "server/catalog/control/membership.h"

#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_join.h"
#include "server/catalog/catalog_recovery.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/replica_placement.h"

#include <stdio.h>
#include <string.h>

/* Between two tries to change the name or the zone, which the catalog may refuse. */
#define RENAME_NS UINT64_C(5000000000)

struct interim_name {
    char text[CATALOG_NAME_MAX + 1];
};

static struct interim_name interim_name(const char *wanted, const char *identity)
{
    struct interim_name name;
    (void)snprintf(name.text, sizeof(name.text), "%.240s-%.8s", wanted, identity);
    return name;
}

static bool is_other(const struct membership *ms, const struct catalog_node *n)
{
    return strcmp(n->identity, ms->identity) != 0;
}

static const struct catalog_node *find_namesake(const struct membership *ms,
                                                const struct catalog_map *m)
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (is_other(ms, &m->nodes[i]) && strcmp(m->nodes[i].name, ms->name) == 0) {
            return &m->nodes[i];
        }
    }
    return NULL;
}

static bool has_same_url(const struct membership *ms, const struct catalog_node *n)
{
    return ms->url[0] != '\0' && strcmp(n->url, ms->url) == 0;
}

static bool answers(const struct membership *ms, const struct catalog_node *n)
{
    return ms->is_there(ms->arg, catalog_node_address(n).text);
}

static enum membership_step join_as(const struct membership *ms, const char *name,
                                    struct buf *command)
{
    (void)catalog_command_join(command, name, ms->identity, ms->url);
    (void)catalog_join_add_zone(command, ms->zone);
    return MEMBERSHIP_JOIN;
}

/* Joins as a node that the map does not have. */
static enum membership_step join_anew(struct membership *ms, const struct catalog_map *m,
                                      uint64_t now_ns, struct buf *command, struct errbuf *why)
{
    const struct catalog_node *namesake = find_namesake(ms, m);
    if (namesake == NULL) {
        return join_as(ms, ms->name, command);
    }
    /* A namesake that has answered once is never taken for a lost disk, even while it restarts. */
    ms->has_namesake = ms->has_namesake || answers(ms, namesake);
    if (ms->has_namesake) {
        (void)catalog_join_refuse_name(slice_from_str(ms->name), why);
        return MEMBERSHIP_WAIT;
    }
    ms->silent_ns = ms->silent_ns == 0 ? now_ns : ms->silent_ns;
    if (!has_same_url(ms, namesake) && !namesake->is_lost &&
        now_ns - ms->silent_ns < MEMBERSHIP_SILENT_MS * UINT64_C(1000000)) {
        (void)err_set(why, SHOAL_ECONFLICT,
                      "another node is called \"%s\"; this one replaces it if it stays silent",
                      ms->name);
        return MEMBERSHIP_WAIT;
    }
    return join_as(ms, interim_name(ms->name, ms->identity).text, command);
}

/* An empty directory was started in this node's place, as happens when its disk is not mounted. */
static bool is_stand_in(const struct membership *ms, const struct catalog_node *n)
{
    return has_same_url(ms, n) && strcmp(n->name, interim_name(ms->name, n->identity).text) == 0;
}

/* Known nodes that swap addresses replace nobody, so only a new one goes by the address. */
static const struct catalog_node *find_predecessor(const struct membership *ms,
                                                   const struct catalog_map *m, bool is_interim)
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        const struct catalog_node *n = &m->nodes[i];
        const bool is_taken_over = (is_interim && strcmp(n->name, ms->name) == 0) ||
                                   (ms->is_new && has_same_url(ms, n)) || is_stand_in(ms, n);
        if (is_other(ms, n) && is_taken_over && !(n->leaves && n->is_lost) && !answers(ms, n)) {
            return n;
        }
    }
    return NULL;
}

/* A shard that has lost its majority, or for which no node has room, waits for an operator. */
static bool is_refilled(const struct catalog_map *m, const struct catalog_shard *shard)
{
    struct catalog_health health;
    catalog_shard_health(m, shard, &health);
    bool has_place = catalog_shard_moves(shard);
    for (size_t i = 0; i < m->nodes_len && !has_place; i++) {
        has_place = catalog_node_takes(&m->nodes[i]) && catalog_zones_admit(shard, &m->nodes[i]) &&
                    catalog_shard_on(shard, m->nodes[i].id) == NULL;
    }
    const bool is_pair = shard->replicas_len == 2 && health.there == 1;
    return health.there < health.wanted && (health.can_move || is_pair) && has_place;
}

static bool lacks_copies(const struct catalog_map *m)
{
    for (size_t i = 0; i < m->active_len; i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        for (size_t s = 0; s < c->shards_len && !catalog_is_pending(c); s++) {
            if (is_refilled(m, &c->shards[s])) {
                return true;
            }
        }
    }
    return false;
}

enum membership_step membership_next(struct membership *ms, const struct catalog_map *m,
                                     uint64_t now_ns, struct buf *command, struct errbuf *why)
{
    if (catalog_is_expelled(m, ms->identity)) {
        (void)err_set(why, SHOAL_ECONFLICT,
                      "the cluster was recovered without this node, whose data may differ from the "
                      "cluster's by now; its files stay as they are. Join with an empty --data");
        return MEMBERSHIP_EXPELLED;
    }
    const struct catalog_node *self = catalog_map_identity(m, ms->identity);
    if (self == NULL && ms->has_joined) {
        return MEMBERSHIP_REST; /* It was removed, and joins again with its next start. */
    }
    if (self == NULL) {
        ms->is_new = ms->is_new || m->epoch > 0;
        return join_anew(ms, m, now_ns, command, why);
    }
    if (!ms->has_joined) {
        return join_as(ms, self->name, command);
    }
    if (ms->zone != NULL && strcmp(self->zone, ms->zone) != 0 && now_ns >= ms->rename_ns) {
        ms->rename_ns = now_ns + RENAME_NS;
        return join_as(ms, self->name, command);
    }
    const bool is_interim = strcmp(self->name, interim_name(ms->name, ms->identity).text) == 0;
    const struct catalog_node *predecessor = find_predecessor(ms, m, is_interim);
    if (predecessor != NULL && self->leaves && has_same_url(ms, predecessor)) {
        (void)catalog_command_stay(command, self->name, ms->identity, ms->url);
        (void)catalog_join_add_zone(command, ms->zone);
        return MEMBERSHIP_JOIN;
    }
    if (predecessor != NULL) {
        ms->is_refilling = true;
        (void)catalog_command_remove_node(command, predecessor->id, true, true);
        return MEMBERSHIP_REPLACE;
    }
    ms->is_refilling = ms->is_refilling && lacks_copies(m);
    if (is_interim && find_namesake(ms, m) == NULL && now_ns >= ms->rename_ns) {
        ms->rename_ns = now_ns + RENAME_NS;
        (void)catalog_command_rename(command, ms->name, ms->identity, ms->url);
        (void)catalog_join_add_zone(command, ms->zone);
        return MEMBERSHIP_JOIN;
    }
    return MEMBERSHIP_REST;
}
