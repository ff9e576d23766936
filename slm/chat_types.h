/* Chat types: the parts of a request to a language model and of its answer. They are plain data,
 * which the generator (generator.h) shares with those who call a model in another process. */
#ifndef SHOAL_SLM_CHAT_TYPES_H
#define SHOAL_SLM_CHAT_TYPES_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CHAT_TOOLS_MAX 128
#define CHAT_TOOL_NAME_MAX 64   /* bytes: letters, digits, "_", "-" and "." */
#define CHAT_TOOL_CALLS_MAX 128 /* in one message */
#define CHAT_TOP_LOGPROBS_MAX 20
#define CHAT_LOGIT_BIASES_MAX 1024

/* A call that the assistant has made earlier. */
struct tool_call {
    struct slice id;
    struct slice name;
    struct slice arguments; /* the text of a JSON object; empty: {} */
};

struct chat_message {
    struct slice role; /* "system", "user", "assistant" or "tool" */
    struct slice content;
    const struct tool_call *tool_calls; /* Only an assistant has them. */
    size_t tool_calls_len;
    /* The result of a tool names its call by one of these. With neither, it answers the first call
     * that has no result yet. */
    struct slice tool_call_id;
    struct slice tool_name;
    /* A message with pictures has its whole content here, as a JSON list in OpenAI's form. Only
     * another server can read it. */
    struct slice parts;
};

/* Another form of a request, which only a model takes whose template lays out documents. */
struct grounded_chat {
    const struct slice *documents;
    size_t documents_len; /* 0: there is no such form */
    const struct chat_message *messages;
    size_t messages_len;
    bool is_short; /* The template is asked for a short answer. */
};

struct chat_tool {
    struct slice name;
    struct slice description;
    struct slice parameters; /* the text of a JSON schema; empty: it takes no arguments */
    /* A keyword that no grammar can enforce is refused. Otherwise the model is only shown it. */
    bool is_strict;
};

enum tool_choice {
    TOOL_CHOICE_AUTO,
    TOOL_CHOICE_NONE,
    TOOL_CHOICE_REQUIRED,
    TOOL_CHOICE_NAMED, /* exactly one call, of the tool `chosen` */
};

struct chat_tools {
    const struct chat_tool *list;
    size_t len;
    enum tool_choice choice;
    struct slice chosen;
    bool allows_parallel; /* An answer may have more than one call. */
};

enum output_format {
    OUTPUT_TEXT,
    OUTPUT_JSON_OBJECT,
    OUTPUT_JSON_SCHEMA,
};

struct logit_bias {
    uint32_t token;
    float bias; /* -100..100; it is added to the logit, and -100 bans the token */
};

/* What changes the odds of tokens besides temperature, top_k and top_p. All zero: nothing. */
struct sampling_options {
    float min_p;             /* 0..1: a token needs this share of the likeliest one's probability */
    float presence_penalty;  /* -2..2: is taken from the logit of a token that the answer has */
    float frequency_penalty; /* -2..2: the same, for each time that it has it */
    float repeat_penalty;    /* 0 or 1: none; at most 10. It divides the logits of recent tokens. */
    uint32_t repeat_last_n;  /* So many tokens of prompt and answer are recent; 0: 64. */
    const struct logit_bias *biases;
    size_t biases_len;
};

/* A part of a call that the model makes. Calls come one after the other, numbered from 0. The first
 * delta of each has its id and its whole name, and no later one has either. The arguments of all
 * its deltas add up to a JSON object, unless the answer is cut. */
struct tool_call_delta {
    uint32_t index;
    struct slice id;
    struct slice name;
    struct slice arguments;
};

struct token_logprob {
    struct slice bytes; /* They may be a part of a character. */
    float logprob;      /* by the model's own logits, before any bias, penalty or grammar */
};

struct token_logprobs {
    struct token_logprob chosen;
    const struct token_logprob *top; /* the likeliest first */
    size_t top_len;
};

#endif
