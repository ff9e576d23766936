/* shoal limits: who has used most of what the rate limits hold. */
#include "client/cli/admin/limits.h"

#include <stdio.h>

/* Money is counted in millionths. */
#define MILLIONTHS 1000000u

/* `one` is the amount of a whole unit. */
static void put_amount(struct cli_table *t, uint64_t amount, uint64_t one)
{
    if (amount % one == 0) {
        table_printf(t, "%llu", (unsigned long long)(amount / one));
    } else {
        table_printf(t, "%.6f", (double)amount / (double)one);
    }
}

static void put_use(struct cli_table *t, struct json_value use)
{
    struct json_value limit = use;
    (void)json_get(use, "limit", &limit);
    const uint64_t holds = json_u64_or(limit, "burst", 0);
    const uint64_t left = json_u64_or(use, "remaining", 0);
    const uint64_t full_ms = json_u64_or(use, "reset_after_ms", 0);
    const uint64_t one = json_has_string(limit, "unit", "money") ? MILLIONTHS : 1;
    TABLE_PUT(t, use, "{who|?}", "{limit.name|?}");
    put_amount(t, holds > left ? holds - left : 0, one);
    put_amount(t, holds, one);
    TABLE_PUT(t, use, "{limit.unit|?}");
    table_printf(t, full_ms > 0 ? "%llu s" : "-", (unsigned long long)((full_ms + 999) / 1000));
}

static const struct cli_listing uses = {
    .columns = { { .heading = "who" },
                 { .heading = "limit" },
                 { .heading = "used" },
                 { .heading = "of" },
                 { .heading = "unit" },
                 { .heading = "full in" } },
    .put = put_use,
    .empty = "Nobody has used anything that has a limit.",
};

static int print_costs(struct json_value result)
{
    static const struct cli_listing costs = {
        .list = "costs",
        .columns = { { "tenant", .cell = "{tenant|(none)}" },
                     { "month", .cell = "{month|?}" },
                     { "cost", .cell = "{cost:.6f}" } },
        .empty = "Nothing has cost anything.",
    };
    if (cli_text(result, "next_offset", "").len > 0) {
        cli_note("these are the costs of the first 1,000 tenants; GET /v1/costs has further pages");
    }
    return table_print_listing(&costs, result);
}

int limits_show_costs(struct cli *cli)
{
    const char *route = cli->subject != NULL ? "GET /v1/tenants/{tenant}/costs"
                                             : "GET /v1/costs?limit=1000";
    return cli_perform(cli, &(struct cli_form){ .route = route, .print = print_costs });
}

/* A server without prices is not asked for costs, which need the catalog's leader. */
static int append_costs(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    if (cli_wants_json(cli) || cli_fetch(cli, "GET /v1/prices", NULL, &reply, NULL) != SHOAL_OK ||
        json_len(reply.result) == 0) {
        return CLI_OK;
    }
    putchar('\n');
    return limits_show_costs(cli);
}

/* A tenant's key may list only its own budgets. */
static int show_all(struct cli *cli)
{
    static const struct cli_form own = { .route = "GET /v1/caller/limits", .listing = &uses };
    static const struct cli_form all = { .route = "GET /v1/limits",
                                         .listing = &uses,
                                         .then = append_costs };
    SCOPED(cli_reply_release) struct cli_reply caller = { 0 };
    const bool is_tenant = cli_fetch(cli, "GET /v1/caller", NULL, &caller, NULL) == SHOAL_OK &&
                           json_has_string(caller.result, "role", "tenant");
    return cli_perform(cli, is_tenant ? &own : &all);
}

static const struct cli_form forms[] = {
    { "limits TENANT", .route = "GET /v1/tenants/{tenant}/limits", .listing = &uses,
      .then = append_costs },
    { "limits [TENANT]", "shows the usage of rate limits, the highest first", .run = show_all },
    { 0 },
};

const struct cli_command cli_limits_command = {
    .name = "limits",
    .forms = { forms },
    .usage = "limits [TENANT]",
};
