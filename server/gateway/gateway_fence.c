#include "server/gateway/gateway_fence.h"

#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_fence.h"
#include "server/catalog/catalog_replicas.h"
#include "server/directory/directory_version.h"

#define RAISE_TRIES_MAX 8

enum shoal_err gateway_enable_fences(struct directory *d, uint64_t deadline_ns, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    uint64_t tried = 0;
    for (int i = 0; i < RAISE_TRIES_MAX && rc == SHOAL_OK; i++) {
        struct catalog_map *m = directory_map(d);
        const bool may_raise = m->epoch != tried && directory_may_raise_version(d, m);
        tried = m->epoch;
        catalog_map_unref(m);
        if (may_raise) {
            struct buf command;
            uint64_t value = 0;
            buf_init(&command, CATALOG_COMMAND_MAX);
            (void)catalog_command_version(&command, tried);
            rc = directory_propose_printed(d, &command, deadline_ns, &value, why);
        }
        if (rc == SHOAL_ECONFLICT) { /* The map has changed, perhaps by the leader's own raise. */
            err_clear(why);
            rc = directory_confirm(d, deadline_ns, why);
        }
    }
    return rc;
}

/* Returns a silent node of the shard, if such nodes could commit without the others. */
static const struct catalog_node *find_silent_majority(const struct catalog_map *m,
                                                       const struct catalog_shard *s,
                                                       const bool answers[CATALOG_NODES_MAX])
{
    const struct catalog_node *silent = NULL;
    size_t len = 0;
    for (size_t i = 0; i < s->replicas_len; i++) {
        const struct catalog_node *n = catalog_map_node(m, s->replicas[i].node);
        if (!answers[n - m->nodes] && !(n->leaves && n->is_lost)) {
            silent = n;
            len++;
        }
    }
    return catalog_shard_moves(s) || len > s->replicas_len / 2 ? silent : NULL;
}

enum shoal_err gateway_check_drop(struct gateway *g, struct slice name, struct errbuf *why)
{
    struct catalog_map *m = gateway_map(g);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    const struct catalog_node *silent = NULL;
    if (c != NULL && m->cluster_version < CLUSTER_0_5 && m->nodes_len > 1) {
        bool answers[CATALOG_NODES_MAX];
        gateway_hear_nodes(g, m, answers);
        for (size_t i = 0; i < catalog_serving_len(c) && silent == NULL; i++) {
            silent = find_silent_majority(m, &c->shards[i], answers);
        }
    }
    if (silent != NULL) {
        (void)err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE,
                            "node %s does not answer, and may still take writes to `%s` since the "
                            "upgrade is not finished; bring it back or remove it",
                            silent->name, c->name);
    }
    catalog_map_unref(m);
    return silent == NULL ? SHOAL_OK : SHOAL_EUNAVAILABLE;
}

enum shoal_err gateway_await_fences(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                    struct errbuf *why)
{
    for (bool waits = true; waits;) {
        SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
        const struct catalog_collection *c = catalog_map_resolve(m, name);
        const struct catalog_fence *f = catalog_fence_find(m, c == NULL ? name
                                                                        : slice_from_str(c->name));
        waits = f != NULL;
        if (waits && gateway_wait_map(g, m->epoch, deadline_ns) != SHOAL_OK) {
            const struct catalog_node *n = catalog_map_node(m, f->nodes[0]);
            return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE,
                                 "node %s may still take writes to a dropped shard of `%.*s`; %s",
                                 n == NULL ? "(removed)" : n->name, (int)name.len, name.data,
                                 f->is_expired ? "bring it back or remove it, and repeat"
                                               : "repeat in 15 s");
        }
    }
    return SHOAL_OK;
}

/* The mark stands before all that users have given. A restored collection keeps it as a warning. */
static bool is_being_filled(const struct catalog_collection *c)
{
    const char *mark = c == NULL ? NULL : strstr(c->settings, "\"copier\":");
    return mark != NULL && mark < strstr(c->settings, "\"given\":") && !c->shards[0].restored;
}

enum shoal_err gateway_await_copy(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                  struct errbuf *why)
{
    for (;;) {
        SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
        if (!is_being_filled(catalog_map_resolve(m, name))) {
            return SHOAL_OK;
        }
        if (deadline_ns == 0 || gateway_wait_map(g, m->epoch, deadline_ns) != SHOAL_OK) {
            return err_set(why, SHOAL_EUNAVAILABLE,
                           "init_from is still filling `%.*s`; repeat when it has finished",
                           (int)name.len, name.data);
        }
    }
}
