/* Tiny language models with made-up weights, one for each way in which libllama keeps state.
 *
 * Each byte is a token. After a small letter the next one of the alphabet is by far the likeliest,
 * so the text is known and no rounding changes it. The layers have random weights, so the
 * probabilities of the other tokens depend on all that came before. */
#ifndef SHOAL_TESTS_SLM_MADE_UP_GENERATOR_H
#define SHOAL_TESTS_SLM_MADE_UP_GENERATOR_H

#include <ggml.h>
#include <gguf.h>
#include <llama.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

enum made_up_kind {
    MADE_UP_PLAIN,
    MADE_UP_LONGROPE,
    MADE_UP_WINDOW,
    MADE_UP_HYBRID,
    MADE_UP_RECURRENT,
    MADE_UP_KINDS,
    /* The plain one in 8 bits. Its rounding is too coarse for comparing probabilities. */
    MADE_UP_QUANTIZED = MADE_UP_KINDS,
    MADE_UP_FOUR_BITS /* ggml repacks such weights. */
};

#define MADE_UP_CONTEXT 16384
#define MADE_UP_DIM 128
#define MADE_UP_MARKS 3 /* the tokens before the bytes */
#define MADE_UP_VOCAB (MADE_UP_MARKS + 256)

struct made_up {
    struct gguf_context *file;
    struct ggml_context *memory;
    const char *arch;
    uint64_t random;
};

/* Adds a tensor whose values are spread evenly around `mean`. `layer` is -1 outside the layers. */
static inline float *made_up_tensor(struct made_up *m, int layer, const char *name, int columns,
                                    int rows, float mean, float spread)
{
    struct ggml_tensor *t = ggml_new_tensor_2d(m->memory, GGML_TYPE_F32, columns, rows);
    if (layer < 0) {
        ggml_set_name(t, name);
    } else {
        ggml_format_name(t, "blk.%d.%s", layer, name);
    }
    float *values = t->data;
    for (int i = 0; i < columns * rows; i++) {
        m->random = m->random * 6364136223846793005u + 1442695040888963407u;
        values[i] = mean + spread * ((float)(m->random >> 40) / (float)(1 << 23) - 1);
    }
    return values;
}

static inline void made_up_matrix(struct made_up *m, int layer, const char *name, int columns,
                                  int rows, float gain)
{
    (void)made_up_tensor(m, layer, name, columns, rows, 0, gain * sqrtf(3.0f / (float)columns));
}

static inline void made_up_vector(struct made_up *m, int layer, const char *name, int len,
                                  float value)
{
    (void)made_up_tensor(m, layer, name, len, 1, value, 0);
}

static inline void made_up_number(struct made_up *m, const char *name, uint32_t value)
{
    char key[96];
    (void)snprintf(key, sizeof(key), "%s.%s", m->arch, name);
    gguf_set_val_u32(m->file, key, value);
}

static inline void made_up_vocabulary(struct made_up *m)
{
    char bytes[256][8];
    const char *texts[MADE_UP_VOCAB] = { "<unk>", "<s>", "</s>" };
    int32_t types[MADE_UP_VOCAB] = { LLAMA_TOKEN_TYPE_UNKNOWN, LLAMA_TOKEN_TYPE_CONTROL,
                                     LLAMA_TOKEN_TYPE_CONTROL };
    for (unsigned i = 0; i < 256; i++) {
        (void)snprintf(bytes[i], sizeof(bytes[i]), "<0x%02X>", i);
        texts[MADE_UP_MARKS + i] = bytes[i];
        types[MADE_UP_MARKS + i] = LLAMA_TOKEN_TYPE_BYTE;
    }
    gguf_set_val_str(m->file, "tokenizer.ggml.model", "llama");
    gguf_set_arr_str(m->file, "tokenizer.ggml.tokens", texts, MADE_UP_VOCAB);
    gguf_set_arr_data(m->file, "tokenizer.ggml.token_type", GGUF_TYPE_INT32, types, MADE_UP_VOCAB);
    gguf_set_val_bool(m->file, "tokenizer.ggml.add_bos_token", false);
    gguf_set_val_bool(m->file, "tokenizer.ggml.add_space_prefix", false);
    gguf_set_val_str(m->file, "tokenizer.chat_template",
                     "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}<|im_end|>\n"
                     "{% endfor %}<|im_start|>assistant\n");
}

static inline void made_up_ends(struct made_up *m, enum made_up_kind kind)
{
    const float size = kind == MADE_UP_WINDOW ? 0.15f : 1.7f; /* Gemma enlarges its input. */
    const float *in = made_up_tensor(m, -1, "token_embd.weight", MADE_UP_DIM, MADE_UP_VOCAB, 0,
                                     size);
    float *out = made_up_tensor(m, -1, "output.weight", MADE_UP_DIM, MADE_UP_VOCAB, 0, 0.5f);
    for (int letter = 0; letter < 26; letter++) {
        const int from = MADE_UP_MARKS + 'a' + letter;
        const int to = MADE_UP_MARKS + 'a' + (letter + 1) % 26;
        for (int i = 0; i < MADE_UP_DIM; i++) {
            out[to * MADE_UP_DIM + i] = in[from * MADE_UP_DIM + i] * 0.5f / size;
        }
    }
    made_up_vector(m, -1, kind == MADE_UP_HYBRID ? "token_embd_norm.weight" : "output_norm.weight",
                   MADE_UP_DIM, 1);
}

static inline void made_up_mamba_layer(struct made_up *m, int layer)
{
    enum { D = MADE_UP_DIM, INNER = 2 * D, STATE = 16, RANK = 8 };
    made_up_number(m, "ssm.conv_kernel", 4);
    made_up_number(m, "ssm.inner_size", INNER);
    made_up_number(m, "ssm.state_size", STATE);
    made_up_number(m, "ssm.time_step_rank", RANK);
    made_up_matrix(m, layer, "ssm_in.weight", D, 2 * INNER, 1);
    made_up_matrix(m, layer, "ssm_conv1d.weight", 4, INNER, 1);
    made_up_vector(m, layer, "ssm_conv1d.bias", INNER, 0);
    made_up_matrix(m, layer, "ssm_x.weight", INNER, RANK + 2 * STATE, 1);
    made_up_matrix(m, layer, "ssm_dt.weight", RANK, INNER, 1);
    made_up_vector(m, layer, "ssm_dt.bias", INNER, -2);
    (void)made_up_tensor(m, layer, "ssm_a", STATE, INNER, -0.1f, 0.09f);
    made_up_vector(m, layer, "ssm_d", INNER, 1);
    made_up_matrix(m, layer, "ssm_out.weight", INNER, D, 0.3f);
}

static inline void made_up_layer(struct made_up *m, enum made_up_kind kind, int layer)
{
    enum { D = MADE_UP_DIM, HEAD = D / 2 };
    made_up_vector(m, layer, "attn_norm.weight", D, 1);
    if (kind == MADE_UP_RECURRENT) {
        made_up_mamba_layer(m, layer);
        return;
    }
    made_up_vector(m, layer, "ffn_norm.weight", D, 1);
    made_up_matrix(m, layer, "ffn_gate.weight", D, D, 1);
    made_up_matrix(m, layer, "ffn_up.weight", D, D, 1);
    made_up_matrix(m, layer, "ffn_down.weight", D, D, 0.1f);
    if (kind == MADE_UP_HYBRID && layer == 0) {
        made_up_matrix(m, layer, "shortconv.conv.weight", 3, D, 1);
        made_up_matrix(m, layer, "shortconv.in_proj.weight", D, 3 * D, 1);
        made_up_matrix(m, layer, "shortconv.out_proj.weight", D, D, 0.3f);
        return;
    }
    made_up_matrix(m, layer, "attn_q.weight", D, D, 2);
    made_up_matrix(m, layer, "attn_k.weight", D, D, 1);
    made_up_matrix(m, layer, "attn_v.weight", D, D, 1);
    made_up_matrix(m, layer, "attn_output.weight", D, D, 0.5f);
    if (kind == MADE_UP_WINDOW || kind == MADE_UP_HYBRID) {
        made_up_vector(m, layer, "attn_q_norm.weight", HEAD, 2);
        made_up_vector(m, layer, "attn_k_norm.weight", HEAD, 1);
    }
    if (kind == MADE_UP_WINDOW) {
        made_up_vector(m, layer, "post_attention_norm.weight", D, 0.3f);
        made_up_vector(m, layer, "post_ffw_norm.weight", D, 0.1f);
    }
}

static inline void made_up_settings(struct made_up *m, enum made_up_kind kind)
{
    static const uint32_t hybrid_heads[] = { 0, 2 };
    char key[96];
    gguf_set_val_str(m->file, "general.architecture", m->arch);
    made_up_number(m, "context_length", MADE_UP_CONTEXT);
    made_up_number(m, "embedding_length", MADE_UP_DIM);
    made_up_number(m, "block_count", 2);
    made_up_number(m, "feed_forward_length", kind == MADE_UP_RECURRENT ? 0 : MADE_UP_DIM);
    made_up_number(m, "attention.head_count", kind == MADE_UP_RECURRENT ? 0 : 2);
    (void)snprintf(key, sizeof(key), "%s.attention.layer_norm_rms_epsilon", m->arch);
    gguf_set_val_f32(m->file, key, 1e-5f);
    if (kind == MADE_UP_WINDOW) {
        made_up_number(m, "attention.sliding_window", 32);
        made_up_number(m, "attention.sliding_window_pattern", 2);
    } else if (kind == MADE_UP_HYBRID) {
        made_up_number(m, "shortconv.l_cache", 3);
        gguf_set_arr_data(m->file, "lfm2.attention.head_count_kv", GGUF_TYPE_UINT32, hybrid_heads,
                          2);
    } else if (kind == MADE_UP_LONGROPE) {
        gguf_set_val_str(m->file, "llama.rope.scaling.type", "longrope");
        made_up_number(m, "rope.scaling.original_context_length", 1024);
        made_up_vector(m, -1, "rope_factors_short.weight", MADE_UP_DIM / 4, 1);
        made_up_vector(m, -1, "rope_factors_long.weight", MADE_UP_DIM / 4, 4);
    }
}

static inline void made_up_add_tensors(struct made_up *m, enum made_up_kind kind)
{
    for (struct ggml_tensor *t = ggml_get_first_tensor(m->memory); t != NULL;
         t = ggml_get_next_tensor(m->memory, t)) {
        if (kind < MADE_UP_QUANTIZED || t->ne[1] == 1 || t->type != GGML_TYPE_F32) {
            gguf_add_tensor(m->file, t);
            continue;
        }
        /* The loop comes to this copy later. */
        const enum ggml_type type = kind == MADE_UP_QUANTIZED ? GGML_TYPE_Q8_0 : GGML_TYPE_Q4_0;
        struct ggml_tensor *copy = ggml_new_tensor_2d(m->memory, type, t->ne[0], t->ne[1]);
        ggml_set_name(copy, t->name);
        (void)ggml_quantize_chunk(type, t->data, copy->data, 0, t->ne[1], t->ne[0], NULL);
    }
}

static inline bool made_up_generator_write(enum made_up_kind kind, const char *path)
{
    static const char *const archs[] = { "llama", "llama", "gemma3", "lfm2",
                                         "mamba", "llama", "llama" };
    struct made_up m = { .file = gguf_init_empty(),
                         .memory = ggml_init((struct ggml_init_params){ .mem_size = 4u << 20 }),
                         .arch = archs[kind],
                         .random = 1 };
    made_up_settings(&m, kind);
    made_up_vocabulary(&m);
    made_up_ends(&m, kind);
    made_up_layer(&m, kind, 0);
    made_up_layer(&m, kind, 1);
    made_up_add_tensors(&m, kind);
    const bool is_written = gguf_write_to_file(m.file, path, false);
    gguf_free(m.file);
    ggml_free(m.memory);
    return is_written;
}

#endif
