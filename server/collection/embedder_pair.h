/* The two smaller embedders that come with Shoal. Their vectors have the same dimension, and cannot
 * be compared. */
#ifndef SHOAL_SERVER_COLLECTION_EMBEDDER_PAIR_H
#define SHOAL_SERVER_COLLECTION_EMBEDDER_PAIR_H

#include "base/slice.h"

/* Clients keep the vectors that they get without naming a model, so this one stays the first. */
#define SMALL_EMBEDDER "all-minilm-l6-v2"
/* New collections of documents get this one where the large one is too slow, or is missing. */
#define DOCUMENT_EMBEDDER "granite-embedding-97m-multilingual-r2"

#endif
