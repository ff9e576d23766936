/* The JSON of the stream "generate", which gateways and workers exchange. The tables in
 * generate_json.c list its members.
 *
 * In a request, "begun" is the text that a lost worker has already generated. Without "model" the
 * default model generates. Where temperature, top_k or top_p is missing, the model's own advice is
 * used. Without "tenant" the worker keeps nothing of the conversation. With "has_fallback" a
 * gateway does not repeat the request to its provider. Schemas and arguments travel as strings.
 * "tool_choice" and "format" are the numbers of their enums. "top_logprobs" asks for logprobs, also
 * when it is 0. A worker of 0.6.0 skips "grounded", and takes the messages.
 *
 * A request has "version": 2. One that may reach a provider also has "provider" (provider_terms.h),
 * and its messages may have "parts". Workers skip both. Gateways of 0.6.0 send a plain chat without
 * a version, and with "messages" in the place of "chat".
 *
 * Each piece of the answer is one of these:
 *
 *     {"text"}
 *     {"call": INDEX, ...}             generate_call_type
 *     {"logprobs": [HEX, LOGPROB, ...]} the chosen token and then the likeliest
 *     {"reply"}, {"thought"}           only from a provider
 *     {"finish", ...}                  the last: generate_end_type, perhaps with "code" and "error"
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_GENERATE_JSON_H
#define SHOAL_MODELS_GENERATE_JSON_H

#include "base/arena.h"
#include "base/json/json_type.h"
#include "slm/generator.h"

#define GENERATE_VERSION 2

/* Returns about how long the request is, from which its tokens are estimated. */
size_t generate_json_bytes(const struct generator_request *request);
/* Puts the members of a struct generator_request into the object that is open. The router adds
 * "model", "flow" and "has_fallback". */
void generate_json_put(struct json_writer *w, const void *request);
/* Fills in all but the deadline and the callbacks. What *out points to lies in the arena.
 * SHOAL_EINVAL; SHOAL_EUNSUPPORTED: a later version; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err generate_json_parse(struct json_value v, struct arena *arena,
                                                    struct generator_request *out,
                                                    struct errbuf *why);

/* Returns whether another worker can go on with the answer to this request from "begun". It could
 * not know the state of a grammar, or which logprobs have been told. */
bool generate_json_can_resume(const struct generator_request *request);

extern const struct json_type generate_call_type; /* a struct tool_call_delta */
extern const struct json_type generate_end_type;  /* a struct generate_stats */

/* Writes a struct token_logprobs as the value of "logprobs". */
void generate_json_put_logprobs(struct json_writer *w, const void *logprobs);
/* Takes the member "logprobs". *out lives in the arena. SHOAL_EPROTO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err generate_json_parse_logprobs(struct json_value list,
                                                             struct arena *arena,
                                                             struct token_logprobs *out);

#endif
