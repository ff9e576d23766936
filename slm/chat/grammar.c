#include "slm/chat/grammar.h"

#include "base/mem.h"
#include "base/utf8.h"

#include <math.h>

#define RECENT_BYTES 128 /* more than a trigger has */
#define LEADING_BLANKS_MAX 2
#define NO_ASCII 0xFFU

struct grammar {
    const struct token_table *table;
    const struct chat_layout *layout;
    struct llama_sampler *rules;
    enum grammar_kind kind;
    bool awaits_word; /* It may write calls, and none of the triggers that are words has come. */
    bool has_begun;   /* It has written more than blanks. */
    size_t recent_len;
    size_t partial_len; /* The recent bytes end with so many of a character. */
    char recent[RECENT_BYTES + TOKEN_BYTES_MAX];
};

enum shoal_err token_table__init(struct token_table *out, const struct llama_vocab *vocab)
{
    const llama_token len = llama_vocab_n_tokens(vocab);
    char room[TOKEN_BYTES_MAX];
    struct slice text;
    *out = (struct token_table){ .vocab = vocab, .first_bytes = mem_alloc((size_t)len + 1) };
    if (out->first_bytes == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t c = 0; c < 128; c++) {
        out->ascii[c] = LLAMA_TOKEN_NULL;
    }
    for (llama_token token = 0; token < len; token++) {
        const bool is_ascii = !llama_vocab_is_eog(vocab, token) &&
                              token_text(vocab, NULL, token, room, &text) && text.len > 0 &&
                              (unsigned char)room[0] < 128;
        out->first_bytes[token] = is_ascii ? (uint8_t)room[0] : NO_ASCII;
        if (is_ascii && text.len == 1) {
            out->ascii[(unsigned char)room[0]] = token;
        }
    }
    return SHOAL_OK;
}

void token_table__release(struct token_table *table)
{
    mem_free(table->first_bytes);
    table->first_bytes = NULL;
}

bool token_text(const struct llama_vocab *vocab, const struct chat_layout *layout,
                llama_token token, char room[TOKEN_BYTES_MAX], struct slice *out)
{
    const int32_t len = llama_token_to_piece(vocab, token, room, TOKEN_BYTES_MAX, 0, true);
    *out = slice_make(room, len < 0 ? 0 : (size_t)len);
    if (len <= 0 || (llama_vocab_get_attr(vocab, token) &
                     (LLAMA_TOKEN_ATTR_CONTROL | LLAMA_TOKEN_ATTR_UNKNOWN)) == 0) {
        return len >= 0;
    }
    bool is_mark = false;
    for (size_t i = 0; layout != NULL && i < llama_common__facts(layout)->marks.len; i++) {
        const struct slice mark = llama_common__facts(layout)->marks.list[i];
        is_mark = is_mark || memmem(mark.data, mark.len, room, out->len) != NULL;
    }
    out->len = is_mark ? out->len : 0;
    return true;
}

enum shoal_err grammar__new(const struct token_table *table, const char *rules,
                            const struct chat_layout *layout, enum grammar_kind kind,
                            struct grammar **out, struct errbuf *why)
{
    struct grammar *g = *out = mem_calloc(1, sizeof(*g));
    if (g == NULL) {
        return SHOAL_ENOMEM;
    }
    g->table = table;
    g->layout = layout;
    g->kind = kind;
    g->awaits_word = layout != NULL && llama_common__facts(layout)->triggers.len > 0;
    const enum shoal_err rc = llama_common__grammar(
        table->vocab, rules, kind == GRAMMAR_LAZY_CALLS ? layout : NULL, &g->rules, why);
    if (rc != SHOAL_OK) {
        mem_free(g);
        *out = NULL;
    }
    return rc;
}

void grammar__free(struct grammar *g)
{
    if (g != NULL) {
        llama_sampler_free(g->rules);
        mem_free(g);
    }
}

/* Returns where the first trigger ends in the recent bytes and `len` more, or SIZE_MAX. */
static size_t find_trigger(const struct grammar *g, size_t len)
{
    size_t end = SIZE_MAX;
    for (size_t i = 0; g->awaits_word && i < llama_common__facts(g->layout)->triggers.len; i++) {
        const struct slice word = llama_common__facts(g->layout)->triggers.list[i];
        const char *at = memmem(g->recent, g->recent_len + len, word.data, word.len);
        if (at != NULL && (size_t)(at - g->recent) + word.len < end) {
            end = (size_t)(at - g->recent) + word.len;
        }
    }
    return end;
}

static size_t count_blanks(const struct grammar *g, size_t len)
{
    size_t at = 0;
    while (at < len && (unsigned char)g->recent[at] <= ' ') {
        at++;
    }
    return at;
}

/* Returns whether an answer that is bound from the start may begin with these recent bytes. The
 * rules for calls count on their trigger: without it, some take blanks or an end mark alone. */
static bool may_begin(const struct grammar *g, size_t len)
{
    const size_t blanks = count_blanks(g, len);
    if (blanks == len) {
        return g->has_begun || len <= LEADING_BLANKS_MAX;
    }
    for (size_t i = 0; g->awaits_word && i < llama_common__facts(g->layout)->triggers.len; i++) {
        const struct slice word = llama_common__facts(g->layout)->triggers.list[i];
        for (size_t at = 0; at <= blanks; at++) {
            if (memcmp(g->recent + at, word.data, len - at < word.len ? len - at : word.len) == 0) {
                return true;
            }
        }
    }
    return !g->awaits_word || (g->kind == GRAMMAR_JSON && g->recent[blanks] != '<');
}

/* Puts the token's text behind the recent bytes. Returns false if it may not follow them. */
static bool try_text(struct grammar *g, llama_token token, size_t *len, size_t *partial_len)
{
    struct slice text;
    if (!token_text(g->table->vocab, g->layout, token, g->recent + g->recent_len, &text) ||
        text.len == 0 || memchr(text.data, '\0', text.len) != NULL) {
        return false;
    }
    *len = text.len;
    *partial_len = 0;
    const size_t end = g->recent_len + text.len;
    for (size_t at = g->recent_len - g->partial_len; at < end;) {
        const struct utf8_step step = utf8_step(g->recent + at, end - at);
        if (step.kind == UTF8_INVALID) {
            return false;
        }
        *partial_len = step.kind == UTF8_INCOMPLETE ? step.len : 0;
        at += step.len;
    }
    return g->kind == GRAMMAR_LAZY_CALLS ? find_trigger(g, text.len) >= end : may_begin(g, end);
}

static bool apply_rules(struct grammar *g, llama_token_data *candidates, size_t len)
{
    llama_token_data_array array = { .data = candidates, .size = len, .selected = -1 };
    return llama_common__filter(g->rules, &array);
}

bool grammar__sift(struct grammar *g, llama_token_data *candidates, size_t len)
{
    const struct token_table *table = g->table;
    llama_token_data characters[128];
    bool is_out[256] = { false };
    size_t known = 0;
    for (size_t c = 0; c < 128; c++) {
        if (table->ascii[c] != LLAMA_TOKEN_NULL) {
            characters[known++] = (llama_token_data){ .id = table->ascii[c] };
        }
    }
    if (!apply_rules(g, characters, known)) {
        return false;
    }
    for (size_t i = 0; i < known; i++) {
        is_out[table->first_bytes[characters[i].id]] = isinf(characters[i].logit);
    }
    for (size_t i = 0; i < len; i++) {
        if (is_out[table->first_bytes[candidates[i].id]]) {
            candidates[i].logit = -INFINITY;
        }
    }
    return true;
}

bool grammar__filter(struct grammar *g, llama_token_data *candidates, size_t len)
{
    if (!apply_rules(g, candidates, len)) {
        return false;
    }
    for (llama_token_data *c = candidates; c < candidates + len; c++) {
        size_t bytes = 0;
        size_t partial_len = 0;
        if (!isinf(c->logit) && !(llama_vocab_is_eog(g->table->vocab, c->id)
                                      ? g->has_begun || g->kind == GRAMMAR_LAZY_CALLS
                                      : try_text(g, c->id, &bytes, &partial_len))) {
            c->logit = -INFINITY;
        }
    }
    return true;
}

bool grammar__accept(struct grammar *g, llama_token token)
{
    size_t len = 0;
    size_t partial_len = 0;
    if (llama_vocab_is_eog(g->table->vocab, token)) {
        return true;
    }
    if (!try_text(g, token, &len, &partial_len)) {
        return false;
    }
    const size_t end = g->recent_len + len;
    const size_t blanks = count_blanks(g, end);
    const bool is_json = g->kind == GRAMMAR_JSON && blanks < end && g->recent[blanks] != '<';
    g->awaits_word = g->awaits_word && !is_json && find_trigger(g, len) == SIZE_MAX;
    g->has_begun = g->has_begun || blanks < end;
    g->partial_len = partial_len;
    g->recent_len += len;
    if (g->recent_len > RECENT_BYTES) {
        memmove(g->recent, g->recent + g->recent_len - RECENT_BYTES, RECENT_BYTES);
        g->recent_len = RECENT_BYTES;
    }
    return llama_common__accept(g->rules, token);
}
