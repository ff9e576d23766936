/* Strings and numbers: their limits as leaves, which are rules of the grammar, and as verdicts on
 * the values of an enum. */
#include "base/hash.h"
#include "base/json/json_members.h"
#include "slm/schema/number_range.h"
#include "slm/schema/pattern.h"
#include "slm/schema/schema_node.h"

#include <math.h>
#include <stdio.h>

#define MIN_LENGTH_MAX 2000 /* llama.cpp repeats no more often. */
#define BLOCKS_MAX 1024

#define YEAR "[1-9]\\d{3}"
#define LEAP_YEAR "[1-9]\\d(0[48]|[2468][048]|[13579][26])|([2468][048]|[13579][26])00"
#define DAY "(0[1-9]|1[0-2])-(0[1-9]|1\\d|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31"
#define DATE "(" YEAR "-(" DAY ")|(" LEAP_YEAR ")-02-29)"
#define HOUR_MINUTE "([01]\\d|2[0-3]):[0-5]\\d"
#define TIME HOUR_MINUTE ":[0-5]\\d(\\.\\d{1,6})?(Z|[+-]" HOUR_MINUTE ")"
#define HOST_LABEL "[a-zA-Z0-9]+(-[a-zA-Z0-9]+)*"
#define EMAIL "[\\w%+-]+(\\.[\\w%+-]+)*@(" HOST_LABEL "\\.)+[a-zA-Z]{2,}"
#define OCTET "(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)"
#define HEX "[0-9a-fA-F]"
#define HEXTET HEX "{1,4}"
#define PATH_CHARACTER "([\\w.~!$&'()*+,;=:@-]|%" HEX HEX ")"
#define PATH_REST "(/" PATH_CHARACTER "*)*"
#define URI_END "(\\?(" PATH_CHARACTER "|[/?])*)?(#(" PATH_CHARACTER "|[/?])*)?"
#define URI                                                                              \
    "[a-zA-Z][a-zA-Z0-9+.-]*:(//" HOST_LABEL "(\\." HOST_LABEL ")*(:\\d{1,4})?|(///|/)?" \
    "[\\w.~-]" PATH_CHARACTER "*)" PATH_REST URI_END
#define URI_REFERENCE "(" URI "|/?([\\w.~-]+" PATH_REST ")?" URI_END ")"
#define CLOCK_DURATION "T(\\d+H(\\d+M(\\d+S)?)?|\\d+M(\\d+S)?|\\d+S)"

/* Each expression matches only texts of its format, though not all. Other formats of the standard
 * have none. A format that the standard does not name is a remark. */
static const struct {
    const char *name;
    const char *expression;
} formats[] = {
    { "date", "^" DATE "$" },
    { "time", "^" TIME "$" },
    { "date-time", "^" DATE "T" TIME "$" },
    { "duration", "^P(\\d+W|(\\d+Y(\\d+M(\\d+D)?)?|\\d+M(\\d+D)?|\\d+D)(" CLOCK_DURATION
                  ")?|" CLOCK_DURATION ")$" },
    { "email", "^" EMAIL "$" },
    { "idn-email", "^" EMAIL "$" },
    { "hostname", "^(?=.{1,63}$)" HOST_LABEL "(\\." HOST_LABEL ")*$" },
    { "idn-hostname", "^(?=.{1,63}$)" HOST_LABEL "(\\." HOST_LABEL ")*$" },
    { "ipv4", "^(" OCTET "\\.){3}" OCTET "$" },
    { "ipv6", "^((" HEXTET ":){7}" HEXTET "|((" HEXTET ":){0,3}" HEXTET ")?::((" HEXTET
              ":){0,2}" HEXTET ")?)$" },
    { "uri", "^" URI "$" },
    { "iri", "^" URI "$" },
    { "uri-reference", "^" URI_REFERENCE "$" },
    { "iri-reference", "^" URI_REFERENCE "$" },
    { "uuid", "^" HEX "{8}(-" HEX "{4}){3}-" HEX "{12}$" },
    { "json-pointer", "^(/([^~/]|~[01])*)*$" },
    { "relative-json-pointer", NULL },
    { "uri-template", NULL },
    { "regex", NULL },
};

/* Equal limits share their rules. */
struct schema_leaf {
    struct schema_leaf *next;
    uint64_t key;
    uint32_t id;
};

static uint32_t find_leaf(struct schema_compiler *c, uint64_t key)
{
    (void)schema__spend(c, c->leaves_len);
    for (const struct schema_leaf *leaf = c->leaves; leaf != NULL; leaf = leaf->next) {
        if (leaf->key == key) {
            return leaf->id;
        }
    }
    return 0;
}

static struct schema_node *make_scalar(struct schema_compiler *c, unsigned types, uint32_t leaf)
{
    struct schema_node *node = schema__node(c, SCHEMA_SCALAR, types, 0);
    if (node != NULL) {
        node->leaf = leaf;
    }
    return node;
}

/* Takes the result of printing the rules of the next leaf. */
static struct schema_node *add_leaf(struct schema_compiler *c, unsigned types, uint64_t key,
                                    enum shoal_err rc, const char *keyword, const char *problem)
{
    struct schema_leaf *leaf = schema__array(c, 1, sizeof(*leaf));
    if (leaf == NULL || rc == SHOAL_ENOTFOUND || !schema__spend(c, 0)) {
        return NULL;
    }
    if (rc == SHOAL_ENOMEM) {
        c->rc = rc;
    } else if (rc != SHOAL_OK) {
        schema__cannot_keep(c, keyword, rc == SHOAL_ETOOBIG ? "it needs too many rules" : problem);
    } else {
        *leaf = (struct schema_leaf){ c->leaves, key, ++c->leaves_len };
        c->leaves = leaf;
        c->rules_len = c->rules.len;
    }
    return make_scalar(c, types, leaf->id);
}

/* --- strings ---------------------------------------------------------------------------------- */

static void add_expression(struct schema_compiler *c, struct string_pattern *pattern,
                           struct slice expression)
{
    if (pattern->len == PATTERN_EXPRESSIONS_MAX) {
        schema__cannot_keep(c, "pattern", "too many apply to one string");
    } else {
        pattern->expressions[pattern->len++] = expression;
    }
}

static void read_string(struct schema_compiler *c, struct json_value schema,
                        struct string_pattern *pattern)
{
    struct json_value v;
    struct slice expression;
    const uint32_t min = schema__count(c, schema, "minLength", 0);
    const uint32_t max = schema__count(c, schema, "maxLength", PATTERN_NO_MAX);
    pattern->min_len = min > pattern->min_len ? min : pattern->min_len;
    pattern->max_len = max < pattern->max_len ? max : pattern->max_len;
    if (json_get_string(schema, "pattern", &expression)) {
        add_expression(c, pattern, expression);
    } else if (json_get(schema, "pattern", &v)) {
        schema__cannot_keep(c, "pattern", "its value is of the wrong type");
    }
}

static void read_format(struct schema_compiler *c, struct json_value schema,
                        struct string_pattern *pattern)
{
    for (size_t i = 0; i < sizeof(formats) / sizeof(*formats); i++) {
        if (!json_has_string(schema, "format", formats[i].name)) {
            continue;
        }
        if (formats[i].expression == NULL) {
            schema__cannot_keep(c, "format", formats[i].name);
        } else {
            add_expression(c, pattern, slice_from_str(formats[i].expression));
        }
    }
}

static enum shoal_err print_length(struct schema_compiler *c, uint32_t min, uint32_t max)
{
    struct buf *out = &c->rules;
    const uint32_t more = max - min < SCHEMA_BLOCK * BLOCKS_MAX ? max - min
                                                                : SCHEMA_BLOCK * BLOCKS_MAX;
    const uint32_t blocks = more / SCHEMA_BLOCK;
    if (min > MIN_LENGTH_MAX) {
        return SHOAL_ETOOBIG;
    }
    (void)schema__spend(c, (size_t)300 * (min / 16 + blocks + 2 * SCHEMA_BLOCK));
    (void)buf_printf(out, "leaf-%u ::= \"\\\"\" leaf-char{%u} ", c->leaves_len + 1, min);
    if (max == PATTERN_NO_MAX) {
        (void)buf_append_str(out, "leaf-char*");
    } else if (blocks == 0) {
        (void)buf_printf(out, "leaf-char{0,%u}", more);
    } else {
        (void)buf_printf(out, "(leaf-block{%u} leaf-char{0,%u} | ", blocks, more % SCHEMA_BLOCK);
        (void)buf_printf(out, "leaf-block{0,%u} leaf-char{0,%d})", blocks - 1, SCHEMA_BLOCK - 1);
    }
    return buf_append_str(out, " \"\\\"\"\n");
}

struct schema_node *schema__string(struct schema_compiler *c, const struct schema_parts *parts)
{
    struct string_pattern pattern = { .max_len = PATTERN_NO_MAX };
    for (size_t i = 0; i < parts->len; i++) {
        read_string(c, parts->list[i], &pattern);
        read_format(c, parts->list[i], &pattern);
    }
    uint64_t key = (uint64_t)pattern.min_len << 32 | pattern.max_len;
    for (size_t i = 0; i < pattern.len; i++) {
        key = hash64_seeded(pattern.expressions[i].data, pattern.expressions[i].len, key);
        (void)schema__spend(c, pattern.expressions[i].len / 16);
    }
    const uint32_t known = find_leaf(c, key);
    if (pattern.min_len > pattern.max_len || c->rc != SHOAL_OK) {
        return NULL;
    }
    if (known != 0 ||
        (pattern.len == 0 && pattern.min_len == 0 && pattern.max_len == PATTERN_NO_MAX)) {
        return make_scalar(c, TYPE_STRING, known);
    }
    const char *problem = NULL;
    const enum shoal_err rc = pattern.len == 0 ? print_length(c, pattern.min_len, pattern.max_len)
                                               : pattern__print(&pattern, c->leaves_len + 1,
                                                                &c->work_left, &c->rules, &problem);
    return add_leaf(c, TYPE_STRING, key, rc, pattern.len > 0 ? "pattern" : "minLength", problem);
}

static enum schema_verdict judge_string(struct schema_compiler *c, struct slice text,
                                        struct json_value schema)
{
    struct string_pattern pattern = { .max_len = PATTERN_NO_MAX };
    size_t len = 0;
    bool matches = true;
    read_string(c, schema, &pattern);
    for (size_t i = 0; i < text.len; i++) {
        len += ((unsigned char)text.data[i] & 0xC0U) != 0x80;
    }
    if (len < pattern.min_len || len > pattern.max_len) {
        return VALUE_VIOLATES;
    }
    if (!schema__spend(c, text.len) ||
        (pattern.len > 0 &&
         pattern__search(pattern.expressions[0], text, &c->work_left, &matches) != SHOAL_OK)) {
        return VALUE_MAY_FIT;
    }
    if (matches) {
        return VALUE_FITS;
    }
    return len == text.len ? VALUE_VIOLATES : VALUE_MAY_FIT; /* Validators agree on ASCII. */
}

/* --- numbers ---------------------------------------------------------------------------------- */

static bool read_exact(struct json_value v, long double *out)
{
    uint64_t u = 0;
    int64_t i = 0;
    double d = 0;
    const bool is_number = json_f64(v, &d);
    *out = d;
    if (json_u64(v, &u)) {
        *out = (long double)u;
    } else if (json_i64(v, &i)) {
        *out = (long double)i;
    }
    return is_number;
}

/* Tightens the low bound (sign 1) or the high one (-1). Draft 4 marks an exclusive bound by a
 * boolean. */
static void read_bound(struct schema_compiler *c, struct json_value schema, int sign,
                       struct number_bound *bound)
{
    const char *const keywords[] = { sign > 0 ? "minimum" : "maximum",
                                     sign > 0 ? "exclusiveMinimum" : "exclusiveMaximum" };
    for (size_t i = 0; i < 2; i++) {
        struct json_value v;
        struct number_bound read = { .is_exclusive = i == 1 || json_is_true(schema, keywords[1]) };
        if (!json_get(schema, keywords[i], &v) || (i == 1 && json_kind(v) == JSON_BOOL)) {
            continue;
        }
        if (!read_exact(v, &read.value)) {
            schema__cannot_keep(c, keywords[i], "its value is of the wrong type");
        } else if (sign * read.value > sign * bound->value ||
                   (read.value == bound->value && read.is_exclusive)) {
            *bound = read;
        }
    }
}

static const struct number_range all_numbers = { .low.value = -INFINITY,
                                                 .high.value = INFINITY,
                                                 .multiple = 1 };

static void read_number(struct schema_compiler *c, struct json_value schema,
                        struct number_range *range)
{
    struct json_value v;
    double step = 0;
    read_bound(c, schema, 1, &range->low);
    read_bound(c, schema, -1, &range->high);
    if (!json_get(schema, "multipleOf", &v)) {
        return;
    }
    if (!json_f64(v, &step) || step < 1 || step != floor(step) ||
        step * range->multiple > UINT16_MAX) {
        schema__cannot_keep(c, "multipleOf", "it is no small whole number");
        return;
    }
    uint32_t multiple = range->multiple;
    while (multiple % (uint32_t)step != 0) {
        multiple += range->multiple;
    }
    range->multiple = multiple;
    range->is_integer = true;
}

struct schema_node *schema__number(struct schema_compiler *c, const struct schema_parts *parts,
                                   unsigned types)
{
    struct number_range range = all_numbers;
    range.is_integer = (types & TYPE_FRACTION) == 0;
    for (size_t i = 0; i < parts->len; i++) {
        read_number(c, parts->list[i], &range);
    }
    types = range.is_integer ? TYPE_INTEGER : TYPE_NUMBER;
    char text[160];
    const int len = snprintf(text, sizeof(text), "%La %d %La %d %u %u", range.low.value,
                             range.low.is_exclusive, range.high.value, range.high.is_exclusive,
                             range.multiple, types);
    const uint64_t key = hash64(text, (size_t)len);
    const uint32_t known = find_leaf(c, key);
    if (known != 0 || c->rc != SHOAL_OK ||
        (isinf(range.low.value) && isinf(range.high.value) && range.multiple == 1)) {
        return make_scalar(c, types, known);
    }
    const enum shoal_err rc = number_range__print(&range, c->leaves_len + 1, &c->work_left,
                                                  &c->rules);
    return add_leaf(c, types, key, rc, range.multiple > 1 ? "multipleOf" : "minimum", NULL);
}

static enum schema_verdict judge_number(struct schema_compiler *c, long double x,
                                        struct json_value schema)
{
    struct number_range r = all_numbers;
    read_number(c, schema, &r);
    const bool fits = (r.low.is_exclusive ? x > r.low.value : x >= r.low.value) &&
                      (r.high.is_exclusive ? x < r.high.value : x <= r.high.value) &&
                      (!r.is_integer || fmodl(x, r.multiple) == 0);
    return fits ? VALUE_FITS : VALUE_VIOLATES;
}

/* --- values ----------------------------------------------------------------------------------- */

unsigned schema__type_of(struct json_value value)
{
    static const unsigned types[] = {
        [JSON_NULL] = TYPE_NULL,   [JSON_BOOL] = TYPE_BOOLEAN,  [JSON_U64] = TYPE_INTEGER,
        [JSON_I64] = TYPE_INTEGER, [JSON_F64] = TYPE_FRACTION,  [JSON_STRING] = TYPE_STRING,
        [JSON_ARRAY] = TYPE_ARRAY, [JSON_OBJECT] = TYPE_OBJECT,
    };
    return types[json_kind(value)];
}

enum schema_verdict schema__compare(struct json_value a, struct json_value b)
{
    struct slice texts[2];
    long double numbers[2];
    bool truths[2];
    bool is_equal = json_kind(a) == json_kind(b);
    if (json_string(a, &texts[0]) && json_string(b, &texts[1])) {
        is_equal = slice_equal(texts[0], texts[1]);
    } else if (json_bool(a, &truths[0]) && json_bool(b, &truths[1])) {
        is_equal = truths[0] == truths[1];
    } else if (read_exact(a, &numbers[0]) && read_exact(b, &numbers[1])) {
        is_equal = numbers[0] == numbers[1];
    } else if (is_equal && json_kind(a) != JSON_NULL && memcmp(&a, &b, sizeof(a)) != 0) {
        return VALUE_MAY_FIT;
    }
    return is_equal ? VALUE_FITS : VALUE_VIOLATES;
}

static enum schema_verdict judge_listed(struct schema_compiler *c, struct json_value value,
                                        struct json_value list)
{
    struct json_value v;
    enum schema_verdict best = VALUE_VIOLATES;
    for (struct json_iter it = json_iter(list);
         best != VALUE_FITS && schema__spend(c, 4) && json_next(&it, NULL, &v);) {
        const enum schema_verdict verdict = schema__compare(value, v);
        best = verdict < best ? verdict : best;
    }
    return best;
}

enum schema_verdict schema__judge(struct schema_compiler *c, struct json_value value,
                                  struct json_value schema, bool is_listed)
{
    enum schema_verdict verdicts[4] = { VALUE_FITS, VALUE_FITS, VALUE_FITS, VALUE_FITS };
    struct json_value v;
    struct slice text;
    long double x = 0;
    const bool is_number = read_exact(value, &x);
    const unsigned types = schema__spend(c, 16 * json_len(schema)) ? schema__types(c, schema) : 0;
    if ((types & schema__type_of(value)) == 0) { /* Drafts differ on whether 1.0 is an integer. */
        const bool is_whole = is_number && x == floorl(x) && (types & TYPE_INTEGER) != 0;
        verdicts[0] = is_whole ? VALUE_MAY_FIT : VALUE_VIOLATES;
    }
    if (json_get(schema, "const", &v)) {
        verdicts[1] = schema__compare(value, v);
    }
    if (!is_listed && json_get(schema, "enum", &v)) {
        verdicts[2] = judge_listed(c, value, v);
    }
    if (is_number) {
        verdicts[3] = judge_number(c, x, schema);
    } else if (json_string(value, &text)) {
        verdicts[3] = judge_string(c, text, schema);
    }
    for (size_t i = 1; i < 4; i++) {
        verdicts[0] = verdicts[i] > verdicts[0] ? verdicts[i] : verdicts[0];
    }
    return verdicts[0];
}
