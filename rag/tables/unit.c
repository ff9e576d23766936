#include "rag/tables/unit.h"

#include "base/scan.h"
#include "text/number.h"

#include <ctype.h>
#include <float.h>
#include <math.h>

#define UNIT_BYTES_MAX 24

static const char mass[] = "mass weight masse gewicht poids masa peso";
static const char length[] = "length distance width height depth thickness diameter länge breite "
                             "höhe longueur largeur hauteur longitud ancho altura distancia";
static const char area[] = "area fläche surface superficie";
static const char volume[] = "volume volumen";
static const char duration[] = "duration time dauer zeit durée duración";
static const char data[] = "size memory storage";

/* A symbol takes the listed prefixes. A name takes the spelled ones, and a plural. */
static const struct known_unit {
    const char *symbols, *prefixes, *names, *dimension;
    double factor;
} known[] = {
    { "g", "k m µ μ u n", "gram gramme gramm", mass, 1 },
    { "t", "k", "tonne", mass, 1e6 },
    { "mcg", "", "", mass, 1e-6 },
    { "kgs", "", "kilo", mass, 1e3 },
    { "lb lbs", "", "", mass, 453.59237 },
    { "oz", "", "ounce", mass, 28.349523125 },
    { "m", "k d c m µ μ u n", "metre meter", length, 1 },
    { "in", "", "inch inches", length, 0.0254 },
    { "ft", "", "foot feet", length, 0.3048 },
    { "yd yds", "", "yard", length, 0.9144 },
    { "mi", "", "mile", length, 1609.344 },
    { "m² m2 sqm", "", "", area, 1 },
    { "mm² mm2", "", "", area, 1e-6 },
    { "cm² cm2", "", "", area, 1e-4 },
    { "km² km2", "", "", area, 1e6 },
    { "ft² sqft", "", "", area, 0.09290304 },
    { "ha", "", "hectare", area, 1e4 },
    { "", "", "acre", area, 4046.8564224 },
    { "l L", "h d c m µ μ u", "litre liter", volume, 1 },
    { "m³ m3", "", "", volume, 1e3 },
    { "cm³ cm3 cc", "", "", volume, 1e-3 },
    { "gal", "", "gallon", "gallon", 1 }, /* British and American ones differ. */
    { "s", "m µ μ u n", "second sec", duration, 1 },
    { "", "", "minute min", duration, 60 },
    { "h", "", "hour hr", duration, 3600 },
    { "d", "", "day", duration, 86400 },
    { "", "", "week wk", duration, 604800 },
    { "", "", "month", "month", 1 },
    { "", "", "year yr", "month", 12 },
    { "B", "k K M G T P Ki Mi Gi Ti Pi", "byte", data, 1 },
    { "bit", "k K M G T", "", data, 0.125 },
    { "bps bit/s", "k K M G", "", "bandwidth", 1 },
    { "m/s", "k", "", "speed", 1 },
    { "km/h kph", "", "", "speed", 1 / 3.6 },
    { "mph", "", "", "speed", 0.44704 },
    { "W", "m k M G T", "watt", "power", 1 },
    { "J", "k M G", "joule", "energy", 1 },
    { "Wh", "m k M G T", "", "energy", 3600 },
    { "Hz", "k M G", "", "frequency", 1 },
    { "V", "m k", "volt", "voltage", 1 },
    { "A", "µ μ m k", "amp ampere", "current", 1 },
    { "Ah", "m", "", "capacity", 1 },
    { "N", "k", "newton", "force", 1 },
    { "Pa", "h k M G", "", "pressure", 1 },
    { "bar", "m", "", "pressure", 1e5 },
    { "°C ℃", "", "", "celsius", 1 },
    { "°F ℉", "", "", "fahrenheit", 1 },
    { "pcs", "", "piece", "piece", 1 },
};

static const struct unit_prefix {
    const char *symbol, *name;
    double factor;
} prefixes[] = {
    { "", "", 1 },
    { "k", "kilo", 1e3 },
    { "K", nullptr, 1e3 },
    { "m", "milli", 1e-3 },
    { "c", "centi", 1e-2 },
    { "d", "deci", 1e-1 },
    { "h", "hecto", 1e2 },
    { "M", "mega", 1e6 },
    { "G", "giga", 1e9 },
    { "T", "tera", 1e12 },
    { "P", "peta", 1e15 },
    { "µ", "micro", 1e-6 },
    { "μ", nullptr, 1e-6 },
    { "u", nullptr, 1e-6 },
    { "n", "nano", 1e-9 },
    { "Ki", nullptr, 0x1p10 },
    { "Mi", nullptr, 0x1p20 },
    { "Gi", nullptr, 0x1p30 },
    { "Ti", nullptr, 0x1p40 },
    { "Pi", nullptr, 0x1p50 },
};

static struct slice in_lower_case(struct slice text, char out[static UNIT_BYTES_MAX])
{
    const size_t len = text.len <= UNIT_BYTES_MAX ? text.len : 0;
    for (size_t i = 0; i < len; i++) {
        out[i] = (char)tolower((unsigned char)text.data[i]);
    }
    return slice_make(out, len);
}

static bool is_named(struct slice word, const char *names)
{
    return line_is_one_of(word, names) ||
           (line_ends_with_any(word, "s") &&
            line_is_one_of(slice_make(word.data, word.len - 1), names));
}

double unit_scale(struct slice word)
{
    static const struct {
        const char *names;
        double factor;
    } scales[] = {
        { UNIT_ONES, 1 },
        { "k thousand tsd tausend", 1e3 },
        { "lakh", 1e5 },
        { "m mm mn mln mio million millionen millones", 1e6 },
        { "cr crore", 1e7 },
        { "b bn bln mrd billion milliard milliarden", 1e9 },
        { "t tn trn trillion", 1e12 },
    };
    char room[UNIT_BYTES_MAX];
    word = in_lower_case(line_strip(word, "."), room);
    for (size_t i = 0; i < sizeof(scales) / sizeof(*scales); i++) {
        if (word.len > 3 ? is_named(word, scales[i].names)
                         : line_is_one_of(word, scales[i].names)) {
            return scales[i].factor;
        }
    }
    return 0;
}

/* Returns what follows the prefix, or an empty text if it begins otherwise. */
static struct slice behind(struct slice text, const char *prefix)
{
    const bool has = prefix != nullptr && text.len > strlen(prefix) &&
                     memcmp(text.data, prefix, strlen(prefix)) == 0;
    return has ? line_from(text, strlen(prefix)) : SLICE_LIT("");
}

static struct cell_unit read_physical(struct slice text)
{
    for (const struct unit_prefix *p = prefixes; p < prefixes + sizeof(prefixes) / sizeof(*p);
         p++) {
        const struct slice symbol = behind(text, p->symbol);
        const struct slice name = behind(text, p->name);
        for (const struct known_unit *k = known;
             symbol.len + name.len > 0 && k < known + sizeof(known) / sizeof(*k); k++) {
            const bool fits = p == prefixes ||
                              line_is_one_of(slice_from_str(p->symbol), k->prefixes);
            if (fits && (line_is_one_of(symbol, k->symbols) || is_named(name, k->names))) {
                return (struct cell_unit){ UNIT_PHYSICAL, slice_from_str(k->dimension),
                                           p->factor * k->factor };
            }
        }
    }
    return (struct cell_unit){ .kind = UNIT_UNKNOWN };
}

static bool is_currency(struct slice text)
{
    return text.len > 0 && number_find_currency(text).len == text.len;
}

/* The scale may stand on either side: "$ M", "$bn", "k€". */
static struct cell_unit read_money(struct slice text)
{
    for (size_t at = 0; at < text.len; at++) {
        const struct slice left = line_trim(slice_make(text.data, at));
        const struct slice right = line_trim(line_from(text, at));
        const struct slice currency = is_currency(right) ? right : left;
        const struct slice scale = is_currency(right) ? left : right;
        if (is_currency(currency) && (scale.len == 0 || unit_scale(scale) > 0)) {
            return (struct cell_unit){ UNIT_MONEY, currency,
                                       scale.len == 0 ? 1 : unit_scale(scale) };
        }
    }
    return (struct cell_unit){ .kind = UNIT_UNKNOWN };
}

struct cell_unit unit_read(struct slice text)
{
    char room[UNIT_BYTES_MAX];
    if (text.len == 0 || text.len > UNIT_BYTES_MAX) {
        return (struct cell_unit){ .kind = UNIT_UNKNOWN };
    }
    struct cell_unit u = read_money(text);
    u = u.kind != UNIT_UNKNOWN ? u : read_physical(text);
    if (u.kind == UNIT_UNKNOWN && unit_scale(text) > 0 && !slice_is(text, "MM")) {
        return (struct cell_unit){ UNIT_SCALE, SLICE_LIT(""), unit_scale(text) };
    }
    /* "KG" and "Litres" are sure, unlike a lone "S" or "G". */
    return u.kind != UNIT_UNKNOWN || text.len == 1 ? u : read_physical(in_lower_case(text, room));
}

double unit_ratio(struct cell_unit from, struct cell_unit to)
{
    const bool converts = from.kind != UNIT_UNKNOWN && from.kind == to.kind &&
                          slice_equal(from.dimension, to.dimension);
    return converts ? from.factor / to.factor : 0;
}

static double scale_or_giga(struct slice text)
{
    return slice_is(text, "G") ? 1e9 : unit_scale(text);
}

/* Returns what the text means beside the other one. */
static struct cell_unit read_beside(struct slice text, struct slice beside)
{
    char room[UNIT_BYTES_MAX];
    const struct cell_unit own = unit_read(text);
    const struct cell_unit other = unit_read(beside);
    const struct cell_unit minute = unit_read(SLICE_LIT("min"));
    const double scale = scale_or_giga(text);
    if (slice_is(text, "m") && unit_ratio(other, minute) > 0) {
        return minute;
    }
    if (text.len == 1 && beside.len > 1 && other.kind == UNIT_PHYSICAL) {
        const struct cell_unit small = unit_read(in_lower_case(text, room));
        return unit_ratio(small, other) > 0 ? small : own;
    }
    /* A letter may also mark a note or a group, so only a sure scale makes it one. */
    const bool is_sure = (own.kind == UNIT_SCALE && text.len > 1) || scale == 1e3;
    const bool is_settled = (other.kind == UNIT_MONEY || other.kind == UNIT_SCALE) &&
                            other.factor > 1 && (beside.len > 1 || other.factor == 1e3);
    if (scale > 0 && (is_sure || is_settled)) {
        return (struct cell_unit){ UNIT_SCALE,
                                   other.kind == UNIT_MONEY ? other.dimension : SLICE_LIT(""),
                                   scale };
    }
    return scale > 0 && own.kind != UNIT_PHYSICAL ? (struct cell_unit){ UNIT_PHYSICAL, text, 1 }
                                                  : own;
}

double unit_ratio_of_columns(struct slice from, struct slice to)
{
    const struct cell_unit a = read_beside(from, to);
    const struct cell_unit b = read_beside(to, from);
    /* "Plan (A)" and "Plan (B)" are in neither amperes nor bytes. */
    const bool are_labels = from.len == 1 && to.len == 1 && isupper((unsigned char)from.data[0]) &&
                            isupper((unsigned char)to.data[0]) &&
                            (scale_or_giga(from) == 0 || scale_or_giga(to) == 0);
    if (a.kind != UNIT_UNKNOWN && b.kind != UNIT_UNKNOWN && slice_equal(a.dimension, b.dimension)) {
        return a.factor / b.factor;
    }
    return a.kind == UNIT_UNKNOWN || b.kind == UNIT_UNKNOWN || are_labels;
}

double unit_ratio_of_literal(struct slice from, struct slice to)
{
    const struct cell_unit target = unit_read(to);
    if (slice_equal(from, to)) {
        return 1;
    }
    if (target.kind == UNIT_MONEY || target.kind == UNIT_SCALE) {
        return unit_scale(from) > 0 ? unit_scale(from) / target.factor
                                    : unit_ratio(unit_read(from), target);
    }
    /* Beside plain numbers, "5 m" is more likely a length. */
    return to.len == 0 ? (unit_read(from).kind == UNIT_SCALE ? unit_scale(from) : 0)
                       : unit_ratio(unit_read(from), target);
}

double unit_apply(double number, double ratio)
{
    const long double product = (long double)number * ratio;
    if (ratio == 1 || !isnormal(product)) {
        return (double)product;
    }
    const long double shift = powl(10, DBL_DIG - 1 - floorl(log10l(fabsl(product))));
    const long double rounded = roundl(product * shift) / shift;
    /* A third of an hour keeps all its digits, so that three of them add up to one. */
    return (double)(fabsl(rounded - product) <= 2 * DBL_EPSILON * fabsl(product) ? rounded
                                                                                 : product);
}
