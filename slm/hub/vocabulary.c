#include "slm/hub/vocabulary.h"

#include "base/arena.h"
#include "base/mem.h"
#include "slm/encoder/o200k.h"
#include "slm/hub/given.h"
#include "slm/hub/tokenizer_rules.h"
#include "slm/model_keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES_MAX (1u << 30)
#define WORD_START "\u2581"
#define INSIDE_WORD "##"
#define TOKEN_BYTES_MAX 1024

/* libllama's numbers for what a token is. */
enum token_type {
    TOKEN_NORMAL = 1,
    TOKEN_UNKNOWN = 2,
    TOKEN_CONTROL = 3, /* what a text cannot spell */
    TOKEN_ADDED = 4,   /* found in a text before anything else */
    TOKEN_UNUSED = 5,
    TOKEN_BYTE = 6,
};

/* Of a token that no text gives. */
#define SCORE_UNUSED -10000.0f

struct vocabulary {
    const struct vocabulary_source *source;
    struct arena arena;
    struct errbuf *why;
    const char **texts;
    int32_t *types;
    float *scores; /* of Unigram; else unused */
    size_t len;
};

/* --- the list of tokens ----------------------------------------------------------------------- */

static enum shoal_err wrong(struct vocabulary *v, const char *what)
{
    return err_set(v->why, SHOAL_ECORRUPT, "tokenizer.json: %s", what);
}

static enum shoal_err put_token(struct vocabulary *v, uint64_t id, struct slice text,
                                enum token_type type, float score)
{
    if (id >= v->len) {
        return wrong(v, "it has more tokens than the model has vectors");
    }
    v->texts[id] = arena_strndup(&v->arena, text.data, text.len);
    v->types[id] = type;
    v->scores[id] = score;
    return v->texts[id] == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* Tokens without a name fill the places up to the model's number of vectors. */
static enum shoal_err make_lists(struct vocabulary *v, size_t len)
{
    v->len = len;
    v->texts = arena_array(&v->arena, len, sizeof(*v->texts));
    v->types = arena_array(&v->arena, len, sizeof(*v->types));
    v->scores = arena_array(&v->arena, len, sizeof(*v->scores));
    enum shoal_err rc = v->texts == NULL || v->types == NULL || v->scores == NULL ? SHOAL_ENOMEM
                                                                                  : SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        char text[32];
        const int n = snprintf(text, sizeof(text), "[PAD%zu]", i);
        rc = put_token(v, i, slice_make(text, (size_t)n), TOKEN_UNUSED, SCORE_UNUSED);
    }
    return rc;
}

/* {"token": id, ..} */
static enum shoal_err put_numbered(struct vocabulary *v, struct json_value tokens)
{
    struct slice text;
    struct json_value id;
    uint64_t n = 0;
    enum shoal_err rc = SHOAL_OK;
    for (struct json_iter it = json_iter(tokens); rc == SHOAL_OK && json_next(&it, &text, &id);) {
        rc = json_u64(id, &n) ? put_token(v, n, text, TOKEN_NORMAL, 0)
                              : wrong(v, "a token's id is no number");
    }
    return rc;
}

/* [["token", score], ..] in the order of their ids */
static enum shoal_err put_scored(struct vocabulary *v, struct json_value tokens)
{
    struct json_value pair;
    uint64_t id = 0;
    enum shoal_err rc = SHOAL_OK;
    for (struct json_iter it = json_iter(tokens); rc == SHOAL_OK && json_next(&it, NULL, &pair);) {
        struct json_iter parts = json_iter(pair);
        struct json_value text;
        struct json_value score;
        struct slice s;
        double d = 0;
        rc = json_next(&parts, NULL, &text) && json_next(&parts, NULL, &score) &&
                     json_string(text, &s) && json_f64(score, &d)
                 ? put_token(v, id++, s, TOKEN_NORMAL, (float)d)
                 : wrong(v, "a token has no score");
    }
    return rc;
}

static enum shoal_err put_added(struct vocabulary *v, struct json_value tokenizer)
{
    struct json_value list;
    struct json_value token;
    struct slice text;
    enum shoal_err rc = SHOAL_OK;
    if (!json_given(tokenizer, "added_tokens", &list)) {
        return SHOAL_OK;
    }
    for (struct json_iter it = json_iter(list); rc == SHOAL_OK && json_next(&it, NULL, &token);) {
        const bool special = given_flag(token, "special", false);
        rc = json_get_string(token, "content", &text)
                 ? put_token(v, json_u32_or(token, "id", 0), text,
                             special ? TOKEN_CONTROL : TOKEN_ADDED, 0)
                 : wrong(v, "an added token has no text");
    }
    return rc;
}

/* --- special tokens --------------------------------------------------------------------------- */

static bool find_token(const struct vocabulary *v, struct slice text, uint32_t *id)
{
    for (size_t i = 0; i < v->len; i++) {
        if (v->types[i] != TOKEN_UNUSED && slice_is(text, v->texts[i])) {
            *id = (uint32_t)i;
            return true;
        }
    }
    return false;
}

/* tokenizer_config.json names them by their text, or by an object with it; that of old models names
 * none, and theirs are RoBERTa's. */
static void put_special(const struct vocabulary *v, struct json_value config, const char *role,
                        const char *usual, const char *key, struct gguf_context *out)
{
    struct json_value member;
    struct slice text = slice_from_str(usual);
    uint32_t id = 0;
    bool named = !json_given(config, "eos_token", &member);
    if (json_given(config, role, &member)) {
        named = json_string(member, &text) || json_get_string(member, "content", &text);
    }
    if (named && find_token(v, text, &id)) {
        gguf_set_val_u32(out, key, id);
    }
}

static void put_specials(const struct vocabulary *v, struct json_value config,
                         struct gguf_context *out)
{
    static const char *const keys[][3] = {
        { "bos_token", "<s>", "tokenizer.ggml.bos_token_id" },
        { "eos_token", "</s>", "tokenizer.ggml.eos_token_id" },
        { "sep_token", "</s>", "tokenizer.ggml.seperator_token_id" }, /* as libllama spells it */
        { "pad_token", "<pad>", "tokenizer.ggml.padding_token_id" },
        { "unk_token", "<unk>", "tokenizer.ggml.unknown_token_id" },
        { "cls_token", "<s>", "tokenizer.ggml.cls_token_id" },
        { "mask_token", "<mask>", "tokenizer.ggml.mask_token_id" },
    };
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        put_special(v, config, keys[i][0], keys[i][1], keys[i][2], out);
    }
}

/* --- WordPiece -------------------------------------------------------------------------------- */

/* WordPiece marks the inside of a word ("##ing"); libllama marks its beginning. */
static enum shoal_err mark_word_starts(struct vocabulary *v)
{
    const size_t mark_len = strlen(INSIDE_WORD);
    for (size_t i = 0; i < v->len; i++) {
        const char *text = v->texts[i];
        if (v->types[i] != TOKEN_NORMAL) {
            continue;
        }
        if (strncmp(text, INSIDE_WORD, mark_len) == 0) {
            v->texts[i] = text + mark_len;
            continue;
        }
        const size_t size = strlen(WORD_START) + strlen(text) + 1;
        char *marked = arena_alloc(&v->arena, size);
        if (marked == NULL) {
            return SHOAL_ENOMEM;
        }
        (void)snprintf(marked, size, WORD_START "%s", text);
        v->texts[i] = marked;
    }
    return SHOAL_OK;
}

static enum shoal_err put_word_piece(struct vocabulary *v, struct json_value tokenizer,
                                     struct gguf_context *out)
{
    /* BERT's own names; not every tokenizer_config.json has them. */
    static const char *const keys[][2] = {
        { "[CLS]", "tokenizer.ggml.bos_token_id" },
        { "[SEP]", "tokenizer.ggml.eos_token_id" },
        { "[SEP]", "tokenizer.ggml.seperator_token_id" }, /* as libllama spells it */
        { "[PAD]", "tokenizer.ggml.padding_token_id" },
        { "[UNK]", "tokenizer.ggml.unknown_token_id" },
        { "[MASK]", "tokenizer.ggml.mask_token_id" },
    };
    struct json_value normalizer;
    uint32_t id = 0;
    const enum shoal_err rc = tokenizer_rules_of_word_piece(tokenizer, v->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (find_token(v, slice_from_str(keys[i][0]), &id)) {
            gguf_set_val_u32(out, keys[i][1], id);
            v->types[id] = slice_is(SLICE_LIT("[UNK]"), keys[i][0]) ? TOKEN_UNKNOWN : v->types[id];
        }
    }
    if (json_given(tokenizer, "normalizer", &normalizer)) {
        const bool lowercase = given_flag(normalizer, "lowercase", true);
        gguf_set_val_bool(out, "tokenizer.ggml.normalizer.lowercase", lowercase);
        /* Not given means "as lowercase says": so the first tokenizer of the kind had it. */
        gguf_set_val_bool(out, "tokenizer.ggml.normalizer.strip_accents",
                          given_flag(normalizer, "strip_accents", lowercase));
    }
    gguf_set_val_str(out, "tokenizer.ggml.model", "bert");
    gguf_set_val_str(out, "tokenizer.ggml.pre", "default");
    return mark_word_starts(v);
}

/* --- Unigram ---------------------------------------------------------------------------------- */

static int digit_of(char c)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const char *at = c == '\0' ? NULL : strchr(digits, c);
    return at == NULL ? -1 : (int)(at - digits);
}

/* RFC 4648, section 4. */
static enum shoal_err decode_base64(struct vocabulary *v, struct slice text, struct slice *out)
{
    char *bytes = arena_alloc(&v->arena, text.len / 4 * 3 + 3);
    size_t len = 0;
    uint32_t bits = 0;
    unsigned bits_len = 0;
    if (bytes == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < text.len && text.data[i] != '='; i++) {
        const int digit = digit_of(text.data[i]);
        if (digit < 0) {
            return wrong(v, "precompiled_charsmap is no base64");
        }
        bits = bits << 6 | (uint32_t)digit;
        bits_len += 6;
        if (bits_len >= 8) {
            bits_len -= 8;
            bytes[len++] = (char)(bits >> bits_len);
        }
    }
    *out = slice_make(bytes, len);
    return SHOAL_OK;
}

/* The table by which SentencePiece makes one character of several that look alike. */
static enum shoal_err put_charsmap(struct vocabulary *v, struct json_value tokenizer,
                                   struct gguf_context *out)
{
    struct slice text;
    struct slice map = { NULL, 0 };
    enum shoal_err rc = tokenizer_rules_of_unigram(tokenizer, &text, v->why);
    if (rc != SHOAL_OK || text.len == 0) {
        return rc;
    }
    rc = decode_base64(v, text, &map);
    if (rc != SHOAL_OK) {
        return rc;
    }
    gguf_set_arr_data(out, "tokenizer.ggml.precompiled_charsmap", GGUF_TYPE_UINT8, map.data,
                      map.len);
    return SHOAL_OK;
}

static enum shoal_err put_unigram(struct vocabulary *v, struct json_value tokenizer,
                                  struct json_value config, struct gguf_context *out)
{
    struct json_value model;
    put_specials(v, config, out);
    if (json_given(tokenizer, "model", &model) && json_u32_or(model, "unk_id", 0) < v->len) {
        v->types[json_u32_or(model, "unk_id", 0)] = TOKEN_UNKNOWN;
    }
    gguf_set_val_str(out, "tokenizer.ggml.model", "t5");
    gguf_set_val_str(out, "tokenizer.ggml.pre", "default");
    gguf_set_arr_data(out, "tokenizer.ggml.scores", GGUF_TYPE_FLOAT32, v->scores, v->len);
    gguf_set_val_bool(out, "tokenizer.ggml.add_space_prefix", true);
    gguf_set_val_bool(out, "tokenizer.ggml.remove_extra_whitespaces", true);
    gguf_set_val_bool(out, "tokenizer.ggml.add_bos_token", true);
    gguf_set_val_bool(out, "tokenizer.ggml.add_eos_token", true);
    return put_charsmap(v, tokenizer, out);
}

/* --- SentencePiece's BPE ---------------------------------------------------------------------- */

struct vocabulary_entry {
    const char *text;
    uint32_t id;
};

static int compare_entries(const void *a, const void *b)
{
    return strcmp(((const struct vocabulary_entry *)a)->text,
                  ((const struct vocabulary_entry *)b)->text);
}

/* The two halves of a merge: "a b" or ["a", "b"]. */
static bool take_merge(struct json_value pair, struct slice out[2])
{
    struct slice whole;
    struct json_value part;
    size_t n = 0;
    if (json_string(pair, &whole)) {
        const char *blank = memchr(whole.data, ' ', whole.len);
        if (blank == NULL) {
            return false;
        }
        out[0] = slice_make(whole.data, (size_t)(blank - whole.data));
        out[1] = slice_make(blank + 1, whole.len - out[0].len - 1);
        return true;
    }
    for (struct json_iter it = json_iter(pair); n < 2 && json_next(&it, NULL, &part); n++) {
        if (!json_string(part, &out[n])) {
            return false;
        }
    }
    return n == 2;
}

/* SentencePiece joins the pair whose token has the highest score; tokenizer.json has the order
 * instead, in which pairs are joined. So a token's score is the place of its first pair. */
static enum shoal_err score_merges(struct vocabulary *v, struct json_value merges)
{
    struct vocabulary_entry *sorted = arena_array(&v->arena, v->len, sizeof(*sorted));
    struct json_value pair;
    size_t place = 0;
    if (sorted == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < v->len; i++) {
        sorted[i] = (struct vocabulary_entry){ .text = v->texts[i], .id = (uint32_t)i };
        v->scores[i] = SCORE_UNUSED * 1000;
    }
    qsort(sorted, v->len, sizeof(*sorted), compare_entries);
    for (struct json_iter it = json_iter(merges); json_next(&it, NULL, &pair); place++) {
        struct slice half[2];
        char text[TOKEN_BYTES_MAX];
        if (!take_merge(pair, half) || half[0].len + half[1].len >= sizeof(text)) {
            return wrong(v, "a merge is no pair of tokens");
        }
        memcpy(text, half[0].data, half[0].len);
        memcpy(text + half[0].len, half[1].data, half[1].len);
        text[half[0].len + half[1].len] = '\0';
        const struct vocabulary_entry wanted = { .text = text };
        const struct vocabulary_entry *found = bsearch(&wanted, sorted, v->len, sizeof(*sorted),
                                                       compare_entries);
        if (found != NULL && v->scores[found->id] < -(float)place) {
            v->scores[found->id] = -(float)place;
        }
    }
    return SHOAL_OK;
}

static void mark_bytes(struct vocabulary *v)
{
    for (size_t i = 0; i < v->len; i++) { /* "<0x0A>" */
        const char *text = v->texts[i];
        if (v->types[i] == TOKEN_NORMAL && strlen(text) == 6 && strncmp(text, "<0x", 3) == 0) {
            v->types[i] = TOKEN_BYTE;
        }
    }
}

static enum shoal_err put_sentence_piece(struct vocabulary *v, struct json_value model,
                                         struct json_value config, struct gguf_context *out)
{
    struct json_value merges;
    struct slice unknown;
    uint32_t id = 0;
    put_specials(v, config, out);
    if (json_get_string(model, "unk_token", &unknown) && find_token(v, unknown, &id)) {
        v->types[id] = TOKEN_UNKNOWN;
    }
    mark_bytes(v);
    gguf_set_val_str(out, "tokenizer.ggml.model", "llama");
    gguf_set_val_str(out, "tokenizer.ggml.pre", "default");
    gguf_set_val_bool(out, "tokenizer.ggml.add_space_prefix",
                      given_flag(config, "add_prefix_space", true));
    gguf_set_val_bool(out, "tokenizer.ggml.add_bos_token",
                      given_flag(config, "add_bos_token", true));
    const enum shoal_err rc = json_given(model, "merges", &merges) ? score_merges(v, merges)
                                                                   : wrong(v, "it has no merges");
    gguf_set_arr_data(out, "tokenizer.ggml.scores", GGUF_TYPE_FLOAT32, v->scores, v->len);
    return rc;
}

/* --- byte-level BPE --------------------------------------------------------------------------- */

/* Moves *id on to the token that the halves make. Returns false if none from there on is it. */
static bool seek_merged(const struct vocabulary *v, const struct slice half[2], size_t *id)
{
    while (*id < v->len && (strlen(v->texts[*id]) < half[0].len ||
                            memcmp(v->texts[*id], half[0].data, half[0].len) != 0 ||
                            !slice_is(half[1], v->texts[*id] + half[0].len))) {
        ++*id;
    }
    return *id < v->len;
}

/* Pairs that become one token, the first to be joined first: "a b" or ["a", "b"]. */
static enum shoal_err put_merges(struct vocabulary *v, struct json_value model, const char *rule,
                                 struct gguf_context *out)
{
    struct json_value list;
    struct json_value pair;
    size_t n = 0;
    size_t merged = 0;
    if (!json_given(model, "merges", &list) || json_len(list) == 0) {
        return wrong(v, "it has no merges");
    }
    const char **texts = arena_array(&v->arena, json_len(list), sizeof(*texts));
    if (texts == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &pair); n++) {
        struct slice half[2];
        if (!take_merge(pair, half)) {
            return wrong(v, "a merge is no pair of tokens");
        }
        if (strcmp(rule, O200K_RULE) == 0 && !seek_merged(v, half, &merged)) {
            return wrong(v, "its merges are not in the order of their tokens");
        }
        const size_t size = half[0].len + half[1].len + 2;
        char *text = arena_alloc(&v->arena, size);
        if (text == NULL) {
            return SHOAL_ENOMEM;
        }
        (void)snprintf(text, size, "%.*s %.*s", (int)half[0].len, half[0].data, (int)half[1].len,
                       half[1].data);
        texts[n] = text;
    }
    gguf_set_arr_str(out, "tokenizer.ggml.merges", texts, n);
    return SHOAL_OK;
}

static enum shoal_err put_bpe(struct vocabulary *v, struct json_value tokenizer,
                              struct json_value model, struct json_value config,
                              struct gguf_context *out)
{
    const char *rule = NULL;
    bool is_nfc = false;
    struct slice marks[TOKENIZER_MARKS_MAX];
    const bool adds_first = tokenizer_rules_marks(tokenizer, "single", marks) > 0 &&
                            marks[0].len > 0;
    const enum shoal_err rc = tokenizer_rules_of_bpe(tokenizer, v->source->is_modernbert, &rule,
                                                     &is_nfc, v->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    put_specials(v, config, out);
    gguf_set_val_str(out, "tokenizer.ggml.model", "gpt2");
    gguf_set_val_str(out, "tokenizer.ggml.pre", rule);
    gguf_set_val_bool(out, "tokenizer.ggml.add_bos_token",
                      v->source->has_marks || adds_first || json_is_true(config, "add_bos_token"));
    if (v->source->has_marks) {
        gguf_set_val_bool(out, "tokenizer.ggml.add_eos_token", true);
    }
    if (strcmp(rule, TOKENIZER_RULE_GEMMA) == 0) {
        mark_bytes(v);
    }
    if (is_nfc) {
        gguf_set_val_bool(out, MODEL_KEY_NFC, true);
    }
    return put_merges(v, model, rule, out);
}

/* ModernBERTs have tokenizers of many origins, so only the template tells their marks. With Gemma's
 * tokenizer an embedder may have none behind the text. */
static enum shoal_err put_template_marks(struct vocabulary *v, struct gguf_context *out)
{
    struct slice marks[TOKENIZER_MARKS_MAX];
    uint32_t first = 0;
    uint32_t last = 0;
    const bool is_pair = !v->source->has_marks;
    const size_t len = tokenizer_rules_marks(v->source->tokenizer, is_pair ? "pair" : "single",
                                             marks);
    const bool is_gemmas = strcmp(gguf_get_val_str(out, gguf_find_key(out, "tokenizer.ggml.pre")),
                                  TOKENIZER_RULE_GEMMA) == 0;
    if (is_gemmas && !is_pair && len == 2 && find_token(v, marks[0], &first) && marks[1].len == 0) {
        gguf_set_val_u32(out, "tokenizer.ggml.bos_token_id", first);
        gguf_set_val_bool(out, "tokenizer.ggml.add_eos_token", false);
        return SHOAL_OK;
    }
    if (len != (is_pair ? 5 : 3) || !find_token(v, marks[0], &first) ||
        !find_token(v, marks[2], &last) || !slice_is(marks[len - 1], v->texts[last])) {
        return err_set(v->why, SHOAL_EUNSUPPORTED,
                       "tokenizer.json: its post_processor must put one special token first, and "
                       "another behind each text");
    }
    gguf_set_val_u32(out, "tokenizer.ggml.bos_token_id", first);
    gguf_set_val_u32(out, "tokenizer.ggml.eos_token_id", last);
    gguf_set_val_u32(out, "tokenizer.ggml.seperator_token_id", last);
    return SHOAL_OK;
}

static enum shoal_err list_again(struct vocabulary *v)
{
    const size_t len = v->len;
    const char **texts = arena_array(&v->arena, 2 * len, sizeof(*texts));
    int32_t *types = arena_array(&v->arena, 2 * len, sizeof(*types));
    if (texts == NULL || types == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        const size_t size = strlen(MODEL_SECOND_WORD) + strlen(v->texts[i]) + 1;
        char *again = arena_alloc(&v->arena, size);
        if (again == NULL) {
            return SHOAL_ENOMEM;
        }
        (void)snprintf(again, size, MODEL_SECOND_WORD "%s", v->texts[i]);
        texts[i] = v->texts[i];
        texts[len + i] = again;
        types[i] = types[len + i] = v->types[i];
    }
    v->texts = texts;
    v->types = types;
    v->len = 2 * len;
    return SHOAL_OK;
}

/* --- all -------------------------------------------------------------------------------------- */

static enum shoal_err put_vocabulary(struct vocabulary *v, struct gguf_context *out)
{
    const struct json_value tokenizer = v->source->tokenizer;
    const struct json_value config = v->source->config;
    const size_t len = v->source->len;
    struct json_value model;
    struct json_value tokens;
    if (len == 0 || len > VOCABULARY_MAX) {
        return err_set(v->why, SHOAL_ECORRUPT, "config.json: a vocab_size of %zu", len);
    }
    if (!json_given(tokenizer, "model", &model) || !json_given(model, "vocab", &tokens)) {
        return wrong(v, "it is missing or has no vocabulary");
    }
    /* Old files name no type; those of WordPiece can be told by their unknown token. */
    const bool unigram = json_kind(tokens) == JSON_ARRAY;
    const bool bpe = json_get(model, "merges", &(struct json_value){ { 0 } });
    enum shoal_err rc = make_lists(v, len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = unigram ? put_scored(v, tokens) : put_numbered(v, tokens);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = put_added(v, tokenizer);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = unigram ? put_unigram(v, tokenizer, config, out)
         : bpe && !v->source->is_modernbert && given_flag(model, "byte_fallback", false)
             ? put_sentence_piece(v, model, config, out)
         : bpe ? put_bpe(v, tokenizer, model, config, out)
               : put_word_piece(v, tokenizer, out);
    if (rc == SHOAL_OK && v->source->is_modernbert) {
        rc = put_template_marks(v, out);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    const int64_t lowercase = gguf_find_key(out, "tokenizer.ggml.normalizer.lowercase");
    if (v->source->lowercases && (lowercase < 0 || !gguf_get_val_bool(out, lowercase))) {
        return err_set(v->why, SHOAL_EUNSUPPORTED,
                       "sentence_bert_config.json asks for do_lower_case, which its tokenizer does "
                       "not do");
    }
    if (v->source->twice) {
        rc = list_again(v);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    gguf_set_arr_str(out, "tokenizer.ggml.tokens", v->texts, v->len);
    gguf_set_arr_data(out, "tokenizer.ggml.token_type", GGUF_TYPE_INT32, v->types, v->len);
    return rc;
}

enum shoal_err vocabulary_put(const struct vocabulary_source *source, struct gguf_context *out,
                              struct errbuf *why)
{
    struct vocabulary v = { .source = source, .why = why };
    arena_init(&v.arena, TEXT_BYTES_MAX);
    const enum shoal_err rc = put_vocabulary(&v, out);
    arena_release(&v.arena);
    return rc;
}
