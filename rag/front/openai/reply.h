/* The parts that replies of models have in common, in OpenAI's API and in the dialects that follow
 * it.
 *
 * Threads: the types are constant. */
#ifndef SHOAL_RAG_FRONT_OPENAI_REPLY_H
#define SHOAL_RAG_FRONT_OPENAI_REPLY_H

#include "rag/service/inference/chat.h"

/* Defines the type of a member that always has this JSON text. */
#define CONSTANT_TYPE(name, json) FIXED_TYPE(name, json, "{\"const\":" json "}")
/* Generators of clients take no null, array or object for a "const". */
#define CONSTANT_OBJECT_TYPE(name, key, json)                                                    \
    FIXED_TYPE(name, "{\"" key "\":" json "}",                                                   \
               "{\"type\":\"object\",\"required\":[\"" key "\"],\"properties\":{" JSON_PROPERTY( \
                   key, "\"const\":" json, "It always has this value.") "}}")
#define NULL_TYPE(name) FIXED_TYPE(name, "null", "{\"type\":\"null\"}")
#define EMPTY_LIST_TYPE(name) \
    FIXED_TYPE(name, "[]", "{\"type\":\"array\",\"items\":{},\"maxItems\":0}")
#define FIXED_TYPE(name, json, text)                                    \
    static void write_##name(struct json_writer *w, const void *unused) \
    {                                                                   \
        (void)unused;                                                   \
        json_put_raw(w, SLICE_LIT(json));                               \
    }                                                                   \
    static const struct json_type name = { .schema = (text),            \
                                           .write = write_##name,       \
                                           .description = "It always has this value." }

/* Defines the type of a uint64_t that is written in hex digits behind a prefix. */
#define ID_TYPE(name, prefix)                                                 \
    static void write_##name(struct json_writer *w, const void *id)           \
    {                                                                         \
        openai_put_id(w, prefix, *(const uint64_t *)id);                      \
    }                                                                         \
    static const struct json_type name = { .schema = "{\"type\":\"string\"}", \
                                           .write = write_##name,             \
                                           .description = "An id that begins with `" prefix "`." }

/* Defines the type of an object, whose member `relayed` is written in its place unless it is empty:
 * a provider's reply in JSON. */
#define RELAYED_TYPE(name, s, keys, relayed)                                \
    static const struct json_type name;                                     \
    static void write_##name(struct json_writer *w, const void *value)      \
    {                                                                       \
        openai_put_relayed(w, ((const s *)value)->relayed, &(name), value); \
    }                                                                       \
    static const struct json_type name = { JSON_OBJECT_TYPE(s, keys), .write = write_##name }

void openai_put_id(struct json_writer *w, const char *prefix, uint64_t id);
void openai_put_relayed(struct json_writer *w, struct slice relayed, const struct json_type *type,
                        const void *value);

/* These are members of a struct chat_completion, to stand in an object under the key NULL. The
 * first has "model" with "generator" and "place", the second "citations", the third "ignored". */
extern const struct json_type openai_origin_type, openai_citations_type, openai_ignored_type;
extern const struct json_type openai_usage_type;    /* a struct chat_usage */
extern const struct json_type openai_finish_type;   /* an enum chat_finish */
extern const struct json_type openai_logprobs_type; /* a struct token_logprobs */

/* An event in a stream of chat completions or text completions. */
struct openai_chunk {
    const struct chat_completion *completion;
    size_t choices_len; /* 0 in the event that has the usage, and otherwise 1 */
    bool include_usage;
    const struct chat_usage *usage;
    const struct chat_completion *opening; /* only in the first event */
    const struct chat_completion *closing; /* only in an event that ends a choice */
    struct slice relayed;                  /* as in the event */
};

/* Makes the chunk of an event. Returns false if there is none to send. */
bool openai_chunk_of(const struct chat_event *event, bool include_usage, struct openai_chunk *out);
/* These are the members of a struct openai_chunk that stand behind its choices. */
extern const struct json_type openai_chunk_tail_type;

#endif
