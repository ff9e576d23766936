/* Asking a parsed formula of one point. Nothing here allocates. The arithmetic is that of the
 * Qdrant server (1.19): in double, a product ends at its first zero, a quotient of zero is zero,
 * and what is not finite is an error and no score. */
#include "base/work.h"
#include "shard/filter/filter_bind.h"
#include "shard/filter/formula_tree.h"

#include <assert.h>
#include <float.h>
#include <inttypes.h>
#include <math.h>

/* The work of one part of a formula. */
#define PART_STEPS 8u

struct formula_scoring {
    const struct filter_bound *conditions;
    const struct formula_point *point;
    struct errbuf *why;
};

static enum shoal_err score(const struct formula_scoring *a, const struct formula_part *part,
                            double *out);

static enum shoal_err checked(const struct formula_scoring *a, double x, const char *what,
                              double of, double *out)
{
    *out = x;
    return isfinite(x)
               ? SHOAL_OK
               : err_set(a->why, SHOAL_EINVAL,
                         "The expression %s(%g) = %g produced a non-finite number", what, of, x);
}

/* --- the payload ------------------------------------------------------------------------------ */

struct formula_values {
    const struct formula_part *part;
    size_t len;
    struct json_value first;
};

/* Of several places the nearest counts. One that is no place stays, and is refused. */
static void keep_nearest(struct formula_values *values, struct json_value v)
{
    const struct formula_part *part = values->part;
    struct geo_point kept;
    struct geo_point other;
    if (formula_take(part, values->first, NULL, &kept) &&
        (!formula_take(part, v, NULL, &other) ||
         geo_distance_m(part->origin, other) < geo_distance_m(part->origin, kept))) {
        values->first = v;
    }
}

static bool found_value(void *arg, struct json_value v)
{
    struct formula_values *values = arg;
    if (json_kind(v) != JSON_NULL && values->len > 0 && values->part->op == FORMULA_DISTANCE) {
        keep_nearest(values, v);
    } else if (json_kind(v) != JSON_NULL) {
        values->first = values->len == 0 ? v : values->first;
        values->len++;
    }
    return values->len < 2;
}

static const char *type_of(const struct formula_part *part)
{
    switch (part->op) {
    case FORMULA_DISTANCE: return "geo point";
    case FORMULA_MOMENT: return "datetime";
    default: return "number";
    }
}

/* A null is no value. */
static enum shoal_err take_value(const struct formula_scoring *a, const struct formula_part *part,
                                 double *number, struct geo_point *place)
{
    struct formula_values values = { .part = part };
    const char *trouble = "No value found in a payload nor defaults";
    if (a->point->payload != NULL) {
        (void)work_spend(
            json_path_walk_values(&part->path, *a->point->payload, found_value, &values));
    }
    if (values.len == 0 && part->has_default == FORMULA_DEFAULT) {
        *number = part->number;
        *place = part->place;
        return SHOAL_OK;
    }
    if (values.len == 1 && formula_take(part, values.first, number, place)) {
        return SHOAL_OK;
    }
    if (values.len > 0 || part->has_default == FORMULA_BAD_DEFAULT) {
        trouble = values.len > 1 ? "There are several values" : "The value is of another type";
    }
    return err_set(a->why, SHOAL_EINVAL,
                   "Expected %s value for %.*s in the payload and/or in the formula defaults. "
                   "Error: %s",
                   type_of(part), (int)(part->name.len < 80 ? part->name.len : 80), part->name.data,
                   trouble);
}

static enum shoal_err score_value(const struct formula_scoring *a, const struct formula_part *part,
                                  double *out)
{
    struct geo_point place = { 0 };
    const enum shoal_err rc = take_value(a, part, out, &place);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (part->op == FORMULA_DISTANCE) {
        *out = geo_distance_m(part->origin, place);
    }
    return SHOAL_OK;
}

/* --- operators -------------------------------------------------------------------------------- */

static enum shoal_err score_list(const struct formula_scoring *a, const struct formula_part *part,
                                 double *out)
{
    double all = part->op == FORMULA_SUM ? 0 : 1;
    double x = 0;
    for (size_t i = 0; i < part->parts_len; i++) {
        enum shoal_err rc = score(a, &part->parts[i], &x);
        if (rc != SHOAL_OK) {
            return rc;
        }
        switch (part->op) {
        case FORMULA_SUM: all += x; break;
        case FORMULA_MAX: all = i == 0 ? x : fmax(all, x); break;
        case FORMULA_MIN: all = i == 0 ? x : fmin(all, x); break;
        default:
            if (x == 0) {
                *out = 0; /* whatever stands behind it */
                return SHOAL_OK;
            }
            all *= x;
            break;
        }
    }
    *out = all;
    return SHOAL_OK;
}

static enum shoal_err score_one(const struct formula_scoring *a, const struct formula_part *part,
                                double *out)
{
    assert(part->parts_len == 1);
    double x = 0;
    enum shoal_err rc = score(a, part->parts, &x);
    if (rc != SHOAL_OK) {
        return rc;
    }
    switch (part->op) {
    case FORMULA_NEG: *out = -x; return SHOAL_OK;
    case FORMULA_ABS: *out = fabs(x); return SHOAL_OK;
    case FORMULA_SQRT: return checked(a, sqrt(x), "sqrt", x, out);
    case FORMULA_EXP: return checked(a, exp(x), "exp", x, out);
    case FORMULA_LN: return checked(a, log(x), "ln", x, out);
    case FORMULA_LOG10: return checked(a, log10(x), "log10", x, out);
    default: return checked(a, acosh(x), "acosh", x, out);
    }
}

static enum shoal_err score_pair(const struct formula_scoring *a, const struct formula_part *part,
                                 double *out)
{
    assert(part->parts_len == 2);
    const bool divides = part->op == FORMULA_DIV;
    double x = 0;
    double y = 0;
    enum shoal_err rc = score(a, &part->parts[0], &x);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (divides && x == 0) {
        *out = 0;
        return SHOAL_OK;
    }
    rc = score(a, &part->parts[1], &y);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = divides && y == 0 && part->has_number ? part->number : divides ? x / y : pow(x, y);
    return isfinite(*out) ? SHOAL_OK
                          : err_set(a->why, SHOAL_EINVAL,
                                    "The expression %g%s%g = %g produced a non-finite number", x,
                                    divides ? "/" : "^", y, *out);
}

static enum shoal_err score_decay(const struct formula_scoring *a, const struct formula_part *part,
                                  double *out)
{
    assert(part->parts_len == 2);
    double x = 0;
    double target = 0;
    enum shoal_err rc = score(a, &part->parts[0], &x);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = score(a, &part->parts[1], &target);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const double off = fabs(x - target);
    switch (part->op) {
    case FORMULA_LIN_DECAY: *out = fmax(1 - part->number * off, 0); break;
    case FORMULA_EXP_DECAY: *out = exp(part->number * off); break;
    default: *out = exp(part->number * off * off); break;
    }
    return SHOAL_OK;
}

static double known_score(const struct formula_scoring *a, const struct formula_part *part)
{
    const struct formula_point *p = a->point;
    const bool known = part->source < p->scores_len && !isnan(p->scores[part->source]);
    return known ? (double)p->scores[part->source] : part->number;
}

static enum shoal_err score(const struct formula_scoring *a, const struct formula_part *part,
                            double *out)
{
    if (!work_spend(PART_STEPS)) {
        return work_status(a->why);
    }
    switch (part->op) {
    case FORMULA_CONSTANT: *out = part->number; return SHOAL_OK;
    case FORMULA_SCORE: *out = known_score(a, part); return SHOAL_OK;
    case FORMULA_NUMBER:
    case FORMULA_DISTANCE:
    case FORMULA_MOMENT: return score_value(a, part, out);
    case FORMULA_CONDITION:
        *out = filter_matches(&a->conditions[part->source], &a->point->point, a->point->payload)
                   ? 1
                   : 0;
        return SHOAL_OK;
    case FORMULA_SUM:
    case FORMULA_MULT:
    case FORMULA_MAX:
    case FORMULA_MIN: return score_list(a, part, out);
    case FORMULA_NEG:
    case FORMULA_ABS:
    case FORMULA_SQRT:
    case FORMULA_EXP:
    case FORMULA_LN:
    case FORMULA_LOG10:
    case FORMULA_ACOSH: return score_one(a, part, out);
    case FORMULA_DIV:
    case FORMULA_POW: return score_pair(a, part, out);
    case FORMULA_LIN_DECAY:
    case FORMULA_EXP_DECAY:
    case FORMULA_GAUSS_DECAY: return score_decay(a, part, out);
    }
    assert(false && "every operator is listed");
    return SHOAL_EINVAL;
}

enum shoal_err formula_score(const struct formula_bound *f, const struct formula_point *point,
                             float *out, struct errbuf *why)
{
    const struct formula_scoring a = { .conditions = f->conditions, .point = point, .why = why };
    double x = 0;
    *out = 0;
    const enum shoal_err rc = score(&a, &f->formula->root, &x);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!(fabs(x) <= (double)FLT_MAX)) {
        return err_set(why, SHOAL_EINVAL, "The expression %g produced a non-finite number", x);
    }
    *out = (float)x;
    return SHOAL_OK;
}

enum shoal_err formula_bind(const struct formula *f, const struct state *s, struct store_txn *txn,
                            struct arena *arena, struct formula_bound *out, struct errbuf *why)
{
    struct filter_bound *conditions = arena_array(arena, f->conditions_len, sizeof(*conditions));
    if (conditions == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a formula");
    }
    for (size_t i = 0; i < f->conditions_len; i++) {
        enum shoal_err rc = filter_bind(f->conditions[i], s, txn, arena, &conditions[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    *out = (struct formula_bound){ .formula = f, .conditions = conditions };
    return SHOAL_OK;
}
