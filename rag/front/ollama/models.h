/* Names of models in Ollama's API. Its clients expect a tag behind each name, and ":latest" where
 * the user has given none.
 *
 * Threads: as server/service/call.h. */
#ifndef SHOAL_RAG_FRONT_OLLAMA_MODELS_H
#define SHOAL_RAG_FRONT_OLLAMA_MODELS_H

#include "server/service/call.h"

/* Returns the name without ":latest", unless a served model has that tag in its own name. */
struct slice ollama_model_name(struct call *call, struct slice name);

#endif
