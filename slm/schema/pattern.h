/* Pattern: the rules for JSON strings that fit regular expressions (regex.h) and have a length
 * between two bounds. Private to slm/schema/. */
#ifndef SHOAL_SLM_SCHEMA_PATTERN_H
#define SHOAL_SLM_SCHEMA_PATTERN_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

#define PATTERN_EXPRESSIONS_MAX 8
#define PATTERN_NO_MAX UINT32_MAX

struct string_pattern {
    struct slice expressions[PATTERN_EXPRESSIONS_MAX]; /* All must match. */
    size_t len;
    uint32_t min_len; /* in characters */
    uint32_t max_len;
};

/* As automaton__print. Where counting up to max_len takes too many states, the strings are shorter,
 * down to 64 characters. SHOAL_EUNSUPPORTED sets *problem as regex__add returns it. */
SHOAL_MUST_CHECK enum shoal_err pattern__print(const struct string_pattern *pattern, uint32_t id,
                                               int64_t *work_left, struct buf *out,
                                               const char **problem);
/* Tells whether the expression matches in the text. SHOAL_EUNSUPPORTED, SHOAL_ETOOBIG,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pattern__search(struct slice expression, struct slice text,
                                                int64_t *work_left, bool *matches);

#endif
