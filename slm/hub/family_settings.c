#include "slm/hub/family_settings.h"

#include "slm/hub/given.h"
#include "slm/hub/known_settings.h"

#include <string.h>

/* libllama leaves the rotation out of every fourth layer of SmolLM3, whatever the file says. */
#define SMOLLM3_NO_ROPE_STEP 4

/* Every family may have these. Those that take any value serve training, other programs or heads
 * that are not converted, or are read elsewhere. */
static const struct known_setting common[] = {
    { "vocab_size max_position_embeddings", SETTING_NUMBER },
    { "model_type architectures id2label label2id num_labels", SETTING_ANY },
    { "_* name language *_version *_token_id *_token_ids *dropout* *dtype transformers.js_config "
      "unsloth_* sbert_ce_* sentence_transformers tokenizer_class finetuning_task problem_type "
      "task_specific_params initializer_range gradient_checkpointing use_cache output_* "
      "return_dict* torchscript use_bfloat16 tf_legacy_loss tie_word_embeddings tie_weights_ "
      "tie_encoder_decoder chunk_size_feed_forward attn_implementation pretraining_tp",
      SETTING_ANY },
    /* Older files keep the settings of sampling here. */
    { "do_sample early_stopping num_beam* num_return_sequences max_length min_length temperature "
      "top_k top_p typical_p *_penalty *no_repeat_ngram_size bad_words_ids *suppress_tokens "
      "remove_invalid_values",
      SETTING_ANY },
    { "is_decoder is_encoder_decoder add_cross_attention", "false" },
    { "pruned_heads", "{}" },
    { .names = NULL },
};

static const struct known_setting llama[] = {
    { "hidden_size intermediate_size num_hidden_layers num_attention_heads num_key_value_heads "
      "head_dim rms_norm_eps rope_theta",
      SETTING_NUMBER },
    { "hidden_act", "\"silu\"" },
    { "attention_bias mlp_bias", SETTING_FLAG },
    { "rope_interleaved use_sliding_window", "false" },
    { "partial_rotary_factor", "1 1.0" },
    { "is_llama_config max_sequence_length max_window_layers", SETTING_ANY },
    { "rope_parameters rope_scaling layer_types no_rope_layers no_rope_layer_interval",
      SETTING_ANY }, /* Functions below check these. */
    { .names = NULL },
};

static const struct known_setting granite[] = {
    { "hidden_size intermediate_size num_hidden_layers num_attention_heads num_key_value_heads "
      "rms_norm_eps rope_theta embedding_multiplier attention_multiplier residual_multiplier "
      "logits_scaling",
      SETTING_NUMBER },
    { "hidden_act", "\"silu\"" },
    { "attention_bias mlp_bias", SETTING_FLAG },
    { "rope_parameters rope_scaling", SETTING_ANY }, /* A function below checks these. */
    { .names = NULL },
};

static const struct known_setting rope[] = {
    { "rope_theta", SETTING_NUMBER },
    { "rope_type type", "\"default\"" },
    { "partial_rotary_factor", "1 1.0" },
    { .names = NULL },
};

static const struct known_setting bert[] = {
    { "hidden_size intermediate_size num_hidden_layers num_attention_heads layer_norm_eps "
      "type_vocab_size",
      SETTING_NUMBER },
    { "hidden_act", "\"gelu\"" },
    { "position_embedding_type", "\"absolute\"" },
    { "directionality", "\"bidi\"" },
    { "pooler_*", SETTING_ANY }, /* Google's first files have them, and nothing reads them. */
    { .names = NULL },
};

static const struct known_setting distilbert[] = {
    { "dim hidden_dim n_layers n_heads", SETTING_NUMBER },
    { "activation", "\"gelu\"" },
    { "sinusoidal_pos_embds", SETTING_FLAG }, /* The weights have the positions either way. */
    { .names = NULL },
};

static const struct known_setting deberta[] = {
    { "hidden_size intermediate_size num_hidden_layers num_attention_heads layer_norm_eps "
      "position_buckets pooler_hidden_size",
      SETTING_NUMBER },
    { "hidden_act pooler_hidden_act", "\"gelu\"" },
    { "relative_attention share_att_key", "true" },
    { "position_biased_input", "false" },
    { "norm_rel_ebd", "\"layer_norm\"" },
    { "pos_att_type", "[\"p2c\",\"c2p\"] [\"c2p\",\"p2c\"] \"p2c|c2p\" \"c2p|p2c\"" },
    { "max_relative_positions", "-1" },
    { "type_vocab_size conv_kernel_size", "0" },
    { "legacy", SETTING_FLAG },
    { .names = NULL },
};

static const struct known_setting modernbert[] = {
    { "hidden_size intermediate_size num_hidden_layers num_attention_heads norm_eps "
      "local_attention global_attn_every_n_layers global_rope_theta local_rope_theta",
      SETTING_NUMBER },
    { "hidden_activation", "\"gelu\" \"silu\"" },
    { "classifier_pooling", "\"cls\" \"mean\"" },
    { "attention_bias mlp_bias norm_bias classifier_bias is_causal causal_mask", "false" },
    { "rope_parameters layer_types classifier_activation", SETTING_ANY }, /* checked below */
    /* These serve training, or are BERT's and not read by the publisher's class either. */
    { "decoder_bias deterministic_flash_attn initializer_cutoff_factor reference_compile sparse_* "
      "repad_logits_with_grad hidden_act layer_norm_eps position_embedding_type",
      SETTING_ANY },
    { .names = NULL },
};

static enum shoal_err refuse(const char *name, struct errbuf *why)
{
    return err_set(why, SHOAL_EUNSUPPORTED,
                   "config.json: the converter does not understand this \"%s\": look for a GGUF "
                   "file of the model",
                   name);
}

static enum shoal_err check_layers(const struct model_shape *s, struct json_value config,
                                   struct errbuf *why)
{
    const bool is_smollm3 = s->family->type == FAMILY_SMOLLM3;
    struct json_value list;
    struct json_value v;
    struct slice word;
    uint64_t rotates = 0;
    if (json_given(config, "layer_types", &list)) {
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
            if (!json_string(v, &word) || !slice_is(word, "full_attention")) {
                return refuse("layer_types", why);
            }
        }
    }
    if (json_given(config, "no_rope_layers", &list)) {
        unsigned layer = 0;
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
            layer++;
            if (!json_u64(v, &rotates) ||
                rotates != (!is_smollm3 || layer % SMOLLM3_NO_ROPE_STEP != 0)) {
                return refuse("no_rope_layers", why);
            }
        }
    } else if (json_given(config, "no_rope_layer_interval", &v) &&
               (!is_smollm3 || !json_u64(v, &rotates) || rotates != SMOLLM3_NO_ROPE_STEP)) {
        return refuse("no_rope_layer_interval", why);
    }
    /* libllama's SmolLM3 has no place for biases. */
    if (is_smollm3 && json_is_true(config, "attention_bias")) {
        return refuse("attention_bias", why);
    }
    return is_smollm3 && json_is_true(config, "mlp_bias") ? refuse("mlp_bias", why) : SHOAL_OK;
}

/* transformers 5 saves in rope_parameters what earlier versions had in rope_scaling and beside it.
 */
static enum shoal_err check_llama(const struct model_shape *s, struct json_value config,
                                  struct errbuf *why)
{
    static const char *const names[] = { "rope_parameters", "rope_scaling" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct json_value v;
        TRY_PREFIX(json_given(config, names[i], &v)
                       ? known_settings_check(names[i], v, rope, NULL, why)
                       : SHOAL_OK,
                   why, "config.json");
    }
    return check_layers(s, config, why);
}

/* Without these a DeBERTa is of an earlier design than the third. */
static enum shoal_err check_deberta(struct json_value config, struct errbuf *why)
{
    static const char *const needed[] = { "relative_attention",    "share_att_key",
                                          "position_biased_input", "norm_rel_ebd",
                                          "pos_att_type",          "position_buckets" };
    for (size_t i = 0; i < sizeof(needed) / sizeof(needed[0]); i++) {
        struct json_value v;
        if (!json_given(config, needed[i], &v)) {
            return err_set(why, SHOAL_EUNSUPPORTED,
                           "config.json has no \"%s\": of DeBERTa, only v3 is converted here",
                           needed[i]);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err check_modernbert(const struct model_shape *s, struct json_value config,
                                       struct errbuf *why)
{
    static const char *const types[] = { "full_attention", "sliding_attention" };
    struct json_value list;
    struct json_value v;
    struct slice word;
    if (s->period == 0 || json_u32_or(config, "local_attention", 2) < 2) {
        return refuse(s->period == 0 ? "global_attn_every_n_layers" : "local_attention", why);
    }
    if (json_given(config, "layer_types", &list)) {
        unsigned layer = 0;
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); layer++) {
            if (!json_string(v, &word) || !slice_is(word, types[layer % s->period != 0])) {
                return refuse("layer_types", why);
            }
        }
    }
    if (json_given(config, "rope_parameters", &list)) {
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
            TRY_PREFIX(known_settings_check("rope_parameters", v, rope, NULL, why), why,
                       "config.json");
        }
    }
    /* libllama's head has GELU, whatever the file says. */
    const bool has_gelu = slice_is(json_string_or(config, "classifier_activation", "gelu"), "gelu");
    return has_gelu || s->kind == MODEL_EMBEDDER ? SHOAL_OK : refuse("classifier_activation", why);
}

enum shoal_err family_settings_check(const struct model_shape *shape, struct json_value config,
                                     struct errbuf *why)
{
    static const struct known_setting *const tables[] = {
        [FAMILY_LLAMA] = llama,     [FAMILY_SMOLLM3] = llama,
        [FAMILY_GRANITE] = granite, [FAMILY_BERT] = bert,
        [FAMILY_ROBERTA] = bert,    [FAMILY_DISTILBERT] = distilbert,
        [FAMILY_DEBERTA] = deberta, [FAMILY_MODERNBERT] = modernbert,
    };
    const struct known_setting *table = tables[shape->family->type];
    TRY(known_settings_check("config.json", config, table, common, why));
    if (table == llama || table == granite) {
        return check_llama(shape, config, why);
    }
    if (table == modernbert) {
        return check_modernbert(shape, config, why);
    }
    return table == deberta ? check_deberta(config, why) : SHOAL_OK;
}
