/* Call and publication: what a request needs to know of attached publications
 * (server/publication/publications.h).
 *
 * Threads: as call.h. */
#ifndef SHOAL_SERVER_SERVICE_CALL_PUBLICATION_H
#define SHOAL_SERVER_SERVICE_CALL_PUBLICATION_H

#include "server/service/call.h"

/* Comes before the work. If the path names a publication, it refuses what that cannot do, and pins
 * it for the rest. SHOAL_EINVAL, SHOAL_EBUSY (call_may_wait), and the errors of publications_get.
 */
SHOAL_MUST_CHECK enum shoal_err call_publication_enter(struct call *call);
/* Gives the settings and the schema of a collection, an alias or a publication, which the call then
 * holds. Those of a publication have no shards. SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err call_stored_collection(struct call *call, struct slice name,
                                                       const struct catalog_collection **out);

#endif
