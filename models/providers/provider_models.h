/* What the router asks about one model of a provider. provider.h has the calls for whole lists.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_MODELS_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_MODELS_H

#include "models/providers/provider.h"

/* Asks the provider whether it relays a model that no list has told of, and sets
 * model->served.is_relayed if it does. It blocks, and fails if the provider cannot be reached. */
SHOAL_MUST_CHECK enum shoal_err provider_model_locate(struct provider *p,
                                                      struct provider_model *model,
                                                      struct errbuf *why);
/* Gives the language models that an Ollama has loaded the context that they run with. The others
 * keep theirs, as all do if the server does not tell. */
void provider_models_read_contexts(struct provider *p, struct provider_models *models);

#endif
