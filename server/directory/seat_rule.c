#include "server/directory/seat_rule.h"

#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_recovery.h"
#include "server/catalog/catalog_replicas.h"

#include <string.h>

static enum seat_step propose(const struct catalog_group *group, struct buf *command)
{
    (void)catalog_command_seats(command, group);
    return SEAT_PROPOSE;
}

enum seat_step seat_rule_own(const struct catalog_map *m, const struct catalog_node *self,
                             uint64_t member, bool has_forgotten, struct buf *command)
{
    if (m->group.cluster == 0 || catalog_is_expelled(m, self->identity)) {
        return SEAT_REST;
    }
    const struct catalog_replica *own = catalog_group_seat(m, self->identity);
    if (member != 0 && (own == NULL || own->member != member)) {
        return SEAT_DROP;
    }
    if (own == NULL) {
        return SEAT_REST;
    }
    if (member == 0 && own->comes) {
        return SEAT_TAKE;
    }
    struct catalog_group next = m->group;                 /* It borrows the map's texts. */
    if ((member == 0 || has_forgotten) && !own->leaves) { /* The copy is to come anew. */
        catalog_replica_let_go(&next.seats.replicas[own - m->group.seats.replicas]);
        return propose(&next, command);
    }
    if (own->node == 0 && strcmp(next.home_url, self->url) != 0) {
        next.home_url = self->url;
        return propose(&next, command);
    }
    return SEAT_REST;
}

static bool hears_a_voter(struct catalog_keeper *k, const struct catalog_map *m,
                          const struct catalog_shard *shard)
{
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        const struct catalog_node *n = catalog_map_node(m, r->node);
        uint64_t away_ns = 0;
        if (!r->comes && !r->leaves && !n->is_lost) {
            catalog_keeper_doubt(k, n);
            if (catalog_keeper_hears(k, n, &away_ns)) {
                return true;
            }
        }
    }
    return false;
}

/* A move that is cancelled calls its old replica back, also to a node that is lost. The state
 * machine leaves out only new replicas there, and copies of all versions must apply a log alike. So
 * the leader gives the old one up by a command; else no other shard would be mended. It does not
 * while the others are silent too, since the old one may be the only one that returns. */
static bool give_up_return(struct catalog_keeper *k, const struct catalog_map *m,
                           const struct catalog_collection *c, const struct catalog_shard *shard,
                           struct buf *command)
{
    const struct catalog_replica *awaited = NULL;
    struct catalog_move back = { .collection = slice_from_str(c->name), .shard = shard->id };
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        const bool is_lost = catalog_map_node(m, r->node)->is_lost;
        awaited = r->comes && is_lost ? r : awaited;
        back.to = r->leaves && !r->is_gone && !is_lost ? r->node : back.to;
    }
    if (awaited == NULL || (back.to == 0 && !hears_a_voter(k, m, shard))) {
        return false;
    }
    back.from = awaited->node;
    if (back.to != 0) {
        (void)catalog_command_move(command, &back);
    } else {
        (void)catalog_command_lose(command, back.collection, shard->id, awaited->member);
    }
    return true;
}

static enum seat_step look_at_shards(struct catalog_keeper *k, const struct catalog_map *m,
                                     struct buf *command)
{
    for (size_t i = 0; i < m->active_len; i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        for (size_t s = 0; s < c->shards_len && !catalog_is_pending(c); s++) {
            if (catalog_shard_moves(&c->shards[s]) &&
                give_up_return(k, m, c, &c->shards[s], command)) {
                return SEAT_PROPOSE;
            }
        }
    }
    return SEAT_REST;
}

enum seat_step seat_rule_lead(struct catalog_keeper *k, const struct catalog_map *m,
                              seat_bring_fn *bring, void *arg, struct buf *command)
{
    struct catalog_group next;
    if (catalog_fence_expire(&k->leases, m, clock_mono_ns(k->config.clock), command)) {
        return SEAT_PROPOSE;
    }
    if (catalog_keeper_next(k, m, &next)) {
        (void)propose(&next, command);
        catalog_group_release(&next);
        return SEAT_PROPOSE;
    }
    if (!catalog_shard_moves(&m->group.seats)) {
        return look_at_shards(k, m, command);
    }
    uint64_t members[CATALOG_REPLICAS_MAX];
    const size_t len = catalog_shard_members(&m->group.seats, members);
    if (!bring(arg, members, len)) {
        return SEAT_WAIT;
    }
    next = m->group; /* It borrows the map's texts. */
    catalog_shard_settle(&next.seats);
    return propose(&next, command);
}
