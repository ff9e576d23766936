#include "text/number.h"

#include "base/scan.h"
#include "text/date.h"
#include "text/styled.h"

#include <math.h>
#include <stdio.h>

#define SIGNIFICAND_MAX 1000000000000000000u /* Further digits do not change a double. */
#define DECIMALS_MAX 15                      /* that number_print() is asked for */
#define EXPONENT_DIGITS_MAX 3
#define UNIT_BYTES_MAX 10

static const char *const currency_signs[] = { "$", "€", "£", "¥", "₹", "₩", "₽" };
static const char currency_codes[] = "USD EUR GBP JPY CHF CNY RMB CAD AUD INR SEK NOK DKK PLN MXN";

/* Takes `word` off the front of the text, if it is there. */
static bool take(struct slice *rest, const char *word)
{
    if (rest->len == 0 || rest->data[0] != word[0]) {
        return false;
    }
    const size_t len = strlen(word);
    if (rest->len < len || memcmp(rest->data, word, len) != 0) {
        return false;
    }
    *rest = line_from(*rest, len);
    return true;
}

static bool take_blank(struct slice *rest)
{
    return take(rest, " ") || take(rest, "\xC2\xA0") || take(rest, "\xE2\x80\xAF");
}

static void take_blanks(struct slice *rest)
{
    while (take_blank(rest)) {
    }
}

static bool take_dash(struct slice *rest)
{
    return take(rest, "-") || take(rest, "−") || take(rest, "–") || take(rest, "—");
}

/* Takes "$", "US$" or "RMB", and returns it. */
static struct slice take_currency(struct slice *rest)
{
    size_t letters = 0;
    while (letters < 3 && letters < rest->len && rest->data[letters] >= 'A' &&
           rest->data[letters] <= 'Z') {
        letters++;
    }
    struct slice behind = line_from(*rest, letters);
    bool is_currency = letters == 3 && line_is_one_of(slice_make(rest->data, 3), currency_codes);
    for (size_t i = 0; !is_currency && i < sizeof(currency_signs) / sizeof(*currency_signs); i++) {
        is_currency = take(&behind, currency_signs[i]);
    }
    const struct slice taken = slice_make(rest->data, is_currency ? rest->len - behind.len : 0);
    *rest = line_from(*rest, taken.len);
    return taken;
}

struct slice number_find_currency(struct slice text)
{
    for (size_t at = 0; at < text.len; at++) {
        struct slice rest = line_from(text, at);
        const bool begins_word = at == 0 || text.data[at - 1] < 'A' || text.data[at - 1] > 'Z';
        if (begins_word && take_currency(&rest).len > 0 &&
            (rest.len == 0 || rest.data[0] < 'A' || rest.data[0] > 'Z')) {
            return slice_make(text.data + at, text.len - at - rest.len);
        }
    }
    return slice_make(NULL, 0);
}

bool number_has_currency(struct slice text)
{
    return number_find_currency(text).len > 0;
}

bool number_is_nil(struct slice text)
{
    (void)take_currency(&text);
    take_blanks(&text);
    bool has_dash = false;
    while (take_dash(&text)) {
        has_dash = true;
    }
    take_blanks(&text);
    return has_dash && (text.len == 0 || slice_is(text, "%"));
}

bool number_names_total(struct slice label)
{
    static const char *const words[] = { "total",       "totals",        "subtotal", "sub-total",
                                         "sum",         "summe",         "gesamt",   "insgesamt",
                                         "gesamtsumme", "zwischensumme", "totaux",   "somme",
                                         "sous-total",  "suma",          "totales" };
    label = line_strip(label, " :*");
    const char *first = label.len == 0 ? NULL : memchr(label.data, ' ', label.len);
    const char *last = label.len == 0 ? NULL : memrchr(label.data, ' ', label.len);
    if (first == NULL || last == NULL) {
        return WORD_IS_AMONG(label, words);
    }
    return WORD_IS_AMONG(slice_make(label.data, (size_t)(first - label.data)), words) ||
           WORD_IS_AMONG(line_from(label, (size_t)(last + 1 - label.data)), words);
}

/* --- reading -------------------------------------------------------------------------------- */

/* The digits of a number, and the signs between them. A blank or an apostrophe counts as ' '. */
struct digit_groups {
    uint64_t digits;
    size_t dropped;             /* digits behind those */
    size_t first_len, last_len; /* of the first and the last group */
    size_t signs_len;
    char first_sign, last_sign;
    bool is_regular;  /* All signs but the last are alike, and three digits stand between them. */
    size_t inner_len; /* of the last group between two signs. India has two digits in the others. */
};

static size_t count_digits(struct slice text)
{
    size_t len = 0;
    while (len < text.len && char_is_digit(text.data[len])) {
        len++;
    }
    return len;
}

static struct digit_groups take_groups(struct slice *rest)
{
    struct digit_groups g = { .first_len = count_digits(*rest), .is_regular = true };
    for (g.last_len = g.first_len;;) {
        for (size_t i = 0; i < g.last_len; i++) {
            if (g.digits < SIGNIFICAND_MAX) {
                g.digits = g.digits * 10 + (uint64_t)(rest->data[i] - '0');
            } else {
                g.dropped++;
            }
        }
        *rest = line_from(*rest, g.last_len);
        struct slice behind = *rest;
        const bool is_blank = take_blank(&behind) || take(&behind, "'") || take(&behind, "’");
        const char sign = is_blank ? ' ' : take(&behind, ".") ? '.' : take(&behind, ",") ? ',' : 0;
        const size_t len = count_digits(behind);
        if (sign == 0 || len == 0 || (is_blank && (len != 3 || g.first_len == 0))) {
            return g;
        }
        const bool is_lakh = g.last_len == 2 && g.first_len <= 2 && g.inner_len < 3 &&
                             sign == ',' && g.last_sign == ',';
        g.inner_len = g.signs_len > 0 ? g.last_len : 0;
        g.is_regular = g.is_regular && (g.signs_len == 0 || ((g.last_len == 3 || is_lakh) &&
                                                             g.last_sign == g.first_sign));
        g.first_sign = g.signs_len++ == 0 ? sign : g.first_sign;
        g.last_sign = sign;
        g.last_len = len;
        *rest = behind;
    }
}

/* Decides whether the last sign begins a fraction or parts thousands. */
static bool read_groups(const struct digit_groups *g, bool cannot_group, enum decimal_mark mark,
                        struct quantity *out)
{
    const bool may_group = g->last_len == 3 && g->first_len >= 1 && g->first_len <= 3 &&
                           !cannot_group && g->last_sign == g->first_sign;
    const bool is_ambiguous = g->signs_len == 1 && may_group;
    const char decimal_sign = mark == DECIMAL_COMMA ? ',' : '.';
    const bool has_fraction = g->signs_len > 0 && g->last_sign != ' ' &&
                              (is_ambiguous ? g->last_sign == decimal_sign : !may_group);
    out->is_grouped = g->signs_len > (size_t)has_fraction;
    if (g->last_len == 0 || !g->is_regular ||
        (out->is_grouped && (g->first_len > 3 || cannot_group)) ||
        (out->is_grouped && has_fraction && g->first_sign == g->last_sign)) {
        return false;
    }
    if (g->signs_len > 0 && g->last_sign != ' ' && !is_ambiguous) {
        out->mark = (g->last_sign == ',') == has_fraction ? DECIMAL_COMMA : DECIMAL_POINT;
    }
    out->is_ambiguous = is_ambiguous && g->last_sign != ' ';
    out->scale -= has_fraction ? (int64_t)g->last_len : 0;
    out->decimals = (unsigned)fmin(fmax(0, (double)-out->scale), DECIMALS_MAX);
    const double power = (double)out->scale + (double)g->dropped;
    out->value = power < 0 ? (double)g->digits / pow(10, -power)
                           : (double)g->digits * pow(10, power);
    return isfinite(out->value);
}

static bool take_exponent(struct slice *rest, int64_t *out)
{
    struct slice behind = *rest;
    if (!take(&behind, "e") && !take(&behind, "E")) {
        return false;
    }
    const int sign = !take(&behind, "+") && take_dash(&behind) ? -1 : 1;
    const size_t len = count_digits(behind);
    if (len == 0 || len > EXPONENT_DIGITS_MAX) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        *out = *out * 10 + sign * (behind.data[i] - '0');
    }
    *rest = line_from(behind, len);
    return true;
}

/* Bookkeeping programs write a minus behind the number. But "75,-" has no cents, and "1998-" or
 * "3-year" go on. */
static bool take_last_minus(struct slice *rest, const struct digit_groups *g)
{
    struct slice behind = *rest;
    const bool has_mark = take(&behind, ",") || take(&behind, ".");
    if ((!has_mark && g->signs_len == 0 && g->first_len == 4) || !take_dash(&behind) ||
        (behind.len > 0 && !take_blank(&behind))) {
        return false;
    }
    *rest = behind;
    return !has_mark;
}

/* A unit is one short word or sign. "3 May" is a date, and "1st" is no amount. */
static bool is_unit(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        const char c = text.data[i];
        const bool is_letter = (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
        if (!is_letter && (unsigned char)c < 0x80 && c != '%' && c != '$' &&
            (c != '/' || text.len == 1)) {
            return false;
        }
    }
    return text.len <= UNIT_BYTES_MAX && date_month(text) == 0 &&
           !line_is_one_of(text, "st nd rd th");
}

/* A scale may stand before the currency, as in "1.2M USD" and "1,2 Mio. €". */
static bool is_scaled_currency(struct slice text)
{
    const struct slice scale = line_strip(line_take(&text, ' '), ".");
    return scale.len > 0 && is_unit(scale) && take_currency(&text).len > 0 && text.len == 0;
}

static struct slice without_footnote(struct slice text)
{
    while (text.len > 3 && text.data[text.len - 1] == ')' && text.data[text.len - 3] == '(' &&
           (char_is_digit(text.data[text.len - 4]) ||
            strchr(" )%", text.data[text.len - 4]) != NULL)) {
        const struct slice before = line_trim(slice_make(text.data, text.len - 3));
        struct slice behind = before;
        if (take_currency(&behind).len == before.len) {
            break; /* The text is "$ (3)". */
        }
        text = before;
    }
    return line_strip(text, " *");
}

bool number_parse(struct slice text, enum decimal_mark mark, struct quantity *out)
{
    struct slice rest = without_footnote(styled_without_struck(line_trim(text)));
    bool has_minus = false;
    bool has_bracket = false;
    *out = (struct quantity){ .value = 0 };
    for (size_t before = 0; before != rest.len && count_digits(rest) == 0;) {
        before = rest.len;
        has_bracket = has_bracket || take(&rest, "(");
        has_minus = has_minus || take_dash(&rest);
        (void)take(&rest, "+");
        out->currency = out->currency.len > 0 ? out->currency : take_currency(&rest);
        take_blanks(&rest);
    }
    const bool begins_with_zero = rest.len > 0 && rest.data[0] == '0';
    out->digits = rest;
    const struct digit_groups groups = take_groups(&rest);
    out->digits.len -= rest.len;
    const bool has_exponent = take_exponent(&rest, &out->scale);
    has_minus = has_minus || take_last_minus(&rest, &groups);
    if (!read_groups(&groups, begins_with_zero || has_exponent, mark, out)) {
        return false;
    }
    take_blanks(&rest);
    if (has_bracket && !take(&rest, ")")) {
        if (rest.len == 0 || rest.data[rest.len - 1] != ')') {
            return false;
        }
        rest.len--;
    }
    take_blanks(&rest);
    out->unit = line_trim(rest);
    out->value = has_minus || has_bracket ? -out->value : out->value;
    return out->unit.len == 0 || is_unit(out->unit) || is_scaled_currency(out->unit);
}

/* --- writing -------------------------------------------------------------------------------- */

/* The digits come from an integer, because printf's fractions follow the locale of a program that
 * embeds Shoal. */
void number_print(const struct quantity *n, struct buf *out)
{
    char digits[400];
    const double scaled = round(fabs(n->value) * pow(10, n->decimals));
    const int printed = snprintf(digits, sizeof(digits), "%0*.0f", (int)n->decimals + 1, scaled);
    const size_t len = printed > 0 ? (size_t)printed : 0;
    const size_t whole = len - n->decimals;
    const bool has_comma = n->mark == DECIMAL_COMMA;
    (void)buf_append_str(out, n->value < 0 && scaled > 0 ? "-" : "");
    (void)buf_append_slice(out, n->currency);
    for (size_t i = 0; i < len; i++) {
        if (i == whole) {
            (void)buf_append_char(out, has_comma ? ',' : '.');
        } else if (n->is_grouped && i > 0 && i < whole && (whole - i) % 3 == 0) {
            (void)buf_append_char(out, has_comma ? '.' : ',');
        }
        (void)buf_append_char(out, digits[i]);
    }
    (void)buf_append_str(out, n->unit.len == 0 || slice_is(n->unit, "%") ? "" : " ");
    (void)buf_append_slice(out, n->unit);
}

void number_print_exact(const struct quantity *n, struct buf *out)
{
    struct slice digits = n->digits;
    while (digits.len > 0 && (digits.data[0] == '0' || !char_is_digit(digits.data[0]))) {
        digits = line_from(digits, 1);
    }
    if (digits.len == 0) {
        (void)buf_append_char(out, '0');
        return;
    }
    int64_t whole = n->scale; /* digits that are still to come before the point */
    for (size_t i = 0; i < digits.len; i++) {
        whole += char_is_digit(digits.data[i]);
    }
    while (digits.data[digits.len - 1] == '0' || !char_is_digit(digits.data[digits.len - 1])) {
        digits.len--;
    }
    (void)buf_append_str(out, signbit(n->value) ? "-" : "");
    (void)buf_append_str(out, whole < 0 ? "0." : whole == 0 ? "0" : "");
    for (int64_t i = whole; i < 0; i++) {
        (void)buf_append_char(out, '0');
    }
    for (size_t i = 0; i < digits.len || whole > 0; i++) {
        const char c = i < digits.len ? digits.data[i] : '0';
        if (!char_is_digit(c)) {
            continue;
        }
        if (whole-- == 0) {
            (void)buf_append_char(out, '.');
        }
        (void)buf_append_char(out, c);
    }
}
