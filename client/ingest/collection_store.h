/* Collection store: the document store (sync/store.h) that a handle leads to. It makes the shard
 * key if that is not there. Threads: any. */
#ifndef SHOAL_CLIENT_INGEST_COLLECTION_STORE_H
#define SHOAL_CLIENT_INGEST_COLLECTION_STORE_H

#include "client/shoal.h"
#include "sync/store.h"

struct collection_store {
    struct document_store store;
    struct shoal *db;
};

/* The arguments outlive the store, which holds nothing. */
struct collection_store collection_store_of(struct shoal *db, const char *collection,
                                            const char *shard_key, uint32_t shards);

#endif
