#include "rag/compute/token.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "text/date.h"
#include "text/number.h"

#include <strings.h>

#define STEM_BYTES_MIN 3
#define TYPO_BYTES_MIN 7

static bool is_digit(uint32_t code)
{
    return code >= '0' && code <= '9';
}

/* Beyond ASCII, everything but the blocks of punctuation and symbols counts as a letter. */
static bool is_letter(uint32_t code)
{
    if (code < 0xC0) {
        return (code | 0x20) >= 'a' && (code | 0x20) <= 'z';
    }
    return code != 0xD7 && code != 0xF7 && (code < 0x2000 || code > 0x303F) &&
           (code < 0xFF00 || code > 0xFF65);
}

static bool is_capital(uint32_t code)
{
    return (code >= 'A' && code <= 'Z') || (code >= 0xC0 && code <= 0xDE);
}

static struct utf8_step step_at(struct slice text, size_t at)
{
    if (at >= text.len || (unsigned char)text.data[at] < 0x80) {
        return (struct utf8_step){ .code = at < text.len ? (uint32_t)text.data[at] : 0, .len = 1 };
    }
    const struct utf8_step step = utf8_step(text.data + at, text.len - at);
    return step.kind == UTF8_CHAR ? step : (struct utf8_step){ .code = ' ', .len = step.len };
}

static void append(struct word_token *t, uint32_t code)
{
    const size_t len = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    static const uint32_t leads[] = { 0, 0xC0, 0xE0, 0xF0 };
    if (t->len + len > TOKEN_BYTES_MAX) {
        return;
    }
    t->text[t->len++] = (char)(leads[len - 1] | code >> (6 * (len - 1)));
    for (size_t i = len - 1; i > 0; i--) {
        t->text[t->len++] = (char)(0x80 | ((code >> (6 * (i - 1))) & 0x3F));
    }
}

static void read_word(struct tokenizer *it, struct word_token *out)
{
    struct utf8_step s = step_at(it->text, it->at);
    const bool is_ideograph = s.code >= 0x80 && utf8_is_ideograph(s.code);
    out->has_capital = out->is_upper = is_capital(s.code);
    do {
        out->is_upper = out->is_upper && is_capital(s.code);
        append(out, utf8_fold(s.code));
        it->at += s.len;
        s = step_at(it->text, it->at);
    } while (!is_ideograph && is_letter(s.code) && (s.code < 0x80 || !utf8_is_ideograph(s.code)) &&
             !(it->splits_case && !out->is_upper && is_capital(s.code)));
    /* The "s" of "Clark's" is no word. */
    if ((s.code == '\'' || s.code == 0x2019) && step_at(it->text, it->at + s.len).code == 's' &&
        !is_letter(step_at(it->text, it->at + s.len + 1).code)) {
        it->at += s.len + 1;
    }
}

static void read_number(struct tokenizer *it, struct word_token *out)
{
    for (;; it->at++) {
        const uint32_t code = step_at(it->text, it->at).code;
        if (!is_digit(code) &&
            !((code == '.' || code == ',') && is_digit(step_at(it->text, it->at + 1).code))) {
            break;
        }
        /* "December 31,2018" has two numbers. */
        if (code == ',' && out->len <= 2 && is_digit(step_at(it->text, it->at + 4).code)) {
            break;
        }
        append(out, code);
    }
    out->is_number = true;
}

static void set_text(struct word_token *t, const char *text)
{
    t->len = slice_put(t->text, sizeof(t->text), 0, slice_from_str(text));
}

bool token_next(struct tokenizer *it, struct word_token *out)
{
    for (; it->at < it->text.len; it->word_len = 0) {
        const struct utf8_step s = step_at(it->text, it->at);
        *out = (struct word_token){ .begin = it->at, .is_aside = it->brackets > 0 };
        if (is_letter(s.code)) {
            read_word(it, out);
        } else if (is_digit(s.code)) {
            read_number(it, out);
            out->is_aside = out->is_aside || (out->len == 1 && it->word_len > 4);
        } else {
            it->at += s.len;
            it->brackets += s.code == '(';
            it->brackets -= s.code == ')' && it->brackets > 0;
            out->is_sign = s.code == ',' || s.code == '<' || s.code == '>' || s.code == '=';
            if (out->is_sign) {
                append(out, s.code);
            } else if (s.code == '%' || s.code == '&') {
                set_text(out, s.code == '%' ? "percent" : "and");
            }
        }
        if (out->len > 0) {
            out->end = it->at;
            it->word_len = is_letter(s.code) ? out->len : 0;
            return true;
        }
    }
    return false;
}

/* --- comparing ------------------------------------------------------------------------------ */

static size_t shared_len(const struct word_token *a, const struct word_token *b)
{
    size_t len = 0;
    while (len < a->len && a->text[len] == b->text[len]) {
        len++;
    }
    return len;
}

static bool is_ending(const struct word_token *t, size_t stem)
{
    return stem == t->len ||
           line_is_one_of(slice_make(t->text + stem, t->len - stem),
                          "s e es n en x y ies ied d ed ing ings ly a as o os age f ves ion ions");
}

/* Three letters begin many words, as "car" does "care" and "card". So they take few endings. */
static bool are_short_forms(const struct word_token *a, const struct word_token *b)
{
    const struct slice shorter = line_from(token_slice(a->len < b->len ? a : b), STEM_BYTES_MIN);
    const struct slice longer = line_from(token_slice(a->len < b->len ? b : a), STEM_BYTES_MIN);
    return shorter.len == 0 ? line_is_one_of(longer, "s es")
                            : slice_is(shorter, "y") && line_is_one_of(longer, "ies ied");
}

bool token_is_alike(const struct word_token *a, const struct word_token *b)
{
    const size_t shared = shared_len(a, b);
    if (shared == a->len && shared == b->len) {
        return true;
    }
    if (shared < STEM_BYTES_MIN || a->is_number) {
        return false;
    }
    if (shared == STEM_BYTES_MIN && are_short_forms(a, b)) {
        return true;
    }
    for (size_t stem = shared; stem > STEM_BYTES_MIN && stem + 1 >= shared; stem--) {
        if (is_ending(a, stem) && is_ending(b, stem)) {
            return true;
        }
    }
    const unsigned month = date_month(token_slice(a));
    return month != 0 && month == date_month(token_slice(b));
}

bool token_is_typo(const struct word_token *a, const struct word_token *b)
{
    const struct word_token *longer = a->len >= b->len ? a : b;
    const struct word_token *shorter = a->len >= b->len ? b : a;
    if (longer->len < TYPO_BYTES_MIN || longer->len - shorter->len > 1 || a->is_number ||
        a->text[0] != b->text[0]) {
        return false;
    }
    const size_t at = shared_len(shorter, longer);
    const char *x = longer->text + at;
    const char *y = shorter->text + at;
    if (longer->len > shorter->len) {
        return strcmp(x + 1, y) == 0;
    }
    return at < longer->len && (strcmp(x + 1, y + 1) == 0 ||
                                (x[0] == y[1] && x[1] == y[0] && strcmp(x + 2, y + 2) == 0));
}

bool token_is_in(const struct word_token *token, struct slice text)
{
    struct word_token other;
    for (struct tokenizer it = { .text = text }; token_next(&it, &other);) {
        if (token_is_alike(token, &other)) {
            return true;
        }
    }
    return false;
}

bool token_is_said(const struct word_token *token, struct slice text)
{
    const struct slice word = token_slice(token);
    const char *sign = line_begins(word, "dollar") ? "$" : line_begins(word, "eur") ? "€" : NULL;
    if (sign != NULL && text.len > 0 && memmem(text.data, text.len, sign, strlen(sign)) != NULL) {
        return true;
    }
    const struct slice code = number_find_currency(text);
    return token_is_in(token, text) ||
           (code.len == strlen("EUR") && strncasecmp(token->text, code.data, code.len) == 0);
}
