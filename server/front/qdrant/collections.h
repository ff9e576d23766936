/* The creation of a collection by settings in Qdrant's dialect, for the routes that take those.
 *
 * Threads: the call's. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_COLLECTIONS_H
#define SHOAL_SERVER_FRONT_QDRANT_COLLECTIONS_H

#include "server/service/call.h"

/* Does what PUT /collections/{c} does with this body, and writes no reply. It blocks. */
SHOAL_MUST_CHECK enum shoal_err rest_create_as_given(struct call *call, struct json_value body);

#endif
