/* Internal collections hold the uploads and stored responses of all callers
 * (rag/background/retention.h). No grant of a tenant covers them, and lists leave them out.
 *
 * A private vector store is covered only by a grant whose pattern begins as its name does.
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

/* "TENANT~", if the owner has one, and a digest of the owner's name follow. */
#define PRIVATE_STORE "vs_private:"

static inline bool collection_is_private(struct slice name)
{
    const size_t len = strlen(PRIVATE_STORE);
    return name.len >= len && memcmp(name.data, PRIVATE_STORE, len) == 0;
}

#endif
