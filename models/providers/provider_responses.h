/* Provider responses: translates a chat for a model that demands OpenAI's Responses API, and its
 * reply back into the chunks of a chat. The provider is told to store nothing.
 *
 * Private to provider_*.c. Threads: pure functions. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_RESPONSES_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_RESPONSES_H

#include "base/json/json.h"

/* This member of a message or a delta lists the encrypted items of its reasoning. */
#define RESPONSES_REASONING "reasoning_items"

/* Rewrites the body of a chat in place. Members without a counterpart stay, so that the provider
 * refuses them. SHOAL_EPARSE, or the buffer's failure. */
SHOAL_MUST_CHECK enum shoal_err provider_responses_from_chat(struct buf *body);
/* Writes the array of the chunks that an event or a whole response stands for. */
void provider_responses_to_chunks(struct json_value event, struct json_writer *w);

#endif
