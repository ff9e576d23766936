#include "server/catalog/catalog_replicas.h"

#include "server/catalog/catalog_apply.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/refusals.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

/* --- places ----------------------------------------------------------------------------------- */

static bool is_among(uint64_t node, const uint64_t *nodes, size_t len)
{
    bool found = len == 0;
    for (size_t i = 0; i < len && !found; i++) {
        found = nodes[i] == node;
    }
    return found;
}

static bool stays(const struct catalog_node *n)
{
    return !n->leaves;
}

/* Those that do not answer come last. *there: how many do; if none does, all count. */
static size_t find_places(const struct catalog_map *m, const struct zone_set *zones,
                          const uint64_t *nodes, size_t nodes_len,
                          bool (*fits)(const struct catalog_node *n),
                          uint64_t among[CATALOG_NODES_MAX], size_t *there)
{
    size_t n = 0;
    for (int away = 0; away < 2; away++) {
        for (size_t i = 0; i < m->nodes_len; i++) {
            if (m->nodes[i].is_away == (away == 1) && fits(&m->nodes[i]) &&
                zone_set_allows(zones, m->nodes[i].zone) &&
                is_among(m->nodes[i].id, nodes, nodes_len)) {
                among[n++] = m->nodes[i].id;
            }
        }
        *there = away == 0 || *there == 0 ? n : *there;
    }
    return n;
}

bool catalog_replicas_deal(struct catalog_map *m, const struct zone_set *zones,
                           const uint64_t *nodes, size_t nodes_len, size_t replicas_len,
                           struct catalog_shard *shards, size_t len)
{
    uint64_t among[CATALOG_NODES_MAX];
    size_t held[CATALOG_NODES_MAX] = { 0 };
    size_t at = 0;
    size_t n = 0;
    size_t all = find_places(m, zones, nodes, nodes_len, catalog_node_takes, among, &n);
    if (all == 0) { /* a full one answers for itself */
        all = find_places(m, zones, nodes, nodes_len, stays, among, &n);
    }
    if (all == 0) {
        return false;
    }
    assert(n > 0 && len > 0 && m->nodes_len <= CATALOG_NODES_MAX);
    const size_t most = all < 2 * n ? all : 2 * n - 1; /* the first n are a majority of so many */
    for (size_t i = 0; i < n && n > 1; i++) {
        held[i] = catalog_map_held(m, among[i]);
        at = held[i] < held[at] ? i : at;
    }
    for (size_t s = 0; s < len; s++) {
        struct catalog_shard *shard = &shards[s];
        *shard = (struct catalog_shard){ .id = m->next_shard++, .zones = zones };
        for (size_t r = 0; r < replicas_len && r < most && r < CATALOG_REPLICAS_MAX; r++) {
            const size_t place = r < n ? (at + s + r) % n : n + (s + r) % (all - n);
            shard->replicas[shard->replicas_len++] = (struct catalog_replica){ .node = among[place],
                                                                               .member = r + 1 };
        }
        shard->members = shard->replicas_len;
    }
    return true;
}

/* The node without a replica that holds the fewest shards, which now is one more; 0: all have one.
 */
static uint64_t choose_node(const struct catalog_map *m, const struct catalog_shard *shard,
                            size_t *held)
{
    size_t chosen = SIZE_MAX;
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (catalog_node_takes(&m->nodes[i]) && catalog_shard_on(shard, m->nodes[i].id) == NULL &&
            catalog_zones_admit(shard, &m->nodes[i]) && !m->nodes[i].is_away &&
            (chosen == SIZE_MAX || held[i] < held[chosen])) {
            chosen = i;
        }
    }
    if (chosen == SIZE_MAX) {
        return 0;
    }
    held[chosen]++;
    return m->nodes[chosen].id;
}

void catalog_replicas_add_on(struct catalog_shard *shard, uint64_t node)
{
    assert(shard->replicas_len < CATALOG_REPLICAS_MAX && catalog_shard_on(shard, node) == NULL);
    shard->replicas[shard->replicas_len++] = (struct catalog_replica){
        .node = node, .member = ++shard->members, .joined = true, .comes = true
    };
}

void catalog_replica_let_go(struct catalog_replica *r)
{
    r->leaves = true;
    r->comes = false;
}

void catalog_replica_keep(struct catalog_replica *r)
{
    r->leaves = r->is_gone;
    r->comes = !r->is_gone;
}

void catalog_shard_keep_one(struct catalog_shard *shard)
{
    struct catalog_replica *kept = NULL;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        if (!shard->replicas[i].leaves) {
            return;
        }
        kept = shard->replicas[i].is_gone ? kept : &shard->replicas[i];
    }
    if (kept != NULL) {
        catalog_replica_keep(kept);
    }
}

struct catalog_step catalog_shard_step(const struct catalog_shard *shard)
{
    struct catalog_step step = { .shard = shard->id };
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        step.to = r->comes ? r->node : step.to;
        step.from = r->leaves ? r->node : step.from;
    }
    return step;
}

size_t catalog_shard_members(const struct catalog_shard *shard,
                             uint64_t members[CATALOG_REPLICAS_MAX])
{
    size_t len = 0;
    for (size_t i = 0; i < shard->replicas_len; i++) { /* ascending, as they were given */
        if (!shard->replicas[i].leaves) {
            members[len++] = shard->replicas[i].member;
        }
    }
    assert(len > 0);
    return len;
}

const struct catalog_replica *catalog_shard_parting(const struct catalog_shard *shard,
                                                    uint64_t node)
{
    const struct catalog_replica *r = shard->replicas;
    const size_t own = r[0].node == node ? 0 : 1;
    return shard->replicas_len == 2 && r[own].node == node && !r[own].comes && !r[own].leaves &&
                   (r[1 - own].leaves || r[1 - own].comes)
               ? &r[1 - own]
               : NULL;
}

size_t catalog_shard_founders(const struct catalog_shard *shard, uint64_t member,
                              uint64_t members[CATALOG_REPLICAS_MAX])
{
    const struct catalog_replica *first = &shard->replicas[0];
    const struct catalog_replica *last = &shard->replicas[shard->replicas_len - 1];
    size_t len = 0;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        if (!shard->replicas[i].joined) {
            members[len++] = shard->replicas[i].member;
        }
    }
    if (len == 0) {
        members[len++] = first->member == member ? last->member : first->member;
    }
    return len;
}

void catalog_shard_settle(struct catalog_shard *shard)
{
    size_t kept = 0;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        if (!shard->replicas[i].leaves) {
            shard->replicas[kept] = shard->replicas[i];
            shard->replicas[kept++].comes = false;
        }
    }
    assert(kept > 0);
    shard->replicas_len = kept;
}

/* held: by the map's nodes, how many shards each has. */
static void spread(const struct catalog_map *m, struct catalog_shard *shard, size_t len,
                   size_t *held)
{
    uint64_t members[CATALOG_REPLICAS_MAX];
    size_t stay = catalog_shard_members(shard, members);
    assert(len > 0);
    for (size_t i = shard->replicas_len; i > 0 && stay > len; i--) {
        if (!shard->replicas[i - 1].leaves) {
            catalog_replica_let_go(&shard->replicas[i - 1]);
            stay--;
        }
    }
    for (size_t i = 0; i < shard->replicas_len && stay < len; i++) {
        if (shard->replicas[i].leaves && !shard->replicas[i].is_gone &&
            catalog_zones_admit(shard, catalog_map_node(m, shard->replicas[i].node))) {
            catalog_replica_keep(&shard->replicas[i]);
            stay++;
        }
    }
    for (; stay < len && shard->replicas_len < CATALOG_REPLICAS_MAX; stay++) {
        const uint64_t node = choose_node(m, shard, held);
        if (node == 0) {
            return;
        }
        catalog_replicas_add_on(shard, node);
    }
}

static void count_held(const struct catalog_map *m, size_t held[CATALOG_NODES_MAX])
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        held[i] = catalog_map_held(m, m->nodes[i].id);
    }
}

void catalog_replicas_spread(const struct catalog_map *m, struct catalog_collection *c, size_t len)
{
    size_t held[CATALOG_NODES_MAX];
    count_held(m, held);
    for (size_t i = 0; i < c->shards_len; i++) {
        spread(m, &c->shards[i], len, held);
        c->shards[i].wanted = len < CATALOG_REPLICAS_MAX ? len : CATALOG_REPLICAS_MAX;
    }
}

bool catalog_replicas_add(const struct catalog_map *m, struct catalog_shard *shard)
{
    size_t held[CATALOG_NODES_MAX];
    count_held(m, held);
    const uint64_t node = shard->replicas_len < CATALOG_REPLICAS_MAX ? choose_node(m, shard, held)
                                                                     : 0;
    if (node != 0) {
        catalog_replicas_add_on(shard, node);
    }
    return node != 0;
}

/* --- commands --------------------------------------------------------------------------------- */

enum shoal_err catalog_command_move(struct buf *out, const struct catalog_move *move)
{
    return CATALOG_PRINT(out, "move", .name = move->collection, .shard = move->shard,
                         .to = move->to, .from = move->from);
}

enum shoal_err catalog_command_remove_node(struct buf *out, uint64_t node, bool moves, bool is_lost)
{
    return CATALOG_PRINT(out, "remove_node", .node = node, .moves = moves,
                         .is_lost = is_lost ? &is_lost : NULL);
}

enum shoal_err catalog_command_settle(struct buf *out, struct slice collection, uint64_t shard,
                                      const uint64_t *members, size_t len)
{
    return CATALOG_PRINT(out, "settle", .name = collection, .shard = shard,
                         .members = { .list = members, .len = len });
}

enum shoal_err catalog_command_give_up(struct buf *out, struct slice collection, uint64_t shard,
                                       uint64_t member)
{
    return CATALOG_PRINT(out, "give_up", .name = collection, .shard = shard, .member = member);
}

enum shoal_err catalog_command_lose(struct buf *out, struct slice collection, uint64_t shard,
                                    uint64_t member)
{
    return CATALOG_PRINT(out, "lose", .name = collection, .shard = shard, .member = member);
}

enum shoal_err catalog_command_avoid(struct slice command, const uint64_t *nodes, size_t len,
                                     struct buf *out)
{
    assert(command.len > 2 && command.data[0] == '{');
    (void)buf_append_str(out, "{\"avoid\":[");
    for (size_t i = 0; i < len; i++) {
        (void)buf_printf(out, "%s%" PRIu64, i == 0 ? "" : ",", nodes[i]);
    }
    (void)buf_append_str(out, "],");
    return buf_append(out, command.data + 1, command.len - 1);
}

/* --- applying --------------------------------------------------------------------------------- */

void catalog_replicas_avoid(struct catalog_map *m, const uint64_t *nodes, size_t len)
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        m->nodes[i].is_away = len > 0 && is_among(m->nodes[i].id, nodes, len);
    }
}

static struct catalog_replica *replica_on(struct catalog_shard *shard, uint64_t node)
{
    const struct catalog_replica *r = catalog_shard_on(shard, node);
    return r == NULL ? NULL : &shard->replicas[r - shard->replicas];
}

static enum shoal_err move_to(const struct catalog_map *m, struct catalog_shard *shard,
                              size_t number, uint64_t node, struct errbuf *why)
{
    struct catalog_replica *r = replica_on(shard, node);
    const struct catalog_node *n = catalog_map_node(m, node);
    if (n != NULL && !catalog_zones_admit(shard, n)) {
        return err_set(why, SHOAL_EINVAL, "node %s is outside the collection's zones [%s]", n->name,
                       shard->zones->list);
    }
    if (r != NULL && r->leaves && !r->is_gone) {
        catalog_replica_keep(r);
        return SHOAL_OK;
    }
    if (r != NULL) {
        return err_set(why, SHOAL_EINVAL, "Shard %zu is on peer %" PRIu64 " already", number, node);
    }
    if (n == NULL || n->leaves) {
        return refuse_no_node(why, node);
    }
    if (n->drains) {
        return err_set(why, SHOAL_EINVAL, "Peer %" PRIu64 " is being emptied and takes no shards",
                       node);
    }
    if (catalog_shard_moves(shard)) {
        return err_refuse(
            why, "Shard %zu is already involved in a transfer; repeat when it has ended", number);
    }
    if (shard->replicas_len == CATALOG_REPLICAS_MAX) {
        return err_set(why, SHOAL_EFULL, "Shard %zu has %d replicas already", number,
                       CATALOG_REPLICAS_MAX);
    }
    catalog_replicas_add_on(shard, node);
    return SHOAL_OK;
}

static enum shoal_err move_from(struct catalog_shard *shard, size_t number, uint64_t node,
                                struct errbuf *why)
{
    uint64_t members[CATALOG_REPLICAS_MAX];
    struct catalog_replica *r = replica_on(shard, node);
    if (r == NULL || r->leaves) {
        return refuse_no_replica(why, number, node);
    }
    if (catalog_shard_members(shard, members) == 1) {
        return err_set(why, SHOAL_EINVAL,
                       "Shard %zu has no other replica; move it to another node instead", number);
    }
    catalog_replica_let_go(r);
    return SHOAL_OK;
}

enum shoal_err catalog_replicas_move(struct catalog_map *m, struct catalog_command *cmd,
                                     struct errbuf *why)
{
    struct catalog_shard *shard = &cmd->of->shards[cmd->number];
    if (cmd->to != 0) {
        TRY(move_to(m, shard, cmd->number, cmd->to, why));
    }
    if (cmd->from != 0) {
        TRY(move_from(shard, cmd->number, cmd->from, why));
    }
    if (cmd->to == 0 || cmd->from == 0) { /* one more or less is wanted from now on */
        uint64_t members[CATALOG_REPLICAS_MAX];
        shard->wanted = catalog_shard_members(shard, members);
    }
    return SHOAL_OK;
}

static enum shoal_err refuse_outdated(size_t number, struct errbuf *why)
{
    return err_set(why, SHOAL_ECONFLICT, "shard %zu is to have other replicas by now", number);
}

enum shoal_err catalog_replicas_settle(struct catalog_map *m, struct catalog_command *cmd,
                                       struct errbuf *why)
{
    struct catalog_shard *shard = &cmd->of->shards[cmd->number];
    const struct catalog_numbers *named = &cmd->members; /* An earlier version names none. */
    uint64_t members[CATALOG_REPLICAS_MAX];
    const size_t len = catalog_shard_members(shard, members);
    (void)m;
    if (named->list != NULL && (named->skipped > 0 || named->len != len ||
                                memcmp(named->list, members, len * sizeof(*members)) != 0)) {
        return refuse_outdated(cmd->number, why);
    }
    catalog_shard_settle(shard);
    return SHOAL_OK;
}

enum shoal_err catalog_replicas_give_up(struct catalog_map *m, struct catalog_command *cmd,
                                        struct errbuf *why)
{
    struct catalog_shard *shard = &cmd->of->shards[cmd->number];
    struct catalog_replica *r = shard->replicas;
    (void)m;
    if (!cmd->is_whole || shard->replicas_len != 2) {
        return err_set(why, SHOAL_ECONFLICT, "shard %zu has no two replicas", cmd->number);
    }
    struct catalog_replica *other = r[0].member == cmd->member ? &r[1] : &r[0];
    const struct catalog_replica *own = other == &r[0] ? &r[1] : &r[0];
    if (own->member != cmd->member || own->comes || own->leaves ||
        (!other->leaves && !other->comes)) {
        return refuse_outdated(cmd->number, why);
    }
    catalog_replica_let_go(other);
    other->is_gone = true;
    return SHOAL_OK;
}

enum shoal_err catalog_replicas_lose(struct catalog_map *m, struct catalog_command *cmd,
                                     struct errbuf *why)
{
    struct catalog_shard *shard = &cmd->of->shards[cmd->number];
    struct catalog_replica *lost = NULL;
    size_t voters = 0;
    size_t others = 0;
    (void)m;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        struct catalog_replica *r = &shard->replicas[i];
        lost = r->member == cmd->member ? r : lost;
        voters += !r->comes;
        others += r->member != cmd->member && !r->comes && !r->leaves;
    }
    /* Of two the other one has everything. */
    if (lost == NULL || (others * 2 <= voters && !(others == 1 && voters == 2))) {
        return err_set(why, SHOAL_ECONFLICT, "shard %zu has no majority without it", cmd->number);
    }
    catalog_replica_let_go(lost);
    lost->is_gone = true;
    return SHOAL_OK;
}

/* --- nodes that leave ------------------------------------------------------------------------- */

/* The files of a restore are on their way to its nodes. */
static bool is_restored_on(const struct catalog_map *m, uint64_t node)
{
    for (size_t i = 0; i < m->active_len; i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        for (size_t s = 0; s < c->shards_len && catalog_is_pending(c); s++) {
            if (catalog_shard_on(&c->shards[s], node) != NULL) {
                return true;
            }
        }
    }
    return false;
}

enum shoal_err catalog_replicas_remove_node(struct catalog_map *m, struct catalog_command *cmd,
                                            struct errbuf *why)
{
    const uint64_t id = cmd->node;
    size_t at = 0;
    bool others = false;
    bool takers = false;
    for (size_t i = 0; i < m->nodes_len; i++) {
        const bool is_other = m->nodes[i].id != id;
        at = is_other ? at : i;
        others = others || (is_other && !m->nodes[i].leaves);
        takers = takers || (is_other && catalog_node_takes(&m->nodes[i]));
    }
    if (catalog_map_node(m, id) == NULL) {
        return refuse_no_node(why, id);
    }
    if (!others) {
        return err_set(why, SHOAL_EINVAL, "no other node would be left to take shards");
    }
    m->nodes[at].leaves = true;
    catalog_plan_set_marks(&m->nodes[at], cmd);
    if (catalog_map_held(m, id) == 0) {
        return SHOAL_OK;
    }
    if (!cmd->moves) {
        return err_set(why, SHOAL_EINVAL,
                       "Cannot remove peer %" PRIu64 " as there are shards on it", id);
    }
    if (!takers) {
        return err_set(why, SHOAL_EINVAL, "no other node can take the shards of peer %" PRIu64, id);
    }
    return is_restored_on(m, id)
               ? err_set(why, SHOAL_ECONFLICT,
                         "a collection is being restored; repeat when that has ended")
               : SHOAL_OK; /* the rest is mended (replica_placement.h) */
}

void catalog_replicas_sweep(struct catalog_map *m)
{
    for (size_t i = m->nodes_len; i > 0; i--) {
        const uint64_t id = m->nodes[i - 1].id;
        if (m->nodes[i - 1].leaves && catalog_map_held(m, id) == 0 &&
            catalog_shard_on(&m->group.seats, id) == NULL) {
            catalog_map_remove_node(m, i - 1);
        }
    }
}
