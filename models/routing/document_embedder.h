/* Document embedder: chooses the embedder of a new collection of documents.
 *
 * The collection's own choice comes first. Then comes the operator's: --document-embedder, a
 * provider's default, or another first embedder than Shoal's own. Otherwise it is the first of
 * LARGE_EMBEDDER, DOCUMENT_EMBEDDER and SMALL_EMBEDDER that a worker of the collection lists,
 * whether or not it has been downloaded. FAST_EMBEDDER_WORD, from either side, only takes the first
 * of these three away.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_ROUTING_DOCUMENT_EMBEDDER_H
#define SHOAL_MODELS_ROUTING_DOCUMENT_EMBEDDER_H

#include "models/embedder_names.h"
#include "models/routing/model_router.h"

struct embedder_choice {
    struct slice name; /* empty: the default embedder */
    /* Why DOCUMENT_EMBEDDER stands in for LARGE_EMBEDDER, as words behind that name; else NULL. */
    const char *obstacle;
};

/* Copies the operator's choice, which may be NULL. Call this before the first request. */
void document_embedder_set(struct model_router *router, const char *name);
/* Tells the router that no embedder will ever come, before the first request. Requests for one are
 * refused with the cause, a constant text. */
void document_embedder_set_absent(struct model_router *router, const char *cause);
/* If no embedder will come and none is named, describes the default and returns true. A collection
 * for that model is searched by its words, and gets its vectors from a later process that has it.
 */
bool document_embedder_describe_absent(const struct model_router *router, struct slice asked,
                                       struct served_model *out);

/* `asked` may be empty. The name lives as long as that and the router. Errors are those of
 * model_router_find. */
SHOAL_MUST_CHECK enum shoal_err document_embedder_choose(struct model_router *router,
                                                         struct slice asked,
                                                         struct embedder_choice *out,
                                                         struct errbuf *why);

/* Returns the fingerprint of an embedder that is known before its download, or NULL. */
const char *document_embedder_fingerprint(const char *name);

/* Returns the embedder that judges single words and sentences for a collection with the embedder
 * `own`. The rules that do so rely on the vocabulary and the cosines of SMALL_EMBEDDER. */
struct slice document_embedder_for_words(struct model_router *router, const char *own);

#endif
