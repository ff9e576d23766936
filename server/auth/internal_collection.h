/* Internal collections hold the uploads and stored responses of all callers
 * (server/service/retention.h). No grant of a tenant covers them, and lists leave them out.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_AUTH_INTERNAL_COLLECTION_H
#define SHOAL_SERVER_AUTH_INTERNAL_COLLECTION_H

#include "base/slice.h"

/* Their names begin so. */
#define INTERNAL_COLLECTION ".openai"

static inline bool collection_is_internal(struct slice name)
{
    const size_t len = strlen(INTERNAL_COLLECTION);
    return name.len >= len && memcmp(name.data, INTERNAL_COLLECTION, len) == 0;
}

#endif
