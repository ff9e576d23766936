/* The operations that tell what tenants' requests have cost, month by month. */
#include "base/scope.h"
#include "limit/money.h"
#include "server/directory/vitals.h"
#include "server/gateway/gateway_config.h"
#include "server/limits/cost_tally.h"
#include "server/service/service.h"

#define PAGE_DEFAULT 100U
#define PAGE_MAX 1000U
#define MONTH_LEN 7 /* "2026-01" */

struct month_cost {
    struct slice tenant; /* empty: requests of none */
    char month[JSON_TIME_MAX];
    uint64_t cost;
};

struct cost_page {
    struct month_cost *list;
    size_t len;
    const char *next; /* the tenant with which the next page begins */
};

static const struct json_key cost_keys[] = {
    { JSON_FIELD("tenant", struct month_cost, tenant), .if_empty = JSON_AS_NULL,
      .description = "The tenant's name; null for requests without a tenant." },
    { JSON_FIELD("month", struct month_cost, month),
      .description = "The month in UTC, as `2026-01`." },
    { JSON_FIELD_AS("cost", struct month_cost, cost, money_type),
      .description = "The sum, in the currency of the prices." },
};
static const struct json_type cost_type = { JSON_OBJECT_TYPE(struct month_cost, cost_keys) };

static const struct json_key page_keys[] = {
    { JSON_FIELD_LIST("costs", struct cost_page, list, len, cost_type),
      .description = "An entry for each tenant and month that had costs." },
    { JSON_FIELD("next_offset", struct cost_page, next), .if_empty = JSON_AS_NULL,
      .description = "The `offset` of the next page; null after the last." },
};
static const struct json_type page_type = { .name = "CostPage",
                                            JSON_OBJECT_TYPE(struct cost_page, page_keys) };

static enum shoal_err has_tally(struct call *call)
{
    return call->service->config.costs != NULL
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EUNSUPPORTED, "costs by month, which a server keeps");
}

/* Lists the months in which these tenants had costs. `account` may give that of the only one, which
 * then need not be a tenant. */
static enum shoal_err read_costs(struct call *call, const struct slice *tenants, size_t tenants_len,
                                 const struct slice *account, struct cost_page *out)
{
    const uint64_t now_s = directory_time_s(call_directory(call), TIME_OF_QUOTAS);
    const size_t len = tenants_len * COST_MONTHS;
    struct catalog_ledger_entry *entries = arena_array(call->arena, len + 1, sizeof(*entries));
    out->list = arena_array(call->arena, len + 1, sizeof(*out->list));
    TRY_ALLOC(entries);
    TRY_ALLOC(out->list);
    for (size_t i = 0; i < len; i++) {
        struct month_cost *row = &out->list[i];
        uint64_t month_s = 0;
        row->tenant = tenants[i / COST_MONTHS];
        const struct tenant_text own = tenant_account(account == NULL ? row->tenant
                                                                      : SLICE_LIT(""));
        entries[i] = cost_tally_entry(account != NULL ? *account : slice_from_str(own.text), now_s,
                                      (unsigned)(i % COST_MONTHS), &month_s);
        json_print_time(month_s, row->month);
        row->month[MONTH_LEN] = '\0';
    }
    TRY(cost_tally_flush(call->service->config.costs, call->ctx.deadline_ns, &call->why));
    TRY(directory_read_ledger(call_directory(call), entries, len, call->ctx.deadline_ns,
                              &call->why));
    for (size_t i = 0; i < len; i++) {
        if (entries[i].taken > 0) {
            out->list[out->len] = out->list[i];
            out->list[out->len++].cost = entries[i].taken;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err list_costs(struct call *call, const void *request, void *reply)
{
    struct cost_page *page = reply;
    uint32_t limit = 0;
    (void)request;
    TRY(call_limit(call, PAGE_DEFAULT, PAGE_MAX, &limit));
    const struct catalog_map *m = call_map(call);
    struct slice *tenants = arena_array(call->arena, limit + 1, sizeof(*tenants));
    TRY_ALLOC(m);
    TRY_ALLOC(tenants);
    const size_t first = call->options.offset.len == 0; /* The first page begins with no tenant. */
    size_t len = first;
    for (size_t i = 0; i < m->tenants_len && page->next == NULL; i++) {
        const struct slice name = slice_from_str(m->tenants[i]->name);
        if (len == first + limit) {
            page->next = name.data;
        } else if (slice_compare(name, call->options.offset) >= 0) {
            tenants[len++] = name;
        }
    }
    return read_costs(call, tenants, len, NULL, page);
}

const struct handler list_costs_handler = {
    .summary = "Lists what the requests of a page of tenants have cost in the last four months.",
    .reply = &page_type,
    .precondition = has_tally,
    .run = list_costs,
};

/* The catalog need not know the tenant: a JWT may name any. */
static enum shoal_err list_tenants_costs(struct call *call, const void *request, void *reply)
{
    const enum shoal_err rc = tenant_name_check(call->names[0], &call->why);
    (void)request;
    return rc == SHOAL_OK ? read_costs(call, call->names, 1, NULL, reply) : rc;
}

const struct handler list_costs_of_tenant_handler = {
    .summary = "Lists what a tenant's requests have cost in the last four months.",
    .reply = &page_type,
    .precondition = has_tally,
    .run = list_tenants_costs,
};

static enum shoal_err list_own_costs(struct call *call, const void *request, void *reply)
{
    const struct slice account = service_payer(call);
    (void)request;
    return read_costs(call, account.len > 0 ? &caller_payer(call->caller)->tenant : &account, 1,
                      &account, reply);
}

const struct handler list_own_costs_handler = {
    .summary = "Lists what the requests of the caller's tenant have cost in the last four months.",
    .reply = &page_type,
    .precondition = has_tally,
    .run = list_own_costs,
};
