/* POST /v1/completions: a model continues prompts as they stand, without a chat template. */
#include "rag/front/openai/arguments.h"
#include "rag/front/openai/reply.h"
#include "rag/front/routes.h"

/* This is OpenAI's default, which is far below that of a chat. */
#define MAX_TOKENS_DEFAULT 16

/* --- the request ------------------------------------------------------------------------------ */

static enum shoal_err take_prompts(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    return openai_read_texts(r, v, CHAT_CHOICES_MAX, &c->prompts, &c->prompts_len);
}

/* Here the argument is the number of the likeliest tokens. */
static enum shoal_err take_logprobs(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    c->wants_logprobs = true;
    return json_u32_within(r, v, 0, CHAT_TOP_LOGPROBS_MAX, &c->top_logprobs);
}

static enum shoal_err take_best_of(struct json_reader *r, struct json_value v, void *unused)
{
    uint64_t n = 0;
    (void)unused;
    if (!json_u64(v, &n)) {
        return json_wrong(r, v, "a whole number");
    }
    return n == 1 ? SHOAL_OK : openai_refuse(r, " other than 1");
}

static const struct json_type one_type = { .schema = "{\"type\":\"integer\",\"enum\":[1]}" };

static const struct json_key request_keys[] = {
    OPENAI_REQUEST_KEYS,
    { JSON_BY("prompt", take_prompts), .type = &openai_texts_type,
      .description = "A text to continue, or several; with `n`, up to 128 answers in all." },
    { OPENAI_INTEGER("logprobs", take_logprobs),
      .description = "Requests each token's probability, and this many alternatives; up to 20." },
    { JSON_BY("best_of", take_best_of), .type = &one_type, .description = "Only 1 is supported." },
    { OPENAI_ONLY_FALSE("echo") },
    { OPENAI_ONLY_EMPTY("suffix") },
    OPENAI_BILLING_KEYS,
    { .name = "prompt", .required = true },
};

static const struct json_type request_type;

static enum shoal_err take_for_worker(struct json_reader *r, struct json_value body, void *out)
{
    struct chat_request *chat = out;
    struct json_value v;
    r->ignored = &chat->ignored;
    const bool has_bound = json_given(body, "max_tokens", &v) || json_given(body, "n_predict", &v);
    chat->max_tokens = has_bound ? 0 : MAX_TOKENS_DEFAULT;
    chat->terms.is_completion = true;
    const enum shoal_err rc = openai_read_body(r, body, &request_type, out);
    return rc != SHOAL_OK || chat->prompts_len > 0
               ? rc
               : err_set(r->why, SHOAL_EINVAL, "prompt: missing");
}

static enum shoal_err take_request(struct json_reader *r, struct json_value body, void *out)
{
    return openai_read_verbatim(r, body, take_for_worker, out);
}

static const struct json_type request_type = { JSON_OBJECT_TYPE(struct openai_request,
                                                                request_keys),
                                               .manner = JSON_OF_SETTINGS, .take = take_request };

/* --- the reply and its stream ----------------------------------------------------------------- */

/* A choice, or a piece of one. */
struct text_choice {
    struct chat_choice base;
    uint64_t offset; /* of its first token, in characters from the beginning of the prompt */
};

struct text_completion {
    struct chat_completion base;
    struct text_choice *choices;
};

struct completion_chunk {
    struct openai_chunk base;
    struct text_choice choice;
};

static uint64_t count_characters(struct slice utf8)
{
    uint64_t len = 0;
    for (size_t i = 0; i < utf8.len; i++) {
        len += ((unsigned char)utf8.data[i] & 0xC0U) != 0x80U;
    }
    return len;
}

static bool has_logprobs(const void *choice)
{
    return ((const struct text_choice *)choice)->base.has_logprobs;
}

static void write_likeliest(struct json_writer *w, const void *value)
{
    const struct token_logprobs *token = value;
    json_begin_object(w);
    for (size_t i = 0; i < token->top_len; i++) {
        json_key_slice(w, token->top[i].bytes);
        json_put_f32(w, token->top[i].logprob);
    }
    json_end_object(w);
}

static void write_offsets(struct json_writer *w, const void *value)
{
    const struct text_choice *choice = value;
    uint64_t offset = choice->offset;
    json_begin_array(w);
    for (size_t i = 0; i < choice->base.logprobs_len; i++) {
        json_put_u64(w, offset);
        offset += count_characters(choice->base.logprobs[i].chosen.bytes);
    }
    json_end_array(w);
}

static const struct json_key text_key = { JSON_FIELD(NULL, struct token_logprobs, chosen.bytes) };
static const struct json_key odds_key = { JSON_FIELD(NULL, struct token_logprobs, chosen.logprob) };
static const struct json_type text_type = { JSON_BARE_TYPE(struct token_logprobs, text_key) };
static const struct json_type odds_type = { JSON_BARE_TYPE(struct token_logprobs, odds_key) };
static const struct json_type likeliest_type = { .size = sizeof(struct token_logprobs),
                                                 .write = write_likeliest };
static const struct json_type offsets_type = { .items = &json_u32_type, .write = write_offsets };

/* This older form has a list for each property of the tokens. A provider may leave any out. */
#define OPTIONAL .if_empty = JSON_LEFT_OUT, .is_there = has_logprobs
#define OF_TOKENS(key, of) \
    JSON_FIELD_LIST(key, struct text_choice, base.logprobs, base.logprobs_len, of), OPTIONAL
static const struct json_key logprobs_keys[] = {
    { OF_TOKENS("tokens", text_type), .description = "The text of each token." },
    { OF_TOKENS("token_logprobs", odds_type),
      .description = "The natural logarithm of each one's probability." },
    { OF_TOKENS("top_logprobs", likeliest_type),
      .description = "The most likely tokens at each position." },
    { JSON_FIELD_BY("text_offset", offsets_type), OPTIONAL,
      .description = "Where each begins, in characters from the start of the prompt." },
};
static const struct json_type logprobs_type = { JSON_OBJECT_TYPE(struct text_choice,
                                                                 logprobs_keys) };

static const struct json_key choice_keys[] = {
    { JSON_FIELD("index", struct text_choice, base.index),
      .description = "The answer's number, from 0, across all prompts." },
    { JSON_FIELD("text", struct text_choice, base.text),
      .description = "The text, or in a stream its next fragment." },
    { JSON_FIELD_BY("logprobs", logprobs_type), .if_empty = JSON_AS_NULL, .is_there = has_logprobs,
      .description = "The probabilities of the tokens, if they were asked for." },
    { JSON_FIELD_AS("finish_reason", struct text_choice, base.finish, openai_finish_type) },
};
static const struct json_type choice_type = { JSON_OBJECT_TYPE(struct text_choice, choice_keys) };

CONSTANT_TYPE(const_completion, "\"text_completion\"");
ID_TYPE(id_type, "cmpl-");

static const struct json_key head_keys[] = {
    { JSON_FIELD_AS("id", struct chat_completion, id, id_type) },
    { JSON_FIELD_BY("object", const_completion) },
    { JSON_FIELD("created", struct chat_completion, created_s),
      .description = "When the request began, in seconds since 1970." },
    { JSON_FIELD_BY(NULL, openai_origin_type) },
};
static const struct json_type head_type = { JSON_OBJECT_TYPE(struct chat_completion, head_keys) };

static const struct json_key completion_keys[] = {
    { JSON_FIELD_AS(NULL, struct text_completion, base, head_type) },
    { JSON_FIELD_LIST("choices", struct text_completion, choices, base.choices_len, choice_type),
      .description = "The answers." },
    { JSON_FIELD_AS("usage", struct text_completion, base.usage, openai_usage_type) },
    { JSON_FIELD_AS(NULL, struct text_completion, base, openai_ignored_type) },
};
RELAYED_TYPE(completion_type, struct text_completion, completion_keys, base.relayed);

static const struct json_key chunk_keys[] = {
    { JSON_FIELD_POINTER(NULL, struct completion_chunk, base.completion, head_type) },
    { JSON_FIELD_ARRAY("choices", struct completion_chunk, choice, base.choices_len, choice_type),
      .description = "A fragment of one answer; empty in the event that has the usage." },
    { JSON_FIELD_AS(NULL, struct completion_chunk, base, openai_chunk_tail_type) },
};
RELAYED_TYPE(chunk_type, struct completion_chunk, chunk_keys, base.relayed);

struct text_stream_state {
    bool include_usage;
    uint64_t offset; /* of the next token */
};

static enum shoal_err send_chunk(struct call *call, const struct chat_event *event, void *arg)
{
    struct text_stream_state *stream = arg;
    const bool begins = event->kind == CHAT_CHOICE_BEGINS;
    stream->offset = begins ? count_characters(event->choice->prompt) : stream->offset;
    struct completion_chunk chunk = {
        .choice = { .base = { .index = event->choice->index,
                              .finish = begins ? CHAT_UNFINISHED : event->choice->finish,
                              .text = event->text,
                              .has_logprobs = event->logprobs_len > 0,
                              .logprobs = event->logprobs,
                              .logprobs_len = event->logprobs_len },
                    .offset = stream->offset },
    };
    for (size_t i = 0; i < event->logprobs_len; i++) {
        stream->offset += count_characters(event->logprobs[i].chosen.bytes);
    }
    return openai_chunk_of(event, stream->include_usage, &chunk.base) ? call_emit(call, &chunk)
                                                                      : SHOAL_OK;
}

static enum shoal_err run_completion(struct call *call, const void *request, void *reply)
{
    const struct openai_request *r = request;
    struct text_completion *out = reply;
    struct text_stream_state stream = { .include_usage = r->include_usage };
    const bool streams = r->stream || call->wants_events;
    TRY(chat_complete(call, &r->chat, streams ? send_chunk : NULL, &stream, &out->base));
    if (streams) {
        return SHOAL_OK;
    }
    out->choices = arena_array(call->arena, out->base.choices_len, sizeof(*out->choices));
    TRY_ALLOC(out->choices);
    for (size_t i = 0; i < out->base.choices_len; i++) {
        const struct chat_choice *choice = &out->base.choices[i];
        out->choices[i] = (struct text_choice){ *choice, count_characters(choice->prompt) };
    }
    return SHOAL_OK;
}

const struct handler openai_completions_handler = {
    .summary = "Completes prompts without a chat template. Over HTTP a stream ends with the text "
               "[DONE], or with an error object.",
    .request = &request_type,
    .reply = &completion_type,
    .event = &chunk_type,
    .run = run_completion,
    .example = "{\"prompt\": \"The sea is\", \"max_tokens\": 8}",
};
