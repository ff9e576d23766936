/* The arguments that requests to models have in common, in OpenAI's API and in the dialects that
 * follow it. Unless it says otherwise, a taker here is given a struct chat_request, or a struct
 * that begins with one.
 *
 * Programs send the same body to every server, with arguments of OpenAI's API and of local servers.
 * An argument that asks for a kind of answer that does not exist here, such as audio, is refused by
 * name. An unknown one has no effect, and the reply names the first. Both hold for workers and
 * collections; a provider judges for itself.
 *
 * Threads: the types are constant. */
#ifndef SHOAL_RAG_FRONT_OPENAI_ARGUMENTS_H
#define SHOAL_RAG_FRONT_OPENAI_ARGUMENTS_H

#include "rag/service/inference/chat.h"
#include "rag/service/inference/questions.h"
#include "server/service/request.h"

/* Reads the body by the type's keys. The last key only tells the schema which member is required.
 * It is not read, because the operation itself refuses a request without that member. */
SHOAL_MUST_CHECK enum shoal_err openai_read_body(struct json_reader *r, struct json_value body,
                                                 const struct json_type *type, void *out);
/* Reads a request by `take`. If that refuses it, a provider may still take it: `take_for_provider`
 * reads it again, and *refusal is then the first error, in the arena. If both fail, that error is
 * returned. */
SHOAL_MUST_CHECK enum shoal_err openai_read_twice(struct json_reader *r, struct json_value body,
                                                  json_take_fn *take,
                                                  json_take_fn *take_for_provider, void *out,
                                                  const struct errbuf **refusal);
/* Returns whether the reader is in that second pass, where no limit of workers holds. */
bool openai_is_for_provider(const struct json_reader *r);
/* Reads a struct chat_request in both passes by `take`, and notes the body in it. */
SHOAL_MUST_CHECK enum shoal_err openai_read_translated(struct json_reader *r,
                                                       struct json_value body, json_take_fn *take,
                                                       void *out);
/* The same for a struct openai_request. The second pass reads only what routing and budgets need.
 */
SHOAL_MUST_CHECK enum shoal_err openai_read_verbatim(struct json_reader *r, struct json_value body,
                                                     json_take_fn *take, void *out);
/* Refuses the argument that is being read, as "<argument><what>". */
enum shoal_err openai_refuse(struct json_reader *r, const char *what);
/* Has the reply name this argument as without effect, unless it names another one. */
void openai_ignore(struct json_reader *r, const char *argument);
/* Takes an argument of OpenAI's that only a provider heeds. */
json_take_fn openai_take_ignored;
/* Sets out->unknown to the first argument that the type lacks. */
void openai_note_unknown(struct json_value body, const struct json_type *type,
                         struct chat_request *out);
/* Returns whether the value is a string, a list or an object with nothing in it. */
bool openai_is_empty(struct json_value v);

/* Reads a text, or a list of 1 to `max` texts. None may be empty. */
SHOAL_MUST_CHECK enum shoal_err openai_read_texts(struct json_reader *r, struct json_value v,
                                                  size_t max, const struct slice **out,
                                                  size_t *len);

/* A request in OpenAI's chat or completions API. */
struct openai_request {
    struct chat_request chat;
    bool stream;
    bool include_usage; /* A stream ends with an event that counts the tokens. */
};

json_take_fn openai_take_nothing; /* refuses all but an empty value */
json_take_fn openai_take_false;   /* refuses true */
json_take_fn openai_take_max_tokens;
json_take_fn openai_take_temperature;
json_take_fn openai_take_top_p;
json_take_fn openai_take_top_k;
json_take_fn openai_take_min_p;
json_take_fn openai_take_penalty; /* a float */
json_take_fn openai_take_repeat_penalty;
json_take_fn openai_take_seed;
json_take_fn openai_take_stops;
json_take_fn openai_take_logit_bias;
json_take_fn openai_take_format;
json_take_fn openai_take_stream_options; /* a struct openai_request */

extern const struct json_type openai_unused_type, openai_empty_type, openai_false_type,
    openai_texts_type, openai_logit_bias_type, openai_format_type, openai_stream_options_type;

#define OPENAI_UNUSED(key) JSON_BY(key, json_take_seen), .type = &openai_unused_type
#define OPENAI_ONLY_EMPTY(key) JSON_BY(key, openai_take_nothing), .type = &openai_empty_type
#define OPENAI_ONLY_FALSE(key) JSON_BY(key, openai_take_false), .type = &openai_false_type
#define OPENAI_INTEGER(key, taker) JSON_BY(key, taker), .type = &json_u64_type
#define OPENAI_NUMBER(key, taker) JSON_BY(key, taker), .type = &json_f32_type
#define OPENAI_PENALTY(key, member) \
    JSON_FIELD(key, struct chat_request, sampling.member), .take = openai_take_penalty
#define OPENAI_TOP_LOGPROBS                                            \
    JSON_FIELD_OPT("top_logprobs", struct chat_request, top_logprobs), \
        .max = CHAT_TOP_LOGPROBS_MAX,                                  \
        .description =                                                 \
            "How many alternatives are shown for each token. A chat needs `logprobs` too."

/* clang-format off */
/* These keys say how tokens are drawn. */
#define OPENAI_SAMPLING_KEYS                                                                       \
    { OPENAI_NUMBER("temperature", openai_take_temperature),                                       \
      .description = "The sampling temperature, from 0 to 2; by default the model's own." }, \
    { OPENAI_NUMBER("top_p", openai_take_top_p),                                                   \
      .description = "The likeliest tokens up to this probability are kept; 0.9 with a "           \
                     "`temperature` at a worker." },                                               \
    { OPENAI_INTEGER("top_k", openai_take_top_k),                                                  \
      .description = "Keeps this number of the likeliest tokens. 0 or less means no value." }, \
    { OPENAI_NUMBER("min_p", openai_take_min_p),                                                   \
      .description = "A token needs this share of the likeliest one's probability; 0 by "          \
                     "default." },                                                                 \
    { OPENAI_PENALTY("presence_penalty", presence_penalty),                                        \
      .description = "From -2 to 2: it lowers the logit of each token that the answer has." },     \
    { OPENAI_PENALTY("frequency_penalty", frequency_penalty),                                      \
      .description = "From -2 to 2: it lowers a token's logit for each time that it came." },      \
    { OPENAI_NUMBER("repeat_penalty", openai_take_repeat_penalty),                                 \
      .description = "From 0 to 10: it divides the logits of recent tokens. 0 and 1 do "           \
                     "nothing." },                                                                 \
    { JSON_BY("stop", openai_take_stops), .type = &openai_texts_type,                              \
      .description = "Up to 8 texts, each of which ends the answer." }

/* Chats and completions both have these keys, in a struct openai_request. Some are the names that
 * llama.cpp and vLLM use. Those that must be empty constrain the form of the answer there. */
#define OPENAI_REQUEST_KEYS                                                                        \
    { JSON_FIELD_OPT("model", struct chat_request, model),                                         \
      .description = "A language model, an alias or, in a chat, a collection; by default "         \
                     "`default`." },                                                               \
    { OPENAI_INTEGER("max_tokens", openai_take_max_tokens),                                        \
      .description = "The most tokens of an answer, up to 1,000,000. A completion has 16 by "      \
                     "default. A chat, and -1, have 512 at a worker and no bound at a provider; "  \
                     "a collection has 512, or 2,048 from a capable model." },                    \
    { OPENAI_INTEGER("n_predict", openai_take_max_tokens),                                         \
      .description = "Another name for `max_tokens`." },                                           \
    { JSON_FIELD_OPT("n", struct chat_request, n), .min = 1, .max = CHAT_CHOICES_MAX,              \
      .description = "How many answers are written, one after the other; 1 by default." },         \
    OPENAI_SAMPLING_KEYS,                                                                          \
    { OPENAI_NUMBER("repetition_penalty", openai_take_repeat_penalty),                             \
      .description = "Another name for `repeat_penalty`." },                                       \
    { OPENAI_INTEGER("seed", openai_take_seed),                                                    \
      .description = "The seed of the sampling; random by default." },                             \
    { JSON_BY("logit_bias", openai_take_logit_bias), .type = &openai_logit_bias_type,              \
      .description = "What is added to the logits of up to 1,024 tokens, by their numbers." },     \
    { JSON_BY("response_format", openai_take_format), .type = &openai_format_type },               \
    { JSON_FIELD_OPT("stream", struct openai_request, stream),                                     \
      .description = "Sends the answer as server-sent events." },                                  \
    { JSON_BY("stream_options", openai_take_stream_options), .type = &openai_stream_options_type },\
    { OPENAI_ONLY_EMPTY("grammar") },                                                              \
    { OPENAI_ONLY_EMPTY("json_schema") },                                                          \
    { OPENAI_ONLY_EMPTY("structured_outputs") },                                                   \
    { OPENAI_ONLY_EMPTY("guided_json") },                                                          \
    { OPENAI_ONLY_EMPTY("guided_regex") },                                                         \
    { OPENAI_ONLY_EMPTY("guided_choice") },                                                        \
    { OPENAI_ONLY_EMPTY("guided_grammar") }

/* Only a collection reads these keys, from the body as it was sent (chat.h). */
#define OPENAI_COLLECTION_KEYS                                                                     \
    { JSON_BY("filter", json_take_seen), .type = &request_filter_type,                             \
      .description = "A collection answers only from the documents that match it." },             \
    { JSON_BY("vector", json_take_seen), .type = &given_vector_type,                               \
      .description = "The vector of the last question, for a collection with the caller's "        \
                     "embedder." },                                                                \
    { JSON_BY("answer_text", json_take_seen), .type = &ask_text_type,                              \
      .description = ASK_TEXT_DESCRIPTION }

/* These keys are about billing. They change nothing in an answer, and are accepted in silence. */
#define OPENAI_BILLING_KEYS                                                                        \
    { OPENAI_UNUSED("user") },                                                                     \
    { OPENAI_UNUSED("service_tier") },                                                             \
    { OPENAI_UNUSED("safety_identifier") },                                                        \
    { OPENAI_UNUSED("prompt_cache_key") },                                                         \
    { OPENAI_UNUSED("prompt_cache_retention") }
/* clang-format on */

/* The schemas of "", [] and {}. Generators of clients take no "enum" of several types. */
#define OPENAI_EMPTY_SCHEMAS                                             \
    "{\"const\":\"\"},{\"type\":\"array\",\"items\":{},\"maxItems\":0}," \
    "{\"type\":\"object\",\"maxProperties\":0}"

#endif
