/* Document embedder: chooses the embedder of a new collection of documents that names none.
 *
 * The operator's choice comes first: --document-embedder, a provider's default, or another first
 * embedder than Shoal's own. Otherwise it is DOCUMENT_EMBEDDER, if a worker that the collection may
 * use has that model or is receiving it.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_ROUTING_DOCUMENT_EMBEDDER_H
#define SHOAL_MODELS_ROUTING_DOCUMENT_EMBEDDER_H

#include "models/embedder_names.h"
#include "models/routing/model_router.h"

/* Copies the operator's choice, which may be NULL. Call this before the first request. */
void document_embedder_set(struct model_router *router, const char *name);
/* Tells the router that no embedder will ever come, before the first request. Requests for one are
 * refused with the cause, a constant text. */
void document_embedder_set_absent(struct model_router *router, const char *cause);
/* If no embedder will come, describes DOCUMENT_EMBEDDER and returns true. A collection for that
 * model is searched by its words, and gets its vectors from a later process that has the model. */
bool document_embedder_describe_absent(const struct model_router *router, struct served_model *out);

/* *out lives as long as the router, and is empty for the default embedder. The call waits a few
 * seconds, but not past the deadline, for a download to begin. Errors are those of
 * model_router_find. */
SHOAL_MUST_CHECK enum shoal_err document_embedder_choose(struct model_router *router,
                                                         uint64_t deadline_ns, struct slice *out,
                                                         struct errbuf *why);

/* Returns the embedder that judges single words and sentences for a collection with the embedder
 * `own`. The rules that do so rely on the vocabulary and the cosines of SMALL_EMBEDDER. */
struct slice document_embedder_for_words(struct model_router *router, const char *own);

#endif
