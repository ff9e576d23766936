#include "server/gateway/gateway_fence.h"

#include "server/catalog/catalog_fence.h"
#include "server/gateway/gateway_config.h"

/* A node that is alone, and in this process, has seen the drop as soon as the gateway has. */
static bool is_only_node(struct gateway *g, const struct catalog_map *m)
{
    return m->nodes_len == 1 && directory_is_self(gateway_parts(g)->directory, &m->nodes[0]);
}

enum shoal_err gateway_await_fences(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                    struct errbuf *why)
{
    for (bool waits = true; waits;) {
        SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
        const struct catalog_collection *c = catalog_map_resolve(m, name);
        const struct catalog_fence *f = catalog_fence_find(m, c == NULL ? name
                                                                        : slice_from_str(c->name));
        waits = f != NULL && !is_only_node(g, m);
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
                           "a first write or init_from is still filling `%.*s`; repeat when it has "
                           "finished",
                           (int)name.len, name.data);
        }
    }
}
