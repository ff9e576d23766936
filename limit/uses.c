#include "limit/uses.h"

#include "limit/store.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static double part_of(const struct limit_use *use)
{
    return 1 - (double)use->remaining / (double)use->rule.burst;
}

static bool is_wanted(struct slice tenant, struct slice who)
{
    if (tenant.len == 0) {
        return true;
    }
    return who.len >= tenant.len && memcmp(who.data, tenant.data, tenant.len) == 0 &&
           (who.len == tenant.len || who.data[tenant.len] == '/');
}

static size_t find_least(const struct limit_uses *uses)
{
    size_t least = 0;
    for (size_t i = 1; i < uses->len; i++) {
        least = part_of(&uses->list[i]) < part_of(&uses->list[least]) ? i : least;
    }
    return least;
}

/* NULL: what the list has of the budget stays. */
static struct limit_use *find_place(struct limit_uses *uses, struct slice who,
                                    const struct limit_use *use)
{
    for (size_t i = 0; i < uses->len; i++) {
        struct limit_use *had = &uses->list[i];
        if (had->kind == use->kind && slice_is(who, had->who) &&
            limit__rule_equal(&had->rule, &use->rule)) {
            const bool is_better = use->source == had->source ? use->remaining < had->remaining
                                                              : use->source > had->source;
            return is_better ? had : NULL;
        }
    }
    return &uses->list[uses->len < uses->max ? uses->len++ : find_least(uses)];
}

const struct limit_rule *limit_use_find_rule(const struct limit_use *use,
                                             const struct limit_rules *rules)
{
    for (size_t i = 0; rules != NULL && i < rules->len; i++) {
        const struct limit_rule *rule = &rules->rules[i];
        const bool is_owned = use->source == LIMIT_FROM_OWNER && !rule->dry_run;
        if (is_owned ? limit__same_budget(rule, &use->rule) : limit__rule_equal(rule, &use->rule)) {
            return rule;
        }
    }
    return NULL;
}

void limit_uses_add(struct limit_uses *uses, struct slice who, const struct limit_use *use)
{
    assert(uses->max > 0 && who.len <= LIMIT_TENANT_MAX);
    if (part_of(use) <= uses->least || !is_wanted(uses->tenant, who)) {
        return;
    }
    const struct limit_rule *rule = uses->in_force == NULL ? &use->rule
                                                           : uses->in_force(uses->arg, who, use);
    if (rule == NULL) {
        return;
    }
    struct limit_use listed = *use;
    listed.rule = *rule;
    struct limit_use *place = find_place(uses, who, &listed);
    if (place == NULL) {
        return;
    }
    *place = listed;
    memcpy(place->who, who.data, who.len);
    place->who[who.len] = '\0';
    uses->least = uses->len == uses->max ? part_of(&uses->list[find_least(uses)]) : 0;
}

static int by_part(const void *a, const void *b)
{
    return (part_of(a) < part_of(b)) - (part_of(a) > part_of(b));
}

void limit_uses_sort(struct limit_uses *uses)
{
    qsort(uses->list, uses->len, sizeof(uses->list[0]), by_part);
}
