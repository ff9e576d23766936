/* Series by tenant are found in an open table by the hash of their labels. A slot is filled once
 * and never changes: its counter first, then its hash. */
#include "limit/refusals.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/thread.h"
#include "limit/store.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define SLOTS 2048 /* a power of two, and more than there are series */
/* No tenant and no rule can have such names. */
#define OTHER_TENANTS "other tenants"
#define OF_TENANTS "of tenants"
#define OF_GUESTS "of guests"

struct refusals_slot {
    _Atomic uint64_t hash; /* 0: free */
    struct metric_counter *counter;
};

/* Counters come in pairs: for what was refused, and for what a dry run would have refused. */
struct limit_refusals {
    struct metrics *metrics;
    const struct limit_rules *own;
    struct metric_counter *by_rule[LIMIT_RULES_MAX + 1][2]; /* the last: tenants' own rules */
    struct metric_counter *of_others[2];
    struct mutex mutex; /* of whoever fills a slot */
    atomic_size_t len;
    struct refusals_slot slots[SLOTS];
};

/* NULL if it cannot be made, which counts nothing. `tenant` NULL: the series is by rule alone. */
static struct metric_counter *make_counter(struct metrics *metrics, const char *tenant,
                                           const char *rule, bool dry_run)
{
    const struct metric_label labels[] = { { "rule", rule },
                                           { "enforced", dry_run ? "false" : "true" },
                                           { "tenant", tenant } };
    const struct metric_desc by_rule = {
        .name = "shoal_limit_refusals_total",
        .help = "Requests over a rate limit; with enforced=\"false\" of rules in dry_run.",
        .labels = labels,
        .labels_len = 2
    };
    const struct metric_desc by_tenant = { .name = "shoal_limit_tenant_refusals_total",
                                           .help = "Requests over a rate limit, by tenant.",
                                           .labels = labels,
                                           .labels_len = 3 };
    struct metric_counter *counter = NULL;
    (void)metrics_counter(metrics, tenant == NULL ? &by_rule : &by_tenant, &counter);
    return counter;
}

enum shoal_err refusals__new(struct metrics *metrics, const struct limit_rules *own,
                             struct limit_refusals **out)
{
    struct limit_refusals *r = mem_calloc(1, sizeof(*r));
    *out = r;
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    r->metrics = metrics;
    r->own = own;
    mutex_init(&r->mutex);
    for (size_t dry_run = 0; dry_run < 2; dry_run++) {
        for (size_t i = 0; i < own->len; i++) {
            r->by_rule[i][dry_run] = make_counter(metrics, NULL, own->rules[i].name, dry_run);
        }
        r->by_rule[LIMIT_RULES_MAX][dry_run] = make_counter(metrics, NULL, OF_TENANTS, dry_run);
        r->of_others[dry_run] = make_counter(metrics, OTHER_TENANTS, OF_TENANTS, dry_run);
    }
    return SHOAL_OK;
}

void refusals__free(struct limit_refusals *r)
{
    if (r != NULL) {
        mutex_release(&r->mutex);
        mem_free(r);
    }
}

/* The slot with that hash, or the free one where it would be. */
static struct refusals_slot *find_slot(struct limit_refusals *r, uint64_t hash, bool *is_free)
{
    for (size_t i = hash % SLOTS;; i = (i + 1) % SLOTS) {
        const uint64_t has = atomic_load_explicit(&r->slots[i].hash, memory_order_acquire);
        if (has == 0 || has == hash) {
            *is_free = has == 0;
            return &r->slots[i];
        }
    }
}

static struct slice tenant_of(const struct limit_who *who, enum limit_kind kind)
{
    size_t i = 0;
    while (i + 1 < who->len && who->levels[i].kind != kind) {
        i++;
    }
    const struct slice name = who->levels[i].name;
    return kind == LIMIT_KEY || kind == LIMIT_GUEST ? limit__tenant_of(name) : name;
}

static struct metric_counter *make_series(struct limit_refusals *r, struct slice tenant,
                                          const char *rule, const struct limit_status *s)
{
    char tenant_text[LIMIT_TENANT_MAX + 1];
    char rule_text[sizeof("organisation.") + LIMIT_NAME_MAX];
    const bool has_kind = s->kind == LIMIT_KEY || s->kind == LIMIT_ORGANISATION;
    (void)snprintf(tenant_text, sizeof(tenant_text), "%.*s", (int)tenant.len,
                   tenant.len == 0 ? "" : tenant.data);
    (void)snprintf(rule_text, sizeof(rule_text), "%s%s%s", has_kind ? limit_kind_name(s->kind) : "",
                   has_kind ? "." : "", rule);
    return make_counter(r->metrics, tenant_text, rule_text, s->rule->dry_run);
}

/* The rules of guests count as one, because a tenant can make up as many as it likes. */
static struct metric_counter *counter_of(struct limit_refusals *r, const struct limit_who *who,
                                         const struct limit_status *s)
{
    const struct slice tenant = tenant_of(who, s->kind);
    const char *rule = s->kind == LIMIT_GUEST ? OF_GUESTS : s->rule->name;
    const uint64_t seed = hash64_seeded(rule, strlen(rule), 2u * s->kind + s->rule->dry_run);
    const uint64_t hash = hash64_seeded(tenant.data, tenant.len, seed) | SLOTS; /* never 0 */
    bool is_free;
    struct refusals_slot *slot = find_slot(r, hash, &is_free);
    if (is_free && r->len < REFUSALS_SERIES_MAX) {
        mutex_lock(&r->mutex);
        slot = find_slot(r, hash, &is_free);
        if (is_free && r->len < REFUSALS_SERIES_MAX) {
            slot->counter = make_series(r, tenant, rule, s);
            atomic_store_explicit(&slot->hash, hash, memory_order_release);
            r->len++;
            is_free = false;
        }
        mutex_unlock(&r->mutex);
    }
    return is_free ? r->of_others[s->rule->dry_run] : slot->counter;
}

void refusals__count(struct limit_refusals *r, const struct limit_who *who,
                     const struct limit_decision *d)
{
    const struct limit_rule *own = r->own->rules;
    for (size_t i = 0; i < d->statuses_len; i++) {
        const struct limit_status *s = &d->statuses[i];
        if (!s->refused) {
            continue;
        }
        const bool is_own = s->rule >= own && s->rule < own + r->own->len;
        metric_add(r->by_rule[is_own ? (size_t)(s->rule - own) : LIMIT_RULES_MAX][s->rule->dry_run],
                   1);
        metric_add(counter_of(r, who, s), 1);
    }
}
