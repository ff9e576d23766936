/* Ledger: quotas of a day or a month, which have to hold whatever restarts. What each budget has
 * given out is kept by somebody who does not forget it, the ledger; in Shoal that is the catalog
 * (server/catalog/catalog_ledger.h).
 *
 * Every process borrows from it in portions, which grow with its usage up to a hundredth of the
 * quota, and lets requests pass from these in its own memory. What is borrowed counts as taken, in
 * the ledger, before it is used. So never more passes than the quota, in all processes together,
 * whoever dies; and who dies loses what it had borrowed, which is at most LEDGER_HELD_PERCENT of
 * the quota. It gives back what nobody wants for LEDGER_IDLE_S, what it has of a rule that changes,
 * and all when it is told to end.
 *
 * The budget of a tenant or a key belongs to a unit and a period, whatever the rule's name and
 * quota are. So its usage outlasts a change of either.
 *
 * Days and months are those of UTC, by the clock of the process that asks. Each has an entry of its
 * own, so that clocks which differ a little move a few requests to the day before, and no more.
 *
 * While the ledger cannot be reached, a process goes on with what it has, and refuses the rest.
 *
 * This is the core: no thread, no socket, no clock. limiter_ledger_asks() tells what to ask;
 * server/limits/quota_client.h does it.
 *
 * Threads: any. */
#ifndef SHOAL_LIMIT_LEDGER_H
#define SHOAL_LIMIT_LEDGER_H

#include "base/clock.h"
#include "limit/limit.h"

#define LEDGER_HELD_PERCENT 2 /* or one unit, where that is more */
#define LEDGER_IDLE_S 300u
#define LEDGER_ASKS_MAX 64 /* in one message */
/* A process sends no more, since a new budget may take a second entry of the command. */
#define LEDGER_BATCH (LEDGER_ASKS_MAX / 2)
#define LEDGER_FORMERS 2

/* All of it is about one budget in one day or month. */
struct ledger_ask {
    uint64_t budget;
    uint64_t ends_s; /* of the day or the month, since 1970 */
    uint64_t quota;
    uint64_t back; /* was borrowed, and is not needed */
    uint64_t owed; /* was used beyond all that was borrowed */
    uint64_t need; /* a request waits for so much; 0: none does */
    uint64_t want; /* 0: nothing; else at least `need` */
    bool some;     /* less than `need` will do */
    /* Of a guest: the budget in which the ledger counts the guests of its tenant, so that no tenant
     * fills it. 0: it is no guest. */
    uint64_t share;
    /* Release 0.6.0 counts by the rule's name: first a name's own usage, then that of a tenant's
     * children. An empty budget begins with their sum. 0: there is none. */
    uint64_t formers[LEDGER_FORMERS];
};

struct ledger_grant {
    uint64_t amount;
    uint64_t left; /* of the quota, to be borrowed by anybody */
};

/* Returns the budget that is named after a name and a rule's name, unit and period. */
uint64_t ledger_budget(enum limit_kind kind, struct slice name, const struct limit_rule *rule);
/* Returns a rule with the budget of every first rule of that unit, for a month or else a day. */
struct limit_rule ledger_first_rule(enum limit_unit unit, bool is_month);
/* Sets budget, ends_s, quota, share and formers of a name's rule, and zeroes the rest. False: the
 * rule is not of a day or a month. */
bool ledger_name_budget(enum limit_kind kind, struct slice name, const struct limit_rule *rule,
                        uint64_t now_s, struct ledger_ask *out);

/* Identifies who asked, for the answer. */
struct ledger_place {
    uint64_t hash;
    uint64_t serial;
    size_t rule;
    uint64_t ends_s;
};

/* What is to be asked now, at most `max` of it; fewer than `max`: that is all. now_s: since 1970.
 * `all`: gives back whatever is not used, because the process ends. */
size_t limiter_ledger_asks(struct limiter *l, uint64_t now_ns, uint64_t now_s, bool all,
                           struct ledger_place *places, struct ledger_ask *asks, size_t max);
/* To everything that was asked. NULL: it is not known what became of it. ends_ns: of the day or the
 * month, by the limiter's clock. */
void limiter_ledger_answer(struct limiter *l, const struct ledger_place *place,
                           const struct ledger_grant *grant, uint64_t ends_ns, uint64_t now_ns);
/* Waits until the ledger has heard all that this process has to say about the name, as after
 * limiter_change_rules, but at most until `until_ns`. */
void limiter_await_ledger(struct limiter *l, enum limit_kind kind, struct slice name,
                          const struct clock *clock, uint64_t until_ns);
/* Names the job that sends asks, or NULL. It is woken when a request needs an answer. */
struct job;
void limiter_set_ledger_job(struct limiter *l, struct job *job);

#endif
