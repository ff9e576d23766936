/* Service store: the document store (sync/store.h) by which the server synchronises a folder of its
 * own machine. Each request is a call of the service, with the rights, limits, metrics and audit of
 * the given credential. Whoever offers this to clients must decide which paths they may read.
 *
 * Threads: as sync/store.h; never one that serves searches. */
#ifndef SHOAL_RAG_SERVICE_SERVICE_STORE_H
#define SHOAL_RAG_SERVICE_SERVICE_STORE_H

#include "server/service/service.h"
#include "sync/store.h"

struct service_store {
    struct document_store store;
    struct service *service;
    const char *credential; /* NULL: the operator */
    /* If set, the operator acts on this tenant's documents, within its limits and zones. */
    const char *tenant;
    struct vector_cache *cache; /* as in struct documents_request */
    /* If set, it is asked before each request, and may refuse it. */
    enum shoal_err (*guard)(const struct service_store *s, bool stores, struct errbuf *why);
    /* If set, it runs within each call, before the operation. */
    enum shoal_err (*prepare)(struct service_store *s, struct call *call);
};

/* The calls of a store have this very pointer as their peer. */
extern const char service_store_peer[];
/* Returns the cache of the store that has made the call, or NULL. */
struct vector_cache *service_store_cache(const struct call *call);

/* The arguments outlive the store, which holds nothing. It makes no collection, since only a front
 * reads the settings of one. */
struct service_store service_store_of(struct service *service, const char *collection,
                                      const char *credential);

#endif
