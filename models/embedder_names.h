/* How the embedders that come with Shoal are known before they run. */
#ifndef SHOAL_MODELS_EMBEDDER_NAMES_H
#define SHOAL_MODELS_EMBEDDER_NAMES_H

#include "server/collection/embedder_pair.h"

#include <string.h>

/* New collections of documents get this one by default. best_embedder.h describes it. */
#define LARGE_EMBEDDER "granite-embedding-311m-multilingual-r2"
/* With less memory for all models together, a worker does without it. */
#define LARGE_EMBEDDER_MEMORY_MIN UINT64_C(1400000000)
/* In the place of an embedder's name, this word asks for the default without LARGE_EMBEDDER. */
#define FAST_EMBEDDER_WORD "fast"

/* Returns whether the embedder comes with Shoal for documents. Requests must name such a one. */
static inline bool embedder_is_for_documents(const char *name)
{
    return strcmp(name, LARGE_EMBEDDER) == 0 || strcmp(name, DOCUMENT_EMBEDDER) == 0;
}

/* A collection that is made during its download needs this to scale its cosines. */
#define DOCUMENT_EMBEDDER_FINGERPRINT                                                            \
    "1:72957b7d898a5f9f766f8b7e7688a77666965292587e7890687c9655a17981ff83959c716a87999d9b7a545d" \
    "797d728d617a9391a6a282b18663b1778088717c758f7a7d56908ba8936d93887b906da7658e5b673f8f6c8b96" \
    "598f6299818cffa37a9c986f62908aa678708b67899089897f627069806bdd86619c7878a589866e8a767e8170" \
    "8a9e788886877d8b9271406865897b8173ad8d7d9b7297858aff7a7d999c786eaf838c837a6d62796789977fb5" \
    "95839b8ac186628e8e746f667c"

#endif
