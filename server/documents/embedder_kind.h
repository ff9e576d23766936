/* Embedder kind: who makes the vectors of a collection's documents.
 *
 * The name of the collection's embedder tells it, so the kind goes wherever the settings do. A
 * collection of words alone has a vector of one component, which no point gets. So its documents
 * lie as all others do.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_DOCUMENTS_EMBEDDER_KIND_H
#define SHOAL_SERVER_DOCUMENTS_EMBEDDER_KIND_H

#include "base/point/embedder_name.h"
#include "query/collection.h"

static inline enum embedder_kind collection_embedder_kind(const struct collection *c)
{
    return embedder_kind_of(slice_from_str(c->embedder));
}

/* Returns whether the server has no model for it. Its searches then use none unless asked to. */
static inline bool collection_lacks_model(const struct collection *c)
{
    return collection_embedder_kind(c) != EMBEDDER_OF_SERVER;
}

#endif
