#include "server/catalog/replica_placement.h"

#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/migrate/catalog_migrate.h"

#include <assert.h>
#include <string.h>

/* --- how a shard is --------------------------------------------------------------------------- */

/* Of the replicas that stay. */
struct replica_counts {
    size_t stay;
    size_t sound; /* on nodes that are there and stay */
    size_t free;  /* nodes without a replica that take one */
};

static const struct catalog_node *node_of(const struct catalog_map *m,
                                          const struct catalog_replica *r)
{
    const struct catalog_node *n = catalog_map_node(m, r->node);
    assert(n != NULL && "a node that holds something does not go");
    return n;
}

static bool must_go(const struct catalog_shard *shard, const struct catalog_node *n)
{
    return n->leaves || n->drains || !catalog_zones_admit(shard, n);
}

static struct replica_counts count(const struct catalog_map *m, const struct catalog_shard *shard)
{
    struct replica_counts c = { 0 };
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        const struct catalog_node *n = node_of(m, r);
        c.stay += !r->leaves;
        c.sound += !r->leaves && !n->is_lost && !must_go(shard, n);
    }
    for (size_t i = 0; i < m->nodes_len; i++) {
        c.free += catalog_node_takes(&m->nodes[i]) && catalog_zones_admit(shard, &m->nodes[i]) &&
                  catalog_shard_on(shard, m->nodes[i].id) == NULL;
    }
    return c;
}

void catalog_shard_health(const struct catalog_map *m, const struct catalog_shard *shard,
                          struct catalog_health *out)
{
    size_t nodes = 0;
    size_t voters = 0;
    *out = (struct catalog_health){ .wanted = shard->wanted };
    for (size_t i = 0; i < m->nodes_len; i++) {
        nodes += !must_go(shard, &m->nodes[i]);
    }
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        const bool is_there = !node_of(m, r)->is_lost;
        out->there += is_there && !r->comes && !r->is_gone;
        voters += !r->comes;
    }
    if (shard->wanted == 0) {
        out->wanted = count(m, shard).stay;
    } else if (nodes < shard->wanted) {
        out->wanted = nodes;
    }
    out->can_move = out->there * 2 > voters;
}

uint64_t catalog_shard_giver(const struct catalog_map *m, const struct catalog_shard *shard)
{
    uint64_t member = 0;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        member = r->leaves && !r->is_gone && !node_of(m, r)->is_lost ? r->member : member;
    }
    return member;
}

/* --- one step --------------------------------------------------------------------------------- */

enum urgency { NOTHING, MISPLACED, MISSING, SHORT, BEREFT };

/* One of two full members is lost. The other one has all that was ever acknowledged, but no
 * majority: its node makes it the only one (replica_rule.h). */
static bool is_bereft(const struct catalog_map *m, const struct catalog_shard *shard)
{
    return shard->replicas_len == 2 && !catalog_shard_moves(shard) &&
           node_of(m, &shard->replicas[0])->is_lost != node_of(m, &shard->replicas[1])->is_lost;
}

static enum urgency judge(const struct catalog_map *m, const struct catalog_shard *shard)
{
    const struct replica_counts c = count(m, shard);
    const size_t wanted = shard->wanted == 0 ? c.stay : shard->wanted;
    if (c.sound < wanted && c.free > 0) {
        return MISSING;
    }
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_node *n = node_of(m, &shard->replicas[i]);
        if (must_go(shard, n) && !shard->replicas[i].leaves && c.sound > 0) {
            return MISPLACED; /* nobody takes it, and others have the same */
        }
    }
    return NOTHING;
}

/* One that has to go anyway: on a lost node rather than on one that leaves. NULL: none. */
static struct catalog_replica *find_unsound(const struct catalog_map *m,
                                            struct catalog_shard *shard)
{
    struct catalog_replica *found = NULL;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        struct catalog_replica *r = &shard->replicas[i];
        const struct catalog_node *n = node_of(m, r);
        if (r->leaves || (!n->is_lost && !must_go(shard, n))) {
            continue;
        }
        found = found == NULL || n->is_lost ? r : found;
    }
    return found;
}

static void take_step(const struct catalog_map *m, struct catalog_shard *shard, enum urgency u)
{
    const struct replica_counts c = count(m, shard);
    const size_t wanted = shard->wanted == 0 ? c.stay : shard->wanted;
    const bool is_replaced = u == BEREFT || u == MISPLACED || c.stay >= wanted;
    if (u == MISSING || u == SHORT) {
        (void)catalog_replicas_add(m, shard);
    }
    struct catalog_replica *r = is_replaced ? find_unsound(m, shard) : NULL;
    if (r != NULL) {
        catalog_replica_let_go(r);
    }
}

/* Whoever was to get a replica gets none any more: it is left out, and who was to leave for it
 * stays until another one comes, also one that is lost if there is no other. */
static bool turn_aside(const struct catalog_map *m, struct catalog_shard *shard)
{
    bool changes = false;
    struct catalog_replica *back = NULL;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        struct catalog_replica *r = &shard->replicas[i];
        if (r->leaves && !r->is_gone && (back == NULL || !node_of(m, r)->is_lost)) {
            back = r;
        }
    }
    for (size_t i = 0; i < shard->replicas_len; i++) {
        struct catalog_replica *r = &shard->replicas[i];
        const struct catalog_node *n = node_of(m, r);
        if (r->comes && r->joined && (n->is_lost || must_go(shard, n))) {
            catalog_replica_let_go(r);
            changes = true;
        }
    }
    if (changes && count(m, shard).stay == 0 && back != NULL) {
        catalog_replica_keep(back);
    }
    catalog_shard_keep_one(shard);
    return changes;
}

/* --- all shards ------------------------------------------------------------------------------- */

struct catalog_gap {
    size_t collection;
    size_t shard;
    enum urgency urgency;
};

/* False: the next step waits for a shard that is on its way. One that has lost its majority gets
 * nowhere, and is not waited for. */
static bool find_gap(const struct catalog_map *m, struct catalog_gap *out)
{
    const bool repairs_overtake = !catalog_migrate_has_old_rules(m);
    bool has_move = false;
    bool has_repair = false;
    *out = (struct catalog_gap){ .urgency = NOTHING };
    for (size_t a = 0; a < m->active_len; a++) {
        const size_t i = m->active[a];
        const struct catalog_collection *c = m->collections[i];
        for (size_t s = 0; s < c->shards_len && !catalog_is_pending(c); s++) {
            struct catalog_health health;
            catalog_shard_health(m, &c->shards[s], &health);
            if (is_bereft(m, &c->shards[s])) {
                *out = (struct catalog_gap){ .collection = i, .shard = s, .urgency = BEREFT };
                return true;
            }
            if (!health.can_move) {
                continue;
            }
            if (catalog_shard_moves(&c->shards[s])) {
                if (!repairs_overtake) {
                    return false;
                }
                has_move = true;
                has_repair |= health.there < health.wanted &&
                              catalog_shard_giver(m, &c->shards[s]) == 0;
                continue;
            }
            enum urgency u = judge(m, &c->shards[s]);
            u = repairs_overtake && u == MISSING && health.there < health.wanted ? SHORT : u;
            if (u > out->urgency) {
                *out = (struct catalog_gap){ .collection = i, .shard = s, .urgency = u };
            }
        }
    }
    return out->urgency == SHORT ? !has_repair : !has_move;
}

static enum shoal_err turn_all_aside(struct catalog_map *m)
{
    for (size_t a = 0; a < m->active_len; a++) {
        const size_t i = m->active[a];
        for (size_t s = 0; s < m->collections[i]->shards_len; s++) {
            struct catalog_shard seen = m->collections[i]->shards[s];
            if (!catalog_shard_moves(&seen) || !turn_aside(m, &seen)) {
                continue;
            }
            struct catalog_collection *c = catalog_map_change(m, i);
            if (c == NULL) {
                return SHOAL_ENOMEM;
            }
            (void)turn_aside(m, &c->shards[s]);
            catalog_map_revise(m, c);
        }
    }
    return SHOAL_OK;
}

/* The first step of the plan that can still be done, which those before it are dropped for. */
static bool find_planned(struct catalog_map *m, size_t *collection, size_t *shard,
                         struct catalog_step *out)
{
    while (m->steps_len > 0) {
        *out = m->steps[0];
        memmove(m->steps, m->steps + 1, --m->steps_len * sizeof(*m->steps));
        const struct catalog_node *to = catalog_map_node(m, out->to);
        for (size_t a = 0; a < m->active_len && to != NULL && catalog_node_takes(to); a++) {
            const size_t i = m->active[a];
            const struct catalog_collection *c = m->collections[i];
            for (size_t s = 0; s < c->shards_len; s++) {
                if (c->shards[s].id == out->shard && !catalog_is_pending(c) &&
                    catalog_zones_admit(&c->shards[s], to) &&
                    c->shards[s].replicas_len < CATALOG_REPLICAS_MAX &&
                    catalog_shard_on(&c->shards[s], out->from) != NULL &&
                    catalog_shard_on(&c->shards[s], out->to) == NULL) {
                    *collection = i;
                    *shard = s;
                    return true;
                }
            }
        }
    }
    return false;
}

static void follow_step(struct catalog_shard *shard, const struct catalog_step *step)
{
    for (size_t i = 0; i < shard->replicas_len; i++) {
        if (shard->replicas[i].node == step->from) {
            catalog_replica_let_go(&shard->replicas[i]);
        }
    }
    catalog_replicas_add_on(shard, step->to);
}

enum shoal_err replica_placement_repair(struct catalog_map *m)
{
    struct catalog_gap gap;
    struct catalog_step step = { 0 };
    const enum shoal_err rc = m->nodes_len > 1 ? turn_all_aside(m) : SHOAL_OK;
    if (rc != SHOAL_OK || m->nodes_len < 2 || !find_gap(m, &gap)) {
        return rc;
    }
    if (gap.urgency == NOTHING && !find_planned(m, &gap.collection, &gap.shard, &step)) {
        return SHOAL_OK;
    }
    struct catalog_collection *c = catalog_map_change(m, gap.collection);
    if (c == NULL) {
        return SHOAL_ENOMEM;
    }
    if (gap.urgency == NOTHING) {
        follow_step(&c->shards[gap.shard], &step);
    } else {
        take_step(m, &c->shards[gap.shard], gap.urgency);
    }
    catalog_map_revise(m, c);
    return SHOAL_OK;
}
