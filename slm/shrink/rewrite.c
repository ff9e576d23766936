#include "slm/shrink/rewrite.h"

#include "base/mem.h"
#include "slm/embedder_prefixes.h"
#include "slm/model_keys.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#define LAYER_PREFIX "blk."

/* The prefixes of many embedders follow from their names, which the new one need not keep. */
static void keep_prefixes(struct rewrite *r)
{
    struct embedder_prefixes prefixes;
    embedder_prefixes_read(r->config->base->path, r->config->base->name, &prefixes);
    gguf_set_val_str(r->head, MODEL_KEY_QUERY_PREFIX, prefixes.query);
    gguf_set_val_str(r->head, MODEL_KEY_PASSAGE_PREFIX, prefixes.passage);
}

enum shoal_err rewrite__init(struct rewrite *r, const struct shrink_config *config,
                             const struct tensor_file *source)
{
    *r = (struct rewrite){ .config = config, .source = source, .head = gguf_init_empty() };
    r->tensors = mem_calloc(tensor_file__len(source) + 1, sizeof(*r->tensors));
    if (r->tensors == NULL) {
        return SHOAL_ENOMEM;
    }
    for (; r->len < tensor_file__len(source); r->len++) {
        struct planned_tensor *t = &r->tensors[r->len];
        t->from = tensor_file__at(source, r->len);
        t->type = t->from.type;
        (void)snprintf(t->name, sizeof(t->name), "%s", t->from.name);
    }
    gguf_set_kv(r->head, source->head);
    (void)gguf_remove_key(r->head, "general.alignment");
    (void)gguf_remove_key(r->head, "general.file_type");
    gguf_set_val_str(r->head, "general.name", config->name);
    gguf_set_val_u32(r->head, "general.quantization_version", GGML_QNT_VERSION);
    if (config->base->kind == MODEL_EMBEDDER) {
        keep_prefixes(r);
    }
    return SHOAL_OK;
}

void rewrite__release(struct rewrite *r)
{
    gguf_free(r->head);
    mem_free(r->tensors);
    *r = (struct rewrite){ .head = NULL };
}

/* --- changes ---------------------------------------------------------------------------------- */

/* The K types lose less, but need rows that are a multiple of 256 long. */
enum ggml_type rewrite__type(uint32_t bits, size_t cols)
{
    static const enum ggml_type types[][2] = {
        [4] = { GGML_TYPE_Q4_K, GGML_TYPE_Q4_0 },
        [5] = { GGML_TYPE_Q5_K, GGML_TYPE_Q5_0 },
        [8] = { GGML_TYPE_Q8_0, GGML_TYPE_Q8_0 },
    };
    for (size_t i = 0; i < 2; i++) {
        if (cols % (size_t)ggml_blck_size(types[bits][i]) == 0) {
            return types[bits][i];
        }
    }
    return GGML_TYPE_F16;
}

static bool is_like(const char *name, const char *pattern)
{
    return fnmatch(pattern, name, 0) == 0;
}

/* Norms, routers, convolutions and classifiers are small, and some must stay floats. */
static bool is_large_matrix(const struct file_tensor *t)
{
    static const char *const patterns[] = {
        "token_embd.weight", "output.weight",       "blk.*.attn_*.weight",  "blk.*.ffn_*.weight",
        "blk.*_proj.weight", "blk.*.ssm_in.weight", "blk.*.ssm_out.weight", MODEL_TENSOR_STATIC,
    };
    bool is_named = false;
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
        is_named = is_named || is_like(t->name, patterns[i]);
    }
    return is_named && t->rows > 1 && strstr(t->name, "norm") == NULL &&
           strstr(t->name, "ffn_gate_inp") == NULL && file_tensor__has_floats(t);
}

size_t rewrite__quantize(struct rewrite *r, uint32_t bits)
{
    struct file_tensor unused;
    const bool generates = r->config->base->kind == MODEL_GENERATOR;
    const char *output = tensor_file__find(r->source, "output.weight", &unused)
                             ? "output.weight"
                             : "token_embd.weight";
    size_t changed = 0;
    for (size_t i = 0; i < r->len; i++) {
        struct planned_tensor *t = &r->tensors[i];
        const int64_t cols = (int64_t)t->from.cols;
        /* Nothing evens out the errors of the matrix that makes the logits. */
        const bool is_output = generates && strcmp(t->name, output) == 0;
        const enum ggml_type type = rewrite__type(is_output ? 8 : bits, t->from.cols);
        if (is_large_matrix(&t->from) && ggml_row_size(type, cols) < ggml_row_size(t->type, cols)) {
            t->type = type;
            changed++;
        }
    }
    return changed;
}

void rewrite__remove_layers(struct rewrite *r, const bool removed[SHRINK_LAYERS_MAX])
{
    char key[GGUF_HEAD_KEY_MAX];
    uint32_t places[SHRINK_LAYERS_MAX];
    uint32_t kept = 0;
    const uint32_t layers = tensor_file__number(r->source, "block_count");
    for (uint32_t i = 0; i < layers; i++) {
        places[i] = kept;
        kept += removed[i] ? 0 : 1;
    }
    gguf_set_val_u32(r->head, gguf_head__own_name(r->source->head, "block_count", key), kept);
    for (size_t i = 0; i < r->len; i++) {
        struct planned_tensor *t = &r->tensors[i];
        char *rest = NULL;
        const size_t layer = is_like(t->name, LAYER_PREFIX "[0-9]*")
                                 ? strtoul(t->from.name + strlen(LAYER_PREFIX), &rest, 10)
                                 : SIZE_MAX;
        if (layer < layers && removed[layer]) {
            t->name[0] = '\0';
        } else if (layer < layers) {
            (void)snprintf(t->name, sizeof(t->name), LAYER_PREFIX "%u%s", places[layer], rest);
        }
    }
}

enum shoal_err rewrite__write(struct rewrite *r, const char *path, const char *step,
                              struct errbuf *why)
{
    const struct tensor_plan plan = { r->head, r->tensors,          r->len,
                                      step,    r->config->progress, r->config->arg };
    return tensor_plan__write(&plan, path, why);
}
