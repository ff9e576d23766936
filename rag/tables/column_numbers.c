#include "rag/tables/column_numbers.h"

#include "base/scan.h"
#include "base/scope.h"
#include "rag/tables/unit.h"

#include <ctype.h>
#include <float.h>
#include <math.h>
#include <stdio.h>

#define UNITS_MAX 64 /* in a column. Further ones are not converted. */

struct used_unit {
    struct slice text;
    struct cell_unit unit;
    bool is_stated;      /* The column's name gives it to bare cells. */
    struct slice target; /* the unit that its numbers get */
    double ratio;        /* 0: they stay as they are */
};

struct used_units {
    struct used_unit list[UNITS_MAX]; /* in the order of their first cells */
    size_t len;
    bool has_bare; /* numbers without a unit, other than 0 */
    bool has_long; /* A number is 1000 or more, or has a fraction and no unit. */
};

static struct used_unit *find_unit(struct used_units *all, struct slice text)
{
    for (struct used_unit *u = all->list; u < all->list + all->len; u++) {
        if (slice_equal(u->text, text)) {
            return u;
        }
    }
    return nullptr;
}

static void collect_units(const struct typed_column *c, struct used_units *all)
{
    for (const struct table_value *v = c->values + 1; v < c->values + c->values_len; v++) {
        const struct slice text = table_unit(v);
        struct quantity shown;
        if (v->type != CELL_NUMBER) {
            continue;
        }
        all->has_bare |= text.len == 0 && !slice_is(table_exact(v), "0");
        struct slice digits = line_strip(table_exact(v), "-");
        all->has_long |= line_take(&digits, '.').len > 3 || (text.len == 0 && digits.len > 0);
        if (text.len > 0 && all->len < UNITS_MAX && find_unit(all, text) == nullptr) {
            const bool is_bare = number_parse(v->text, DECIMAL_UNKNOWN, &shown) &&
                                 shown.unit.len + shown.currency.len == 0;
            all->list[all->len++] =
                (struct used_unit){ .text = text, .unit = unit_read(text), .is_stated = is_bare };
        }
    }
}

/* Returns whether a word of the text is a scale, as in "Sales ($m)" and "in thousands". */
static bool states_scale(struct slice text, size_t word_len_min)
{
    for (size_t begin = 0, at = 0; at <= text.len; at++) {
        if (at == text.len || !isalpha((unsigned char)text.data[at])) {
            if (at - begin >= word_len_min &&
                unit_scale(slice_make(text.data + begin, at - begin)) > 0) {
                return true;
            }
            begin = at + 1;
        }
    }
    return false;
}

/* A letter has several meanings, and its neighbours decide: "B" and "G" are billions beside "M",
 * and "m" is a minute beside "h". */
static void read_letters(struct used_units *all)
{
    const struct cell_unit minute = unit_read(SLICE_LIT("min"));
    bool has_scale = false;
    bool has_time = false;
    for (const struct used_unit *u = all->list; u < all->list + all->len; u++) {
        has_scale |= u->unit.kind == UNIT_SCALE;
        has_time |= unit_ratio(u->unit, minute) > 0;
    }
    for (struct used_unit *u = all->list; u < all->list + all->len; u++) {
        if (has_scale && line_is_one_of(u->text, "B G")) {
            u->unit = unit_read(SLICE_LIT("bn"));
        } else if (has_time && slice_is(u->text, "m")) {
            u->unit = minute;
        }
    }
}

/* Returns the first unit that `u` converts into, or the one that the column's name states. */
static const struct used_unit *find_target(const struct used_units *all, const struct used_unit *u)
{
    const struct used_unit *target = nullptr;
    for (const struct used_unit *o = all->list; o < all->list + all->len; o++) {
        if (unit_ratio(u->unit, o->unit) > 0 && (target == nullptr || o->is_stated)) {
            target = o;
        }
    }
    return target;
}

/* Returns whether the scales of the column mean what they say. They do not if other cells may be
 * meant in a scale that they leave out, or if a lone letter may be a unit, as in 2700K. */
static bool has_sure_scales(const struct used_units *all, bool is_scale_stated)
{
    double first = 0;
    bool has_several = false;
    bool has_word = false;
    bool has_unscaled = all->has_bare;
    for (const struct used_unit *u = all->list; u < all->list + all->len; u++) {
        const bool is_amount = u->unit.kind == UNIT_MONEY || u->unit.kind == UNIT_SCALE;
        has_unscaled |= is_amount && (u->unit.factor == 1 || u->is_stated);
        has_word |= u->unit.kind == UNIT_MONEY ||
                    (is_amount && (u->text.len > 1 || slice_is(u->text, "k")));
        if (is_amount && u->unit.factor > 1) {
            if (u->is_stated) {
                return false;
            }
            has_several |= first != 0 && first != u->unit.factor;
            first = u->unit.factor;
        }
    }
    /* Counts are written out up to 999, and in thousands from there on. */
    const bool is_shortened = all->has_bare && !all->has_long && first == 1e3;
    return (has_several || is_shortened || (has_word && !all->has_bare)) &&
           !(is_scale_stated && has_unscaled);
}

static void choose_targets(struct used_units *all, bool is_scale_stated)
{
    const bool takes_scales = has_sure_scales(all, is_scale_stated);
    struct slice currency = SLICE_LIT("");
    for (const struct used_unit *u = all->list + all->len; u-- > all->list;) {
        currency = u->unit.kind == UNIT_MONEY ? u->unit.dimension : currency;
    }
    for (struct used_unit *u = all->list; u < all->list + all->len; u++) {
        if (u->unit.kind == UNIT_PHYSICAL) {
            const struct used_unit *target = find_target(all, u);
            u->target = target->text;
            u->ratio = target == u ? 0 : unit_ratio(u->unit, target->unit);
        } else if (u->unit.kind != UNIT_UNKNOWN && u->unit.factor > 1 && takes_scales) {
            /* A report has the currency only in some rows. */
            u->target = u->unit.kind == UNIT_MONEY ? u->unit.dimension : currency;
            u->ratio = u->unit.factor;
        }
    }
}

/* Returns what may be a unit in the brackets that end the name. "Day(s)" is a plural. */
static struct slice unit_in_brackets(struct slice name)
{
    size_t at = line_ends_with_any(name, ")]") ? name.len - 1 : 0;
    while (at > 0 && name.data[at - 1] != '(' && name.data[at - 1] != '[') {
        at--;
    }
    const struct slice text = at == 0 ? SLICE_LIT("")
                                      : slice_make(name.data + at, name.len - at - 1);
    const bool is_plural = slice_is(text, "s") && at > 1 && name.data[at - 2] != ' ';
    const bool is_capital = text.len == 1 && isupper((unsigned char)text.data[0]);
    return !is_plural && (is_capital || unit_read(text).kind != UNIT_UNKNOWN) ? text
                                                                              : SLICE_LIT("");
}

struct slice column_numbers_unit(const struct typed_column *c)
{
    const struct slice named = unit_in_brackets(c->name);
    if (c->is_converted) {
        return c->unit.len > 0 ? c->unit : SLICE_LIT(UNIT_ONES);
    }
    /* The reader finds only the currency in "Sales ($ million)". */
    return c->unit.len == 0 || slice_equal(c->unit, unit_read(named).dimension) ? named : c->unit;
}

/* Bare cells are in the unit of the column's name, so the others are brought to that. "$5" under
 * "Sales ($M)" may mean either, and stays. */
static void target_name(struct used_units *all, struct slice named)
{
    const struct used_unit *stated = find_unit(all, named);
    struct slice currency = {};
    bool converts = false;
    if (unit_read(named).kind == UNIT_UNKNOWN || all->len == UNITS_MAX ||
        !(all->has_bare || (stated != nullptr && stated->is_stated))) {
        return;
    }
    for (struct used_unit *u = all->list; u < all->list + all->len; u++) {
        const bool is_money = u->unit.kind == UNIT_MONEY;
        const double ratio = unit_ratio_of_columns(u->text, named);
        const bool is_label = u->text.len + named.len == 2 && ratio == 1 && u != stated;
        currency = is_money && currency.len == 0 ? u->unit.dimension : currency;
        if (u->unit.kind != UNIT_UNKNOWN && ratio > 0 && !is_label &&
            (!is_money || (u->unit.factor > 1 && slice_equal(currency, u->unit.dimension)))) {
            u->target = named;
            u->ratio = u == stated ? 0 : ratio;
            converts = true;
        }
    }
    if (converts && all->has_bare) {
        all->list[all->len++] =
            (struct used_unit){ .text = SLICE_LIT(""), .target = named, .ratio = 1 };
    }
}

/* Appends the number in the form of an exact value, with as few digits as give it back. */
static void put_exact(double number, struct buf *out)
{
    char digits[32];
    const long double size = fabsl((long double)number);
    const long double first = number == 0 ? 0 : floorl(log10l(size));
    long double shift = DBL_DIG - 1 - first;
    if ((double)(roundl(size * powl(10, shift)) / powl(10, shift)) != fabs(number)) {
        shift = DBL_DECIMAL_DIG - 1 - first;
    }
    (void)snprintf(digits, sizeof(digits), "%lld", llroundl(size * powl(10, shift)));
    number_print_exact(&(struct quantity){ .value = number,
                                           .digits = slice_from_str(digits),
                                           .scale = -(int64_t)shift },
                       out);
}

enum shoal_err column_numbers_convert(struct typed_column *c, struct slice caption,
                                      struct arena *arena)
{
    SCOPED(buf_release) struct buf exact = buf_make(arena->max);
    struct used_units all = {};
    if (c->type != CELL_NUMBER) {
        return SHOAL_OK;
    }
    collect_units(c, &all);
    if (all.len == 0) {
        return SHOAL_OK;
    }
    read_letters(&all);
    choose_targets(&all, states_scale(c->name, 1) || states_scale(caption, 3));
    target_name(&all, unit_in_brackets(c->name));
    bool is_shared = !all.has_bare;
    for (const struct used_unit *u = all.list; u < all.list + all.len; u++) {
        is_shared &= u->unit.kind != UNIT_PHYSICAL && u->ratio == all.list->ratio;
    }
    c->shared_scale = is_shared ? all.list->ratio : 0;
    for (struct table_value *v = c->values + 1; v < c->values + c->values_len; v++) {
        const struct used_unit *u = find_unit(&all, table_unit(v));
        struct quantity n;
        if (u == nullptr || v->type != CELL_NUMBER) {
            continue;
        }
        c->has_scales |= u->unit.kind == UNIT_SCALE;
        if (u->ratio > 0 && number_parse(table_exact(v), DECIMAL_POINT, &n) &&
            isfinite(n.value * u->ratio)) {
            exact.len = 0;
            put_exact(unit_apply(n.value, u->ratio), &exact);
            TRY(exact.failed);
            TRY(table_value_set(v, buf_slice(&exact), u->target, arena));
            c->is_converted = true;
        }
    }
    return SHOAL_OK;
}
