/* The names of embedders that are no models of a server, as clients and servers spell them. */
#ifndef SHOAL_BASE_POINT_EMBEDDER_NAME_H
#define SHOAL_BASE_POINT_EMBEDDER_NAME_H

#include "base/slice.h"

#include <string.h>

/* The collection is searched by its words alone. */
#define EMBEDDER_NONE_NAME "none"
/* The caller makes the vectors, with the model whose name follows. */
#define EMBEDDER_CALLER_PREFIX "caller:"
/* A collection gets this name from a first write that has vectors and names no embedder. */
#define EMBEDDER_UNNAMED EMBEDDER_CALLER_PREFIX "unnamed"

enum embedder_kind { EMBEDDER_OF_SERVER, EMBEDDER_OF_CALLER, EMBEDDER_NONE };

static inline enum embedder_kind embedder_kind_of(struct slice name)
{
    const size_t len = strlen(EMBEDDER_CALLER_PREFIX);
    if (name.len >= len && memcmp(name.data, EMBEDDER_CALLER_PREFIX, len) == 0) {
        return EMBEDDER_OF_CALLER;
    }
    return slice_is(name, EMBEDDER_NONE_NAME) ? EMBEDDER_NONE : EMBEDDER_OF_SERVER;
}

#endif
