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

/* A stored response goes with each tenant whose documents it has read. It lists them here, as
 * owner_store_label names them. */
#define QUOTED_TENANTS_MEMBER "quoted_tenants"
/* Of the points there, uploads alone have this member. */
#define UPLOAD_MEMBER "purpose"

/* "LABEL~", if the person has a tenant (owners.h), and a digest of the person's name follow. */
#define PRIVATE_STORE "vs_private:"

static inline bool collection_is_private(struct slice name)
{
    const size_t len = strlen(PRIVATE_STORE);
    return name.len >= len && memcmp(name.data, PRIVATE_STORE, len) == 0;
}

#endif
