/* Formula: computes a score from the scores that a point has already and from its payload. It comes
 * as JSON of the HTTP API, and is parsed once for many points:
 *
 *     {"formula": {"sum": ["$score", {"mult": [0.5, {"key": "tag", "match": {"value": "h1"}}]}]},
 *      "defaults": {"price": 10}}
 *
 * An expression is one of these:
 *
 *     a number
 *     "$score", "$score[i]"   the score from the i-th source
 *     a path                  the number there in the payload, or else in `defaults`
 *     a condition             1 when it holds, else 0 (filter.h)
 *     geo_distance, datetime  metres to a place; seconds since 1970
 *     sum, mult, div, neg, abs, max, min, sqrt, pow, exp, ln, log10, acosh of expressions
 *     lin_decay, exp_decay, gauss_decay: 1 at the target, `midpoint` at the distance `scale`
 *
 * Like a filter (filter.h) it is parsed where it enters the process, lives in the arena, and never
 * changes. NULL stands for none. A shard binds it before it computes scores.
 *
 * Threads: a formula is immutable. */
#ifndef SHOAL_SHARD_FORMULA_H
#define SHOAL_SHARD_FORMULA_H

#include "base/err.h"
#include "base/json/json.h"
#include "shard/filter/filter.h"

#include <stdbool.h>
#include <stddef.h>

struct formula;
struct state;
struct store_txn;

/* SHOAL_EPARSE: no formula; SHOAL_EINVAL: a name, a moment or a decay that cannot be;
 * SHOAL_EVALIDATION: a default that is none, or a condition that filters refuse so; SHOAL_ENOMEM.
 * The text says where. */
SHOAL_MUST_CHECK enum shoal_err formula_parse(struct json_value json, struct arena *arena,
                                              const struct formula **out, struct errbuf *why);
/* The text lives as long as the formula. */
SHOAL_MUST_CHECK enum shoal_err formula_parse_text(struct slice text, struct arena *arena,
                                                   const struct formula **out, struct errbuf *why);
/* The JSON that it was parsed from; empty for NULL. */
struct slice formula_json(const struct formula *f);

/* A formula with what its conditions mean in one shard (filter_bind.h). */
struct formula_bound {
    const struct formula *formula;
    const struct filter_bound *conditions;
};
/* SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err formula_bind(const struct formula *f, const struct state *s,
                                             struct store_txn *txn, struct arena *arena,
                                             struct formula_bound *out, struct errbuf *why);
/* False when scores can be computed without payloads. */
bool formula_needs_payload(const struct formula *f);

struct formula_point {
    struct filter_point point;
    const struct json_value *payload; /* its object; NULL: none */
    const float *scores;              /* by source; NaN: that one does not have the point */
    size_t scores_len;
};

/* SHOAL_EINVAL: a value is missing or of another type, or the result is no finite number. */
SHOAL_MUST_CHECK enum shoal_err formula_score(const struct formula_bound *f,
                                              const struct formula_point *point, float *out,
                                              struct errbuf *why);

#endif
