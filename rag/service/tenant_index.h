/* Tenant index: a tenant reads only the points whose "tenant" is its name, and a user without one
 * those where it is empty. Without an index of that field, each search and count would read all
 * payloads. So the first such request makes one, and one request a minute looks whether it is still
 * there. In a collection of plain points, the index for tenants is left to the operator.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_SERVICE_TENANT_INDEX_H
#define SHOAL_RAG_SERVICE_TENANT_INDEX_H

#include "server/service/call.h"

/* Call it before the work of a read. The results are the same without the index, so a failure to
 * make it is only logged. SHOAL_EBUSY: call_may_wait has deferred the call. */
SHOAL_MUST_CHECK enum shoal_err tenant_index_ensure(struct call *call);

#endif
