#include "slm/hub/modules.h"

#include "base/disk.h"
#include "slm/hub/given.h"
#include "slm/hub/known_settings.h"

#include <stdio.h>
#include <string.h>

#define LIBRARY "sentence_transformers."
#define FILE_NAME_MAX (MODULE_PATH_MAX + 16)

/* --- modules.json ----------------------------------------------------------------------------- */

/* The library has moved its classes between packages, so only the last word counts. */
static bool is_class(const char *type, const char *name)
{
    return strncmp(type, LIBRARY, strlen(LIBRARY)) == 0 &&
           strcmp(strrchr(type, '.') + 1, name) == 0;
}

static bool copy_path(struct json_value module, char out[MODULE_PATH_MAX])
{
    static const char allowed[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-";
    return json_copy_string(module, "path", out, MODULE_PATH_MAX) &&
           out[strspn(out, allowed)] == '\0';
}

static bool take_module(struct json_value module, const char *type, size_t place,
                        struct modules *out)
{
    if (place == 0) {
        return is_class(type, "Transformer") && json_string_or(module, "path", "").len == 0;
    }
    if (place == 1) {
        return is_class(type, "Pooling") && copy_path(module, out->pooling_path);
    }
    if (is_class(type, "Normalize")) {
        out->normalizes = true;
        return true;
    }
    return is_class(type, "Dense") && !out->normalizes && out->dense_len < MODEL_DENSE_LAYERS_MAX &&
           copy_path(module, out->dense[out->dense_len++].path);
}

enum shoal_err modules_list(const char *dir, struct modules *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value module;
    size_t place = 0;
    *out = (struct modules){ .pooling_path = "1_Pooling" };
    TRY(given_load(dir, MODULES_NAME, &doc, why));
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &module); place++) {
        char type[128] = "";
        (void)json_copy_string(module, "type", type, sizeof(type));
        if (!take_module(module, type, place, out)) {
            return err_set(why, SHOAL_EUNSUPPORTED,
                           MODULES_NAME ": the converter does not understand step %zu, \"%s\"",
                           place, type);
        }
    }
    out->is_listed = place > 0;
    return place == 1 ? err_set(why, SHOAL_EUNSUPPORTED, MODULES_NAME " names no pooling")
                      : SHOAL_OK;
}

/* --- the settings of each step ---------------------------------------------------------------- */

/* The caller frees *out, after a failure too. */
static enum shoal_err load_known(const char *dir, const char *file,
                                 const struct known_setting *known, struct json_doc **out,
                                 struct errbuf *why)
{
    const enum shoal_err rc = given_load(dir, file, out, why);
    return rc == SHOAL_OK ? known_settings_check(file, json_root(*out), known, NULL, why) : rc;
}

/* From version 5.4 on, the library keeps the limit of tokens with the tokenizer. */
static enum shoal_err read_transformer(const char *dir, struct modules *m, struct errbuf *why)
{
    static const struct known_setting known[] = {
        { "max_seq_length", SETTING_NUMBER },
        { "do_lower_case", SETTING_FLAG },
        { "transformer_task", "\"feature-extraction\"" },
        { "module_output_name", "\"token_embeddings\"" },
        { "modality_config",
          "{\"text\":{\"method\":\"forward\",\"method_output_name\":\"last_hidden_state\"}}" },
        { "*_args *_kwargs", "{}" },
        { "unpad_inputs", SETTING_FLAG },
        { .names = NULL },
    };
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(json_free) struct json_doc *tokenizer = NULL;
    TRY(load_known(dir, "sentence_bert_config.json", known, &doc, why));
    m->tokens_max = json_u32_or(json_root(doc), "max_seq_length", 0);
    m->lowercases = json_is_true(json_root(doc), "do_lower_case");
    TRY(given_load(dir, "tokenizer_config.json", &tokenizer, why));
    if (m->tokens_max == 0) {
        m->tokens_max = json_u32_or(json_root(tokenizer), "model_max_length", 0);
    }
    return SHOAL_OK;
}

/* Returns false unless the settings ask for exactly one way to pool. */
static bool take_pooling(struct json_value config, enum llama_pooling_type *out)
{
    struct slice mode;
    if (json_get_string(config, "pooling_mode", &mode)) {
        *out = slice_is(mode, "cls") ? LLAMA_POOLING_TYPE_CLS : LLAMA_POOLING_TYPE_MEAN;
        return true;
    }
    const bool first = json_is_true(config, "pooling_mode_cls_token");
    *out = first ? LLAMA_POOLING_TYPE_CLS : LLAMA_POOLING_TYPE_MEAN;
    return first != given_flag(config, "pooling_mode_mean_tokens", !first);
}

static enum shoal_err read_pooling(const char *dir, struct modules *m, struct errbuf *why)
{
    static const struct known_setting known[] = {
        { "*embedding_dimension", SETTING_NUMBER },
        { "pooling_mode", "\"cls\" \"mean\"" },
        { "pooling_mode_cls_token pooling_mode_mean_tokens include_prompt", SETTING_FLAG },
        { "pooling_mode_*", "false" },
        { .names = NULL },
    };
    char file[FILE_NAME_MAX];
    SCOPED(json_free) struct json_doc *doc = NULL;
    (void)snprintf(file, sizeof(file), "%s/config.json", m->pooling_path);
    TRY(load_known(dir, file, known, &doc, why));
    const bool has_prefix = m->prefixes.query[0] != '\0' || m->prefixes.passage[0] != '\0';
    if (m->is_listed && json_len(json_root(doc)) == 0) {
        return err_set(why, SHOAL_ECORRUPT, "%s is missing", file);
    }
    if (!take_pooling(json_root(doc), &m->pooling)) {
        return err_set(why, SHOAL_EUNSUPPORTED, "%s: exactly one pooling_mode must be true", file);
    }
    if (m->pooling == LLAMA_POOLING_TYPE_MEAN && has_prefix &&
        !given_flag(json_root(doc), "include_prompt", true)) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "%s: a mean without the prompt (include_prompt) is not computed here", file);
    }
    return SHOAL_OK;
}

static enum shoal_err read_dense(const char *dir, uint32_t inputs, struct dense_module *d,
                                 struct errbuf *why)
{
    static const struct known_setting known[] = {
        { "in_features out_features", SETTING_NUMBER },
        { "bias", SETTING_FLAG },
        { "activation_function",
          "\"torch.nn.modules.activation.Tanh\" \"torch.nn.modules.linear.Identity\"" },
        { "module_input_name module_output_name", "\"sentence_embedding\"" },
        { "use_residual", "false" },
        { .names = NULL },
    };
    char file[FILE_NAME_MAX];
    SCOPED(json_free) struct json_doc *doc = NULL;
    (void)snprintf(file, sizeof(file), "%s/config.json", d->path);
    TRY(load_known(dir, file, known, &doc, why));
    const struct json_value config = json_root(doc);
    d->inputs = json_u32_or(config, "in_features", 0);
    d->outputs = json_u32_or(config, "out_features", 0);
    d->has_bias = given_flag(config, "bias", true);
    d->has_tanh = !json_has_string(config, "activation_function",
                                   "torch.nn.modules.linear.Identity");
    if (d->inputs != inputs || d->outputs == 0) {
        return err_set(why, SHOAL_ECORRUPT, "%s is missing, or does not fit the step before", file);
    }
    return SHOAL_OK;
}

/* --- prompts ---------------------------------------------------------------------------------- */

/* Takes the first prompt of these names that is not empty, or else the default one. */
static bool take_prompt(struct json_value config, const char *const *names,
                        char out[EMBEDDER_PREFIX_MAX + 1])
{
    struct json_value prompts;
    struct json_value v;
    struct slice text = { NULL, 0 };
    if (!json_given(config, "prompts", &prompts)) {
        return true;
    }
    for (; *names != NULL && text.len == 0; names++) {
        (void)json_get_string(prompts, *names, &text);
    }
    if (text.len == 0 &&
        json_get_slice(prompts, json_string_or(config, "default_prompt_name", ""), &v)) {
        (void)json_string(v, &text);
    }
    (void)slice_put(out, EMBEDDER_PREFIX_MAX + 1, 0, text);
    return strlen(out) == text.len;
}

static enum shoal_err read_prompts(const char *dir, struct modules *m, struct errbuf *why)
{
    static const char file[] = "config_sentence_transformers.json";
    static const char *const query[] = { "query", NULL };
    static const char *const passage[] = { "document", "passage", "corpus", NULL };
    const struct known_setting known[] = {
        { "__version__ prompts", SETTING_ANY },
        { "default_prompt_name", SETTING_STRING },
        { "model_type", "\"SentenceTransformer\"" },
        /* Vectors of unit length have the same neighbours by all three. */
        { "similarity_fn_name", m->normalizes ? "\"cosine\" \"dot\" \"euclidean\"" : "\"cosine\"" },
        { .names = NULL },
    };
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(load_known(dir, file, known, &doc, why));
    if (!take_prompt(json_root(doc), query, m->prefixes.query) ||
        !take_prompt(json_root(doc), passage, m->prefixes.passage)) {
        return err_set(why, SHOAL_EUNSUPPORTED, "%s: a prompt may have %d bytes at most", file,
                       EMBEDDER_PREFIX_MAX);
    }
    return SHOAL_OK;
}

enum shoal_err modules_read(const char *dir, const char *name, uint32_t dim, struct modules *m,
                            struct errbuf *why)
{
    TRY(read_transformer(dir, m, why));
    TRY(read_prompts(dir, m, why));
    embedder_prefixes_default(name, &m->prefixes);
    TRY(read_pooling(dir, m, why));
    for (size_t i = 0; i < m->dense_len; i++) {
        TRY(read_dense(dir, i == 0 ? dim : m->dense[i - 1].outputs, &m->dense[i], why));
    }
    return SHOAL_OK;
}
