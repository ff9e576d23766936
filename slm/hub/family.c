#include "slm/hub/family.h"

#include "slm/hub/given.h"

#include <stdio.h>
#include <string.h>

/* libllama's numbers for how the vectors of a text's tokens become one. */
enum pooling { POOLING_NONE = 0, POOLING_MEAN = 1, POOLING_FIRST = 2, POOLING_RANK = 4 };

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
static const struct family_part ranker_once[] = {
    { .theirs = "embeddings.word_embeddings", .ours = "token_embd" },
    { .theirs = "embeddings.position_embeddings", .ours = "position_embd", .exact = true },
    { .theirs = "embeddings.token_type_embeddings", .ours = "token_types", .exact = true },
    { .theirs = "embeddings.LayerNorm", .ours = "token_embd_norm" },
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

static const struct family llama = { "llama", plain, llama_once, llama_layer };
static const struct family bert = { "bert", bert_prefixes, bert_once, bert_layer };
static const struct family ranker = { "bert", bert_prefixes, ranker_once, bert_layer };
static const struct family roberta = { "roberta", roberta_prefixes, bert_once, bert_layer };
static const struct family distilbert = { "distilbert", distilbert_prefixes, distilbert_once,
                                          distilbert_layer };

/* --- config.json ------------------------------------------------------------------------------ */

static struct model_shape llama_shape(struct json_value config)
{
    const uint32_t heads = json_u32_or(config, "num_attention_heads", 0);
    const uint32_t key_heads = json_u32_or(config, "num_key_value_heads", 0);
    return (struct model_shape){ .family = &llama,
                                 .kind = MODEL_GENERATOR,
                                 .dim = json_u32_or(config, "hidden_size", 0),
                                 .layers = json_u32_or(config, "num_hidden_layers", 0),
                                 .heads = heads,
                                 .key_heads = key_heads == 0 ? heads : key_heads,
                                 .inner = json_u32_or(config, "intermediate_size", 0),
                                 .context = json_u32_or(config, "max_position_embeddings", 0) };
}

static struct model_shape bert_shape(struct json_value config)
{
    return (struct model_shape){ .family = &bert,
                                 .dim = json_u32_or(config, "hidden_size", 0),
                                 .layers = json_u32_or(config, "num_hidden_layers", 0),
                                 .heads = json_u32_or(config, "num_attention_heads", 0),
                                 .inner = json_u32_or(config, "intermediate_size", 0),
                                 .context = json_u32_or(config, "max_position_embeddings", 0) };
}

static struct model_shape roberta_shape(struct json_value config)
{
    struct model_shape s = bert_shape(config);
    s.family = &roberta;
    s.unread = json_u32_or(config, "pad_token_id", 0) + 1;
    s.context = s.context > s.unread ? s.context - s.unread : 0;
    return s;
}

static struct model_shape distilbert_shape(struct json_value config)
{
    return (struct model_shape){ .family = &distilbert,
                                 .dim = json_u32_or(config, "dim", 0),
                                 .layers = json_u32_or(config, "n_layers", 0),
                                 .heads = json_u32_or(config, "n_heads", 0),
                                 .inner = json_u32_or(config, "hidden_dim", 0),
                                 .context = json_u32_or(config, "max_position_embeddings", 0) };
}

/* By the name of the class that the publisher computes with: "BertForQuestionAnswering". */
static enum shoal_err find_kind(struct json_value config, struct model_shape *out,
                                struct errbuf *why)
{
    struct json_value list;
    struct json_value first;
    struct slice name = { NULL, 0 };
    char word[128] = "";
    if (json_given(config, "architectures", &list)) {
        struct json_iter it = json_iter(list);
        (void)(json_next(&it, NULL, &first) && json_string(first, &name));
    }
    snprintf(word, sizeof(word), "%.*s", (int)name.len, name.len == 0 ? "" : name.data);
    if (out->family == &llama ? strcmp(word, "LlamaForCausalLM") == 0 : name.len == 0) {
        return SHOAL_OK;
    }
    if (out->family != &llama && strstr(word, "ForQuestionAnswering") != NULL) {
        out->kind = MODEL_READER;
        return SHOAL_OK;
    }
    if (out->family != &llama && strstr(word, "Model") != NULL) {
        out->kind = MODEL_EMBEDDER;
        return SHOAL_OK;
    }
    if (out->family == &bert && strstr(word, "ForSequenceClassification") != NULL) {
        out->kind = MODEL_RERANKER;
        out->family = &ranker;
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EUNSUPPORTED, "%s models are not converted here", word);
}

/* What would make the model compute something else than libllama does. */
static enum shoal_err check_arithmetic(const struct family *family, struct json_value config,
                                       struct errbuf *why)
{
    struct json_value v;
    struct slice word = { NULL, 0 };
    if (!json_get_string(config, "hidden_act", &word)) {
        (void)json_get_string(config, "activation", &word);
    }
    if (!slice_is(word, family == &llama ? "silu" : "gelu")) {
        return err_set(why, SHOAL_EUNSUPPORTED, "its activation %.*s is not known here",
                       (int)word.len, word.len == 0 ? "" : word.data);
    }
    if (json_given(config, "rope_scaling", &v)) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "its positions are scaled (rope_scaling), which is not converted here: look "
                       "for a GGUF file of the model");
    }
    return SHOAL_OK;
}

enum shoal_err family_find(struct json_value config, struct json_value limits,
                           struct model_shape *out, struct errbuf *why)
{
    struct slice word = { NULL, 0 };
    (void)json_get_string(config, "model_type", &word);
    if (slice_is(word, llama.word)) {
        *out = llama_shape(config);
    } else if (slice_is(word, bert.word)) {
        *out = bert_shape(config);
    } else if (slice_is(word, roberta.word)) {
        *out = roberta_shape(config);
    } else if (slice_is(word, distilbert.word)) {
        *out = distilbert_shape(config);
    } else {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "models of type \"%.*s\" are not converted here, only llama, bert, "
                       "roberta and distilbert: look for a GGUF file of the model",
                       (int)word.len, word.len == 0 ? "" : word.data);
    }
    out->vocabulary = json_u32_or(config, "vocab_size", 0);
    const uint32_t limit = json_u32_or(limits, "max_seq_length", 0);
    out->context = limit > 0 && limit < out->context ? limit : out->context;
    if (out->vocabulary == 0 || out->dim == 0 || out->layers == 0 || out->heads == 0 ||
        out->inner == 0 || out->context == 0 || out->dim % out->heads != 0 ||
        out->layers > FAMILY_LAYERS_MAX) {
        return err_set(why, SHOAL_ECORRUPT, "config.json does not say how large the model is");
    }
    const enum shoal_err rc = find_kind(config, out, why);
    return rc == SHOAL_OK ? check_arithmetic(out->family, config, why) : rc;
}

/* --- keys ------------------------------------------------------------------------------------- */

static void put_u32(struct gguf_context *out, const char *arch, const char *name, uint32_t value)
{
    char key[96];
    snprintf(key, sizeof(key), "%s.%s", arch, name);
    gguf_set_val_u32(out, key, value);
}

static void put_llama(const struct model_shape *s, struct json_value config,
                      struct gguf_context *out)
{
    const uint32_t head = json_u32_or(config, "head_dim", 0);
    put_u32(out, "llama", "attention.head_count_kv", s->key_heads);
    put_u32(out, "llama", "vocab_size", s->vocabulary);
    put_u32(out, "llama", "rope.dimension_count", head == 0 ? s->dim / s->heads : head);
    if (head != 0) {
        put_u32(out, "llama", "attention.key_length", head);
        put_u32(out, "llama", "attention.value_length", head);
    }
    gguf_set_val_f32(out, "llama.rope.freq_base", (float)json_f64_or(config, "rope_theta", 10000));
    gguf_set_val_f32(out, "llama.attention.layer_norm_rms_epsilon",
                     (float)json_f64_or(config, "rms_norm_eps", 1e-6));
}

static void put_bert(const struct model_shape *s, struct json_value config,
                     struct json_value pooling, struct gguf_context *out)
{
    const bool first = given_flag(pooling, "pooling_mode_cls_token", false);
    const enum pooling kind = s->kind == MODEL_RERANKER   ? POOLING_RANK
                              : s->kind != MODEL_EMBEDDER ? POOLING_NONE
                              : first                     ? POOLING_FIRST
                                                          : POOLING_MEAN;
    gguf_set_val_f32(out, "bert.attention.layer_norm_epsilon",
                     (float)json_f64_or(config, "layer_norm_eps", 1e-12));
    gguf_set_val_bool(out, "bert.attention.causal", false);
    put_u32(out, "bert", "pooling_type", kind);
    gguf_set_val_u32(out, "tokenizer.ggml.token_type_count", s->family == &roberta ? 1 : 2);
}

void family_put(const struct model_shape *s, struct json_value config, struct json_value pooling,
                struct gguf_context *out)
{
    const char *arch = s->family == &llama ? "llama" : "bert";
    gguf_set_val_str(out, "general.architecture", arch);
    put_u32(out, arch, "context_length", s->context);
    put_u32(out, arch, "embedding_length", s->dim);
    put_u32(out, arch, "feed_forward_length", s->inner);
    put_u32(out, arch, "block_count", s->layers);
    put_u32(out, arch, "attention.head_count", s->heads);
    if (s->family == &llama) {
        put_llama(s, config, out);
    } else {
        put_bert(s, config, pooling, out);
    }
}
