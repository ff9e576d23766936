#include "slm/hub/trial.h"

#include "base/mem.h"
#include "slm/chat/template.h"
#include "slm/embedder.h"
#include "slm/entailment.h"
#include "slm/generator.h"
#include "slm/gguf_head.h"
#include "slm/hub/gguf_parts.h"
#include "slm/model.h"
#include "slm/model_keys.h"
#include "slm/reader.h"
#include "slm/reranker.h"

#include <stdio.h>
#include <string.h>

/* Enough to open a language model with; its own context may want gigabytes. */
#define TRIAL_CONTEXT_TOKENS 256
/* Rounding to other numbers of bits stays above this. Another pooling gives about 0.9. */
#define SAME_COSINE_MIN 0.99f
#define PROBES_LEN 3

/* --- heads ------------------------------------------------------------------------------------ */

/* A file does not say what it is for, but how it pools its tokens tells. Many rerankers name no
 * pooling, and have only their classifier to show. */
static enum shoal_err find_kind(const struct gguf_context *head, enum model_kind *kind,
                                struct errbuf *why)
{
    const char *type = gguf_head__string(head, "general.type");
    const int64_t pools = gguf_head__own_key(head, "pooling_type", GGUF_TYPE_UINT32);
    const int64_t causal = gguf_head__own_key(head, "attention.causal", GGUF_TYPE_BOOL);
    const uint32_t pooling = pools < 0 ? LLAMA_POOLING_TYPE_NONE : gguf_get_val_u32(head, pools);
    if (strcmp(type, "") != 0 && strcmp(type, "model") != 0) {
        return err_set(why, SHOAL_EUNSUPPORTED, "the file is no model, but of the type \"%.32s\"",
                       type);
    }
    const int64_t labels = gguf_head__key(head, "modern-bert" MODEL_KEY_LABELS, GGUF_TYPE_ARRAY);
    if (gguf_find_key(head, MODEL_KEY_RELATIVE_BUCKETS) >= 0 ||
        (labels >= 0 && gguf_get_arr_n(head, labels) == 3)) {
        *kind = MODEL_ENTAILMENT;
    } else if (gguf_find_key(head, MODEL_KEY_READER_HEAD) >= 0) {
        *kind = MODEL_READER;
    } else if (pooling != LLAMA_POOLING_TYPE_NONE) {
        *kind = pooling == LLAMA_POOLING_TYPE_RANK ? MODEL_RERANKER : MODEL_EMBEDDER;
    } else if (gguf_find_tensor(head, "cls.output.weight") >= 0 ||
               gguf_find_tensor(head, "cls.weight") >= 0) {
        *kind = MODEL_RERANKER;
    } else if ((causal >= 0 && !gguf_get_val_bool(head, causal)) ||
               strstr(gguf_head__string(head, "general.architecture"), "bert") != NULL) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "the model writes no text, and its file names no pooling that makes one "
                       "vector of a text");
    } else {
        *kind = MODEL_GENERATOR;
    }
    /* llama.cpp's converter leaves BERT's pooler out, and the scores mean nothing without it. */
    if (*kind == MODEL_RERANKER &&
        strcmp(gguf_head__string(head, "general.architecture"), "bert") == 0 &&
        gguf_find_tensor(head, "cls.weight") < 0) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "the file lacks a part of its classifier: pull the publisher's weights");
    }
    return SHOAL_OK;
}

enum shoal_err trial_of_template(const struct gguf_context *head, struct errbuf *why)
{
    const struct slice source = slice_from_str(gguf_head__string(head, "tokenizer.chat_template"));
    return source.len == 0 ? SHOAL_OK : chat_template_check(source, why);
}

enum shoal_err trial_of_head(const char *path, enum model_kind *kind, struct errbuf *why)
{
    char first[DISK_PATH_MAX];
    struct gguf_context *head = NULL;
    struct model m;
    enum shoal_err rc = gguf_parts_head(path, &head, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_kind(head, kind, why);
    rc = rc == SHOAL_OK && *kind == MODEL_GENERATOR ? trial_of_template(head, why) : rc;
    const bool has_own_tensors = gguf_find_key(head, MODEL_KEY_RELATIVE_BUCKETS) >= 0 ||
                                 gguf_find_key(head, MODEL_KEY_DENSE_ACTIVATIONS) >= 0 ||
                                 gguf_find_tensor(head, MODEL_TENSOR_STATIC) >= 0;
    gguf_free(head);
    if (rc != SHOAL_OK) {
        return rc;
    }
    gguf_parts_path(path, 0, first);
    rc = model__open_head(first, has_own_tensors, &m, why);
    if (rc == SHOAL_OK && *kind == MODEL_GENERATOR &&
        (llama_model_has_encoder(m.llama) || llama_model_is_diffusion(m.llama))) {
        rc = err_set(why, SHOAL_EUNSUPPORTED,
                     "the model does not write by continuing a text, as Shoal needs it");
    }
    model__release(&m);
    return rc;
}

/* --- whole models ----------------------------------------------------------------------------- */

enum shoal_err trial_of_model(const char *path, const struct clock *clock,
                              struct listed_model *model, struct errbuf *why)
{
    const struct model_file file = { .path = path };
    const struct embedder_config embedder = { .model = file, .clock = clock, .threads = 1 };
    const struct reader_config reader = { .model = file, .clock = clock, .threads = 1 };
    const struct reranker_config reranker = { .model = file, .clock = clock, .threads = 1 };
    const struct entailment_config entailment = { .model = file, .clock = clock, .threads = 1 };
    const struct generator_config generator = {
        .model = file, .clock = clock, .threads = 1, .context_tokens = TRIAL_CONTEXT_TOKENS
    };
    struct embedder *e = NULL;
    struct generator *g = NULL;
    struct reader *r = NULL;
    struct reranker *k = NULL;
    struct entailment *n = NULL;
    struct model_info info = { .dim = 0 };
    enum shoal_err rc = SHOAL_EUNSUPPORTED;
    switch (model->kind) {
    case MODEL_EMBEDDER: rc = embedder_open(&embedder, &e, why); break;
    case MODEL_GENERATOR: rc = generator_open(&generator, &g, why); break;
    case MODEL_READER: rc = reader_open(&reader, &r, why); break;
    case MODEL_RERANKER: rc = reranker_open(&reranker, &k, why); break;
    case MODEL_ENTAILMENT: rc = entailment_open(&entailment, &n, why); break;
    }
    embedder_close(e);
    generator_close(g);
    reader_close(r);
    reranker_close(k);
    entailment_close(n);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = model_peek(path, &info, why);
    model->dim = info.dim;
    model->context = info.context_tokens;
    return rc;
}

/* The caller frees *vectors, after a failure too. */
static enum shoal_err embed_probes(const struct model_file *file, const struct clock *clock,
                                   float **vectors, size_t *dim, struct errbuf *why)
{
    const struct slice probes[PROBES_LEN] = {
        SLICE_LIT("hello"),
        SLICE_LIT("When does the last ferry leave the island?"),
        SLICE_LIT("Die Rechnung vom 3. Mai ist innerhalb von 14 Tagen zu bezahlen."),
    };
    const struct embedder_config config = { .model = *file, .clock = clock, .threads = 1 };
    struct embedder *e = NULL;
    TRY(embedder_open(&config, &e, why));
    *dim = embedder_info(e)->dim;
    *vectors = mem_array(*dim, PROBES_LEN * sizeof(**vectors));
    const enum shoal_err rc = *vectors == NULL ? SHOAL_ENOMEM
                                               : embedder_embed(e, probes, PROBES_LEN, UINT64_MAX,
                                                                *vectors, NULL, why);
    embedder_close(e);
    return rc;
}

enum shoal_err trial_embedders_differ(const struct listed_model *listed, const char *path,
                                      const struct clock *clock, bool *differ, struct errbuf *why)
{
    const struct model_file files[2] = { { .path = listed->path, .sha256 = listed->sha256 },
                                         { .path = path } };
    float *vectors[2] = { NULL, NULL };
    size_t dims[2] = { 0, 0 };
    *differ = false;
    enum shoal_err rc = embed_probes(&files[0], clock, &vectors[0], &dims[0], why);
    if (rc == SHOAL_ENOTFOUND || rc == SHOAL_ECORRUPT || rc == SHOAL_EINVAL) {
        err_clear(why);
        mem_free(vectors[0]);
        return SHOAL_OK;
    }
    rc = rc == SHOAL_OK ? embed_probes(&files[1], clock, &vectors[1], &dims[1], why) : rc;
    *differ = dims[0] != dims[1];
    for (size_t probe = 0; rc == SHOAL_OK && !*differ && probe < PROBES_LEN; probe++) {
        float cosine = 0;
        for (size_t i = probe * dims[0]; i < (probe + 1) * dims[0]; i++) {
            cosine += vectors[0][i] * vectors[1][i];
        }
        *differ = cosine < SAME_COSINE_MIN;
    }
    mem_free(vectors[0]);
    mem_free(vectors[1]);
    return rc;
}
