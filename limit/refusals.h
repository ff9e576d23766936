/* Refusals: the metrics of what rules have refused, by rule and by tenant. Private to the room.
 *
 * Tenants and their rules are as many as an operator likes, so only the first
 * REFUSALS_SERIES_MAX pairs that refuse something get a series of their own. All later ones share
 * one.
 *
 * Threads: any. A lock is taken only to make a series. */
#ifndef SHOAL_LIMIT_REFUSALS_H
#define SHOAL_LIMIT_REFUSALS_H

#include "limit/limit.h"

#define REFUSALS_SERIES_MAX 1000

struct limit_refusals;

/* `own`: the limiter's rules, which outlive this, as do the metrics. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err refusals__new(struct metrics *metrics,
                                              const struct limit_rules *own,
                                              struct limit_refusals **out);
void refusals__free(struct limit_refusals *r); /* NULL is fine */
/* Counts each rule that refused, or would have in a dry run. */
void refusals__count(struct limit_refusals *r, const struct limit_who *who,
                     const struct limit_decision *d);

#endif
