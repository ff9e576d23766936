/* Quotas of nodes, as Qdrant's API shows them. server/node/node_quota.h enforces them.
 *
 * Threads: the call's. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_QUOTAS_H
#define SHOAL_SERVER_FRONT_QDRANT_QUOTAS_H

#include "server/front/http/call.h"

/* Writes the value of "quota" in the telemetry: the limits, and which ones this node exceeds. */
void rest_put_quota_telemetry(struct rest_call *call, const struct catalog_map *m);

#endif
