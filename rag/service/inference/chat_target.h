/* Chat target: the language model or the collection that a chat's `model` names.
 *
 * A name that no worker's language model has may be that of a collection. A provider can list any
 * name at any time, so its models come after the collections.
 *
 * Threads: as call.h; it blocks while a collection wakes or its sources catch up. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_CHAT_TARGET_H
#define SHOAL_RAG_SERVICE_INFERENCE_CHAT_TARGET_H

#include "models/routing/model_router.h"
#include "rag/service/inference/chat.h"

/* All of it lives as long as the call. */
struct chat_target {
    const char *name;            /* of the model or the collection */
    struct served_model *model;  /* means nothing for a collection */
    struct model_router *models; /* the view in which the model was found */
};

/* A collection becomes call->collection. Errors are those of models_choose, caller_collection and
 * source_reads_prepare. */
SHOAL_MUST_CHECK enum shoal_err chat_target_find(struct call *call,
                                                 const struct chat_request *request,
                                                 struct chat_target *out);

#endif
