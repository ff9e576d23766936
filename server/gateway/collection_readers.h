/* Collection readers: prepares a collection before the first readers (query/readers.h) are written.
 *
 * Only a collection whose settings say `has_readers` is restricted for its callers, so all others
 * pay nothing. A gateway with an older map would therefore show everything. Such a gateway stops
 * serving tenants after DIRECTORY_AGE_MAX_MS, and so long a cluster waits before `takes_readers`.
 * Neither is ever taken back, nor is `has_joint_readers`, without which joint lists name nobody.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_SERVER_GATEWAY_COLLECTION_READERS_H
#define SHOAL_SERVER_GATEWAY_COLLECTION_READERS_H

#include "server/gateway/gateway_config.h"

/* Makes the index of readers, and sets both flags. `c` is whole. The call has a deadline of its
 * own, so that a request with a short one succeeds when it is repeated. The errors are those of
 * directory_require, query_write and the catalog. */
SHOAL_MUST_CHECK enum shoal_err collection_enable_readers(const struct gateway_config *g,
                                                          const struct collection *c, bool joint,
                                                          struct errbuf *why);

#endif
