#include "slm/hub/family.h"

#include "slm/hub/family_settings.h"
#include "slm/hub/given.h"
#include "slm/model_keys.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define ENTAILMENT_LABELS 3

/* --- names ------------------------------------------------------------------------------------ */

static const char *const plain[] = { "", NULL };

static const struct family_part llama_once[] = {
    { .theirs = "model.embed_tokens", .ours = "token_embd" },
    { .theirs = "model.norm", .ours = "output_norm" },
    { .theirs = "lm_head", .ours = "output", .optional = true },
    { .theirs = NULL },
};
static const struct family_part llama_layer[] = {
    { .theirs = "model.layers.*.input_layernorm", .ours = "blk.*.attn_norm" },
    { .theirs = "model.layers.*.self_attn.q_proj", .ours = "blk.*.attn_q", .order = ORDER_QUERY },
    { .theirs = "model.layers.*.self_attn.k_proj", .ours = "blk.*.attn_k", .order = ORDER_KEY },
    { .theirs = "model.layers.*.self_attn.v_proj", .ours = "blk.*.attn_v" },
    { .theirs = "model.layers.*.self_attn.o_proj", .ours = "blk.*.attn_output" },
    { .theirs = "model.layers.*.post_attention_layernorm", .ours = "blk.*.ffn_norm" },
    { .theirs = "model.layers.*.mlp.gate_proj", .ours = "blk.*.ffn_gate" },
    { .theirs = "model.layers.*.mlp.up_proj", .ours = "blk.*.ffn_up" },
    { .theirs = "model.layers.*.mlp.down_proj", .ours = "blk.*.ffn_down" },
    { .theirs = NULL },
};

static const char *const bert_prefixes[] = { "", "bert.", NULL };
static const struct family_part bert_once[] = {
    { .theirs = "embeddings.word_embeddings", .ours = "token_embd" },
    { .theirs = "embeddings.position_embeddings", .ours = "position_embd", .exact = true },
    { .theirs = "embeddings.token_type_embeddings", .ours = "token_types", .exact = true },
    { .theirs = "embeddings.LayerNorm", .ours = "token_embd_norm" },
    { .theirs = NULL },
};
/* .. and the last step of one that judges: a score, from what the first token became. */
static const struct family_part bert_classifier[] = {
    { .theirs = "pooler.dense", .ours = "cls", .exact = true },
    { .theirs = "classifier", .ours = "cls.output", .exact = true },
    { .theirs = NULL },
};
static const struct family_part bert_layer[] = {
    { .theirs = "encoder.layer.*.attention.self.query", .ours = "blk.*.attn_q" },
    { .theirs = "encoder.layer.*.attention.self.key", .ours = "blk.*.attn_k" },
    { .theirs = "encoder.layer.*.attention.self.value", .ours = "blk.*.attn_v" },
    { .theirs = "encoder.layer.*.attention.output.dense", .ours = "blk.*.attn_output" },
    { .theirs = "encoder.layer.*.attention.output.LayerNorm", .ours = "blk.*.attn_output_norm" },
    { .theirs = "encoder.layer.*.intermediate.dense", .ours = "blk.*.ffn_up" },
    { .theirs = "encoder.layer.*.output.dense", .ours = "blk.*.ffn_down" },
    { .theirs = "encoder.layer.*.output.LayerNorm", .ours = "blk.*.layer_output_norm" },
    { .theirs = NULL },
};

static const char *const roberta_prefixes[] = { "", "roberta.", NULL };
static const struct family_part roberta_classifier[] = {
    { .theirs = "classifier.dense", .ours = "cls", .exact = true },
    { .theirs = "classifier.out_proj", .ours = "cls.output", .exact = true },
    { .theirs = NULL },
};

static const char *const deberta_prefixes[] = { "", "deberta.", NULL };
static const struct family_part deberta_once[] = {
    { .theirs = "embeddings.word_embeddings", .ours = "token_embd" },
    { .theirs = "embeddings.LayerNorm", .ours = "token_embd_norm" },
    { .theirs = "encoder.rel_embeddings", .ours = MODEL_TENSOR_RELATIVE, .exact = true },
    { .theirs = "encoder.LayerNorm", .ours = MODEL_TENSOR_RELATIVE_NORM },
    { .theirs = NULL },
};
static const struct family_part deberta_layer[] = {
    { .theirs = "encoder.layer.*.attention.self.query_proj", .ours = "blk.*.attn_q" },
    { .theirs = "encoder.layer.*.attention.self.key_proj", .ours = "blk.*.attn_k" },
    { .theirs = "encoder.layer.*.attention.self.value_proj", .ours = "blk.*.attn_v" },
    { .theirs = "encoder.layer.*.attention.output.dense", .ours = "blk.*.attn_output" },
    { .theirs = "encoder.layer.*.attention.output.LayerNorm", .ours = "blk.*.attn_output_norm" },
    { .theirs = "encoder.layer.*.intermediate.dense", .ours = "blk.*.ffn_up" },
    { .theirs = "encoder.layer.*.output.dense", .ours = "blk.*.ffn_down" },
    { .theirs = "encoder.layer.*.output.LayerNorm", .ours = "blk.*.layer_output_norm" },
    { .theirs = NULL },
};

static const char *const distilbert_prefixes[] = { "", "distilbert.", NULL };
static const struct family_part distilbert_once[] = {
    { .theirs = "embeddings.word_embeddings", .ours = "token_embd" },
    { .theirs = "embeddings.position_embeddings", .ours = "position_embd", .exact = true },
    { .theirs = "embeddings.LayerNorm", .ours = "token_embd_norm" },
    { .theirs = NULL },
};
static const struct family_part distilbert_layer[] = {
    { .theirs = "transformer.layer.*.attention.q_lin", .ours = "blk.*.attn_q" },
    { .theirs = "transformer.layer.*.attention.k_lin", .ours = "blk.*.attn_k" },
    { .theirs = "transformer.layer.*.attention.v_lin", .ours = "blk.*.attn_v" },
    { .theirs = "transformer.layer.*.attention.out_lin", .ours = "blk.*.attn_output" },
    { .theirs = "transformer.layer.*.sa_layer_norm", .ours = "blk.*.attn_output_norm" },
    { .theirs = "transformer.layer.*.ffn.lin1", .ours = "blk.*.ffn_up" },
    { .theirs = "transformer.layer.*.ffn.lin2", .ours = "blk.*.ffn_down" },
    { .theirs = "transformer.layer.*.output_layer_norm", .ours = "blk.*.layer_output_norm" },
    { .theirs = NULL },
};

static const char *const modernbert_prefixes[] = { "", "model.", NULL };
static const struct family_part modernbert_once[] = {
    { .theirs = "embeddings.tok_embeddings", .ours = "token_embd" },
    { .theirs = "embeddings.norm", .ours = "token_embd_norm" },
    { .theirs = "final_norm", .ours = "output_norm" },
    { .theirs = NULL },
};
static const struct family_part modernbert_layer[] = {
    { .theirs = "layers.*.attn_norm", .ours = "blk.*.attn_norm", .optional = true },
    { .theirs = "layers.*.attn.Wqkv", .ours = "blk.*.attn_qkv" },
    { .theirs = "layers.*.attn.Wo", .ours = "blk.*.attn_output" },
    { .theirs = "layers.*.mlp_norm", .ours = "blk.*.ffn_norm" },
    { .theirs = "layers.*.mlp.Wi", .ours = "blk.*.ffn_up" },
    { .theirs = "layers.*.mlp.Wo", .ours = "blk.*.ffn_down" },
    { .theirs = NULL },
};
static const struct family_part modernbert_classifier[] = {
    { .theirs = "head.dense", .ours = "cls", .exact = true },
    { .theirs = "head.norm", .ours = "cls.norm" },
    { .theirs = "classifier", .ours = "cls.output", .exact = true },
    { .theirs = NULL },
};

/* libllama has no DeBERTa. As a BERT its file still gives it the vocabulary. */
static const struct family families[] = {
    { FAMILY_LLAMA, "llama", "llama", plain, llama_once, llama_layer, NULL },
    { FAMILY_SMOLLM3, "smollm3", "smollm3", plain, llama_once, llama_layer, NULL },
    { FAMILY_GRANITE, "granite", "granite", plain, llama_once, llama_layer, NULL },
    { FAMILY_BERT, "bert", "bert", bert_prefixes, bert_once, bert_layer, bert_classifier },
    { FAMILY_ROBERTA, "roberta", "bert", roberta_prefixes, bert_once, bert_layer,
      roberta_classifier },
    { FAMILY_ROBERTA, "xlm-roberta", "bert", roberta_prefixes, bert_once, bert_layer,
      roberta_classifier },
    { FAMILY_DISTILBERT, "distilbert", "bert", distilbert_prefixes, distilbert_once,
      distilbert_layer, NULL },
    { FAMILY_DEBERTA, "deberta-v2", "bert", deberta_prefixes, deberta_once, deberta_layer,
      bert_classifier },
    { FAMILY_MODERNBERT, "modernbert", "modern-bert", modernbert_prefixes, modernbert_once,
      modernbert_layer, modernbert_classifier },
};

/* --- config.json ------------------------------------------------------------------------------ */

static bool generates(const struct family *family)
{
    return family->each_layer == llama_layer;
}

static struct model_shape shape_of(const struct family *family, struct json_value config)
{
    const bool is_distilled = family->type == FAMILY_DISTILBERT;
    struct model_shape s = {
        .family = family,
        .vocabulary = json_u32_or(config, "vocab_size", 0),
        .dim = json_u32_or(config, is_distilled ? "dim" : "hidden_size", 0),
        .layers = json_u32_or(config, is_distilled ? "n_layers" : "num_hidden_layers", 0),
        .heads = json_u32_or(config, is_distilled ? "n_heads" : "num_attention_heads", 0),
        .inner = json_u32_or(config, is_distilled ? "hidden_dim" : "intermediate_size", 0),
        .context = json_u32_or(config, "max_position_embeddings", 0),
        .token_types = json_u32_or(config, "type_vocab_size",
                                   family->type == FAMILY_ROBERTA ? 1 : 2),
        .period = json_u32_or(config, "global_attn_every_n_layers", 3),
    };
    s.key_heads = json_u32_or(config, "num_key_value_heads", 0);
    s.key_heads = s.key_heads == 0 ? s.heads : s.key_heads;
    if (family->type == FAMILY_ROBERTA) {
        s.unread = json_u32_or(config, "pad_token_id", 1) + 1;
        s.context = s.context > s.unread ? s.context - s.unread : 0;
    }
    return s;
}

/* Returns false unless the three outputs are those of entailment, in any order. */
static bool find_labels(struct json_value config, const char *out[ENTAILMENT_LABELS])
{
    static const char *const words[] = { "entailment", "neutral", "contradiction" };
    static const char *const ids[] = { "0", "1", "2" };
    struct json_value labels;
    unsigned found = 0;
    if (!json_given(config, "id2label", &labels) || json_len(labels) != ENTAILMENT_LABELS) {
        return false;
    }
    for (size_t i = 0; i < ENTAILMENT_LABELS; i++) {
        char label[32] = "";
        (void)json_copy_string(labels, ids[i], label, sizeof(label));
        for (unsigned k = 0; k < ENTAILMENT_LABELS; k++) {
            if (strcasecmp(label, words[k]) == 0) {
                out[i] = words[k];
                found |= 1u << k;
            }
        }
    }
    return found == (1u << ENTAILMENT_LABELS) - 1;
}

static enum shoal_err find_classifier(struct json_value config, struct model_shape *out,
                                      struct errbuf *why)
{
    const char *names[ENTAILMENT_LABELS];
    struct json_value labels;
    const bool is_deberta = out->family->type == FAMILY_DEBERTA;
    const bool has_one = !json_given(config, "id2label", &labels) || json_len(labels) == 1;
    const bool judges = is_deberta || (out->family->type == FAMILY_MODERNBERT && !has_one);
    out->kind = judges ? MODEL_ENTAILMENT : MODEL_RERANKER;
    if (judges ? find_labels(config, names) : has_one) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EUNSUPPORTED, "config.json: id2label must have %s",
                   judges ? "the labels entailment, neutral and contradiction"
                          : "a single label, whose score ranks texts");
}

/* By the name of the class that the publisher computes with: "BertForQuestionAnswering". */
static enum shoal_err find_kind(struct json_value config, bool has_modules, struct model_shape *out,
                                struct errbuf *why)
{
    const struct family *family = out->family;
    const bool is_encoder = !generates(family) && family->type != FAMILY_DEBERTA;
    struct json_value v;
    struct slice name = { NULL, 0 };
    char word[128] = "";
    if (json_given(config, "architectures", &v)) {
        struct json_iter it = json_iter(v);
        (void)(json_next(&it, NULL, &v) && json_string(v, &name));
    }
    (void)slice_put(word, sizeof(word), 0, name);
    if (generates(family) && strstr(word, "ForCausalLM") != NULL) {
        out->kind = MODEL_GENERATOR;
        return SHOAL_OK;
    }
    if (family->classifier != NULL && strstr(word, "ForSequenceClassification") != NULL) {
        return find_classifier(config, out, why);
    }
    if (is_encoder && strcmp(family->word, "xlm-roberta") != 0 &&
        family->type != FAMILY_MODERNBERT && strstr(word, "ForQuestionAnswering") != NULL) {
        out->kind = MODEL_READER;
        return SHOAL_OK;
    }
    if (is_encoder && (has_modules || name.len == 0 || strstr(word, "Model") != NULL)) {
        out->kind = MODEL_EMBEDDER;
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EUNSUPPORTED, "%s models are not converted here", word);
}

enum shoal_err family_find(struct json_value config, bool has_modules, struct model_shape *out,
                           struct errbuf *why)
{
    const struct slice word = json_string_or(config, "model_type", "");
    const struct family *family = families;
    const struct family *end = families + sizeof(families) / sizeof(families[0]);
    while (family < end && !slice_is(word, family->word)) {
        family++;
    }
    if (family == end) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "models of type \"%.*s\" are not converted here, only llama, smollm3, "
                       "granite, bert, roberta, xlm-roberta, distilbert, modernbert and "
                       "deberta-v2: look for a GGUF file of the model",
                       (int)word.len, word.data);
    }
    *out = shape_of(family, config);
    if (out->vocabulary == 0 || out->dim == 0 || out->layers == 0 || out->heads == 0 ||
        out->inner == 0 || out->context == 0 || out->dim % out->heads != 0 ||
        out->layers > FAMILY_LAYERS_MAX) {
        return err_set(why, SHOAL_ECORRUPT, "config.json does not say how large the model is");
    }
    const enum shoal_err rc = find_kind(config, has_modules, out, why);
    return rc == SHOAL_OK ? family_settings_check(out, config, why) : rc;
}

/* --- keys ------------------------------------------------------------------------------------- */

#define KEY_MAX 96

static void put_u32(struct gguf_context *out, const char *arch, const char *name, uint32_t value)
{
    char key[KEY_MAX];
    snprintf(key, sizeof(key), "%s.%s", arch, name);
    gguf_set_val_u32(out, key, value);
}

static void put_f32(struct gguf_context *out, const char *arch, const char *name, double value)
{
    char key[KEY_MAX];
    snprintf(key, sizeof(key), "%s.%s", arch, name);
    gguf_set_val_f32(out, key, (float)value);
}

/* The defaults here and below are those of the family's class in transformers. */
static double rope_theta(const struct family *family, struct json_value config)
{
    struct json_value v;
    double theta = json_f64_or(config, "rope_theta", family->type == FAMILY_SMOLLM3 ? 2e6 : 1e4);
    if (json_given(config, "rope_scaling", &v) || json_given(config, "rope_parameters", &v)) {
        theta = json_f64_or(v, "rope_theta", theta);
    }
    return theta;
}

static void put_llama(const struct model_shape *s, struct json_value config,
                      struct gguf_context *out)
{
    const char *arch = s->family->architecture;
    const uint32_t head = json_u32_or(config, "head_dim", 0);
    put_u32(out, arch, "attention.head_count_kv", s->key_heads);
    put_u32(out, arch, "vocab_size", s->vocabulary);
    put_u32(out, arch, "rope.dimension_count", head == 0 ? s->dim / s->heads : head);
    if (head != 0) {
        put_u32(out, arch, "attention.key_length", head);
        put_u32(out, arch, "attention.value_length", head);
    }
    put_f32(out, arch, "rope.freq_base", rope_theta(s->family, config));
    put_f32(out, arch, "attention.layer_norm_rms_epsilon",
            json_f64_or(config, "rms_norm_eps", 1e-6));
    if (s->family->type == FAMILY_GRANITE) {
        put_f32(out, arch, "embedding_scale", json_f64_or(config, "embedding_multiplier", 1));
        put_f32(out, arch, "attention.scale", json_f64_or(config, "attention_multiplier", 1));
        put_f32(out, arch, "residual_scale", json_f64_or(config, "residual_multiplier", 1));
        put_f32(out, arch, "logit_scale", json_f64_or(config, "logits_scaling", 1));
    }
}

static void put_bert(const struct model_shape *s, struct json_value config,
                     enum llama_pooling_type pooling, struct gguf_context *out)
{
    const bool is_deberta = s->family->type == FAMILY_DEBERTA;
    const char *labels[ENTAILMENT_LABELS];
    put_f32(out, "bert", "attention.layer_norm_epsilon",
            json_f64_or(config, "layer_norm_eps", is_deberta ? 1e-7 : 1e-12));
    gguf_set_val_bool(out, "bert.attention.causal", false);
    put_u32(out, "bert", "pooling_type", (uint32_t)pooling);
    gguf_set_val_u32(out, "tokenizer.ggml.token_type_count", is_deberta ? 0 : s->token_types);
    if (is_deberta && find_labels(config, labels)) {
        gguf_set_arr_str(out, "bert" MODEL_KEY_LABELS, labels, ENTAILMENT_LABELS);
        gguf_set_val_u32(out, MODEL_KEY_RELATIVE_BUCKETS,
                         json_u32_or(config, "position_buckets", 0));
        gguf_set_val_u32(out, MODEL_KEY_RELATIVE_DISTANCE_MAX, s->context);
    }
}

/* transformers 5 saves a base under the type of its layers, and earlier versions under `name`. */
static double layer_theta(struct json_value config, const char *type, const char *name,
                          double usual)
{
    struct json_value v;
    const double theta = json_f64_or(config, name, usual);
    return json_given(config, "rope_parameters", &v) && json_given(v, type, &v)
               ? json_f64_or(v, "rope_theta", theta)
               : theta;
}

static void put_modernbert(const struct model_shape *s, struct json_value config,
                           enum llama_pooling_type pooling, struct gguf_context *out)
{
    const char *arch = s->family->architecture;
    const char *labels[ENTAILMENT_LABELS];
    const bool is_mean = json_has_string(config, "classifier_pooling", "mean");
    put_f32(out, arch, "attention.layer_norm_epsilon", json_f64_or(config, "norm_eps", 1e-5));
    put_u32(out, arch, "attention.sliding_window", json_u32_or(config, "local_attention", 128));
    put_u32(out, arch, "attention.sliding_window_pattern", s->period);
    put_f32(out, arch, "rope.freq_base",
            layer_theta(config, "full_attention", "global_rope_theta", 160000));
    put_f32(out, arch, "rope.freq_base_swa",
            layer_theta(config, "sliding_attention", "local_rope_theta", 10000));
    put_u32(out, arch, "pooling_type", (uint32_t)pooling);
    put_u32(out, arch, "classifier.pooling_type",
            is_mean ? LLAMA_POOLING_TYPE_MEAN : LLAMA_POOLING_TYPE_CLS);
    gguf_set_val_bool(out, "modern-bert.attention.causal", false);
    gguf_set_val_str(out, "modern-bert.hidden_activation",
                     json_has_string(config, "hidden_activation", "silu") ? "silu" : "gelu");
    if (s->kind == MODEL_ENTAILMENT && find_labels(config, labels)) {
        gguf_set_arr_str(out, "modern-bert" MODEL_KEY_LABELS, labels, ENTAILMENT_LABELS);
    }
}

void family_put(const struct model_shape *s, struct json_value config,
                enum llama_pooling_type pooling, struct gguf_context *out)
{
    const char *arch = s->family->architecture;
    gguf_set_val_str(out, "general.architecture", arch);
    put_u32(out, arch, "context_length", s->context);
    put_u32(out, arch, "embedding_length", s->dim);
    put_u32(out, arch, "feed_forward_length", s->inner);
    put_u32(out, arch, "block_count", s->layers);
    put_u32(out, arch, "attention.head_count", s->heads);
    if (s->kind != MODEL_EMBEDDER) {
        pooling = s->kind == MODEL_READER ? LLAMA_POOLING_TYPE_NONE : LLAMA_POOLING_TYPE_RANK;
    }
    if (generates(s->family)) {
        put_llama(s, config, out);
    } else if (s->family->type == FAMILY_MODERNBERT) {
        put_modernbert(s, config, pooling, out);
    } else {
        put_bert(s, config, pooling, out);
    }
}
