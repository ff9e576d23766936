/* Plan, in the catalog: replicas that an operator moves, one after the other, and what nodes are
 * marked with. Since the steps stand in the map, they go on after a restart; replica_placement.h
 * takes them one by one.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_PLAN_H
#define SHOAL_SERVER_CATALOG_PLAN_H

#include "base/json/json_type.h"
#include "server/catalog/catalog.h"

#define CATALOG_STEPS_MAX 1000

/* The steps take the place of those that are left of an earlier plan. SHOAL_EFULL: too many. */
enum shoal_err catalog_command_plan(struct buf *out, const struct catalog_step *steps, size_t len);
/* Nothing is planned any more, no node drains or leaves, and moves under way go back. It is
 * idempotent, and repairs go on. SHOAL_EINVAL: a shard has no replica to go
 * back to. */
enum shoal_err catalog_command_cancel(struct buf *out);

enum catalog_mark { CATALOG_MARK_LOST, CATALOG_MARK_FULL, CATALOG_MARK_DRAINS };
/* SHOAL_EINVAL: there is no such node; or none would be left to take its shards. */
enum shoal_err catalog_command_mark(struct buf *out, uint64_t node, enum catalog_mark mark,
                                    bool is_so);

/* The catalog's own: */
catalog_apply_fn catalog_plan_apply;
catalog_apply_fn catalog_plan_apply_cancel;
catalog_apply_fn catalog_plan_apply_mark;
/* Gives the node the marks that the command has. */
void catalog_plan_set_marks(struct catalog_node *n, const struct catalog_command *cmd);
/* The steps of a map or a command. */
extern const struct json_type catalog_step_type;
#define CATALOG_STEPS_FIELD(s)                                        \
    JSON_FIELD_LIST("steps", s, steps, steps_len, catalog_step_type), \
        .take = catalog_take_list, .is_checked = true, .max = CATALOG_STEPS_MAX

#endif
