#include "slm/encoder/o200k.h"

#include "base/hash.h"
#include "base/mem.h"
#include "slm/gguf_head.h"

#include <string.h>
#include <strings.h>
#include <utf8proc.h>

#define NO_TOKEN UINT32_MAX

/* --- the vocabulary --------------------------------------------------------------------------- */

static struct slice bytes_of(const struct o200k *t, uint32_t id)
{
    return buf_part(&t->bytes, t->begins[id], t->begins[id + 1] - t->begins[id]);
}

/* Returns the slot of the token with these bytes, or the free slot where it would be. */
static uint32_t *find(const struct o200k *t, struct slice bytes)
{
    size_t at = hash64(bytes.data, bytes.len) % (2 * t->len);
    while (t->slots[at] != NO_TOKEN && !slice_equal(bytes_of(t, t->slots[at]), bytes)) {
        at = (at + 1) % (2 * t->len);
    }
    return &t->slots[at];
}

/* The file writes the bytes 0 to 32, 127 to 160 and 173 as the characters from 256 on. */
static void append_bytes(const char *token, struct buf *out)
{
    for (const uint8_t *p = (const void *)token; *p != 0; p++) {
        int c = *p;
        if (c >= 0xc0 && p[1] != 0) {
            c = (c & 31) << 6 | (*++p & 63);
        }
        c = c == 323 ? 173 : c;
        (void)buf_append_char(out, (char)(c < 289 ? c % 256 : c - 289 + 127));
    }
}

static enum shoal_err fill(struct o200k *t, const struct gguf_context *head, int64_t tokens,
                           const int32_t *types)
{
    buf_init(&t->bytes, UINT32_MAX);
    t->begins = mem_calloc(t->len + 1, sizeof(*t->begins));
    t->slots = mem_array(2 * t->len, sizeof(*t->slots));
    if (t->begins == NULL || t->slots == NULL) {
        return SHOAL_ENOMEM;
    }
    memset(t->slots, 0xff, 2 * t->len * sizeof(*t->slots));
    for (uint32_t id = 0; id < t->len; id++) {
        append_bytes(gguf_get_arr_str(head, tokens, id), &t->bytes);
        t->begins[id + 1] = (uint32_t)t->bytes.len;
        if (types[id] == LLAMA_TOKEN_TYPE_NORMAL) {
            *find(t, bytes_of(t, id)) = id;
        }
    }
    return t->bytes.failed;
}

enum shoal_err o200k__new(const struct gguf_context *head, struct o200k **out)
{
    *out = NULL;
    const int64_t rule = gguf_head__key(head, "tokenizer.ggml.pre", GGUF_TYPE_STRING);
    const int64_t first = gguf_head__key(head, "tokenizer.ggml.bos_token_id", GGUF_TYPE_UINT32);
    const int64_t last = gguf_head__key(head, "tokenizer.ggml.eos_token_id", GGUF_TYPE_UINT32);
    const int64_t tokens = gguf_head__key(head, "tokenizer.ggml.tokens", GGUF_TYPE_ARRAY);
    const int64_t types = gguf_head__key(head, "tokenizer.ggml.token_type", GGUF_TYPE_ARRAY);
    const size_t len = tokens < 0 ? 0 : gguf_get_arr_n(head, tokens);
    if (rule < 0 || strcmp(gguf_get_val_str(head, rule), O200K_RULE) != 0 || first < 0 ||
        last < 0 || types < 0 || gguf_get_val_u32(head, first) >= len ||
        gguf_get_val_u32(head, last) >= len ||
        gguf_get_arr_type(head, tokens) != GGUF_TYPE_STRING ||
        gguf_get_arr_type(head, types) != GGUF_TYPE_INT32 || gguf_get_arr_n(head, types) != len) {
        return SHOAL_OK;
    }
    struct o200k *t = mem_calloc(1, sizeof(*t));
    if (t == NULL) {
        return SHOAL_ENOMEM;
    }
    t->len = len;
    t->marks[0] = (llama_token)gguf_get_val_u32(head, first);
    t->marks[1] = (llama_token)gguf_get_val_u32(head, last);
    const enum shoal_err rc = fill(t, head, tokens, gguf_get_arr_data(head, types));
    if (rc != SHOAL_OK) {
        o200k__free(t);
        return rc;
    }
    *out = t;
    return SHOAL_OK;
}

void o200k__free(struct o200k *t)
{
    if (t != NULL) {
        buf_release(&t->bytes);
        mem_free(t->begins);
        mem_free(t->slots);
        mem_free(t);
    }
}

/* --- words, by O200K_SPLIT of hub/tokenizer_rules.c ------------------------------------------- */

/* These are its classes of characters. A LEAD may go before letters, and a TRAIL behind signs. */
enum { UPPER = 1, LOWER = 2, DIGIT = 4, SIGN = 8, BLANK = 16, LEAD = 32, TRAIL = 64 };

static int classes_of(utf8proc_int32_t c)
{
    if ((c >= '\t' && c <= '\r') || c == 0x85) {
        return BLANK | (c == '\r' || c == '\n' ? TRAIL : LEAD);
    }
    const char *category = utf8proc_category_string(c);
    switch (category[0]) {
    case 'L': return (category[1] != 'l' ? UPPER : 0) | (strchr("lmo", category[1]) ? LOWER : 0);
    case 'M': return UPPER | LOWER | SIGN;
    case 'N': return DIGIT;
    case 'Z': return BLANK | LEAD;
    default: return SIGN | LEAD | (c == '/' ? TRAIL : 0);
    }
}

/* Steps over one character if it is of a wanted class, and then returns all of its classes. A byte
 * that is no UTF-8 counts as a sign. */
static int take(struct slice text, size_t *at, int wanted)
{
    utf8proc_int32_t c = 0;
    const utf8proc_ssize_t n = utf8proc_iterate((const utf8proc_uint8_t *)text.data + *at,
                                                (utf8proc_ssize_t)(text.len - *at), &c);
    const int classes = classes_of(n > 0 ? c : '?');
    if (n == 0 || (classes & wanted) == 0) {
        return 0;
    }
    *at += n > 0 ? (size_t)n : 1;
    return classes;
}

/* Steps over a run of a class. Returns the end of its last character that is of the class `also`,
 * or 0 if it has none. */
static size_t take_run(struct slice text, size_t *at, int wanted, int also)
{
    size_t end = 0;
    for (int classes = take(text, at, wanted); classes != 0; classes = take(text, at, wanted)) {
        end = (classes & also) != 0 ? *at : end;
    }
    return end;
}

/* Returns 0 unless letters begin here. */
static size_t letters_end(struct slice text, size_t begin)
{
    static const char *const endings[] = { "'s", "'t", "'re", "'ve", "'m", "'ll", "'d" };
    (void)take(text, &begin, LEAD);
    size_t at = begin;
    const size_t caseless_end = take_run(text, &at, UPPER, LOWER);
    if (take_run(text, &at, LOWER, LOWER) == 0 && caseless_end > 0) {
        at = caseless_end;
    }
    for (size_t i = 0; at > begin && i < sizeof(endings) / sizeof(endings[0]); i++) {
        const size_t len = strlen(endings[i]);
        if (len <= text.len - at && strncasecmp(text.data + at, endings[i], len) == 0) {
            return at + len;
        }
    }
    return at > begin ? at : 0;
}

static size_t word_end(struct slice text, size_t begin)
{
    size_t at = letters_end(text, begin);
    if (at > 0) {
        return at;
    }
    at = begin + (text.data[begin] == ' ');
    if (take_run(text, &at, SIGN, SIGN) > 0) {
        (void)take_run(text, &at, TRAIL, 0);
        return at;
    }
    at = begin;
    if (take(text, &at, DIGIT) != 0) {
        (void)take(text, &at, DIGIT);
        (void)take(text, &at, DIGIT);
        return at;
    }
    const size_t line_end = take_run(text, &at, BLANK, TRAIL);
    if (line_end > 0) {
        return line_end;
    }
    size_t last = at - 1; /* The last of several blanks goes with what follows. */
    while ((text.data[last] & 0xc0) == 0x80) {
        last--;
    }
    return at < text.len && last > begin ? last : at;
}

/* --- merges ----------------------------------------------------------------------------------- */

/* A word in parts, each of which is known by its first byte. */
struct o200k_word {
    char bytes[O200K_WORD_BYTES_MAX];
    size_t len;
    uint16_t ends[O200K_WORD_BYTES_MAX];
    uint32_t joined[O200K_WORD_BYTES_MAX]; /* the token that a part makes with the next one */
};

static void try_join(const struct o200k *t, struct o200k_word *w, size_t at)
{
    const size_t next = w->ends[at];
    w->joined[at] = next < w->len ? *find(t, slice_make(w->bytes + at, w->ends[next] - at))
                                  : NO_TOKEN;
}

/* Joins the two parts that make the lowest token. Returns false if no two make one. */
static bool join_best(const struct o200k *t, struct o200k_word *w)
{
    size_t best = 0;
    size_t before_best = 0;
    for (size_t at = 0, before = 0; at < w->len; before = at, at = w->ends[at]) {
        if (w->joined[at] < w->joined[best]) {
            best = at;
            before_best = before;
        }
    }
    if (w->len == 0 || w->joined[best] == NO_TOKEN) {
        return false;
    }
    w->ends[best] = w->ends[w->ends[best]];
    try_join(t, w, best);
    try_join(t, w, before_best);
    return true;
}

static void put_word(const struct o200k *t, struct slice word, struct buf *out)
{
    const uint32_t *whole = find(t, word);
    if (*whole != NO_TOKEN) {
        (void)buf_append(out, whole, sizeof(llama_token));
        return;
    }
    struct o200k_word w = { .len = 0 };
    for (size_t i = 0; i < word.len; i++) { /* The publisher, too, drops a byte without a token. */
        w.bytes[w.len] = word.data[i];
        w.ends[w.len] = (uint16_t)(w.len + 1);
        w.len += *find(t, slice_make(word.data + i, 1)) != NO_TOKEN;
    }
    for (size_t at = 0; at < w.len; at++) {
        try_join(t, &w, at);
    }
    while (join_best(t, &w)) {
    }
    for (size_t at = 0; at < w.len; at = w.ends[at]) {
        (void)buf_append(out, find(t, slice_make(w.bytes + at, w.ends[at] - at)),
                         sizeof(llama_token));
    }
}

void o200k__tokenize(const struct o200k *t, struct slice text, bool marks, struct buf *out)
{
    (void)buf_append(out, &t->marks[0], marks ? sizeof(llama_token) : 0);
    for (size_t at = 0, end = 0, len = 0; at < text.len; at += len) {
        end = at < end ? end : word_end(text, at);
        len = end - at < O200K_WORD_BYTES_MAX ? end - at : O200K_WORD_BYTES_MAX;
        put_word(t, slice_make(text.data + at, len), out);
    }
    (void)buf_append(out, &t->marks[1], marks ? sizeof(llama_token) : 0);
}
