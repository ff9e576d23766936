#include "rag/answer/amount.h"

#include "base/hash.h"
#include "base/scan.h"
#include "rag/retrieve/english.h"
#include "text/date.h"
#include "text/number.h"

#include <ctype.h>
#include <math.h>

#define SPELLED_MAX 12 /* words.h gives "twelve" the stem of "12". */

/* Returns the factor that the word stands for, or 0. A lone "m" may as well be metres. */
static double scale_of(struct slice word, bool is_money)
{
    static const struct {
        const char *name, *signs;
        double factor;
    } scales[] = { { "thousand", "k K", 1e3 },
                   { "million", "m M mn Mio", 1e6 },
                   { "billion", "B bn", 1e9 },
                   { "milliard", "Mrd", 1e9 },
                   { "trillion", "T tn", 1e12 } };
    for (size_t i = 0; i < sizeof(scales) / sizeof(scales[0]); i++) {
        if (line_begins(word, scales[i].name) ||
            ((is_money || word.len > 1) && line_is_one_of(word, scales[i].signs))) {
            return scales[i].factor;
        }
    }
    return 0;
}

/* Moves *at before the mark, if that ends there. */
static bool take_before(struct slice text, size_t *at, const char *mark)
{
    const size_t len = strlen(mark);
    const bool has = *at >= len && memcmp(text.data + *at - len, mark, len) == 0;
    *at -= has ? len : 0;
    return has;
}

/* Adds what stands around the digits, which are bytes [begin, end). */
static void read_around(struct slice text, size_t begin, size_t end, struct amount *a)
{
    const bool is_money = take_before(text, &begin, "$") || take_before(text, &begin, "€") ||
                          take_before(text, &begin, "£");
    size_t sign = begin;
    a->is_label = a->is_label && !is_money;
    a->is_bracketed = begin > 0 && text.data[begin - 1] == '(' &&
                      line_begins(line_from(text, end), ")");
    if ((take_before(text, &sign, "-") || take_before(text, &sign, "−")) &&
        (sign == 0 || strchr(" \n([=$/*+-", text.data[sign - 1]) != NULL)) {
        a->value = -a->value;
        begin = sign;
    }
    const size_t at = end + line_begins(line_from(text, end), " ");
    struct slice unit = slice_make(text.data + at, line_begins(line_from(text, at), "%"));
    while (at + unit.len < text.len && isalpha((unsigned char)unit.data[unit.len])) {
        unit.len++;
    }
    a->is_percent = !a->is_label && (line_begins(unit, "%") || line_begins(unit, "percent"));
    a->scale = a->is_label ? 0 : scale_of(unit, is_money);
    end = a->is_percent || a->scale > 0 ? at + unit.len : end;
    a->text = slice_make(text.data + begin, end - begin);
}

static bool read_amount(struct slice text, const struct word *w, enum decimal_mark mark,
                        struct amount *out)
{
    struct quantity n = { .value = NAN };
    char room[SLICE_DECIMAL_MAX];
    size_t begin = w->begin;
    while (begin < w->end && !isdigit((unsigned char)text.data[begin])) {
        begin++;
    }
    size_t end = begin;
    while (end < w->end && strchr("0123456789.,", text.data[end]) != NULL) {
        end++;
    }
    for (unsigned i = 0; begin == end && w->number && i <= SPELLED_MAX; i++) {
        const struct slice digits = slice_decimal(i, room);
        if (w->stem == hash64(digits.data, digits.len)) {
            n.value = i;
            begin = w->begin;
        }
    }
    if (begin == end ||
        (isnan(n.value) && !number_parse(slice_make(text.data + begin, end - begin), mark, &n))) {
        return false;
    }
    const bool is_year = end - begin == 4 && n.value >= 1900 && n.value < 2100;
    *out = (struct amount){ .value = n.value,
                            .step = pow(10, -(double)n.decimals),
                            .is_label = is_year || begin > w->begin };
    /* "3,100,000" is taken to be rounded, but to two digits at least. */
    while (n.is_grouped && n.decimals == 0 && n.value >= 100 * out->step &&
           fmod(n.value, 10 * out->step) == 0) {
        out->step *= 10;
    }
    read_around(text, begin, end, out);
    return true;
}

enum shoal_err amounts_of(struct slice text, struct words words, double *declared,
                          struct arena *arena, struct amounts *out)
{
    const bool has_comma = !english_is(text) && english_or_other(text) != 0;
    const enum decimal_mark mark = has_comma ? DECIMAL_COMMA : DECIMAL_POINT;
    struct amount a;
    size_t len = 0;
    for (size_t i = 0; i < words.len; i++) {
        len += read_amount(text, &words.list[i], mark, &a);
    }
    *out = (struct amounts){ .list = arena_array(arena, len, sizeof(a)) };
    const char *read = text.data;
    for (const struct word *w = words.list; out->list != NULL && w < words.list + words.len; w++) {
        const struct slice word = slice_make(text.data + w->begin, w->end - w->begin);
        if (read_amount(text, w, mark, &a)) {
            a.is_label |= w > words.list && a.text.len <= 2 && w[-1].end + 1 == w->begin &&
                          date_month(
                              slice_make(text.data + w[-1].begin, w[-1].end - w[-1].begin)) != 0;
            a.scale = declared == NULL || a.scale > 0 || a.is_percent ? a.scale : *declared;
            out->list[out->len++] = a;
            read = a.text.data + a.text.len;
        } else if (declared != NULL && word.data >= read && scale_of(word, false) > 0) {
            *declared = scale_of(word, false);
            read = text.data + text.len; /* What follows are the exceptions. */
        }
    }
    return out->list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

bool amount_copies(const struct amount *a, const struct amount *b)
{
    return (fabs(a->value) == fabs(b->value) || slice_equal(a->text, b->text)) &&
           (a->scale == 0 || (b->scale == 0 && !b->is_percent) || a->scale == b->scale);
}

bool amount_rounds(const struct amount *a, double value)
{
    return fabs((a->value < 0 ? value : fabs(value)) - a->value) <= a->step * 0.500001;
}
