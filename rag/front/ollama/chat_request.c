#include "rag/front/ollama/chat_request.h"

#include "rag/front/openai/arguments.h"
#include "rag/front/openai/conversation.h"
#include "rag/front/openai/pictures.h"

/* --- options ---------------------------------------------------------------------------------- */

static bool is_negative(struct json_value v)
{
    return json_kind(v) == JSON_I64;
}

/* Both -1 and -2 ask for no bound. */
static enum shoal_err take_num_predict(struct json_reader *r, struct json_value v, void *out)
{
    return is_negative(v) ? SHOAL_OK : openai_take_max_tokens(r, v, out);
}

/* With -1 each request draws its own. */
static enum shoal_err take_seed(struct json_reader *r, struct json_value v, void *out)
{
    return is_negative(v) ? SHOAL_OK : openai_take_seed(r, v, out);
}

/* With -1 the whole context is recent. */
static enum shoal_err take_repeat_last_n(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    c->sampling.repeat_last_n = CHAT_TOKENS_MAX;
    return is_negative(v) ? SHOAL_OK
                          : json_u32_within(r, v, 0, CHAT_TOKENS_MAX, &c->sampling.repeat_last_n);
}

static const struct json_key options_keys[] = {
    OPENAI_SAMPLING_KEYS,
    { OPENAI_INTEGER("num_predict", take_num_predict),
      .description = "The maximum number of tokens to generate. By default, and if negative, it is "
                     "512 at a worker and unlimited at a provider; a collection gets 512, or "
                     "2,048 from a capable model." },
    { OPENAI_INTEGER("seed", take_seed),
      .description = "The sampling seed; random by default, and if negative." },
    { OPENAI_INTEGER("repeat_last_n", take_repeat_last_n),
      .description =
          "How many tokens `repeat_penalty` looks back; 64 by default, all if negative." },
};
static const struct json_type options_type = { JSON_OBJECT_TYPE(struct chat_request,
                                                                options_keys) };

/* A repeat_last_n of 0 switches the penalty off, while in the struct 0 is not given. */
static enum shoal_err take_options(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    uint64_t recent = 0;
    const enum shoal_err rc = JSON_READ(r, v, options_keys, out);
    if (json_get_u64(v, "repeat_last_n", &recent) && recent == 0) {
        c->sampling.repeat_penalty = 0;
    }
    return rc;
}

/* --- both requests ---------------------------------------------------------------------------- */

static enum shoal_err take_format(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    struct slice word;
    if (json_kind(v) == JSON_OBJECT) {
        c->format = OUTPUT_JSON_SCHEMA;
        return json_keep(r, v, &c->schema);
    }
    if (!json_string(v, &word) || (word.len > 0 && !slice_is(word, "json"))) {
        return json_wrong(r, v, "\"json\" or a JSON schema");
    }
    c->format = word.len > 0 ? OUTPUT_JSON_OBJECT : OUTPUT_TEXT;
    return SHOAL_OK;
}

/* The value may also be a word for how much to think. */
static enum shoal_err take_think(struct json_reader *r, struct json_value v, void *out)
{
    struct provider_terms *terms = &((struct chat_request *)out)->terms;
    terms->shows_thoughts = true;
    (void)json_bool(v, &terms->shows_thoughts);
    (void)json_string(v, &terms->effort);
    return terms->shows_thoughts && !openai_is_for_provider(r)
               ? openai_refuse(r, "; what a model thinks is not shown")
               : SHOAL_OK;
}

static const struct json_type think_type = { .schema = "{\"type\":[\"boolean\",\"string\"]}" };

static const struct json_type format_type = {
    .schema = "{\"anyOf\":[{\"enum\":[\"\",\"json\"]},{\"type\":\"object\"}]}"
};

/* clang-format off */
#define COMMON_KEYS                                                                                \
    { JSON_FIELD_OPT("model", struct chat_request, model),                                         \
      .description = "A language model, an alias or a collection; by default `default`." },        \
    { JSON_FIELD_OPT("stream", struct ollama_request, stream),                                     \
      .description = "With `false`, the reply is not streamed; `true` by default." },              \
    { JSON_BY("options", take_options), .type = &options_type,                                     \
      .description = "Sampling options. Options that are not listed have no effect." },            \
    { JSON_BY("format", take_format), .type = &format_type,                                        \
      .description = "`json`, or a JSON Schema that the text must match." },                       \
    { JSON_BY("think", take_think), .type = &think_type,                                           \
      .description = "`true` or an effort shows a provider's reasoning. Workers refuse both." },   \
    { JSON_FIELD_OPT("logprobs", struct chat_request, wants_logprobs),                             \
      .description = "With `true`, the reply has the probability of each token." },                \
    { OPENAI_TOP_LOGPROBS },                                                                       \
    OPENAI_COLLECTION_KEYS
/* clang-format on */

static const struct ollama_request defaults = { .stream = true,
                                                .chat.tools.allows_parallel = true };

/* With nothing to say and a keep_alive of 0, a request asks to have the model unloaded. */
static enum shoal_err check_unloading(struct json_reader *r, struct json_value body,
                                      const struct chat_request *c)
{
    struct json_value v;
    struct slice text = { NULL, 0 };
    double seconds = 1;
    if (c->messages_len > 0 || c->prompts_len > 0 || !json_given(body, "keep_alive", &v)) {
        return SHOAL_OK;
    }
    (void)json_f64(v, &seconds);
    (void)json_string(v, &text);
    return seconds == 0 || slice_is(text, "0") || slice_is(text, "0s") || slice_is(text, "0m")
               ? err_set(r->why, SHOAL_EUNSUPPORTED,
                         "unloading a model; it is unloaded once it has been idle (--model-idle)")
               : SHOAL_OK;
}

/* --- /api/chat -------------------------------------------------------------------------------- */

static enum shoal_err take_messages(struct json_reader *r, struct json_value v, void *out)
{
    return json_kind(v) == JSON_ARRAY && json_len(v) == 0 ? SHOAL_OK
                                                          : openai_take_messages(r, v, out);
}

static const struct json_key chat_keys[] = {
    COMMON_KEYS,
    { OPENAI_MESSAGES(take_messages) },
    { OPENAI_TOOLS },
};

static enum shoal_err take_chat_arguments(struct json_reader *r, struct json_value body, void *out)
{
    struct chat_request *c = out;
    r->ignored = &c->ignored;
    TRY(JSON_READ(r, body, chat_keys, out));
    openai_note_unknown(body, &ollama_chat_request_type, c);
    TRY(openai_read_tools(r, body, &c->tools));
    return check_unloading(r, body, c);
}

static enum shoal_err take_chat(struct json_reader *r, struct json_value body, void *out)
{
    return openai_read_translated(r, body, take_chat_arguments, out);
}

const struct json_type ollama_chat_request_type = {
    JSON_OBJECT_TYPE(struct ollama_request, chat_keys), .manner = JSON_OF_SETTINGS,
    .defaults = &defaults, .take = take_chat
};

/* --- /api/generate ---------------------------------------------------------------------------- */

static enum shoal_err take_images(struct json_reader *r, struct json_value v, void *out)
{
    return openai_is_for_provider(r) ? SHOAL_OK : openai_take_nothing(r, v, out);
}

static const struct json_key generate_keys[] = {
    COMMON_KEYS,
    { JSON_FIELD_OPT("prompt", struct ollama_request, prompt),
      .description = "The user's message. Without one, the model is only loaded." },
    { JSON_FIELD_OPT("system", struct ollama_request, system),
      .description = "The system message. A raw prompt cannot have one." },
    { JSON_FIELD_OPT("raw", struct ollama_request, is_raw),
      .description = "With `true`, the prompt is continued without a chat template." },
    { OPENAI_ONLY_EMPTY("suffix") },
    { OPENAI_ONLY_EMPTY("template") },
    { OPENAI_ONLY_EMPTY("context") },
    { JSON_BY("images", take_images), .type = &json_slice_type, .form = JSON_LIST,
      .description = "Images in base64, which only a provider accepts." },
};

/* Unless it is raw, the prompt is a user's message. */
static enum shoal_err take_generate_arguments(struct json_reader *r, struct json_value body,
                                              void *out)
{
    struct ollama_request *g = out;
    struct chat_request *c = &g->chat;
    r->ignored = &c->ignored;
    struct slice parts = { NULL, 0 };
    TRY(JSON_READ(r, body, generate_keys, out));
    openai_note_unknown(body, &ollama_generate_request_type, c);
    if (openai_is_for_provider(r)) {
        TRY(openai_read_pictures(r, body, "prompt", &parts));
    }
    if (parts.len > 0 && (g->is_raw || g->prompt.len == 0)) {
        return err_set(r->why, SHOAL_EINVAL, "images: they need a prompt that is not raw");
    }
    if (g->prompt.len == 0) {
        return check_unloading(r, body, c);
    }
    if (g->is_raw) {
        c->prompts = &g->prompt;
        c->prompts_len = 1;
        return g->system.len == 0 ? SHOAL_OK
                                  : err_set(r->why, SHOAL_EINVAL, "system: a raw prompt has none");
    }
    g->messages[0] = (struct chat_message){ .role = SLICE_LIT("system"), .content = g->system };
    g->messages[1] =
        (struct chat_message){ .role = SLICE_LIT("user"), .content = g->prompt, .parts = parts };
    c->messages_len = g->system.len > 0 ? 2 : 1;
    c->messages = g->messages + 2 - c->messages_len;
    return SHOAL_OK;
}

static enum shoal_err take_generate(struct json_reader *r, struct json_value body, void *out)
{
    return openai_read_translated(r, body, take_generate_arguments, out);
}

const struct json_type ollama_generate_request_type = {
    JSON_OBJECT_TYPE(struct ollama_request, generate_keys), .manner = JSON_OF_SETTINGS,
    .defaults = &defaults, .take = take_generate
};
