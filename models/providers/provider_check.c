#include "models/providers/provider_check.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/scope.h"
#include "models/providers/provider_models.h"
#include "models/providers/provider_private.h"
#include "models/tool_calls.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define TEXT_BYTES_MAX (1U << 20)
#define ARENA_BYTES_MAX (512U << 20)
/* The longest prompt of an answer fits into so many tokens. */
#define CONTEXT_TRIED 4096U
#define CONTEXT_MIN 256U
/* A prompt leaves so many tokens to the template and the answer. */
#define CONTEXT_SPARE 128U
/* A chunk of numbers or of a foreign script may have so many tokens. */
#define LONG_TEXT_WORDS 1024U

#define HELLO "\"messages\":[{\"role\":\"user\",\"content\":\"Say hello, and nothing else.\"}]"
#define TOOL_PARAMETERS                                                                            \
    "{\"type\":\"object\",\"properties\":{\"city\":{\"type\":\"string\"}},\"required\":[\"city\"]" \
    "}"
#define SCHEMA                                                                               \
    "{\"type\":\"object\",\"properties\":{\"is_wet\":{\"type\":\"boolean\"}},\"required\":[" \
    "\"is_wet\"],\"additionalProperties\":false}"

struct check_run {
    const struct check_config *config;
    struct provider *provider;
    struct provider_models models;
    struct provider_model *model;      /* the one that is being tried */
    char setting[MODEL_NAME_MAX + 16]; /* goes with the next finding */
    /* These are of the last request. */
    struct errbuf why;
    struct buf text;
    struct generate_stats stats;
    size_t pieces;
    struct tool_calls calls;
    struct arena arena; /* has the calls of all requests */
};

static void tell(struct check_run *run, const char *name, enum check_outcome outcome,
                 const char *format, ...) SHOAL_PRINTF(4, 5);

static void tell(struct check_run *run, const char *name, enum check_outcome outcome,
                 const char *format, ...)
{
    char detail[2 * ERRBUF_TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(detail, sizeof(detail), format, arguments);
    va_end(arguments);
    const struct check_finding finding = { name, outcome, detail, run->setting };
    run->config->on_finding(run->config->arg, &finding);
    run->setting[0] = '\0';
}

/* Returns whether the request has failed, and then tells why. */
static bool tells_failure(struct check_run *run, const char *name, enum shoal_err rc)
{
    if (rc != SHOAL_OK) {
        run->setting[0] = '\0'; /* A model that fails is not advised as a default. */
        tell(run, name, CHECK_FAILS, "%s", err_why(&run->why, rc));
    }
    return rc != SHOAL_OK;
}

static struct provider_call begin_call(struct check_run *run)
{
    err_clear(&run->why);
    return (struct provider_call){ .provider = run->provider,
                                   .model = run->model,
                                   .deadline_ns = clock_mono_ns(run->config->clock) +
                                                  run->config->timeout_ms * NS_PER_MS };
}

/* Takes the model that Shoal would use by default. Returns false, and says why, if there is none.
 */
static bool choose_model(struct check_run *run, enum model_kind kind, const char *name)
{
    size_t len = 0;
    for (size_t i = 0; i < run->models.len; i++) {
        struct provider_model *m = &run->models.list[i];
        if (m->served.kind == kind && m->served.is_default) {
            run->model = m;
            return true;
        }
        run->model = m->served.kind == kind && len++ == 0 ? m : run->model;
    }
    const char *word = model_kind_word(kind);
    if (len == 0) {
        tell(run, name, CHECK_SKIPPED, "no %s is listed; if it has one, name it by %s=", word,
             word);
    } else if (len > 1) {
        tell(run, name, CHECK_SKIPPED, "it has %zu %ss; name one, as in %s=%s", len, word, word,
             run->model->served.name);
    } else { /* Otherwise a model of the cluster stays the default. */
        (void)snprintf(run->setting, sizeof(run->setting), "%s=%s", word, run->model->served.name);
    }
    return len == 1;
}

/* Each word is one token for every common tokenizer. */
static struct slice fill(struct buf *out, uint32_t words)
{
    buf_reset(out);
    for (uint32_t i = 0; i < words; i++) {
        (void)buf_append_str(out, i % 2 == 0 ? " one" : " two");
    }
    return buf_slice(out);
}

/* --- language models -------------------------------------------------------------------------- */

static bool take_piece(void *arg, struct slice text)
{
    struct check_run *run = arg;
    run->pieces++;
    return buf_append_slice(&run->text, text) == SHOAL_OK;
}

static bool take_call(void *arg, const struct tool_call_delta *delta)
{
    struct check_run *run = arg;
    return tool_calls_add(&run->calls, delta, &run->arena) == SHOAL_OK;
}

static enum shoal_err generate(struct check_run *run, const struct generator_request *request)
{
    const struct generate_listener listener = { .piece = take_piece,
                                                .call = take_call,
                                                .arg = run };
    struct provider_call call = begin_call(run);
    buf_reset(&run->text);
    run->pieces = 0;
    run->calls = (struct tool_calls){ .len = 0 };
    run->stats = (struct generate_stats){ .prompt_tokens = 0 };
    return provider_generate(&call, request, &listener, &run->stats, &run->why);
}

/* Sends a client's request. Its bound is the one that an own request gets. */
static enum shoal_err relay(struct check_run *run, const char *body)
{
    const uint32_t context = run->model->served.context;
    const struct provider_terms terms = { .is_clients = true,
                                          .body = slice_from_str(body),
                                          .tokens_max = context > 0 && context / 4 <
                                                                           PROVIDER_THOUGHT_TOKENS
                                                            ? context / 4 + 1
                                                            : PROVIDER_THOUGHT_TOKENS };
    return generate(run, &(struct generator_request){ .terms = &terms });
}

/* Sends an own request. `schema` may be empty. */
static enum shoal_err ask(struct check_run *run, struct slice prompt, struct slice schema)
{
    const struct chat_message messages[] = {
        { .role = SLICE_LIT("system"), .content = SLICE_LIT("Answer briefly.") },
        { .role = SLICE_LIT("user"), .content = prompt },
    };
    const struct generator_request request = { .messages = messages,
                                               .messages_len = 2,
                                               .format = schema.len > 0 ? OUTPUT_JSON_SCHEMA
                                                                        : OUTPUT_TEXT,
                                               .schema = schema,
                                               .max_tokens = 48 };
    return generate(run, &request);
}

static bool check_chat(struct check_run *run)
{
    if (tells_failure(run, "chat", relay(run, "{" HELLO "}"))) {
        return false;
    }
    if (run->text.len == 0) {
        tell(run, "chat", CHECK_FAILS, "%s has written nothing, and ended with %s",
             run->model->served.name, run->stats.finish);
    } else {
        tell(run, "chat", CHECK_WORKS, "%s answers", run->model->served.name);
    }
    return true;
}

/* This is the request that `ask` makes. */
static void check_stream(struct check_run *run)
{
    if (tells_failure(run, "stream", ask(run, SLICE_LIT("Count to ten."), SLICE_LIT("")))) {
        return;
    }
    const unsigned refused = run->model->refused_members;
    SCOPED(buf_release) struct buf names = buf_make(ERRBUF_TEXT_MAX);
    provider_members_print(refused, &names);
    tell(run, "stream",
         run->pieces > 0 && (refused & MEMBER_STREAM) == 0 ? CHECK_WORKS : CHECK_FAILS,
         "the text of Shoal's own request came in %zu piece%s%s%s%.*s", run->pieces,
         run->pieces == 1 ? "" : "s", run->model->thinks ? "; the model thinks first" : "",
         names.len > 0 ? "; Shoal leaves out " : "", (int)names.len,
         names.len > 0 ? names.data : "");
}

/* Many providers take the first request, and refuse the one that returns the result. */
static void check_tools(struct check_run *run)
{
    const struct chat_tool tool = { .name = SLICE_LIT("weather"),
                                    .description = SLICE_LIT("Tells the weather in a city."),
                                    .parameters = SLICE_LIT(TOOL_PARAMETERS) };
    struct chat_message messages[2 + CHAT_TOOL_CALLS_MAX] = {
        { .role = SLICE_LIT("user"),
          .content = SLICE_LIT("Call the tool to get the weather in Oslo.") },
    };
    struct generator_request request = {
        .messages = messages,
        .messages_len = 1,
        .tools = { .list = &tool, .len = 1, .allows_parallel = true },
        .max_tokens = 256
    };
    if (tells_failure(run, "tools", generate(run, &request))) {
        return;
    }
    if (run->calls.len == 0) {
        tell(run, "tools", CHECK_FAILS, "the model has called no tool");
        return;
    }
    messages[request.messages_len++] = (struct chat_message){ .role = SLICE_LIT("assistant"),
                                                              .content = SLICE_LIT(""),
                                                              .tool_calls = run->calls.list,
                                                              .tool_calls_len = run->calls.len };
    for (size_t i = 0; i < run->calls.len; i++) {
        messages[request.messages_len++] =
            (struct chat_message){ .role = SLICE_LIT("tool"),
                                   .content = SLICE_LIT("Rain, 7 degrees."),
                                   .tool_call_id = run->calls.list[i].id };
    }
    const enum shoal_err rc = generate(run, &request);
    if (rc != SHOAL_OK || run->text.len + run->calls.len == 0) {
        tell(run, "tools", CHECK_FAILS,
             "the model has called the tool, but the second round fails: %s",
             rc == SHOAL_OK ? "it has written nothing" : err_why(&run->why, rc));
        return;
    }
    tell(run, "tools", CHECK_WORKS, "the model has called the tool and taken its result%s",
         (run->model->refused_members & MEMBER_TOOLS_ROUTE) != 0 ? ", at /v1/responses" : "");
}

static void check_schema(struct check_run *run)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    bool is_wet = false;
    if (tells_failure(run, "schema", ask(run, SLICE_LIT("Is water wet?"), SLICE_LIT(SCHEMA)))) {
        return;
    }
    const bool fits = json_parse(buf_slice(&run->text), &doc, NULL) == SHOAL_OK &&
                      json_get_bool(json_root(doc), "is_wet", &is_wet);
    const bool is_refused = (run->model->refused_members & MEMBER_SCHEMA) != 0;
    tell(run, "schema", fits && !is_refused ? CHECK_WORKS : CHECK_FAILS, "%s",
         is_refused ? "it refuses response_format, so Shoal puts its own schemas into the prompt"
         : fits     ? "the text fits the schema"
                    : "the text does not fit the schema, so the model cannot query tables");
}

/* A server refuses a prompt that is too long, or cuts it and counts only what it has read. */
static void check_context(struct check_run *run)
{
    const uint32_t known = run->model->served.context;
    const uint32_t first = known > 0 && known < CONTEXT_TRIED ? known : CONTEXT_TRIED;
    uint32_t tried = first > CONTEXT_MIN ? first : CONTEXT_MIN;
    SCOPED(buf_release) struct buf prompt = buf_make(TEXT_BYTES_MAX);
    enum shoal_err rc = ask(run, fill(&prompt, tried - CONTEXT_SPARE), SLICE_LIT(""));
    while ((rc == SHOAL_ETOOBIG || rc == SHOAL_EINVAL) && tried / 2 >= CONTEXT_MIN) {
        tried /= 2;
        rc = ask(run, fill(&prompt, tried - CONTEXT_SPARE), SLICE_LIT(""));
    }
    if (tells_failure(run, "context", rc)) {
        return;
    }
    const uint64_t read = run->stats.prompt_tokens;
    const bool is_cut = read < tried - CONTEXT_SPARE;
    if (is_cut || tried < first || known == 0) {
        (void)snprintf(run->setting, sizeof(run->setting), "context=%" PRIu64,
                       is_cut ? read : tried);
    }
    if (is_cut) {
        tell(run, "context", CHECK_FAILS,
             "it has read %" PRIu64 " of %" PRIu32 " tokens, and cut "
             "the rest without an error",
             read, tried - CONTEXT_SPARE);
    } else if (tried < first) {
        tell(run, "context", known > 0 ? CHECK_FAILS : CHECK_WORKS,
             "it takes %" PRIu32 " tokens, and refuses %" PRIu32, tried, 2 * tried);
    } else if (known == 0) {
        tell(run, "context", CHECK_WORKS,
             "it tells none, and takes %" PRIu32 " tokens; set more if the model has more", tried);
    } else {
        tell(run, "context", CHECK_WORKS,
             "it has %" PRIu32 " tokens, of which %" PRIu32 " were tried", known, tried);
    }
}

static void check_generator(struct check_run *run)
{
    static const char *const later[] = { "stream", "tools", "schema", "context" };
    if (!choose_model(run, MODEL_GENERATOR, "chat") || !check_chat(run)) {
        for (size_t i = 0; i < sizeof(later) / sizeof(later[0]); i++) {
            tell(run, later[i], CHECK_SKIPPED, "it needs a chat");
        }
        return;
    }
    check_stream(run);
    check_tools(run);
    check_schema(run);
    provider_models_read_contexts(run->provider, &run->models); /* The model is loaded by now. */
    check_context(run);
}

/* --- embedders and rerankers ------------------------------------------------------------------ */

static enum shoal_err embed(struct check_run *run, struct slice text, size_t copies)
{
    struct slice texts[PROVIDER_BATCH_LEN_MAX];
    struct embed_result got = { .dim = 0 };
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    struct provider_call call = begin_call(run);
    for (size_t i = 0; i < copies; i++) {
        texts[i] = text;
    }
    const struct embed_request request = { .texts = texts,
                                           .len = copies,
                                           .long_texts = LONG_TEXTS_MAY_BE_REFUSED };
    return provider_embed(&call, &request, &arena, &got, &run->why);
}

static void check_embedder(struct check_run *run)
{
    uint32_t batch = run->config->spec->batch_len;
    if (!choose_model(run, MODEL_EMBEDDER, "embeddings")) {
        return;
    }
    enum shoal_err rc = embed(run, SLICE_LIT("Hello"), batch);
    while (model_is_refusal(rc) && batch > 1) {
        batch /= 2;
        rc = embed(run, SLICE_LIT("Hello"), batch);
    }
    if (tells_failure(run, "embeddings", rc)) {
        return;
    }
    rc = embed(run, fill(&run->text, LONG_TEXT_WORDS), 1);
    if (!model_is_refusal(rc) && tells_failure(run, "embeddings", rc)) {
        return;
    }
    tell(run, "embeddings", CHECK_WORKS, "%s gives %" PRIu32 " dimensions; it %s",
         run->model->served.name, run->model->served.dim,
         rc != SHOAL_OK                    ? "refuses a long text, which Shoal splits"
         : run->model->cuts == CUTS_SILENT ? "cuts a long text, which Shoal splits"
                                           : "takes a long text");
    if (batch < run->config->spec->batch_len) {
        (void)snprintf(run->setting, sizeof(run->setting), "batch=%" PRIu32, batch);
        tell(run, "batch", CHECK_FAILS, "it takes %" PRIu32 " texts at once, and refuses %" PRIu32,
             batch, run->config->spec->batch_len);
    }
}

static void check_reranker(struct check_run *run)
{
    const struct slice texts[] = { SLICE_LIT("Stir the soup slowly."),
                                   SLICE_LIT("The harbour opens at six.") };
    const struct rank_request request = { .question = SLICE_LIT("When does the harbour open?"),
                                          .texts = texts,
                                          .len = 2 };
    float scores[2] = { 0, 0 };
    if (!choose_model(run, MODEL_RERANKER, "reranking")) {
        return;
    }
    struct provider_call call = begin_call(run);
    if (tells_failure(run, "reranking", provider_rank(&call, &request, scores, &run->why))) {
        return;
    }
    tell(run, "reranking", scores[1] > scores[0] ? CHECK_WORKS : CHECK_FAILS,
         "%s gives %s, and puts the answer %s", run->model->served.name,
         run->model->scores == SCORES_LOGITS ? "logits" : "probabilities",
         scores[1] > scores[0] ? "first" : "no higher than an unrelated text");
}

/* --- the whole -------------------------------------------------------------------------------- */

/* The models that the spec names are tried also if the list fails. */
static enum shoal_err check_models(struct check_run *run)
{
    const struct provider_models none = { .len = 0 };
    const enum shoal_err rc = provider_list_models(run->provider, &none, &run->models, &run->why);
    if (tells_failure(run, "models", rc)) {
        return provider_assume_models(run->provider, &run->models);
    }
    size_t listed = 0;
    for (size_t i = 0; i < run->models.len; i++) {
        listed += !run->models.list[i].is_assumed;
    }
    tell(run, "models", CHECK_WORKS, "it lists %zu%s%s", listed,
         run->models.remark[0] != '\0' ? "; " : "", run->models.remark);
    return SHOAL_OK;
}

enum shoal_err provider_check(const struct check_config *config, struct errbuf *why)
{
    struct check_run run = { .config = config,
                             .text = buf_make(TEXT_BYTES_MAX),
                             .arena = arena_make(ARENA_BYTES_MAX) };
    TRY(provider_new(config->spec, config->clock, &run.provider, why));
    const enum shoal_err rc = check_models(&run);
    if (rc == SHOAL_OK) {
        check_generator(&run);
        check_embedder(&run);
        check_reranker(&run);
    }
    arena_release(&run.arena);
    buf_release(&run.text);
    mem_free(run.models.list);
    provider_free(run.provider);
    return rc;
}
