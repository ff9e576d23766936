/* Limit: how much of something a tenant may use in a time, by rules such as "100 requests a
 * second" or "5000 generated tokens a minute".
 *
 * A rule has a name, a unit and an algorithm, by default a token bucket: `burst` tokens deep,
 * refilled evenly at `quota` tokens a window. Who asks may be counted at several levels (its
 * organisation, its tenant, its key), each with rules and buckets of its own. One check asks all
 * rules of all levels: all agree, or nothing is taken.
 *
 * What an answer will cost is not always known before: then an estimate is reserved by the check,
 * and the actual cost is settled afterwards. A refund fills the bucket again, never over its brim.
 * What was used beyond the estimate is debited and may take the bucket below empty: a debt. Nothing
 * is allowed until it is paid. A debt is at most what one window refills, and at most what an hour
 * does; the rest is forgiven, so that one long answer shuts nobody out for longer. Costs that can
 * be bounded in advance should be: see limit_cost.least.
 *
 * The arithmetic is exact, in integers, without rounding per request: over any span of T ns a
 * tenant is granted at most burst + quota * T / window tokens, refunds and forgiven debts aside.
 *
 * Time is the caller's (base/clock.h, monotonic): a check reads no clock and never blocks for
 * longer than a short lock. A clock that stands still or steps back grants nothing extra.
 *
 * Memory is bounded: a tenant whose buckets are all full again is forgotten, which changes nothing
 * for it. When there are more active tenants than `tenants_max`, those without a place of their
 * own share one; they may be refused early but can never get more than their rules say. Guests,
 * whose names a tenant makes up, take none of these places. Each tenant has a share of a table of
 * guests (base/shares.h), `tenants_max` places if it is alone, and beyond it new names are refused.
 *
 * When a name's rules change, the new ones count what was used under the old ones
 * (limit/rule_change.h).
 *
 * Behind each rule stands an algorithm (limit/algorithm.h), and behind the limiter a store of what
 * each name has left. In a cluster the gateways keep it together (limit/lease.h). Callers see none
 * of this, but that a check may have to wait for another process.
 *
 * Threads: all calls from any thread. Rules are immutable. */
#ifndef SHOAL_LIMIT_LIMIT_H
#define SHOAL_LIMIT_LIMIT_H

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/metrics.h"
#include "base/rand.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LIMIT_RULES_MAX 16
#define LIMIT_NAME_MAX 32     /* bytes of a rule's name: letters, digits, '_', '-' */
#define LIMIT_TENANT_MAX 1023 /* bytes of a level's name; more of them are ignored */
/* Bounds that keep all sums within 128 bits. */
#define LIMIT_AMOUNT_MAX (UINT64_C(1) << 40) /* quota and burst, tokens */
#define LIMIT_WINDOW_S_MAX 86400u
#define LIMIT_MONTH_S (31 * 86400u) /* stands for a month of the calendar, however long it is */
/* A debt is cut to what one window refills, and to what this time does. */
#define LIMIT_DEBT_S_MAX 3600u
#define LIMIT_LEVELS_MAX 3 /* organisation, tenant, key */
/* Rules that one check can ask. */
#define LIMIT_ASKED_MAX (LIMIT_LEVELS_MAX * LIMIT_RULES_MAX)

/* What is counted. Name in rules' text. */
#define LIMIT_UNIT_LIST(X)                                                                  \
    X(LIMIT_REQUESTS, "requests")                                                           \
    X(LIMIT_GENERATED_TOKENS, "generated_tokens")                                           \
    X(LIMIT_PROMPT_TOKENS, "prompt_tokens")             /* read by language models */       \
    X(LIMIT_EMBEDDED_TOKENS, "embedded_tokens")         /* read by embedding models */      \
    X(LIMIT_TOKENS, "tokens")                           /* the three above together */      \
    X(LIMIT_POINTS_WRITTEN, "points_written")           /* or changed, or deleted */        \
    X(LIMIT_BYTES_WRITTEN, "bytes_written")             /* stored, or of the body */        \
    X(LIMIT_BYTES_READ, "bytes_read")                   /* of the bodies of answers */      \
    X(LIMIT_CONCURRENT_REQUESTS, "concurrent_requests") /* given back at their end */       \
    X(LIMIT_MONEY, "money")                             /* in millionths (limit/money.h) */ \
    X(LIMIT_STORED_BYTES, "stored_bytes") /* No check asks for it; the server measures it. */
#define LIMIT_UNIT_ENUM(name, text) name,
enum limit_unit { LIMIT_UNIT_LIST(LIMIT_UNIT_ENUM) LIMIT_UNITS_LEN };
#undef LIMIT_UNIT_ENUM

struct limit_algorithm;

struct limit_rule {
    char name[LIMIT_NAME_MAX + 1];
    enum limit_unit unit;
    uint64_t quota;    /* tokens a window, 1..LIMIT_AMOUNT_MAX */
    uint32_t window_s; /* 1..LIMIT_WINDOW_S_MAX; 0: of what is held */
    uint64_t burst;    /* tokens at once, 1..LIMIT_AMOUNT_MAX */
    bool dry_run;      /* counts and reports, never refuses */
    bool is_exact;     /* in a cluster: see limit/lease.h */
    /* Of a day or a month: how many earlier rules have its unit and period. The enforced ones count
     * as earlier than dry runs. Set by limit_rules_parse. */
    uint8_t ordinal;
    const struct limit_algorithm *algorithm; /* static; set by limit_rules_parse */
};

struct limit_rules {
    size_t len;
    struct limit_rule rules[LIMIT_RULES_MAX];
};

/* Whose buckets they are. Names are told apart by their kind. An organisation is a tenant as its
 * children see it: it has the buckets of the tenant of that name. */
#define LIMIT_KIND_LIST(X)                \
    X(LIMIT_TENANT, "tenant")             \
    X(LIMIT_ORGANISATION, "organisation") \
    X(LIMIT_KEY, "key")                   \
    X(LIMIT_GUEST, "guest") /* "TENANT/NAME", which another program counts here */
#define LIMIT_KIND_ENUM(name, text) name,
enum limit_kind { LIMIT_KIND_LIST(LIMIT_KIND_ENUM) LIMIT_KINDS_LEN };
#undef LIMIT_KIND_ENUM

/* Returns the kind of name whose buckets a level of this kind uses. */
static inline enum limit_kind limit_budget_kind(enum limit_kind kind)
{
    return kind == LIMIT_ORGANISATION ? LIMIT_TENANT : kind;
}

struct limit_level {
    enum limit_kind kind;
    struct slice name;
    /* NULL: those that the limiter was made with. Otherwise they live as long as the decisions
     * about them. */
    const struct limit_rules *rules;
};

/* Who asks: each level has to agree. */
struct limit_who {
    size_t len;
    struct limit_level levels[LIMIT_LEVELS_MAX]; /* the outermost first */
    /* When the rules were read, by any count that rises with their changes. A request that brings
     * outdated rules does not put them back in force. */
    uint64_t epoch;
};

/* A tenant under the limiter's own rules. */
static inline struct limit_who limit_who_tenant(struct slice name)
{
    return (struct limit_who){ .len = 1, .levels = { { .name = name } } };
}

/* Amounts by unit; that of LIMIT_TOKENS is worked out. A rule whose unit has amount 0 is not asked.
 */
struct limit_cost {
    uint64_t amount[LIMIT_UNITS_LEN];
    /* 0: all or nothing. Otherwise less of the unit `some` will do as well: the check takes what
     * every rule has left, but not less than this (nor than a rule ever holds). What it took is in
     * the reservation. */
    uint64_t least;
    enum limit_unit some;
    uint64_t money; /* the exact cost by prices (limit/money.h), which the limiter does not read */
    uint64_t waited_ns; /* since the first check, if a pending one is repeated */
};

/* One rule's answer. Times count from the check's now_ns and are rounded up. */
struct limit_status {
    const struct limit_rule *rule;
    uint64_t asked;          /* tokens */
    uint64_t remaining;      /* tokens left after this check; 0 when in debt */
    uint64_t more_after_ms;  /* until more than `remaining` are left; 0: the bucket is full */
    uint64_t reset_after_ms; /* until the bucket is full, if nothing more is taken */
    uint64_t retry_after_ms; /* until the same check passes; LIMIT_NEVER: it cannot */
    enum limit_kind kind;    /* of the level whose rule it is */
    bool refused;            /* also set, without effect, for a dry-run rule */
};
#define LIMIT_NEVER UINT64_MAX

/* What a check took, to be settled once. Plain data; letting it go keeps the estimate as cost. */
struct limit_reservation {
    uint64_t charged;  /* bit LIMIT_RULES_MAX * l + i: rule i of level l was charged */
    uint32_t shared;   /* bit l: level l had no account of its own (local_store.c) */
    uint32_t gateways; /* that had the accounts together (lease.h) */
    struct limit_cost cost;
    uint64_t at_ns; /* the store's time */
};

struct limit_decision {
    bool allowed;
    /* Another process has to be asked first. Nothing was taken and nothing refused: ask again after
     * limiter_await, or take it for a refusal. */
    bool is_pending;
    const struct limit_rule *refused_by; /* the rule that makes it wait longest; NULL if allowed */
    size_t refused_at;                   /* its place in statuses */
    uint64_t retry_after_ms;             /* least wait after which all rules allow; 0 if allowed */
    uint64_t wait_ns; /* from now until what was allowed may begin: not 0 for a leaky_queue only */
    struct limit_reservation reservation; /* empty when refused */
    size_t statuses_len;                  /* rules asked, by level, in the order of the rules */
    struct limit_status statuses[LIMIT_ASKED_MAX]; /* only statuses_len of them are written */
};

/* --- rules ------------------------------------------------------------------------------------ */

/* Rules from text: "search=requests:100/s,burst=200; gen=generated_tokens:5000/min".
 *
 *     rules = rule *( ";" rule )                    blanks around every word are skipped
 *     rule  = name "=" unit ":" quota "/" [count] ( "s" | "min" | "h" ) *( "," option )
 *           | name "=" unit ":" quota "/" ( "day" | "month" ) [ ",dry_run" ]
 *                                                  those of the calendar: limit/ledger.h
 *           | name "=" ( "concurrent_requests" | "stored_bytes" ) ":" quota [ ",dry_run" ]
 *     option = "burst=" tokens                      default: quota
 *            | "algorithm=" name                    default: token_bucket; the others are in
 *                                                   limit/algorithm.h
 *            | "exact"                            in a cluster: limit/lease.h
 *            | "dry_run"
 *
 * Amounts of money may have six decimals.
 *
 * Empty text gives no rules. SHOAL_EPARSE (says where and what is allowed), SHOAL_EVALIDATION (a
 * number out of range, a name twice), SHOAL_EUNSUPPORTED (an algorithm that is not built),
 * SHOAL_ETOOBIG (more than LIMIT_RULES_MAX). On failure *out has no rules. */
SHOAL_MUST_CHECK enum shoal_err limit_rules_parse(struct slice text, struct limit_rules *out,
                                                  struct errbuf *why);
/* The opposite, of one rule. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
enum shoal_err limit_print_rule(const struct limit_rule *rule, struct buf *out);
/* Returns whether one of the rules equals `rule`. NULL has none. */
bool limit_rules_have(const struct limit_rules *rules, const struct limit_rule *rule);
/* Returns whether one of the rules has the unit. NULL has none. */
bool limit_rules_count(const struct limit_rules *rules, enum limit_unit unit);
const char *limit_unit_name(enum limit_unit unit);
const char *limit_kind_name(enum limit_kind kind);

/* --- limiter ---------------------------------------------------------------------------------- */

struct limiter;

struct limiter_config {
    const struct limit_rules *rules; /* copied */
    size_t tenants_max;              /* tenants with buckets of their own, >= 1 */
    const struct rand_source *rand;  /* nobody can choose names that share a bucket's chain */
    struct metrics *metrics;         /* of refusals; may be NULL; outlives the limiter */
};

/* Buckets in this process. SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err limiter_local_new(const struct limiter_config *config,
                                                  struct limiter **out, struct errbuf *why);
void limiter_free(struct limiter *l); /* no call under way; NULL is fine */

/* Whether a request of theirs meets any rule. */
bool limiter_has_rules(const struct limiter *l, const struct limit_who *who);
/* Asks all rules whose unit has a cost and takes it from each, or from none. SHOAL_OK also when
 * refused: *out tells. Failures are of the store: nothing was taken, and *out says refused. Of the
 * local one: SHOAL_ENOMEM, SHOAL_EBUSY (too many tenants at once with rules of their own),
 * SHOAL_ELIMITED (a new guest of a tenant that has its share of them). */
SHOAL_MUST_CHECK enum shoal_err limiter_check(struct limiter *l, const struct limit_who *who,
                                              const struct limit_cost *cost, uint64_t now_ns,
                                              struct limit_decision *out);
/* Adds to the metrics a refusal that was decided elsewhere. */
void limiter_count_refusal(struct limiter *l, const struct limit_level *level,
                           const struct limit_rule *rule);
/* Answers that came from other processes. */
uint64_t limiter_answers(struct limiter *l);
/* Waits until more than `seen` answers have come, at most until `until_ns`. */
void limiter_await(struct limiter *l, const struct clock *clock, uint64_t seen, uint64_t until_ns);
/* Puts the actual cost in the place of what was reserved for the same levels, and empties the
 * reservation, so that a second call does nothing. */
void limiter_settle(struct limiter *l, const struct limit_who *who,
                    struct limit_reservation *reservation, const struct limit_cost *actual,
                    uint64_t now_ns);

/* Tells the limiter that a name has other rules from this epoch on. A check would find that out,
 * too; this call returns borrowed shares and reports the usage without waiting for one. Without
 * memory for the new rules it only returns the shares, and the next check does the rest. */
void limiter_change_rules(struct limiter *l, const struct limit_level *level, uint64_t epoch,
                          uint64_t now_ns);
/* As limiter_change_rules, for a name that was deleted: its next user inherits no usage. */
void limiter_delete_name(struct limiter *l, enum limit_kind kind, struct slice name, uint64_t epoch,
                         uint64_t now_ns);

/* Adds what names have used to the list (limit/uses.h). */
struct limit_uses;
void limiter_uses(struct limiter *l, uint64_t now_ns, struct limit_uses *uses);
/* As limiter_uses for one level's name, in constant time. */
void limiter_uses_of(struct limiter *l, const struct limit_level *level, uint64_t now_ns,
                     struct limit_uses *uses);
/* Those that it was made with. */
const struct limit_rules *limiter_rules(const struct limiter *l);
/* Places that are taken now, by tenants and by guests. */
size_t limiter_tenants(struct limiter *l);

/* --- HTTP fields ------------------------------------------------------------------------------ */

/* Values of the fields of draft-ietf-httpapi-ratelimit-headers-10, one item for each enforced rule
 * that was asked:
 *     RateLimit-Policy: "search";q=100;w=1, "gen";q=5000;qu="generated_tokens";w=60
 *     RateLimit: "search";r=200, "gen";r=0;t=1
 * `t` is the time until more than `r` are left, in seconds, and is left out when the bucket is
 * full. The rule of a key or an organisation has that before its name: "key.search". Nothing is
 * appended when no enforced rule was asked. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
enum shoal_err limit_print_policy(const struct limit_decision *d, struct buf *out);
enum shoal_err limit_print_state(const struct limit_decision *d, struct buf *out);
/* Retry-After in whole seconds, at least 1, for a decision that refused; 0 when it never passes
 * (the request asks for more than the rule ever holds). */
uint64_t limit_retry_after_s(const struct limit_decision *d);
/* Sets `why` to a sentence for whoever was refused, with the rule, what it has left and when to
 * come again. Returns SHOAL_ELIMITED. */
enum shoal_err limit_refuse(const struct limit_decision *d, struct errbuf *why);

#endif
