#include "server/catalog/catalog_check.h"

/* Returns what is wrong with the shard, or NULL. */
static const char *find_flaw(const struct catalog_map *m, const struct catalog_shard *shard)
{
    bool some_stay = false;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        if (catalog_map_node(m, r->node) == NULL) {
            return "a replica on no node";
        }
        for (size_t before = 0; before < i; before++) {
            if (shard->replicas[before].member == r->member) {
                return "a member twice";
            }
        }
        some_stay = some_stay || !r->leaves;
    }
    return some_stay ? NULL : "no replica that stays";
}

bool catalog_map_check(const struct catalog_map *m, enum catalog_scope scope, enum shoal_err rc,
                       struct errbuf *why)
{
    bool some_stay = m->nodes_len == 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        some_stay = some_stay || !m->nodes[i].leaves;
    }
    if (!some_stay) {
        (void)err_set(why, rc, "the catalog would have no node that stays");
        return false;
    }
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        for (size_t s = 0; s < c->shards_len && (scope == CATALOG_WHOLE || c->text == NULL); s++) {
            const char *flaw = find_flaw(m, &c->shards[s]);
            if (flaw != NULL) {
                (void)err_set(why, rc, "shard %zu of `%s` would have %s", s, c->name, flaw);
                return false;
            }
        }
    }
    return true;
}
