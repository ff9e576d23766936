#include "base/buf.h"
#include "base/json/json_read.h"
#include "shard/field/datetime.h"
#include "shard/field/field.h"
#include "shard/filter/formula_tree.h"
#include "shard/state/field_keys.h"

#include <assert.h>
#include <math.h>

#define MIDPOINT_DEFAULT 0.5
#define SCALE_DEFAULT 1.0

/* What stands for the i-th score (name empty), or for the value at a path. */
struct fallback {
    struct slice name; /* field_name's spelling */
    uint64_t source;
    struct json_value value;
};

struct formula_parser {
    struct formula *formula;
    struct arena *arena;
    struct fallback *fallbacks;
    size_t fallbacks_len;
    struct errbuf *why;
};

static enum shoal_err no_memory(const struct formula_parser *p)
{
    return err_set(p->why, SHOAL_ENOMEM, "out of memory for a formula");
}

static enum shoal_err wrong(const struct formula_parser *p, struct json_value v, const char *wanted)
{
    return err_set(p->why, SHOAL_EPARSE, "must be %s, not %s", wanted,
                   json_kind_name(json_kind(v)));
}

bool formula_take(const struct formula_part *part, struct json_value v, double *number,
                  struct geo_point *place)
{
    struct slice text;
    int64_t us = 0;
    switch (part->op) {
    case FORMULA_DISTANCE: return field_place(v, place) && geo_point_valid(*place);
    case FORMULA_MOMENT:
        if (!json_string(v, &text) || !datetime_parse(text, &us)) {
            return false;
        }
        *number = (double)us / 1e6;
        return true;
    default: return json_f64(v, number);
    }
}

/* --- names ------------------------------------------------------------------------------------ */

/* "$score", "$score[2]"; false when it is none of ours. */
static bool parse_score(struct slice name, uint64_t *source)
{
    static const char word[] = "$score";
    const size_t len = sizeof(word) - 1;
    uint64_t n = 0;
    *source = 0;
    if (name.len < len || memcmp(name.data, word, len) != 0) {
        return false;
    }
    if (name.len == len) {
        return true;
    }
    if (name.len < len + 3 || name.len > len + 12 || name.data[len] != '[' ||
        name.data[name.len - 1] != ']') {
        return false;
    }
    for (size_t i = len + 1; i < name.len - 1; i++) {
        if (name.data[i] < '0' || name.data[i] > '9') {
            return false;
        }
        n = n * 10 + (uint64_t)(name.data[i] - '0');
    }
    *source = n;
    return true;
}

static enum shoal_err refuse_name(const struct formula_parser *p, struct slice name)
{
    return err_set(p->why, SHOAL_EINVAL, "failed to parse variable ID %.*s: Invalid reserved word",
                   json_quote_len(name), name.data);
}

static enum shoal_err parse_path(const struct formula_parser *p, struct slice text,
                                 struct json_path *path, struct slice *name)
{
    enum shoal_err rc = json_path_parse(text, p->arena, path, p->why);
    return rc == SHOAL_OK && field_name(path, p->arena, name) != SHOAL_OK ? no_memory(p) : rc;
}

/* --- defaults --------------------------------------------------------------------------------- */

static enum shoal_err take_fallback(const struct formula_parser *p, struct slice key,
                                    struct json_value v, struct fallback *out)
{
    struct json_path path;
    double number = 0;
    out->value = v;
    if (key.len == 0 || key.data[0] != '$') {
        return parse_path(p, key, &path, &out->name);
    }
    if (!parse_score(key, &out->source)) {
        return refuse_name(p, key);
    }
    return json_f64(v, &number)
               ? SHOAL_OK
               : err_set(p->why, SHOAL_EVALIDATION, "the default of a score must be a number");
}

static enum shoal_err parse_defaults(struct formula_parser *p, struct json_value v)
{
    struct slice key;
    struct json_value member;
    if (json_kind(v) != JSON_OBJECT) {
        return wrong(p, v, "an object");
    }
    if (json_len(v) > FORMULA_DEFAULTS_MAX) {
        return err_set(p->why, SHOAL_ETOOBIG, "%zu defaults; up to %d are possible", json_len(v),
                       FORMULA_DEFAULTS_MAX);
    }
    p->fallbacks = arena_array(p->arena, json_len(v), sizeof(*p->fallbacks));
    if (p->fallbacks == NULL) {
        return no_memory(p);
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &key, &member);) {
        enum shoal_err rc = take_fallback(p, key, member, &p->fallbacks[p->fallbacks_len]);
        if (rc != SHOAL_OK) {
            return err_at(p->why, rc, "%.*s", json_quote_len(key), key.data);
        }
        p->fallbacks_len++;
    }
    return SHOAL_OK;
}

static const struct json_value *find_fallback(const struct formula_parser *p, struct slice name,
                                              uint64_t source)
{
    for (size_t i = 0; i < p->fallbacks_len; i++) {
        const struct fallback *f = &p->fallbacks[i];
        if (slice_equal(f->name, name) && f->source == source) {
            return &f->value;
        }
    }
    return NULL;
}

/* --- leaves ----------------------------------------------------------------------------------- */

static enum shoal_err parse_field(struct formula_parser *p, struct slice text, enum formula_op op,
                                  struct formula_part *out)
{
    out->op = op;
    p->formula->needs_payload = true;
    enum shoal_err rc = parse_path(p, text, &out->path, &out->name);
    const struct json_value *given = rc == SHOAL_OK ? find_fallback(p, out->name, 0) : NULL;
    if (given != NULL) {
        out->has_default = formula_take(out, *given, &out->number, &out->place)
                               ? FORMULA_DEFAULT
                               : FORMULA_BAD_DEFAULT;
    }
    return rc;
}

static enum shoal_err parse_variable(struct formula_parser *p, struct slice text,
                                     struct formula_part *out)
{
    if (text.len == 0 || text.data[0] != '$') {
        return parse_field(p, text, FORMULA_NUMBER, out);
    }
    if (!parse_score(text, &out->source)) {
        return refuse_name(p, text);
    }
    out->op = FORMULA_SCORE;
    const struct json_value *given = find_fallback(p, slice_make(NULL, 0), out->source);
    if (given != NULL) {
        (void)json_f64(*given, &out->number); /* it was seen to be a number */
    }
    return SHOAL_OK;
}

static enum shoal_err parse_path_value(struct formula_parser *p, struct json_value v,
                                       enum formula_op op, struct formula_part *out)
{
    struct slice text;
    return json_string(v, &text) ? parse_field(p, text, op, out) : wrong(p, v, "a path");
}

static enum shoal_err parse_distance(struct formula_parser *p, struct json_value v,
                                     struct formula_part *out)
{
    struct json_value origin;
    struct json_value to;
    if (json_len(v) != 2 || !json_get(v, "origin", &origin) || !json_get(v, "to", &to)) {
        return err_set(p->why, SHOAL_EPARSE, "must be {\"origin\": .., \"to\": ..}");
    }
    if (!field_place(origin, &out->origin) || !geo_point_valid(out->origin)) {
        return err_set(p->why, SHOAL_EPARSE,
                       "origin: lon in -180..180 and lat in -90..90 are expected");
    }
    return parse_path_value(p, to, FORMULA_DISTANCE, out);
}

static enum shoal_err parse_moment(const struct formula_parser *p, struct json_value v,
                                   struct formula_part *out)
{
    struct slice text;
    out->op = FORMULA_MOMENT;
    if (!json_string(v, &text)) {
        return wrong(p, v, "a date (RFC 3339)");
    }
    if (!formula_take(out, v, &out->number, NULL)) {
        return err_set(p->why, SHOAL_EINVAL, "failed to parse date-time %.*s", json_quote_len(text),
                       text.data);
    }
    out->op = FORMULA_CONSTANT;
    return SHOAL_OK;
}

static enum shoal_err parse_condition(const struct formula_parser *p, struct json_value v,
                                      struct formula_part *out)
{
    struct formula *f = p->formula;
    out->op = FORMULA_CONDITION;
    if (f->conditions == NULL) {
        f->conditions = arena_array(p->arena, FORMULA_PARTS_MAX, sizeof(struct filter *));
    }
    if (f->conditions == NULL) {
        return no_memory(p);
    }
    enum shoal_err rc = filter_parse_condition(v, p->arena, &out->condition, p->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    assert(f->conditions_len < FORMULA_PARTS_MAX); /* each is a part */
    out->source = f->conditions_len;
    f->conditions[f->conditions_len++] = out->condition;
    f->needs_payload = f->needs_payload || filter_needs_payload(out->condition);
    return SHOAL_OK;
}

/* --- what is made of other parts -------------------------------------------------------------- */

static enum shoal_err parse_part(struct formula_parser *p, struct json_value v,
                                 struct formula_part *out);

static enum shoal_err make_parts(const struct formula_parser *p, struct formula_part *out,
                                 size_t len)
{
    out->parts_len = len;
    out->parts = arena_array(p->arena, len, sizeof(*out->parts));
    return out->parts == NULL ? no_memory(p) : SHOAL_OK;
}

static enum shoal_err parse_list(struct formula_parser *p, struct json_value v,
                                 struct formula_part *out)
{
    struct json_value item;
    size_t i = 0;
    if (json_kind(v) != JSON_ARRAY) {
        return wrong(p, v, "an array of expressions");
    }
    if (json_len(v) > FORMULA_PARTS_MAX) {
        return err_set(p->why, SHOAL_ETOOBIG, "a formula of more than %d parts", FORMULA_PARTS_MAX);
    }
    if (json_len(v) == 0 && (out->op == FORMULA_MAX || out->op == FORMULA_MIN)) {
        return err_set(p->why, SHOAL_EVALIDATION, "at least one expression is needed");
    }
    enum shoal_err rc = make_parts(p, out, json_len(v));
    for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, NULL, &item); i++) {
        rc = parse_part(p, item, &out->parts[i]);
        if (rc != SHOAL_OK) {
            return err_at(p->why, rc, "[%zu]", i);
        }
    }
    return rc;
}

/* One of the members that an operator names. */
static enum shoal_err parse_named(struct formula_parser *p, struct json_value v, const char *name,
                                  struct formula_part *out)
{
    struct json_value member;
    if (!json_get(v, name, &member)) {
        return err_set(p->why, SHOAL_EPARSE, "key \"%s\" is missing", name);
    }
    enum shoal_err rc = parse_part(p, member, out);
    return rc == SHOAL_OK ? rc : err_at(p->why, rc, "%s", name);
}

static enum shoal_err take_float(const struct formula_parser *p, struct json_value v,
                                 const char *key, double *out)
{
    struct json_value member;
    if (!json_given(v, key, &member)) {
        return SHOAL_OK;
    }
    if (!json_f64(member, out)) {
        return err_at(p->why, wrong(p, member, "a number"), "%s", key);
    }
    *out = (double)(float)*out;
    return SHOAL_OK;
}

static enum shoal_err check_keys(const struct formula_parser *p, struct json_value v,
                                 const char *const keys[4])
{
    struct slice key;
    struct json_value member;
    if (json_kind(v) != JSON_OBJECT) {
        return wrong(p, v, "an object");
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &key, &member);) {
        size_t i = 0;
        while (i < 4 && keys[i] != NULL && !slice_is(key, keys[i])) {
            i++;
        }
        if (i == 4 || keys[i] == NULL) {
            return err_set(p->why, SHOAL_EPARSE, "unknown key \"%.*s\"", json_quote_len(key),
                           key.data);
        }
    }
    return SHOAL_OK;
}

/* The two operands of an object with these keys; the second may be missing, a constant of 0, where
 * `needs_both` is false. */
static enum shoal_err parse_two(struct formula_parser *p, struct json_value v,
                                const char *const keys[4], bool needs_both,
                                struct formula_part *out)
{
    struct json_value member;
    enum shoal_err rc = check_keys(p, v, keys);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = make_parts(p, out, 2);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = parse_named(p, v, keys[0], &out->parts[0]);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return needs_both || json_given(v, keys[1], &member)
               ? parse_named(p, v, keys[1], &out->parts[1])
               : SHOAL_OK;
}

static enum shoal_err parse_pair(struct formula_parser *p, struct json_value v,
                                 struct formula_part *out)
{
    static const char *const of_div[4] = { "left", "right", "by_zero_default" };
    static const char *const of_pow[4] = { "base", "exponent" };
    struct json_value member;
    enum shoal_err rc = parse_two(p, v, out->op == FORMULA_DIV ? of_div : of_pow, true, out);
    if (rc != SHOAL_OK || out->op == FORMULA_POW) {
        return rc;
    }
    out->has_number = json_given(v, of_div[2], &member);
    return take_float(p, v, of_div[2], &out->number);
}

/* The slope that makes the decay `midpoint` at the distance `scale`. */
static enum shoal_err find_slope(const struct formula_parser *p, struct formula_part *out,
                                 double midpoint, double scale)
{
    const bool linear = out->op == FORMULA_LIN_DECAY;
    if (linear ? !(midpoint >= 0 && midpoint <= 1) : !(midpoint > 0 && midpoint < 1)) {
        return err_set(p->why, SHOAL_EINVAL, "%s midpoint should be in the range %s, got %g.",
                       linear ? "Linear decay" : "Decay", linear ? "[0.0, 1.0]" : "(0.0, 1.0)",
                       midpoint);
    }
    if (!(scale > 0)) {
        return err_set(p->why, SHOAL_EINVAL, "Decay scale should be non-zero positive, got %g.",
                       scale);
    }
    switch (out->op) {
    case FORMULA_LIN_DECAY: out->number = (1 - midpoint) / scale; break;
    case FORMULA_EXP_DECAY: out->number = log(midpoint) / scale; break;
    default: out->number = log(midpoint) / (scale * scale); break;
    }
    return SHOAL_OK;
}

static enum shoal_err parse_decay(struct formula_parser *p, struct json_value v,
                                  struct formula_part *out)
{
    static const char *const keys[4] = { "x", "target", "scale", "midpoint" };
    double midpoint = MIDPOINT_DEFAULT;
    double scale = SCALE_DEFAULT;
    enum shoal_err rc = parse_two(p, v, keys, false, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = take_float(p, v, "midpoint", &midpoint);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = take_float(p, v, "scale", &scale);
    return rc != SHOAL_OK ? rc : find_slope(p, out, midpoint, scale);
}

static const struct operator
{
    const char *key;
    enum formula_op op;
}
operators[] = {
    { "sum", FORMULA_SUM },
    { "mult", FORMULA_MULT },
    { "max", FORMULA_MAX },
    { "min", FORMULA_MIN },
    { "neg", FORMULA_NEG },
    { "abs", FORMULA_ABS },
    { "sqrt", FORMULA_SQRT },
    { "exp", FORMULA_EXP },
    { "ln", FORMULA_LN },
    { "log10", FORMULA_LOG10 },
    { "acosh", FORMULA_ACOSH },
    { "div", FORMULA_DIV },
    { "pow", FORMULA_POW },
    { "lin_decay", FORMULA_LIN_DECAY },
    { "exp_decay", FORMULA_EXP_DECAY },
    { "gauss_decay", FORMULA_GAUSS_DECAY },
    { "geo_distance", FORMULA_DISTANCE },
    { "datetime_key", FORMULA_MOMENT },
    { "datetime", FORMULA_CONSTANT },
};

static enum shoal_err parse_operands(struct formula_parser *p, struct json_value v,
                                     struct formula_part *out)
{
    switch (out->op) {
    case FORMULA_SUM:
    case FORMULA_MULT:
    case FORMULA_MAX:
    case FORMULA_MIN: return parse_list(p, v, out);
    case FORMULA_DIV:
    case FORMULA_POW: return parse_pair(p, v, out);
    case FORMULA_LIN_DECAY:
    case FORMULA_EXP_DECAY:
    case FORMULA_GAUSS_DECAY: return parse_decay(p, v, out);
    case FORMULA_DISTANCE: return parse_distance(p, v, out);
    case FORMULA_MOMENT: return parse_path_value(p, v, FORMULA_MOMENT, out);
    case FORMULA_CONSTANT: return parse_moment(p, v, out);
    default: break;
    }
    enum shoal_err rc = make_parts(p, out, 1);
    return rc == SHOAL_OK ? parse_part(p, v, out->parts) : rc;
}

/* An object with an operator's key alone; any other is a condition. */
static enum shoal_err parse_object(struct formula_parser *p, struct json_value v,
                                   struct formula_part *out)
{
    struct slice key;
    struct json_value member;
    struct json_iter it = json_iter(v);
    const bool alone = json_len(v) == 1 && json_next(&it, &key, &member);
    for (size_t i = 0; alone && i < sizeof(operators) / sizeof(operators[0]); i++) {
        if (slice_is(key, operators[i].key)) {
            out->op = operators[i].op;
            enum shoal_err rc = parse_operands(p, member, out);
            return rc == SHOAL_OK ? rc : err_at(p->why, rc, "%s", operators[i].key);
        }
    }
    return parse_condition(p, v, out);
}

/* As deep as JSON may be. */
static enum shoal_err parse_part(struct formula_parser *p, struct json_value v,
                                 struct formula_part *out)
{
    struct slice text;
    if (++p->formula->parts_len > FORMULA_PARTS_MAX) {
        return err_set(p->why, SHOAL_ETOOBIG, "a formula of more than %d parts", FORMULA_PARTS_MAX);
    }
    if (json_f64(v, &out->number)) {
        out->op = FORMULA_CONSTANT;
        out->number = (double)(float)out->number;
        return SHOAL_OK;
    }
    if (json_string(v, &text)) {
        return parse_variable(p, text, out);
    }
    return json_kind(v) == JSON_OBJECT ? parse_object(p, v, out)
                                       : wrong(p, v, "a number, a name or an object");
}

/* --- the whole -------------------------------------------------------------------------------- */

static enum shoal_err parse_members(struct formula_parser *p, struct json_value json)
{
    static const char *const keys[4] = { "formula", "defaults" };
    struct json_value member;
    enum shoal_err rc = check_keys(p, json, keys);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_given(json, "defaults", &member)) {
        rc = parse_defaults(p, member);
        if (rc != SHOAL_OK) {
            return err_at(p->why, rc, "defaults");
        }
    }
    return parse_named(p, json, "formula", &p->formula->root);
}

static enum shoal_err parse(struct json_value json, struct slice text, struct arena *arena,
                            const struct formula **out, struct errbuf *why)
{
    struct formula *f = arena_array(arena, 1, sizeof(*f));
    struct formula_parser p = { .formula = f, .arena = arena, .why = why };
    if (f == NULL) {
        return no_memory(&p);
    }
    f->json = text;
    const enum shoal_err rc = parse_members(&p, json);
    if (rc != SHOAL_OK) {
        return rc;
    }
    assert(f->parts_len > 0 && f->parts_len <= FORMULA_PARTS_MAX);
    *out = f;
    return SHOAL_OK;
}

enum shoal_err formula_parse(struct json_value json, struct arena *arena,
                             const struct formula **out, struct errbuf *why)
{
    struct buf text;
    struct slice kept;
    *out = NULL;
    buf_init(&text, arena->max);
    (void)json_print(json, &text);
    if (buf_keep(&text, arena, &kept) != SHOAL_OK) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a formula");
    }
    return parse(json, kept, arena, out, why);
}

enum shoal_err formula_parse_text(struct slice text, struct arena *arena,
                                  const struct formula **out, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    *out = NULL;
    enum shoal_err rc = json_parse(text, &doc, why);
    if (rc != SHOAL_OK) {
        return err_at(why, rc, "formula");
    }
    rc = parse(json_root(doc), text, arena, out, why);
    json_free(doc);
    return rc;
}

struct slice formula_json(const struct formula *f)
{
    return f != NULL ? f->json : slice_make(NULL, 0);
}

bool formula_needs_payload(const struct formula *f)
{
    return f->needs_payload;
}
