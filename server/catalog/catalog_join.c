#include "server/catalog/catalog_join.h"

#include "server/catalog/catalog_apply.h"
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_recovery.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/cluster_version.h"

#include <string.h>

/* `cmd` has the node's wish, if it has one. */
static enum shoal_err print_join(struct buf *out, const char *name, const char *identity,
                                 const char *url, struct catalog_command *cmd)
{
    cmd->name = slice_from_str(name);
    cmd->identity = slice_from_str(identity);
    cmd->url = slice_from_str(url);
    cmd->can_seat = catalog_url_is_open(url);
    cmd->release = CLUSTER_VERSION_OWN;
    return catalog_command_print(out, "join", cmd);
}

enum shoal_err catalog_command_join(struct buf *out, const char *name, const char *identity,
                                    const char *url)
{
    return print_join(out, name, identity, url, &(struct catalog_command){ .stays = false });
}

enum shoal_err catalog_command_rename(struct buf *out, const char *name, const char *identity,
                                      const char *url)
{
    return print_join(out, name, identity, url, &(struct catalog_command){ .renames = true });
}

enum shoal_err catalog_command_stay(struct buf *out, const char *name, const char *identity,
                                    const char *url)
{
    return print_join(out, name, identity, url, &(struct catalog_command){ .stays = true });
}

enum shoal_err catalog_join_add_zone(struct buf *command, const char *zone)
{
    if (zone == NULL || zone[0] == '\0' || command->failed != SHOAL_OK) {
        return command->failed;
    }
    command->len--; /* The member takes the place of the closing brace. A name needs no escapes. */
    return buf_printf(command, ",\"zone\":\"%s\"}", zone);
}

/* --- applying --------------------------------------------------------------------------------- */

enum shoal_err catalog_join_refuse_name(struct slice name, struct errbuf *why)
{
    return err_set(why, SHOAL_ECONFLICT,
                   "another node is called \"%.*s\"; give this one a --name of its own, or "
                   "take that one out by `shoal cluster remove`",
                   (int)name.len, name.data);
}

static enum shoal_err rename_node(struct catalog_map *m, size_t at, struct slice name,
                                  struct errbuf *why)
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (i != at && slice_is(name, m->nodes[i].name)) {
            return catalog_join_refuse_name(name, why);
        }
    }
    return catalog_set_text(&m->nodes[at].name, name);
}

static enum shoal_err come_back(struct catalog_map *m, size_t at, const struct catalog_command *cmd,
                                const char *zone, struct errbuf *why)
{
    struct catalog_node *n = &m->nodes[at];
    TRY(catalog_zones_check_change(m, n, zone, why));
    n->is_lost = false;
    n->leaves = n->leaves && !cmd->stays;
    if (cmd->renames) {
        TRY(rename_node(m, at, cmd->name, why));
    }
    return catalog_set_text(&n->url, cmd->url);
}

/* Finds the node or adds it. *at is its place in the map. */
static enum shoal_err admit(struct catalog_map *m, const struct catalog_command *cmd,
                            const char *zone, size_t *at, struct errbuf *why)
{
    for (*at = 0; *at < m->nodes_len; (*at)++) {
        if (slice_is(cmd->identity, m->nodes[*at].identity)) {
            return come_back(m, *at, cmd, zone, why);
        }
        if (slice_is(cmd->name, m->nodes[*at].name)) {
            return catalog_join_refuse_name(cmd->name, why);
        }
    }
    if (m->nodes_len == CATALOG_NODES_MAX) {
        return err_set(why, SHOAL_EFULL, "%d nodes have joined already", CATALOG_NODES_MAX);
    }
    const struct catalog_node n = { .id = m->next_node++ };
    return catalog_map_add_node(m, &n, cmd->name, cmd->identity, cmd->url);
}

enum shoal_err catalog_join_apply(struct catalog_map *m, struct catalog_command *cmd,
                                  struct errbuf *why)
{
    if (cmd->release < m->cluster_version) {
        return err_set(why, SHOAL_EVALIDATION,
                       "the cluster has version 0.%u.0, and takes no node of an earlier one; "
                       "upgrade this node",
                       m->cluster_version);
    }
    char zone[ZONE_NAME_MAX + 1] = "";
    size_t at = 0;
    if (zone_is_name(cmd->zone)) {
        (void)slice_put(zone, sizeof(zone), 0, cmd->zone);
    }
    TRY(admit(m, cmd, zone, &at, why));
    struct catalog_node *n = &m->nodes[at];
    memcpy(n->zone, zone, sizeof(zone));
    n->can_seat = cmd->can_seat;
    cmd->result = n->id;
    return catalog_is_expelled(m, n->identity)
               ? err_set(why, SHOAL_ECONFLICT, "the cluster was recovered without this node")
               : SHOAL_OK;
}
