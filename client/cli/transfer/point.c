#include "client/cli/transfer/point.h"

#include "base/order.h"

#include <inttypes.h>

enum shoal_err point_origin_prefix(const struct point_origin *origin, enum shoal_err rc,
                                   struct errbuf *why)
{
    if (rc == SHOAL_OK) {
        return rc;
    }
    (void)err_prefix(why, rc, "%s %" PRIu64, origin->unit, origin->number);
    return origin->file == NULL ? rc : err_prefix(why, rc, "%s", origin->file);
}

int point_compare_ids(const struct shoal_id *a, const struct shoal_id *b)
{
    if (a->is_uuid != b->is_uuid) {
        return a->is_uuid ? 1 : -1;
    }
    return a->is_uuid ? memcmp(a->uuid, b->uuid, sizeof(a->uuid))
                      : order_u64(&a->number, &b->number);
}
