/* Which models a provider has. OpenAI's list tells only names, so the kind of a model is taken from
 * the first of these that says it: the user's spec, further members of the list, Ollama's
 * /api/show, a probe if the server has just this model, and the words in its name. */
#include "models/providers/provider_models.h"

#include "base/hash.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/scope.h"
#include "models/providers/provider_private.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define LIST_WAIT_NS UINT64_C(20000000000)
/* Ollama gives a model so many tokens on a small machine, unless the model sets num_ctx. */
#define OLLAMA_CONTEXT_DEFAULT 4096
#define LATEST ":latest"
#define GEMINI_PREFIX "models/"
#define LEN(array) (sizeof(array) / sizeof((array)[0]))

struct model_survey {
    struct provider *provider;
    const struct provider_spec *spec;
    bool has_one_model;
    bool is_ollama;  /* It has shown one of its models as Ollama does. */
    bool lacks_show; /* /api/show has failed, so the server is no Ollama. */
};

static bool is_spelled(const char *model, struct slice name)
{
    return name.len > 0 && strlen(model) >= name.len &&
           strncasecmp(model, name.data, name.len) == 0 &&
           (model[name.len] == '\0' || strcmp(model + name.len, LATEST) == 0);
}

bool provider_model_is_named(const char *model, struct slice name)
{
    return is_spelled(model, name) || (strncmp(model, GEMINI_PREFIX, strlen(GEMINI_PREFIX)) == 0 &&
                                       is_spelled(model + strlen(GEMINI_PREFIX), name));
}

static uint64_t soon_ns(const struct provider *p)
{
    return clock_mono_ns(provider__clock(p)) + LIST_WAIT_NS;
}

/* Returns whether a request that has failed with this status may succeed later. */
static bool is_passing(long status)
{
    return status == 0 || status == 401 || status == 429 || (status >= 502 && status <= 504);
}

/* --- the kind --------------------------------------------------------------------------------- */

static bool has_any(const char *text, const char *const *words, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (strcasestr(text, words[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static enum model_kind kind_by_words(const char *text)
{
    static const char *const ranks[] = { "rerank", "ms-marco", "mmarco", "cross-encoder" };
    static const char *const embeds[] = { "embed", "minilm", "mpnet", "bge-", "gte-", "e5-" };
    if (has_any(text, ranks, LEN(ranks))) {
        return MODEL_RERANKER;
    }
    return has_any(text, embeds, LEN(embeds)) ? MODEL_EMBEDDER : MODEL_GENERATOR;
}

/* OpenAI's list does not tell its models for speech, pictures and moderation from the others. */
static bool is_of_no_kind(const struct provider_model *m)
{
    static const char *const others[] = { "tts-",   "-tts",      "whisper",   "transcribe",
                                          "dall-e", "gpt-image", "moderation" };
    return m->served.kind == MODEL_GENERATOR && m->dialect == DIALECT_OPENAI &&
           !m->served.is_default && has_any(m->served.name, others, LEN(others));
}

/* llama-server's reranker also gives vectors, and vLLM's embedder also ranks. So each is first
 * asked for what only one kind does. */
static enum shoal_err kind_by_probe(const struct model_survey *s, struct provider_model *m,
                                    struct errbuf *why)
{
    struct provider_call call = { .provider = s->provider,
                                  .model = m,
                                  .deadline_ns = soon_ns(s->provider) };
    for (int i = 0; i < 2; i++) {
        const bool ranks = (i == 0) == (m->dialect == DIALECT_LLAMA_CPP);
        long status = 0;
        const enum shoal_err rc = ranks ? provider__probe_reranker(&call, &status, why)
                                        : provider__probe_embedder(&call, &status, why);
        m->served.kind = ranks ? MODEL_RERANKER : MODEL_EMBEDDER;
        if (rc == SHOAL_OK || is_passing(status)) {
            return rc;
        }
    }
    err_clear(why);
    m->served.kind = MODEL_GENERATOR;
    return SHOAL_OK;
}

/* --- Ollama ----------------------------------------------------------------------------------- */

static bool can(struct json_value shown, const char *capability)
{
    struct json_value v;
    struct slice word;
    if (!json_get(shown, "capabilities", &v)) {
        return false;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        if (json_string(v, &word) && slice_is(word, capability)) {
            return true;
        }
    }
    return false;
}

static uint32_t num_ctx_of(struct json_value shown)
{
    char parameters[2048] = "";
    (void)json_copy_string(shown, "parameters", parameters, sizeof(parameters));
    const char *at = strstr(parameters, "num_ctx ");
    return at == NULL ? 0 : (uint32_t)strtoul(at + strlen("num_ctx "), NULL, 10);
}

/* Ollama sends a request to its cloud if the model's tag is "cloud" or ends in "-cloud", also for a
 * model that it does not list (its internal/modelref/modelref.go). */
static bool has_cloud_tag(const char *name)
{
    const char *tag = strrchr(name, ':');
    const char *dash = tag == NULL ? NULL : strrchr(tag, '-');
    return tag != NULL && strcasecmp((dash != NULL ? dash : tag) + 1, "cloud") == 0;
}

static void take_shown(struct json_value shown, struct provider_model *m)
{
    struct json_value info;
    char family[64] = "";
    char key[96];
    m->dialect = DIALECT_OLLAMA;
    m->served.weights = (uint32_t)m->created; /* Ollama tells when the model was last changed. */
    m->thinks = can(shown, "thinking");
    m->served.kind = can(shown, "embedding") ? MODEL_EMBEDDER : MODEL_GENERATOR;
    if (!json_get(shown, "model_info", &info)) {
        return;
    }
    (void)json_copy_string(info, "general.architecture", family, sizeof(family));
    (void)snprintf(key, sizeof(key), "%s.context_length", family);
    const uint32_t trained = json_u32_or(info, key, 0);
    const uint32_t given = num_ctx_of(shown) > 0 ? num_ctx_of(shown) : OLLAMA_CONTEXT_DEFAULT;
    m->served.context = trained < given ? trained : given;
    m->served.parameters = json_u64_or(info, "general.parameter_count", 0);
}

/* If the server is an Ollama, this sets the model's dialect and all that Ollama tells. */
static enum shoal_err ask_ollama(struct model_survey *s, struct provider_model *m,
                                 struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *reply = NULL;
    SCOPED(buf_release) struct buf body = buf_make(PROVIDER_REQUEST_BYTES_MAX);
    TRY(JSON_BUILD(&body, KV("model", m->served.name)));
    struct provider_exchange x = { .route = "/api/show",
                                   .is_at_root = true,
                                   .body = buf_slice(&body),
                                   .deadline_ns = soon_ns(s->provider),
                                   .is_tried_once = true };
    const enum shoal_err rc = provider__exchange_json(s->provider, &x, &reply, why);
    if (rc == SHOAL_OK) {
        const struct json_value shown = json_root(reply);
        m->served.is_relayed |= json_string_or(shown, "remote_host", "").len > 0;
        if (can(shown, "completion") || can(shown, "embedding")) {
            take_shown(shown, m);
            s->is_ollama = true;
        }
    }
    if (rc != SHOAL_OK && x.status == 0) {
        return rc;
    }
    /* Where an Ollama does not tell, the model may run anywhere. */
    m->served.is_relayed |= rc != SHOAL_OK && s->is_ollama;
    /* Ollama answers 500 for a broken file. */
    s->lacks_show = rc != SHOAL_OK && !s->is_ollama && x.status != 500;
    err_clear(why);
    return SHOAL_OK;
}

enum shoal_err provider_model_locate(struct provider *p, struct provider_model *model,
                                     struct errbuf *why)
{
    struct model_survey s = { .provider = p };
    struct provider_model shown = *model;
    const enum shoal_err rc = ask_ollama(&s, &shown, why);
    model->served.is_relayed = shown.served.is_relayed;
    return rc;
}

/* --- the list --------------------------------------------------------------------------------- */

/* A name is printed in tables and logs, and must fit with "@PROVIDER" behind it. */
static bool begin_model(const struct provider_spec *spec, struct slice name,
                        struct provider_model *out)
{
    *out = (struct provider_model){ .served.version = PROVIDER_TERMS_VERSION };
    for (size_t i = 0; i < name.len; i++) {
        if (iscntrl((unsigned char)name.data[i])) {
            return false;
        }
    }
    (void)slice_put(out->served.name, sizeof(out->served.name), 0, name);
    (void)snprintf(out->served.provider, sizeof(out->served.provider), "%s", spec->name);
    out->served.is_relayed = has_cloud_tag(out->served.name);
    return name.len > 0 && name.len + 1 + strlen(spec->name) <= MODEL_NAME_MAX;
}

/* What the settings say of a language model counts before what its provider tells. */
static void take_sizes(const struct provider_spec *spec, struct served_model *m)
{
    if (m->kind == MODEL_GENERATOR) {
        m->context = spec->context > 0 ? spec->context : m->context;
        m->parameters = spec->billions > 0 ? spec->billions * UINT64_C(1000000000) : m->parameters;
    }
}

static void take_listed(struct json_value entry, struct provider_model *m)
{
    static const char *const contexts[] = { "max_model_len", "context_length", "context_window",
                                            "max_context_length", "max_input_tokens" };
    struct json_value meta;
    uint64_t bytes = 0;
    m->created = json_u64_or(entry, "created", 0);
    m->served.parameters = json_u64_or(entry, "parameter_count", 0);
    for (size_t i = 0; i < LEN(contexts); i++) {
        (void)json_get_u32(entry, contexts[i], &m->served.context);
    }
    if (json_get(entry, "meta", &meta)) {
        m->served.context = json_u32_or(meta, "n_ctx", json_u32_or(meta, "n_ctx_train", 0));
        m->served.parameters = json_u64_or(meta, "n_params", 0);
        bytes = json_u64_or(meta, "size", 0);
    }
    const struct slice root = json_string_or(entry, "root", ""); /* vLLM's path of the weights */
    if (root.len > 0 || m->served.parameters > 0) {
        m->served.weights = (uint32_t)hash64_seeded(root.data, root.len,
                                                    m->served.parameters + bytes);
    }
    if (json_has_string(entry, "owned_by", "llamacpp")) {
        m->dialect = DIALECT_LLAMA_CPP;
    } else if (json_has_string(entry, "owned_by", "vllm")) {
        m->dialect = DIALECT_VLLM;
    } else if (json_has_string(entry, "owned_by", "infinity")) {
        m->dialect = DIALECT_INFINITY;
    }
}

/* Returns whether the spec makes this model a default, and gives it that kind. */
static bool take_default(const struct provider_spec *spec, struct provider_model *m)
{
    for (size_t k = 0; k < PROVIDER_KINDS_LEN && !m->served.is_default; k++) {
        if (provider_model_is_named(m->served.name, slice_from_str(spec->defaults[k]))) {
            m->served.kind = provider_kinds[k];
            m->served.is_default = true;
        }
    }
    return m->served.is_default;
}

static enum shoal_err examine(struct model_survey *s, struct json_value entry,
                              struct provider_model *m, struct errbuf *why)
{
    char told[32];
    const bool tells_kind = json_copy_string(entry, "kind", told, sizeof(told)) ||
                            (json_copy_string(entry, "type", told, sizeof(told)) &&
                             strcmp(told, "model") != 0 && strcmp(told, "base") != 0);
    m->served.kind = can(entry, "image_embed") ? MODEL_EMBEDDER
                                               : kind_by_words(tells_kind ? told : m->served.name);
    s->is_ollama = s->is_ollama || json_has_string(entry, "owned_by", "library");
    s->lacks_show = s->lacks_show && !s->is_ollama;
    if (!tells_kind && m->dialect == DIALECT_OPENAI && !s->lacks_show) {
        TRY(ask_ollama(s, m, why));
    }
    const bool is_known = take_default(s->spec, m) || tells_kind || m->dialect == DIALECT_OLLAMA;
    return is_known || !s->has_one_model ? SHOAL_OK : kind_by_probe(s, m, why);
}

/* Another Shoal also lists what is of no use here. Its own providers' models are left out too, so
 * that no request can go in a circle. */
static bool is_usable(struct json_value entry)
{
    struct slice provider;
    return !json_has_string(entry, "kind", "collection") &&
           !json_has_string(entry, "kind", "reader") &&
           !(json_has_string(entry, "owned_by", "shoal") &&
             json_get_string(entry, "provider", &provider));
}

/* Finds a model that seems not to have changed. Only Ollama's "created" is a sign of that: other
 * servers tell the time of the request. A model that Ollama has failed to show is asked for again.
 */
static const struct provider_model *find_known(const struct provider_models *known,
                                               const struct provider_model *listed)
{
    for (size_t i = 0; i < known->len; i++) {
        const struct provider_model *m = &known->list[i];
        if (strcmp(m->served.name, listed->served.name) == 0 &&
            m->is_assumed == listed->is_assumed &&
            (m->dialect == DIALECT_OLLAMA || m->served.is_relayed == listed->served.is_relayed) &&
            (m->dialect == DIALECT_OLLAMA ? m->created == listed->created
                                          : m->served.weights == listed->served.weights)) {
            return m;
        }
    }
    return NULL;
}

/* Adds the defaults that are not listed, for which *out has room. */
static void add_defaults(const struct provider_spec *spec, const struct provider_models *known,
                         struct provider_models *out)
{
    for (size_t k = 0; k < PROVIDER_KINDS_LEN; k++) {
        struct provider_model *m = &out->list[out->len];
        bool is_listed = false;
        for (size_t i = 0; i < out->len; i++) {
            is_listed = is_listed || provider_model_is_named(out->list[i].served.name,
                                                             slice_from_str(spec->defaults[k]));
        }
        if (is_listed || !begin_model(spec, slice_from_str(spec->defaults[k]), m)) {
            continue;
        }
        (void)take_default(spec, m);
        m->is_assumed = true;
        take_sizes(spec, &m->served);
        const struct provider_model *before = find_known(known, m);
        *m = before != NULL ? *before : *m;
        out->len++;
        (void)snprintf(out->remark, sizeof(out->remark), "it does not list the %s %s",
                       model_kind_word(provider_kinds[k]), spec->defaults[k]);
    }
}

void provider_models_read_contexts(struct provider *p, struct provider_models *models)
{
    struct provider_exchange x = {
        .route = "/api/ps", .is_at_root = true, .deadline_ns = soon_ns(p), .is_tried_once = true
    };
    SCOPED(json_free) struct json_doc *reply = NULL;
    struct json_value v;
    for (struct provider_model *m = models->list; m < models->list + models->len; m++) {
        if (m->dialect != DIALECT_OLLAMA || m->served.kind != MODEL_GENERATOR) {
            continue;
        }
        if ((reply == NULL && provider__exchange_json(p, &x, &reply, NULL) != SHOAL_OK) ||
            !json_get(json_root(reply), "models", &v)) {
            break;
        }
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            const uint32_t context = json_u32_or(v, "context_length", 0);
            if (context > 0 &&
                provider_model_is_named(m->served.name, json_string_or(v, "name", ""))) {
                m->served.context = context;
                take_sizes(provider__spec(p), &m->served);
            }
        }
    }
}

static enum shoal_err take_list(struct provider *p, struct json_value list,
                                const struct provider_models *known, struct provider_models *out,
                                struct errbuf *why)
{
    const size_t most = json_len(list) < PROVIDER_MODELS_MAX ? json_len(list) : PROVIDER_MODELS_MAX;
    struct model_survey s = { .provider = p,
                              .spec = provider__spec(p),
                              .has_one_model = most == 1 };
    struct json_value entry;
    size_t left_out = 0;
    out->list = mem_calloc(most + PROVIDER_KINDS_LEN, sizeof(*out->list));
    TRY_ALLOC(out->list);
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &entry);) {
        struct provider_model *m = &out->list[out->len];
        if (!is_usable(entry)) {
            continue;
        }
        if (out->len == most || !begin_model(s.spec, json_string_or(entry, "id", ""), m)) {
            left_out++;
            continue;
        }
        take_listed(entry, m);
        const uint32_t context = m->served.context;
        const struct provider_model *before = find_known(known, m);
        if (before != NULL) {
            *m = *before;
        } else {
            TRY(examine(&s, entry, m, why));
        }
        s.is_ollama = s.is_ollama || m->dialect == DIALECT_OLLAMA;
        m->served.context = context > 0 ? context : m->served.context;
        take_sizes(s.spec, &m->served);
        out->len += !is_of_no_kind(m);
    }
    if (left_out > 0) {
        (void)snprintf(out->remark, sizeof(out->remark),
                       "%zu models are left out: their names are unfit, or it has over %d",
                       left_out, PROVIDER_MODELS_MAX);
    }
    add_defaults(s.spec, known, out);
    provider_models_read_contexts(p, out);
    return SHOAL_OK;
}

static enum shoal_err list_defaults(const struct provider *p, const struct provider_models *known,
                                    struct provider_models *out)
{
    *out = (struct provider_models){ .list = mem_calloc(PROVIDER_KINDS_LEN, sizeof(*out->list)) };
    TRY_ALLOC(out->list);
    add_defaults(provider__spec(p), known, out);
    out->remark[0] = '\0';
    return SHOAL_OK;
}

enum shoal_err provider_assume_models(const struct provider *p, struct provider_models *out)
{
    return list_defaults(p, &(struct provider_models){ .len = 0 }, out);
}

/* Some servers have no list. The models that the user has named are then taken on trust. */
static enum shoal_err do_without_list(struct provider *p, const struct provider_models *known,
                                      struct provider_models *out, struct errbuf *why)
{
    TRY(list_defaults(p, known, out));
    if (out->len > 0) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EUNAVAILABLE,
                   "provider %s has no list at %s/models; correct the URL, or name its models by "
                   "generator=, embedder= or reranker=",
                   provider__spec(p)->name, provider__spec(p)->url);
}

/* Anthropic takes a bearer key for chats, but not for its list. If its own way fails too, the first
 * refusal stands. */
static enum shoal_err ask_for_list(struct provider *p, struct provider_exchange *x,
                                   struct json_doc **reply, struct errbuf *why)
{
    const struct provider_spec *spec = provider__spec(p);
    const enum shoal_err rc = provider__exchange_json(p, x, reply, why);
    const bool has_bearer = (spec->key_env[0] != '\0' || spec->key_file[0] != '\0') &&
                            spec->key_header[0] == '\0';
    struct provider_exchange again = *x;
    again.is_anthropic = true;
    if ((x->status != 400 && x->status != 401) || !has_bearer ||
        provider__exchange_json(p, &again, reply, NULL) != SHOAL_OK) {
        return rc;
    }
    *x = again;
    err_clear(why);
    return SHOAL_OK;
}

enum shoal_err provider_list_models(struct provider *p, const struct provider_models *known,
                                    struct provider_models *out, struct errbuf *why)
{
    struct provider_exchange x = { .route = "/models",
                                   .deadline_ns = soon_ns(p),
                                   .is_tried_once = true };
    SCOPED(json_free) struct json_doc *reply = NULL;
    *out = (struct provider_models){ .len = 0 };
    if (provider__spec(p)->key_file[0] != '\0') {
        TRY(provider__load_key(p, why));
    }
    enum shoal_err rc = ask_for_list(p, &x, &reply, why);
    if (x.status == 404 || x.status == 405) {
        rc = do_without_list(p, known, out, why);
    } else if (rc == SHOAL_OK) {
        struct json_value list = json_root(reply);
        rc = json_kind(list) == JSON_ARRAY || json_get(json_root(reply), "data", &list)
                 ? take_list(p, list, known, out, why)
                 : provider__broken(p, "no list of models", why);
    }
    if (rc != SHOAL_OK) {
        mem_free(out->list);
        *out = (struct provider_models){ .len = 0 };
    }
    return rc;
}
