/* Provider turn: what a model needs back with its tool calls in the next round. That is the
 * signature of each call, and the reasoning of the message.
 *
 * Only OpenAI's chats have a place for them, but every client returns a call's id. So they travel
 * there in base64, and no gateway keeps state:
 *
 *     ID[__signed__SIGNATURE][__turn__REASONING]
 *
 * Private to provider_*.c. Threads: pure functions. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_TURN_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_TURN_H

#include "base/json/json.h"

#define TURN_ID_BYTES_MAX (1U << 20)
#define TURN_DELTAS_BYTES_MAX (32U << 20)

/* Adds the reasoning of a streamed delta to `deltas`. A failure stays in the buffer. */
void provider_turn_add(struct buf *deltas, struct json_value delta);
/* Appends the signature and the merged deltas to an id, and empties `deltas`. Either may be empty.
 * SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err provider_turn_pack(struct slice signature, struct buf *deltas,
                                                   struct buf *id);

/* Returns the id that the provider has given. */
struct slice provider_turn_bare_id(struct slice id);
/* These write the members of a call, and of its message. What a client has damaged is left out, and
 * a provider that needs it refuses the request. The second returns whether it has written any. */
void provider_turn_put_signature(struct json_writer *w, struct slice id);
bool provider_turn_put_reasoning(struct json_writer *w, struct slice id, bool is_for_responses);

#endif
