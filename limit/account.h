/* Account: the states of one name under its rules, in one block of bytes, and the decision over the
 * accounts of all levels of who asks. Private to the room; stores keep accounts.
 *
 * Threads: none of its own; the store's locks guard accounts. Nothing allocates, nothing fails. */
#ifndef SHOAL_LIMIT_ACCOUNT_H
#define SHOAL_LIMIT_ACCOUNT_H

#include "limit/algorithm.h"
#include "limit/uses.h"

/* Accounts are small: the most that 16 states of any algorithm take. */
#define ACCOUNT_BYTES_MAX (16u << 20)

struct account {
    const struct limit_rule *rules;
    size_t rules_len;  /* 0: a level that is not asked */
    bool is_leased;    /* buckets are (lease.h) */
    bool has_calendar; /* some of the rules are of a day or a month (ledger.h) */
    /* Of each rule one behind the other, each aligned like max_align_t. All zero: the name never
     * used anything. */
    unsigned char *states;
};

/* Bytes of the states, a multiple of max_align_t's alignment. */
size_t account__size(const struct limit_rule *rules, size_t len, bool is_leased);
bool account__has_calendar(const struct limit_rules *rules);
unsigned char *account__state(const struct account *account, size_t rule);
/* What the rule is counted by. */
const struct limit_algorithm *account__algorithm(const struct account *account,
                                                 const struct limit_rule *rule);
/* Fills all of *out but statuses that were not asked for. accounts[l] belongs to level l of `who`;
 * they change only when all allow. now_ns is the store's time; times in *out count from since_ns,
 * which is not after it. */
void account__check(const struct account accounts[LIMIT_LEVELS_MAX], const struct limit_who *who,
                    const struct limit_cost *cost, uint64_t now_ns, uint64_t since_ns,
                    struct limit_decision *out);
/* Debits from the account of level `level` what the actual cost has above the reserved one;
 * `give_back`: and refunds what it has below. Leaves out what is held. */
void account__settle(const struct account *account, size_t level,
                     const struct limit_reservation *reservation, const struct limit_cost *actual,
                     bool give_back, uint64_t now_ns);
/* Gives back what is held of the reservation, to the account that it was taken from. True: other
 * gateways are to hear of it at once. */
bool account__let_go(const struct account *account, size_t level,
                     const struct limit_reservation *reservation, uint64_t now_ns);
/* Makes the states those of a new account where a copy of another's would be wrong: of what is
 * held, and of what is leased, as one of so many gateways. */
void account__begin(const struct account *account, size_t gateways);
/* What each rule has left: fills `remaining`, `reset_after_ms`, `part` and `rule` of `out`, which
 * has room for all rules. */
void account__tell_uses(const struct account *account, uint64_t now_ns, struct limit_use *out);
/* Returns whether a rule counts something that this process has used. */
bool account__has_usage(const struct account *account, uint64_t now_ns);
/* From here on the account is as good as one that is all zero. */
uint64_t account__full_at_ns(const struct account *account);

#endif
