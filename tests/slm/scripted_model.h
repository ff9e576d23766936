/* A model that is only a small vocabulary and a chat template. The test gives the logits: they
 * spell a script as far as a grammar lets them, and are random after that. */
#ifndef SHOAL_TESTS_SLM_SCRIPTED_MODEL_H
#define SHOAL_TESTS_SLM_SCRIPTED_MODEL_H

#include "base/rand.h"
#include "slm/sequence.h"
#include "tests/support/dir.h"

#include <gguf.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#define SCRIPTED_TEXT_MAX (1u << 20)
#define SCRIPTED_END 2 /* the token "</s>" */

/* The bytes follow these. */
static const struct {
    const char *text;
    int32_t type;
} scripted_tokens[] = {
    { "<unk>", LLAMA_TOKEN_TYPE_UNKNOWN },
    { "<s>", LLAMA_TOKEN_TYPE_CONTROL },
    { "</s>", LLAMA_TOKEN_TYPE_CONTROL },
    { "<|im_start|>", LLAMA_TOKEN_TYPE_CONTROL },
    { "<|im_end|>", LLAMA_TOKEN_TYPE_CONTROL },
    { "<call>", LLAMA_TOKEN_TYPE_CONTROL },
    { "</result>", LLAMA_TOKEN_TYPE_USER_DEFINED },
    { "\xE2\x96\x81", LLAMA_TOKEN_TYPE_NORMAL }, /* a blank */
    { ">x", LLAMA_TOKEN_TYPE_NORMAL },
    { "\"}", LLAMA_TOKEN_TYPE_NORMAL },
    { "\",", LLAMA_TOKEN_TYPE_NORMAL },
    { "[[", LLAMA_TOKEN_TYPE_NORMAL },
    { "\xC3\xA4", LLAMA_TOKEN_TYPE_NORMAL },
};
#define SCRIPTED_WORDS (sizeof(scripted_tokens) / sizeof(*scripted_tokens))
#define SCRIPTED_TOKENS (SCRIPTED_WORDS + 256)

#define CHATML                                                                                 \
    "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}<|im_end|>\n{% endfor %}" \
    "{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"

struct scripted_model {
    struct model model;
    struct chat_model chat;
    struct rand_seeded rand;
};

static inline void scripted_write_vocabulary(const char *path)
{
    static char bytes[256][8];
    const char *texts[SCRIPTED_TOKENS];
    int32_t types[SCRIPTED_TOKENS];
    for (size_t i = 0; i < SCRIPTED_TOKENS; i++) {
        const bool is_byte = i >= SCRIPTED_WORDS;
        if (is_byte) {
            (void)snprintf(bytes[i - SCRIPTED_WORDS], 8, "<0x%02X>", (uint8_t)(i - SCRIPTED_WORDS));
        }
        texts[i] = is_byte ? bytes[i - SCRIPTED_WORDS] : scripted_tokens[i].text;
        types[i] = is_byte ? LLAMA_TOKEN_TYPE_BYTE : scripted_tokens[i].type;
    }
    struct gguf_context *file = gguf_init_empty();
    gguf_set_val_str(file, "general.architecture", "llama");
    gguf_set_val_str(file, "tokenizer.ggml.model", "llama");
    gguf_set_arr_str(file, "tokenizer.ggml.tokens", texts, SCRIPTED_TOKENS);
    gguf_set_arr_data(file, "tokenizer.ggml.token_type", GGUF_TYPE_INT32, types, SCRIPTED_TOKENS);
    assert_true(gguf_write_to_file(file, path, false));
    gguf_free(file);
}

static inline void scripted_open(struct scripted_model *m, const char *template, uint64_t seed)
{
    char dir[256];
    char path[300];
    struct llama_model_params params = llama_model_default_params();
    params.vocab_only = true;
    model__set_up();
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    (void)snprintf(path, sizeof(path), "%s/vocabulary.gguf", dir);
    scripted_write_vocabulary(path);
    m->model = (struct model){ .llama = llama_model_load_from_file(path, params) };
    test_dir_remove(dir);
    assert_non_null(m->model.llama);
    m->model.vocab = llama_model_get_vocab(m->model.llama);
    assert_int_equal(chat__open(&m->model, slice_from_str(template), &m->chat), SHOAL_OK);
    rand_seeded_init(&m->rand, seed);
}

static inline void scripted_close(struct scripted_model *m)
{
    chat__close(&m->chat);
    llama_model_free(m->model.llama);
}

/* What became of a request. The texts are terminated. */
struct outcome {
    enum shoal_err rc; /* of its refusal or its end */
    struct errbuf why;
    enum finish finish;
    size_t constant_len;
    struct buf prompt; /* Control tokens and whole words stand between "«" and "»". */
    struct buf text;
    struct buf calls; /* a line with the name and the arguments of each */
    size_t deltas;
    struct buf logprobs; /* the tokens that had them */
};

static inline bool scripted_on_piece(void *arg, struct slice text)
{
    return buf_append_slice(&((struct outcome *)arg)->text, text) == SHOAL_OK;
}

static inline bool scripted_on_call(void *arg, const struct tool_call_delta *delta)
{
    struct outcome *o = arg;
    o->deltas++;
    if (delta->name.len > 0) {
        (void)buf_printf(&o->calls, "%s%.*s ", delta->index > 0 ? "\n" : "", (int)delta->name.len,
                         delta->name.data);
    }
    return buf_append_slice(&o->calls, delta->arguments) == SHOAL_OK;
}

static inline bool scripted_on_logprobs(void *arg, const struct token_logprobs *token)
{
    return buf_append_slice(&((struct outcome *)arg)->logprobs, token->chosen.bytes) == SHOAL_OK;
}

static inline void scripted_on_end(void *arg, const struct generation_end *end)
{
    struct outcome *o = arg;
    o->finish = end->finish;
    o->rc = err_set(&o->why, end->rc, "%s", end->why);
}

static inline struct slice scripted_piece(const struct scripted_model *m, llama_token token,
                                          char room[32])
{
    return slice_make(room, (size_t)llama_token_to_piece(m->model.vocab, token, room, 32, 0, true));
}

/* Chance favours what closes a string, a list or the answer. */
static inline void scripted_logits(struct scripted_model *m, const char *script, float *logits)
{
    char room[32];
    for (llama_token i = 0; i < (llama_token)SCRIPTED_TOKENS; i++) {
        const struct slice piece = scripted_piece(m, i, room);
        const bool closes = i == SCRIPTED_END || (piece.len == 1 && piece.data[0] != '\0' &&
                                                  strchr("\"]}", piece.data[0]) != NULL);
        const bool is_blank = piece.data[0] == ' ' || piece.data[0] == '\t' ||
                              piece.data[0] == '\n';
        logits[i] = (float)rand_unit(&m->rand.source) * (closes ? 1.2F : is_blank ? 0.7F : 1.0F);
        if (script != NULL && strlen(script) >= piece.len && piece.data[0] != '\0' &&
            memcmp(script, piece.data, piece.len) == 0) {
            logits[i] = 10.0F + (float)piece.len;
        }
    }
    logits[SCRIPTED_END] = script != NULL && *script == '\0' ? 10 : logits[SCRIPTED_END];
}

static inline void scripted_show_prompt(const struct scripted_model *m, const struct sequence *s,
                                        struct outcome *out)
{
    char room[32];
    for (size_t i = 0; i < s->prompt.len; i++) {
        const llama_token token = s->prompt.tokens[i];
        const bool is_special = token < (llama_token)SCRIPTED_WORDS &&
                                scripted_tokens[token].type != LLAMA_TOKEN_TYPE_NORMAL;
        (void)buf_append_str(&out->prompt, is_special ? "«" : "");
        (void)buf_append_slice(&out->prompt, scripted_piece(m, token, room));
        (void)buf_append_str(&out->prompt, is_special ? "»" : "");
    }
    out->constant_len = s->prompt.constant_len;
}

static inline void outcome_release(struct outcome *o)
{
    buf_release(&o->prompt);
    buf_release(&o->text);
    buf_release(&o->calls);
    buf_release(&o->logprobs);
}

/* Releases what *out holds, which begins zeroed. The script may be NULL. */
static inline void scripted_run(struct scripted_model *m, struct generator_request request,
                                const char *script, struct outcome *out)
{
    struct buf *const texts[] = { &out->prompt, &out->text, &out->calls, &out->logprobs };
    struct sequence *s = NULL;
    float logits[SCRIPTED_TOKENS];
    char room[32];
    outcome_release(out);
    *out = (struct outcome){ .finish = FINISH_FAILED };
    for (size_t i = 0; i < 4; i++) {
        buf_init(texts[i], SCRIPTED_TEXT_MAX);
    }
    request.on_piece = scripted_on_piece;
    request.on_call = scripted_on_call;
    request.on_logprobs = scripted_on_logprobs;
    request.on_end = scripted_on_end;
    request.arg = out;
    out->rc = sequence__new(&m->chat, 1U << 16, &request, &s, &out->why);
    if (out->rc == SHOAL_OK) {
        scripted_show_prompt(m, s, out);
        sequence__admit(s, &m->model, 1);
        while (!s->ended) {
            scripted_logits(m, script, logits);
            sequence__sample(s, logits, 2);
            const bool follows = script != NULL && !s->ended && logits[s->token] >= 10;
            script = follows ? script + scripted_piece(m, s->token, room).len : NULL;
        }
        sequence__report(s, 3);
        sequence__free(s);
    }
    for (size_t i = 0; i < 4; i++) {
        assert_non_null(buf_cstr(texts[i]));
    }
}

#define MESSAGE(who, text)                                                      \
    {                                                                           \
        .role = { who, sizeof(who) - 1 }, .content = { text, sizeof(text) - 1 } \
    }
#define MESSAGES(list) .messages = (list), .messages_len = sizeof(list) / sizeof(*(list))

#endif
