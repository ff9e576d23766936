#include "rag/front/openai/reply.h"

#include "limit/money.h"
#include "rag/front/routes.h"
#include "server/front/http/call.h"

#include <inttypes.h>
#include <stdio.h>

void openai_put_id(struct json_writer *w, const char *prefix, uint64_t id)
{
    char text[48];
    (void)snprintf(text, sizeof(text), "%s%016" PRIx64, prefix, id);
    json_put_str(w, text);
}

void openai_put_relayed(struct json_writer *w, struct slice relayed, const struct json_type *type,
                        const void *value)
{
    if (relayed.len > 0) {
        json_put_raw(w, relayed);
        return;
    }
    json_begin_object(w);
    json_type_write_members(w, type, value);
    json_end_object(w);
}

/* --- a completion ----------------------------------------------------------------------------- */

static const struct json_key origin_keys[] = {
    { JSON_FIELD("model", struct chat_completion, model),
      .description =
          "The model or the collection that answered. A reply that a provider has sent has "
          "`provider_model` beside it if the provider uses another name for the model." },
    { JSON_FIELD("generator", struct chat_completion, generator), .if_empty = JSON_LEFT_OUT,
      .description = "The language model that was asked for a collection." },
    { JSON_FIELD("place", struct chat_completion, place), .if_empty = JSON_LEFT_OUT,
      .description = "The worker or provider that ran the model." },
};
const struct json_type openai_origin_type = { JSON_OBJECT_TYPE(struct chat_completion,
                                                               origin_keys) };

static const struct json_key citations_keys[] = {
    { JSON_FIELD_LIST("citations", struct chat_completion, citations, citations_len,
                      passage_citation_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The passages that a collection's answer is based on." },
    { JSON_FIELD_LIST("sources", struct chat_completion, sources, sources_len,
                      passage_citation_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The collection's three best hits, each with an excerpt as its `quote`." },
    { JSON_FIELD_LIST("annotations", struct chat_completion, annotations, annotations_len,
                      annotation_type),
      .if_empty = JSON_LEFT_OUT,
      .description =
          "The citations and marks of a collection's answer, as offsets into its text." },
    { JSON_FIELD_LIST("notes", struct chat_completion, notes, notes_len, json_slice_type),
      .if_empty = JSON_LEFT_OUT, .description = "Why that answer may be incomplete." },
    { JSON_FIELD("cause", struct chat_completion, cause), .if_empty = JSON_LEFT_OUT,
      .description = "The technical cause of a note. It is not meant for end users." },
};
const struct json_type openai_citations_type = { JSON_OBJECT_TYPE(struct chat_completion,
                                                                  citations_keys) };

/* An argument may have the empty name. */
static bool has_ignored(const void *completion)
{
    return ((const struct chat_completion *)completion)->ignored.data != NULL;
}

static const struct json_key ignored_keys[] = {
    { JSON_FIELD("ignored", struct chat_completion, ignored), .if_empty = JSON_LEFT_OUT,
      .is_there = has_ignored, .description = "The first argument that had no effect." },
};
const struct json_type openai_ignored_type = { JSON_OBJECT_TYPE(struct chat_completion,
                                                                ignored_keys) };

static const struct json_key details_keys[] = {
    { JSON_FIELD("cached_tokens", struct chat_usage, cached_tokens),
      .description = "The tokens that were served from the prompt cache." },
};
static const struct json_type details_type = { JSON_OBJECT_TYPE(struct chat_usage, details_keys) };

static const struct json_key usage_keys[] = {
    { JSON_FIELD("prompt_tokens", struct chat_usage, prompt_tokens),
      .description = "The tokens of the prompt, once for each answer." },
    { JSON_FIELD("completion_tokens", struct chat_usage, completion_tokens),
      .description = "The tokens that were generated." },
    { JSON_FIELD("total_tokens", struct chat_usage, total_tokens),
      .description = "The sum of input and output tokens." },
    { JSON_FIELD_BY("prompt_tokens_details", details_type),
      .description = "Details of the prompt's tokens." },
    { JSON_FIELD_AS("cost", struct chat_usage, cost, money_type), .if_empty = JSON_LEFT_OUT,
      .description = "The total cost of the models, if they have prices." },
};
const struct json_type openai_usage_type = { .name = "TokenUsage",
                                             JSON_OBJECT_TYPE(struct chat_usage, usage_keys),
                                             .description = "The tokens that were charged." };

static void write_finish(struct json_writer *w, const void *finish)
{
    static const char *const texts[] = { [CHAT_UNFINISHED] = "null",
                                         [CHAT_STOPPED] = "\"stop\"",
                                         [CHAT_CUT] = "\"length\"",
                                         [CHAT_CALLED_TOOLS] = "\"tool_calls\"",
                                         [CHAT_FILTERED] = "\"content_filter\"" };
    json_put_raw(w, slice_from_str(texts[*(const enum chat_finish *)finish]));
}

const struct json_type openai_finish_type = {
    .schema = "{\"enum\":[\"stop\",\"length\",\"tool_calls\",\"content_filter\",null]}",
    .write = write_finish,
    .description = "Why the answer ended; null until then. `length`: it reached the token limit, "
                   "the budget or the context length. A provider's reason is passed on unchanged."
};

/* --- logprobs --------------------------------------------------------------------------------- */

static void write_bytes(struct json_writer *w, const void *value)
{
    const struct slice *bytes = value;
    json_begin_array(w);
    for (size_t i = 0; i < bytes->len; i++) {
        json_put_u64(w, (unsigned char)bytes->data[i]);
    }
    json_end_array(w);
}

static const struct json_type bytes_type = {
    .schema = "{\"type\":\"array\",\"items\":{\"type\":\"integer\"}}", .write = write_bytes
};

static const struct json_key token_keys[] = {
    { JSON_FIELD("token", struct token_logprob, bytes), .description = "The token's text." },
    { JSON_FIELD("logprob", struct token_logprob, logprob),
      .description = "The natural logarithm of its probability, before biases and penalties." },
    { JSON_FIELD_AS("bytes", struct token_logprob, bytes, bytes_type),
      .description = "Its bytes, which may be a part of a character." },
};
static const struct json_type token_type = { .name = "TopLogprob",
                                             JSON_OBJECT_TYPE(struct token_logprob, token_keys) };

static const struct json_key logprobs_keys[] = {
    { JSON_FIELD_AS(NULL, struct token_logprobs, chosen, token_type) },
    { JSON_FIELD_LIST("top_logprobs", struct token_logprobs, top, top_len, token_type),
      .description = "The most likely tokens at this position." },
};
const struct json_type openai_logprobs_type = {
    .name = "TokenLogprob", JSON_OBJECT_TYPE(struct token_logprobs, logprobs_keys)
};

/* --- a stream of chunks ----------------------------------------------------------------------- */

bool openai_chunk_of(const struct chat_event *event, bool include_usage, struct openai_chunk *out)
{
    const bool is_first = event->kind == CHAT_CHOICE_BEGINS && event->choice->index == 0;
    const bool is_last = event->kind == CHAT_ENDS;
    *out = (struct openai_chunk){
        .completion = event->completion,
        .choices_len = is_last ? 0 : 1,
        .include_usage = include_usage,
        .usage = is_last ? &event->completion->usage : NULL,
        .opening = is_first ? event->completion : NULL,
        .closing = event->kind == CHAT_CHOICE_ENDS ? event->completion : NULL,
        .relayed = event->relayed,
    };
    return !is_last || include_usage;
}

/* A chunk has "usage" only if it was asked for, and it is null in all but the last. */
static const struct json_key chunk_usage_keys[] = {
    { JSON_FIELD_POINTER("usage", struct openai_chunk, usage, openai_usage_type),
      .if_empty = JSON_AS_NULL,
      .description = "With `include_usage`: the tokens in the last event, and null before." },
};
static const struct json_type chunk_usage_type = { JSON_OBJECT_TYPE(struct openai_chunk,
                                                                    chunk_usage_keys) };

static bool includes_usage(const void *chunk)
{
    return ((const struct openai_chunk *)chunk)->include_usage;
}

static const struct json_key chunk_tail_keys[] = {
    { JSON_FIELD_BY(NULL, chunk_usage_type), .if_empty = JSON_LEFT_OUT,
      .is_there = includes_usage },
    { JSON_FIELD_POINTER(NULL, struct openai_chunk, closing, openai_citations_type),
      .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_POINTER(NULL, struct openai_chunk, opening, openai_ignored_type),
      .if_empty = JSON_LEFT_OUT },
};
const struct json_type openai_chunk_tail_type = { JSON_OBJECT_TYPE(struct openai_chunk,
                                                                   chunk_tail_keys) };

/* NNG itself tells where a stream ends, so "[DONE]" is sent only over HTTP. */
enum shoal_err rest_openai_chunks(struct rest_call *call)
{
    const enum shoal_err rc = rest_in_dialect(call);
    if (rc == SHOAL_OK && call->base.is_streaming && !call->base.wants_events) {
        (void)rest_event(call, SLICE_LIT("[DONE]"));
    }
    return rc;
}
