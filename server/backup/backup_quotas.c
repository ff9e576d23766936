#include "server/backup/backup_quotas.h"

#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_tenants.h"
#include "server/directory/vitals.h"
#include "server/limits/cost_tally.h"

#include <stdio.h>

/* --- reading ---------------------------------------------------------------------------------- */

/* Appends a catalog_ledger_entry for each rule of a day or a month. */
static void add_budgets(struct buf *entries, enum limit_kind kind, const char *name,
                        const struct limit_rules *rules, uint64_t now_s)
{
    for (size_t i = 0; rules != NULL && i < rules->len; i++) {
        struct ledger_ask ask;
        if (ledger_name_budget(kind, slice_from_str(name), &rules->rules[i], now_s, &ask)) {
            const struct catalog_ledger_entry e = { .budget = ask.budget, .ends_s = ask.ends_s };
            (void)buf_append(entries, &e, sizeof(e));
        }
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
    char key[CATALOG_TENANT_MAX + 1 + ACCESS_ID_LEN + 1];
    const uint64_t now_s = directory_time_s(config->directory, TIME_OF_QUOTAS);
    const struct limiter *limiter = gateway_limiter(config->gateway);
    const struct limit_rules *fallback = limiter == NULL ? NULL : limiter_rules(limiter);
    add_costs(entries, m, "", now_s);
    for (size_t i = 0; i < m->tenants_len; i++) {
        const struct catalog_tenant *t = m->tenants[i];
        add_costs(entries, m, t->name, now_s);
        add_budgets(entries, LIMIT_TENANT, t->name, t->rules != NULL ? t->rules : fallback, now_s);
        add_budgets(entries, LIMIT_ORGANISATION, t->name, t->rules, now_s);
        for (size_t k = 0; k < t->keys_len; k++) {
            (void)snprintf(key, sizeof(key), "%s/%s", t->name, t->keys[k].id);
            add_budgets(entries, LIMIT_KEY, key, t->keys[k].rules, now_s);
        }
    }
    return entries->failed;
}

static enum shoal_err ask_for_tenants(const struct backups_config *config, uint64_t deadline_ns,
                                      struct catalog_map *saved, struct errbuf *why)
{
    SCOPED(buf_release)
    struct buf list = buf_make(CATALOG_LEDGER_MAX * sizeof(struct catalog_ledger_entry));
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

static enum shoal_err raise_taken(struct directory *d, const struct catalog_map *saved,
                                  struct catalog_ledger_entry *entries, size_t len,
                                  uint64_t deadline_ns, struct errbuf *why)
{
    struct ledger_ask asks[LEDGER_ASKS_MAX];
    struct ledger_grant grants[LEDGER_ASKS_MAX];
    TRY(directory_read_ledger(d, entries, len, deadline_ns, why));
    for (size_t i = 0; i < len; i++) {
        const struct catalog_ledger_entry *e = &entries[i];
        const uint64_t was = catalog_ledger_taken(saved, e->budget, e->ends_s);
        asks[i] = (struct ledger_ask){ .budget = e->budget,
                                       .ends_s = e->ends_s,
                                       .quota = UINT64_MAX,
                                       .owed = was > e->taken ? was - e->taken : 0 };
    }
    return directory_lend(d, asks, len, deadline_ns, grants, why);
}

enum shoal_err backup_quotas_restore(const struct backups_config *config,
                                     const struct catalog_map *saved, uint64_t deadline_ns,
                                     struct errbuf *why)
{
    struct catalog_ledger_entry batch[LEDGER_ASKS_MAX];
    const uint64_t now_s = directory_time_s(config->directory, TIME_OF_QUOTAS);
    const size_t len = saved->ledger == NULL ? 0 : saved->ledger->len;
    size_t batch_len = 0;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        const struct catalog_ledger_entry *e = &saved->ledger->list[i];
        if (e->ends_s > now_s && e->taken > 0) {
            batch[batch_len++] = *e;
        }
        if (batch_len == LEDGER_ASKS_MAX || (i + 1 == len && batch_len > 0)) {
            rc = raise_taken(config->directory, saved, batch, batch_len, deadline_ns, why);
            batch_len = 0;
        }
    }
    return rc;
}
