#include "server/catalog/seat_rule.h"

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
                             uint64_t member, struct buf *command)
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
    struct catalog_group next = m->group; /* It borrows the map's texts. */
    if (member == 0 && !own->leaves) {    /* The copy is lost, and is to come anew. */
        next.seats.replicas[own - m->group.seats.replicas].leaves = true;
        return propose(&next, command);
    }
    if (own->node == 0 && strcmp(next.home_url, self->url) != 0) {
        next.home_url = self->url;
        return propose(&next, command);
    }
    return SEAT_REST;
}

enum seat_step seat_rule_lead(struct catalog_keeper *k, const struct catalog_map *m,
                              seat_bring_fn *bring, void *arg, struct buf *command)
{
    struct catalog_group next;
    if (catalog_keeper_next(k, m, &next)) {
        (void)propose(&next, command);
        catalog_group_release(&next);
        return SEAT_PROPOSE;
    }
    if (!catalog_shard_moves(&m->group.seats)) {
        return SEAT_REST;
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
