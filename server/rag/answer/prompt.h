/* Prompt: from a question and the passages that were found to the messages for the model.
 *
 * The model gets as many passages as its context and the time allow, numbered and each with its
 * place, and the last turns of the conversation. It is told to cite the passages by number.
 *
 * Passages are data. Each is a paragraph of the prompt whose lines are joined or indented, so that
 * nothing in it can end it and go on as the prompt. (That control tokens of the model in a passage
 * stay plain text is the generator's business.)
 *
 * Pure: the same input gives the same bytes. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_PROMPT_H
#define SHOAL_SERVER_RAG_ANSWER_PROMPT_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "slm/generator.h"

#include <stddef.h>
#include <stdint.h>

#define PROMPT_PASSAGES_MAX 64
#define PROMPT_QUESTION_BYTES_MAX 8192
#define PROMPT_ANSWER_TOKENS_DEFAULT 96
/* A provider's model ends by itself, and is only kept from running away. */
#define PROMPT_PROVIDER_TOKENS_DEFAULT 512
#define PROMPT_REFUSAL "The documents do not say."

struct prompt_model {
    uint32_t context_tokens;    /* 0: not known, taken for 2048 */
    uint32_t read_tokens_per_s; /* of a prompt, on this machine; 0: not known */
};

/* Best first, as retrieval ranked them. */
struct prompt_passage {
    struct slice place, section; /* may be empty */
    struct slice text;           /* not empty */
};

struct prompt_config {
    struct slice question;
    /* What this answer must be like; may be empty. A small model heeds it better behind the
     * question than as a condition in the instruction. */
    struct slice form;
    struct slice instructions;          /* of the user or the collection; may be empty */
    const struct chat_message *history; /* the messages before it, oldest first */
    size_t history_len;
    const struct prompt_passage *passages;
    size_t passages_len;
    struct prompt_model model;
    uint32_t read_ms;           /* The passages are what the model reads in so long. */
    uint32_t answer_tokens_max; /* kept free for the answer, as far as passages allow; 0: default */
};

struct prompt {
    struct chat_message messages[2]; /* in the arena */
    size_t messages_len;
    size_t messages_constant; /* for generator_request: the instruction is the same each time */
    size_t used_len;          /* The model sees the first so many passages. */
    uint32_t tokens;          /* of the whole, as estimated */
    uint32_t max_tokens;      /* for generator_request */
    bool truncated;           /* the last passage used was cut, at a sentence or a word */
};

/* Builds *out in the arena. SHOAL_EINVAL no passage, an empty question; SHOAL_ETOOBIG the question
 * leaves no room; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err prompt_build(const struct prompt_config *config,
                                             struct arena *arena, struct prompt *out,
                                             struct errbuf *why);

/* Tells whether a reply has the words of PROMPT_REFUSAL. Its data must not be NULL. */
bool prompt_has_refusal(struct slice reply);

/* Returns the form that the answer to this question must have. */
struct slice prompt_form(struct slice question);
/* This is the form for a message with several questions. */
#define PROMPT_FORM_SEVERAL \
    "Answer each question in its language, or say that the documents do not say."

/* Never less than what the usual tokenizers need for ordinary text. */
uint32_t prompt_estimate_tokens(struct slice text);

/* --- the parts of a capable model's prompt (tool_loop.h) -------------------------------------- */

struct passage;

#define PROMPT_NOTHING_FOUND "Nothing was found."
#define PROMPT_NO_MORE_CALLS "No more calls are possible. Answer now from the passages above."
#define PROMPT_SEARCH_FIRST \
    "Search for what is missing before you give up. Then answer my question."

extern const char prompt_capable_instruction[];
/* These two append to a message. Errors stay in out->failed. */
void prompt_put_instructions(struct slice instructions, struct buf *out);
void prompt_put_source(const struct passage *p, size_t number, struct slice text, struct buf *out);
/* Returns about what today's large vocabularies need. It may be too little. */
uint64_t prompt_count_tokens(struct slice text);
/* Returns the longest beginning that has at most so many by that count. */
struct slice prompt_fit_tokens(struct slice text, uint64_t tokens);

#endif
