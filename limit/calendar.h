/* Calendar: a quota of a day or a month of UTC, as an algorithm for the accounts of a store: it has
 * what this process has borrowed from the ledger (ledger.h). Private to the room. */
#ifndef SHOAL_LIMIT_CALENDAR_H
#define SHOAL_LIMIT_CALENDAR_H

#include "limit/algorithm.h"
#include "limit/ledger.h"

/* Fills what there is to ask, but for the budget; false when there is nothing. `all`: as
 * limiter_ledger_asks. */
bool calendar_ask(const struct limit_rule *rule, void *state, uint64_t now_ns, uint64_t now_s,
                  bool all, struct ledger_ask *out);
/* To what was asked about the period that ends at ends_s; as limiter_ledger_answer. */
void calendar_answer(const struct limit_rule *rule, void *state, uint64_t ends_s,
                     const struct ledger_grant *grant, uint64_t ends_ns, uint64_t now_ns);
/* When there may be something to ask, if nobody uses the state before; LIMIT_AT_NEVER. */
uint64_t calendar_asks_at_ns(const void *state);
/* Returns whether the ledger has yet to answer what the state has to say. */
bool calendar_is_reporting(const void *state);
/* The beginning of the rule's day or month at that time, both in seconds since 1970. */
uint64_t calendar_begin_s(const struct limit_rule *rule, uint64_t now_s);
/* The end of the rule's day or month at that time, both in seconds since 1970. */
uint64_t calendar_end_s(const struct limit_rule *rule, uint64_t now_s);

#endif
