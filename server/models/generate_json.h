/* The JSON of the call "generate", which gateways and workers exchange.
 *
 *     request   {"messages": [{"role", "content"}], "messages_constant", "max_tokens", "stop",
 *                "temperature", "top_k", "top_p", "seed", "model", "flow", "begun", "tenant",
 *                "has_fallback"}
 *     pieces    {"text"}
 *     the last  {"finish": "stop" | "length" | "tool_calls" | "canceled" | "deadline" | "failed",
 *                "prompt_tokens", "cached_tokens", "generated_tokens", "accepted_tokens",
 *                "queued_ns", "code", "error"}
 *
 * "begun" is the text that a lost worker has already generated. Without "model" the default model
 * generates. Where temperature, top_k or top_p is missing, the model's own advice is used.
 * Without "tenant" the worker keeps nothing of the conversation. With "has_fallback" a gateway
 * does not repeat the request to its provider.
 *
 * A request that needs more has "version": 2, and goes only to workers that have told this version
 * (served_model.h). It has no "messages", so that a worker of version 1 would refuse it:
 *
 *     request   {"chat": [{"role", "content", "tool_calls": [{"id", "name", "arguments"}],
 *                          "tool_call_id", "tool_name"}], or "prompt" and "prompt_is_plain",
 *                "tools": [{"name", "description", "parameters", "strict"}], "tool_choice",
 *                "chosen_tool", "parallel_tool_calls", "format", "schema", "top_logprobs", "min_p",
 *                "presence_penalty", "frequency_penalty", "repeat_penalty", "repeat_last_n",
 *                "logit_bias": [{"token", "bias"}]}
 *     pieces    {"call": INDEX, "id", "name", "arguments"}
 *               {"logprobs": [HEX, LOGPROB, ...]}, the chosen token and then the likeliest
 *
 * A request that may reach a provider also has "provider" (provider_terms.h), and its messages may
 * have "parts". Workers and earlier releases skip both. Such a request may get these pieces:
 *
 *     pieces    {"reply"}, {"thought"}
 *
 * Schemas and arguments travel as strings. "tool_choice" and "format" are the numbers of their
 * enums. "top_logprobs" asks for logprobs, also when it is 0.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_MODELS_GENERATE_JSON_H
#define SHOAL_SERVER_MODELS_GENERATE_JSON_H

#include "base/arena.h"
#include "base/json/json.h"
#include "slm/generator.h"

#define GENERATE_VERSION 2

/* Returns the earliest version that has all that the request uses. */
uint32_t generate_json_version(const struct generator_request *request);
/* Returns about how long the request is, from which its tokens are estimated. */
size_t generate_json_bytes(const struct generator_request *request);
/* Puts the members into an object that the writer has begun. The router adds "model", "flow" and
 * "has_fallback". */
void generate_json_put(struct json_writer *w, const struct generator_request *request);
/* Fills in all but the deadline and the callbacks. *out borrows from the document and the arena.
 * SHOAL_EINVAL; SHOAL_EUNSUPPORTED: a later version; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err generate_json_parse(struct json_value v, struct arena *arena,
                                                    struct generator_request *out,
                                                    struct errbuf *why);

/* Returns whether another worker can go on with the answer to this request from "begun". It could
 * not know the state of a grammar, or which logprobs have been told. */
bool generate_json_can_resume(const struct generator_request *request);

/* These put the members of a piece into an object that the writer has begun. */
void generate_json_put_call(struct json_writer *w, const struct tool_call_delta *delta);
void generate_json_put_logprobs(struct json_writer *w, const struct token_logprobs *token);
/* Returns false if the piece is of another kind. *out borrows from the document. */
bool generate_json_parse_call(struct json_value piece, struct tool_call_delta *out);
/* Takes the member "logprobs". *out lives in the arena. SHOAL_EPROTO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err generate_json_parse_logprobs(struct json_value list,
                                                             struct arena *arena,
                                                             struct token_logprobs *out);

#endif
