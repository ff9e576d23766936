#include "server/backup/backup_quotas.h"

#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_tenants.h"
#include "server/directory/vitals.h"
#include "server/limits/cost_tally.h"

#include <stdio.h>
#include <string.h>

#define ENTRIES_BYTES_MAX (CATALOG_LEDGER_MAX * sizeof(struct catalog_ledger_entry))

/* --- the quotas of tenants -------------------------------------------------------------------- */

/* Appends to `entries` what its caller needs to know of one quota. */
typedef void quota_fn(const struct catalog_map *m, const struct ledger_ask *ask,
                      struct buf *entries);

struct quota_walk {
    const struct catalog_map *map;
    uint64_t now_s;
    quota_fn *each;
    struct buf *entries;
};

static void walk_rules(const struct quota_walk *w, enum limit_kind kind, const char *name,
                       const struct limit_rules *rules)
{
    for (size_t i = 0; rules != NULL && i < rules->len; i++) {
        struct ledger_ask ask;
        if (ledger_name_budget(kind, slice_from_str(name), &rules->rules[i], w->now_s, &ask)) {
            w->each(w->map, &ask, w->entries);
        }
    }
}

/* Visits each rule of a day or a month that a tenant or a key has. */
static void walk_quotas(const struct backups_config *config, const struct quota_walk *w)
{
    const struct limiter *limiter = gateway_limiter(config->gateway);
    const struct limit_rules *fallback = limiter == NULL ? NULL : limiter_rules(limiter);
    for (size_t i = 0; i < w->map->tenants_len; i++) {
        const struct catalog_tenant *t = w->map->tenants[i];
        walk_rules(w, LIMIT_TENANT, tenant_account(slice_from_str(t->name)).text,
                   t->rules != NULL ? t->rules : fallback);
        for (size_t k = 0; k < t->keys_len; k++) {
            walk_rules(w, LIMIT_KEY, tenant_key_account(t->name, t->keys[k].id).text,
                       t->keys[k].rules);
        }
    }
}

static void add_entry(struct buf *entries, uint64_t budget, uint64_t ends_s, uint64_t taken)
{
    const struct catalog_ledger_entry e = { .budget = budget, .ends_s = ends_s, .taken = taken };
    (void)buf_append(entries, &e, sizeof(e));
}

/* --- reading ---------------------------------------------------------------------------------- */

static void add_budgets(const struct catalog_map *m, const struct ledger_ask *ask,
                        struct buf *entries)
{
    (void)m;
    add_entry(entries, ask->budget, ask->ends_s, 0);
    for (size_t i = 0; i < LEDGER_FORMERS && ask->formers[i] != 0; i++) {
        add_entry(entries, ask->formers[i], ask->ends_s, 0);
    }
}

static void add_costs(struct buf *entries, const struct catalog_map *m, const char *tenant,
                      uint64_t now_s)
{
    for (unsigned ago = 0; m->records_len > 0 && ago < COST_MONTHS;
         ago++) { /* Prices are records. */
        const struct catalog_ledger_entry e = cost_tally_entry(slice_from_str(tenant), now_s, ago,
                                                               NULL);
        (void)buf_append(entries, &e, sizeof(e));
    }
}

static enum shoal_err list_budgets(const struct backups_config *config, const struct catalog_map *m,
                                   struct buf *entries)
{
    const uint64_t now_s = directory_time_s(config->directory, TIME_OF_QUOTAS);
    add_costs(entries, m, "", now_s);
    for (size_t i = 0; i < m->tenants_len; i++) {
        add_costs(entries, m, tenant_account(slice_from_str(m->tenants[i]->name)).text, now_s);
    }
    walk_quotas(config, &(struct quota_walk){ m, now_s, add_budgets, entries });
    return entries->failed;
}

static enum shoal_err ask_for_tenants(const struct backups_config *config, uint64_t deadline_ns,
                                      struct catalog_map *saved, struct errbuf *why)
{
    SCOPED(buf_release) struct buf list = buf_make(ENTRIES_BYTES_MAX);
    TRY(list_budgets(config, saved, &list));
    struct catalog_ledger_entry *entries = (void *)list.data;
    const size_t len = list.len / sizeof(*entries);
    TRY(directory_read_ledger(config->directory, entries, len, deadline_ns, why));
    return len > 0 ? catalog_ledger_set(saved, entries, len) : SHOAL_OK;
}

enum shoal_err backup_quotas_read(const struct backups_config *config, uint64_t deadline_ns,
                                  struct catalog_map *saved, struct errbuf *why)
{
    struct catalog *copy = directory_borrow(config->directory);
    if (copy == NULL) {
        return ask_for_tenants(config, deadline_ns, saved, why);
    }
    struct catalog_map *m = catalog_map_get(copy);
    directory_give_back(config->directory);
    catalog_ledger_share(saved, m);
    catalog_map_unref(m);
    return SHOAL_OK;
}

/* --- restoring -------------------------------------------------------------------------------- */

/* Raises the cluster's budgets to the `wanted` entries. With `skips_empty`, those stay as they are
 * of which nothing is taken. */
static enum shoal_err raise_batch(struct directory *d, const struct catalog_ledger_entry *wanted,
                                  size_t len, bool skips_empty, uint64_t deadline_ns,
                                  struct errbuf *why)
{
    struct catalog_ledger_entry present[LEDGER_ASKS_MAX];
    struct ledger_ask asks[LEDGER_ASKS_MAX];
    struct ledger_grant grants[LEDGER_ASKS_MAX];
    memcpy(present, wanted, len * sizeof(*wanted));
    TRY(directory_read_ledger(d, present, len, deadline_ns, why));
    for (size_t i = 0; i < len; i++) {
        const struct catalog_ledger_entry *e = &present[i];
        const bool is_raised = wanted[i].taken > e->taken && (e->taken > 0 || !skips_empty);
        asks[i] = (struct ledger_ask){ .budget = e->budget,
                                       .ends_s = e->ends_s,
                                       .quota = UINT64_MAX,
                                       .owed = is_raised ? wanted[i].taken - e->taken : 0 };
    }
    return directory_lend(d, asks, len, deadline_ns, grants, why);
}

static enum shoal_err raise_taken(struct directory *d, const struct buf *entries, bool skips_empty,
                                  uint64_t deadline_ns, struct errbuf *why)
{
    const struct catalog_ledger_entry *wanted = (const void *)entries->data;
    const size_t len = entries->len / sizeof(*wanted);
    TRY(entries->failed);
    for (size_t at = 0; at < len; at += LEDGER_ASKS_MAX) {
        const size_t n = len - at < LEDGER_ASKS_MAX ? len - at : LEDGER_ASKS_MAX;
        TRY(raise_batch(d, wanted + at, n, skips_empty, deadline_ns, why));
    }
    return SHOAL_OK;
}

/* Lists a budget whose usage the backup has only in its formers (limit/ledger.h). */
static void add_heir(const struct catalog_map *saved, const struct ledger_ask *ask,
                     struct buf *entries)
{
    const uint64_t taken = catalog_ledger_taken_of(saved, ask);
    if (taken > catalog_ledger_taken(saved, ask->budget, ask->ends_s)) {
        add_entry(entries, ask->budget, ask->ends_s, taken);
    }
}

enum shoal_err backup_quotas_restore(const struct backups_config *config,
                                     const struct catalog_map *saved, uint64_t deadline_ns,
                                     struct errbuf *why)
{
    SCOPED(buf_release) struct buf entries = buf_make(ENTRIES_BYTES_MAX);
    const uint64_t now_s = directory_time_s(config->directory, TIME_OF_QUOTAS);
    for (size_t i = 0; saved->ledger != NULL && i < saved->ledger->len; i++) {
        const struct catalog_ledger_entry *e = &saved->ledger->list[i];
        if (e->ends_s > now_s && e->taken > 0) {
            add_entry(&entries, e->budget, e->ends_s, e->taken);
        }
    }
    TRY(raise_taken(config->directory, &entries, false, deadline_ns, why));
    /* An empty budget will begin with its formers by itself, and one that is in use will not. */
    buf_reset(&entries);
    walk_quotas(config, &(struct quota_walk){ saved, now_s, add_heir, &entries });
    return raise_taken(config->directory, &entries, true, deadline_ns, why);
}
