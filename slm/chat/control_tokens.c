#include "slm/chat/control_tokens.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/scan.h"
#include "base/utf8.h"

#include <stdlib.h>
#include <string.h>

/* The byte b is hidden as U+10FE00 + b, which has four bytes. */
#define HIDDEN_BYTES 4
#define HIDDEN_LEAD 0xF4U
#define HIDDEN_THIRD 0xB8U
#define TEXT_BYTES_MAX (64u << 20)

static bool is_letter_or_digit(char c)
{
    return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

static struct slice name_of(struct slice text)
{
    while (text.len > 0 && !is_letter_or_digit(text.data[text.len - 1])) {
        text.len--;
    }
    while (text.len > 0 && !is_letter_or_digit(text.data[0])) {
        text = slice_make(text.data + 1, text.len - 1);
    }
    return text;
}

/* A token that begins like a word cannot be hidden, so it is never written. */
static bool read_token(const struct llama_vocab *vocab, llama_token token, bool is_word,
                       struct slice source, struct control_token *out)
{
    const enum llama_token_attr attributes = llama_vocab_get_attr(vocab, token);
    const bool is_control = (attributes & (LLAMA_TOKEN_ATTR_CONTROL | LLAMA_TOKEN_ATTR_UNKNOWN)) !=
                            0;
    if (is_word ? is_control || (attributes & LLAMA_TOKEN_ATTR_USER_DEFINED) == 0 : !is_control) {
        return false;
    }
    const struct slice text = slice_from_str(llama_vocab_get_text(vocab, token));
    *out = (struct control_token){ text, token, attributes };
    return text.len > 1 && !is_letter_or_digit(text.data[0]) && !char_is_space(text.data[0]) &&
           (!is_word || (name_of(text).len > 0 && source.len > 0 &&
                         memmem(source.data, source.len, text.data, text.len) != NULL));
}

static void add_token(struct control_tokens *c, const struct control_token *t)
{
    const struct slice name = name_of(t->text);
    const unsigned char first = (unsigned char)t->text.data[0];
    const size_t last = utf8_cut(t->text, t->text.len - 1);
    c->begins[first] = c->is_hidden[first] = true;
    if (!is_letter_or_digit(t->text.data[last]) && !char_is_space(t->text.data[last])) {
        c->is_hidden[(unsigned char)t->text.data[last]] = true;
    }
    c->names[c->len] = hash64(name.data, name.len);
    c->list[c->len++] = *t;
}

enum shoal_err control_tokens__init(struct control_tokens *out, const struct model *model,
                                    struct slice template_source)
{
    const llama_token all = llama_vocab_n_tokens(model->vocab);
    struct control_token t;
    size_t len = 1;
    for (llama_token i = 0; i < all; i++) {
        len += (llama_vocab_get_attr(model->vocab, i) &
                (LLAMA_TOKEN_ATTR_CONTROL | LLAMA_TOKEN_ATTR_UNKNOWN |
                 LLAMA_TOKEN_ATTR_USER_DEFINED)) != 0;
    }
    *out = (struct control_tokens){ .model = model,
                                    .list = mem_calloc(len, sizeof(*out->list)),
                                    .names = mem_calloc(len, sizeof(*out->names)),
                                    .is_hidden[HIDDEN_LEAD] = true };
    if (out->list == NULL || out->names == NULL) {
        control_tokens__release(out);
        return SHOAL_ENOMEM;
    }
    for (int pass = 0; pass < 2; pass++) {
        out->words_len = out->len;
        for (llama_token i = 0; i < all; i++) {
            if (read_token(model->vocab, i, pass == 0, template_source, &t)) {
                add_token(out, &t);
            }
        }
    }
    qsort(out->names, out->len, sizeof(*out->names), order_u64);
    return SHOAL_OK;
}

void control_tokens__release(struct control_tokens *c)
{
    mem_free(c->list);
    mem_free(c->names);
    *c = (struct control_tokens){ .list = NULL };
}

/* --- hiding ----------------------------------------------------------------------------------- */

/* Some templates make tags of the keys of a schema, so that a key "eos" would be "<eos>". They also
 * look up a few words, which must stay as they are. */
static bool is_name_of_token(const struct control_tokens *c, struct slice text)
{
    static const char *const looked_up[] = { "type",     "description", "properties",
                                             "required", "items",       "enum",
                                             "object",   "array",       "string" };
    for (size_t i = 0; i < sizeof(looked_up) / sizeof(*looked_up); i++) {
        if (slice_is(text, looked_up[i])) {
            return false;
        }
    }
    const struct slice name = name_of(text);
    const uint64_t hash = hash64(name.data, name.len);
    return bsearch(&hash, c->names, c->len, sizeof(hash), order_u64) != NULL;
}

void control_tokens__hide(const struct control_tokens *c, struct slice text, struct buf *out)
{
    const bool hides_first = text.len > 0 && is_name_of_token(c, text);
    bool hides = false;
    for (size_t i = 0; i < text.len; i++) {
        const unsigned char byte = (unsigned char)text.data[i];
        if ((byte & 0xC0U) != 0x80) {
            hides = c->is_hidden[byte] || (i == 0 && hides_first);
        }
        if (hides) {
            const unsigned char hidden[HIDDEN_BYTES] = { HIDDEN_LEAD, 0x8F,
                                                         (unsigned char)(HIDDEN_THIRD + byte / 64U),
                                                         (unsigned char)(0x80U + byte % 64U) };
            (void)buf_append(out, hidden, sizeof(hidden));
        } else {
            (void)buf_append_char(out, text.data[i]);
        }
    }
}

/* --- tokenizing ------------------------------------------------------------------------------- */

/* The first failure stays. */
struct token_writer {
    const struct control_tokens *control;
    struct chat_tokens *to;
    struct buf plain; /* text that is not tokenized yet */
    bool goes_on;     /* The plain text continues other plain text. */
    enum shoal_err rc;
};

static enum shoal_err append(struct chat_tokens *to, const llama_token *tokens, size_t len)
{
    return ARRAY_SPLICE(NULL, to->tokens, to->len, NULL, to->len, tokens, len);
}

/* SentencePiece puts a blank before each text. So a text that continues another is given after a
 * newline, which never joins what follows it, and the tokens of that are left out. */
static enum shoal_err append_plain(const struct model *m, struct slice text, bool goes_on,
                                   struct chat_tokens *to)
{
    SCOPED(mem_free) llama_token *tokens = NULL;
    llama_token skipped[4];
    size_t len = 0;
    const bool adds_blank = goes_on && llama_vocab_type(m->vocab) == LLAMA_VOCAB_TYPE_SPM;
    const int32_t skip = adds_blank ? llama_tokenize(m->vocab, "\n", 1, skipped, 4, false, false)
                                    : 0;
    SCOPED(buf_release) struct buf joined = buf_make(TEXT_BYTES_MAX);
    (void)buf_append(&joined, "\n", adds_blank);
    TRY(buf_append_slice(&joined, text));
    TRY(model__tokenize(m, buf_slice(&joined), false, false, &tokens, &len));
    if (skip >= 0 && len > (size_t)skip) {
        TRY(append(to, tokens + skip, len - (size_t)skip));
    }
    return SHOAL_OK;
}

/* Returns the longest of the first `len` tokens that the text begins with, or NULL. */
static const struct control_token *find_token(const struct control_tokens *c, size_t len,
                                              const char *at, const char *end)
{
    const struct control_token *found = NULL;
    for (size_t i = 0; i < len && c->begins[(unsigned char)*at]; i++) {
        const struct slice text = c->list[i].text;
        if (text.len <= (size_t)(end - at) && memcmp(at, text.data, text.len) == 0 &&
            (found == NULL || text.len > found->text.len)) {
            found = &c->list[i];
        }
    }
    return found;
}

/* libllama finds whole words in plain text, too. So the text is cut within each of them. */
static void flush(struct token_writer *w)
{
    const struct control_tokens *c = w->control;
    w->rc = w->rc == SHOAL_OK ? w->plain.failed : w->rc;
    for (size_t begin = 0, at = 0; at < w->plain.len && w->rc == SHOAL_OK;) {
        const char *here = w->plain.data + at;
        const bool is_word = find_token(c, c->words_len, here, w->plain.data + w->plain.len) !=
                             NULL;
        at += is_word ? utf8_step(here, w->plain.len - at).len : 1;
        if (is_word || at == w->plain.len) {
            w->rc = append_plain(c->model, buf_part(&w->plain, begin, at - begin), w->goes_on,
                                 w->to);
            w->goes_on = true;
            begin = at;
        }
    }
    buf_reset(&w->plain);
}

/* Returns how many bytes of the text it has taken. */
static size_t write_control(struct token_writer *w, const struct control_token *t, const char *at,
                            const char *end)
{
    size_t taken = t->text.len;
    while ((t->attributes & LLAMA_TOKEN_ATTR_LSTRIP) != 0 && w->plain.len > 0 &&
           char_is_space(w->plain.data[w->plain.len - 1])) {
        w->plain.len--;
    }
    flush(w);
    w->rc = w->rc == SHOAL_OK ? append(w->to, &t->token, 1) : w->rc;
    w->goes_on = false;
    while ((t->attributes & LLAMA_TOKEN_ATTR_RSTRIP) != 0 && at + taken < end &&
           char_is_space(at[taken])) {
        taken++;
    }
    return taken;
}

/* A blank before the varying text belongs to its first word. */
static void end_constant(struct token_writer *w)
{
    const bool has_blank = w->plain.len > 0 && w->plain.data[w->plain.len - 1] == ' ';
    w->plain.len -= has_blank;
    flush(w);
    w->to->constant_len = w->to->len;
    (void)buf_append(&w->plain, " ", has_blank);
}

enum shoal_err control_tokens__tokenize(const struct control_tokens *c, struct slice text,
                                        struct chat_tokens *to)
{
    struct token_writer w = { .control = c, .to = to, .goes_on = to->len > 0 };
    bool varies = to->len > 0;
    buf_init(&w.plain, TEXT_BYTES_MAX);
    for (size_t i = 0; i < text.len && w.rc == SHOAL_OK;) {
        const char *at = text.data + i;
        const unsigned char *u = (const unsigned char *)at;
        const struct control_token *t = find_token(c, c->len, at, text.data + text.len);
        const bool is_ours = text.len - i >= HIDDEN_BYTES && u[0] == HIDDEN_LEAD && u[1] == 0x8F;
        if (t != NULL) {
            i += write_control(&w, t, at, text.data + text.len);
        } else if (is_ours && memcmp(at, VARYING_MARK, HIDDEN_BYTES) == 0) {
            if (!varies) {
                end_constant(&w);
            }
            varies = true;
            i += HIDDEN_BYTES;
        } else if (is_ours && u[2] >= HIDDEN_THIRD && u[2] < HIDDEN_THIRD + 4) {
            (void)buf_append_char(&w.plain, (char)((u[2] - HIDDEN_THIRD) * 64 + u[3] % 64U));
            i += HIDDEN_BYTES;
        } else {
            (void)buf_append_char(&w.plain, text.data[i++]);
        }
    }
    flush(&w);
    buf_release(&w.plain);
    return w.rc;
}

enum shoal_err control_tokens__begin(const struct control_tokens *c, struct chat_tokens *to)
{
    const llama_token bos = llama_vocab_bos(c->model->vocab);
    if (!llama_vocab_get_add_bos(c->model->vocab) || bos < 0 ||
        (to->len > 0 && to->tokens[0] == bos)) {
        return SHOAL_OK;
    }
    TRY(append(to, &bos, 1));
    memmove(to->tokens + 1, to->tokens, (to->len - 1) * sizeof(*to->tokens));
    to->tokens[0] = bos;
    to->constant_len += to->constant_len > 0;
    return SHOAL_OK;
}
