/* A node keeps to a collection's zones by itself, since whoever asks may have an older map, or be
 * of a version that knows no zones. */
#include "server/catalog/catalog_zones.h"
#include "server/node/node_private.h"
#include "server/node/node_wire.h"

enum shoal_err node_check_zones(struct node_shard *h, const char *asker, bool writes,
                                struct errbuf *why)
{
    struct node *n = h->node;
    enum shoal_err rc = SHOAL_OK;
    mutex_lock(&n->mutex);
    const struct catalog_collection *c = h->of;
    if (!zone_set_allows(&c->zones, asker == NULL ? "" : asker)) {
        rc = err_set(why, SHOAL_EDENIED,
                     "`%s` must stay in the zones [%s], and the process that asks is outside them",
                     c->name, c->zones.list);
    } else if (writes && catalog_zones_outside_all(n->map, c) > 0) {
        rc = err_set(why, SHOAL_EUNAVAILABLE,
                     "`%s` takes no writes until its replicas have moved into the zones [%s]",
                     c->name, c->zones.list);
    }
    mutex_unlock(&n->mutex);
    return rc;
}
