#include "server/catalog/catalog_plan.h"

#include "server/catalog/catalog_apply.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_recovery.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/migrate/catalog_migrate.h"
#include "server/catalog/refusals.h"
#include "server/catalog/replica_placement.h"

#include <inttypes.h>

/* --- marks of nodes --------------------------------------------------------------------------- */

enum shoal_err catalog_command_mark(struct buf *out, uint64_t node, enum catalog_mark mark,
                                    bool is_so)
{
    return CATALOG_PRINT(out, "mark", .node = node,
                         .is_lost = mark == CATALOG_MARK_LOST ? &is_so : NULL,
                         .is_full = mark == CATALOG_MARK_FULL ? &is_so : NULL,
                         .drains = mark == CATALOG_MARK_DRAINS ? &is_so : NULL);
}

void catalog_plan_set_marks(struct catalog_node *n, const struct catalog_command *cmd)
{
    n->is_lost = cmd->is_lost == NULL ? n->is_lost : *cmd->is_lost;
    n->is_full = cmd->is_full == NULL ? n->is_full : *cmd->is_full;
    n->drains = cmd->drains == NULL ? n->drains : *cmd->drains;
}

enum shoal_err catalog_plan_apply_mark(struct catalog_map *m, struct catalog_command *cmd,
                                       struct errbuf *why)
{
    const uint64_t id = cmd->node;
    size_t at = 0;
    bool others = false;
    if (catalog_map_node(m, id) == NULL) {
        return refuse_no_node(why, id);
    }
    for (size_t i = 0; i < m->nodes_len; i++) {
        at = m->nodes[i].id == id ? i : at;
        others = others || (m->nodes[i].id != id && catalog_node_takes(&m->nodes[i]));
    }
    const bool drained_before = m->nodes[at].drains;
    catalog_plan_set_marks(&m->nodes[at], cmd);
    return others || drained_before || !m->nodes[at].drains
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "no other node can take the shards of peer %" PRIu64,
                         id);
}

/* --- steps ------------------------------------------------------------------------------------ */

static const struct json_key step_keys[] = {
    { JSON_FIELD("shard", struct catalog_step, shard), .required = true },
    { JSON_FIELD("from", struct catalog_step, from), .required = true },
    { JSON_FIELD("to", struct catalog_step, to), .required = true },
};
const struct json_type catalog_step_type = { JSON_OBJECT_TYPE(struct catalog_step, step_keys) };

enum shoal_err catalog_command_plan(struct buf *out, const struct catalog_step *steps, size_t len)
{
    return CATALOG_PRINT(out, "plan", .steps = steps, .steps_len = len);
}

enum shoal_err catalog_plan_apply(struct catalog_map *m, struct catalog_command *cmd,
                                  struct errbuf *why)
{
    if (!cmd->is_whole) {
        return err_set(why, SHOAL_EPROTO,
                       "a plan has at most %d steps, each with a shard and two nodes",
                       CATALOG_STEPS_MAX);
    }
    return cmd->steps == NULL ? SHOAL_OK : CATALOG_COPY_LIST(m, cmd, steps);
}

/* --- giving up -------------------------------------------------------------------------------- */

enum shoal_err catalog_command_cancel(struct buf *out)
{
    return CATALOG_PRINT(out, "cancel", .result = 0);
}

/* Only where a replica is to leave: one that merely comes is missing, and would come again. */
static void turn_back(struct catalog_shard *shard)
{
    bool leaves = false;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        leaves = leaves || shard->replicas[i].leaves;
    }
    for (size_t i = 0; i < shard->replicas_len && leaves; i++) {
        struct catalog_replica *r = &shard->replicas[i];
        if (r->leaves) {
            catalog_replica_keep(r);
        } else if (r->comes) {
            catalog_replica_let_go(r);
        }
    }
}

/* A move brings a new member, so one that brings an older member is on its way back already.
 * A repair has no giver, and a move into the collection's zones has to happen. */
static bool is_to_turn_back(const struct catalog_map *m, const struct catalog_shard *shard)
{
    const uint64_t giver = catalog_shard_giver(m, shard);
    bool goes_forward = giver != 0;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        goes_forward &= !shard->replicas[i].comes || shard->replicas[i].member > giver;
    }
    return catalog_zones_outside(m, shard) == 0 &&
           (goes_forward || catalog_migrate_has_old_rules(m));
}

static bool keeps_a_replica(const struct catalog_shard *shard)
{
    for (size_t i = 0; i < shard->replicas_len; i++) {
        if (!shard->replicas[i].leaves) {
            return true;
        }
    }
    return false;
}

enum shoal_err catalog_plan_apply_cancel(struct catalog_map *m, struct catalog_command *cmd,
                                         struct errbuf *why)
{
    (void)cmd;
    m->steps_len = 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        m->nodes[i].drains = false;
        m->nodes[i].leaves = catalog_is_expelled(m, m->nodes[i].identity);
    }
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *seen = m->collections[i];
        size_t s = 0;
        while (s < seen->shards_len && !catalog_shard_moves(&seen->shards[s]) &&
               seen->shards[s].parts == 0) {
            s++;
        }
        if (s == seen->shards_len) {
            continue;
        }
        struct catalog_collection *c = catalog_map_change(m, i);
        TRY_ALLOC(c);
        catalog_split_cancel(c);
        for (s = 0; s < c->shards_len; s++) {
            if (is_to_turn_back(m, &c->shards[s])) {
                turn_back(&c->shards[s]);
            }
            /* The shard cannot be passed over: old logs have this refusal, and all copies must
             * agree. */
            if (!keeps_a_replica(&c->shards[s])) {
                return err_set(why, SHOAL_EINVAL,
                               "nothing was cancelled: shard %zu of `%s` has lost the replica that "
                               "it would go back to; repeat when its transfer has ended",
                               s, c->name);
            }
        }
        catalog_map_revise(m, c);
    }
    return SHOAL_OK;
}
