/* shoal tenant ... and shoal key ... */
#include "base/scan.h"
#include "client/cli/core/command.h"
#include "client/cli/core/terminal.h"

#include <stdio.h>
#include <string.h>

/* Asks for page after page of the form's route, and prints its listing. */
static int list_all(struct cli *cli)
{
    SCOPED(table_release) struct cli_table t = table_of_listing(cli->form->listing);
    SCOPED(cli_reply_release) struct cli_reply page = { 0 };
    char offset[CLI_PATH_MAX] = "";
    char route[CLI_PATH_MAX];
    do {
        (void)snprintf(route, sizeof(route), "%s?limit=1000%s", cli->form->route,
                       offset[0] == '\0' ? "" : "&offset={name}");
        CLI_TRY(cli_call(CLI_ON(cli->db, offset), route, NULL, &page));
        CLI_TRY(cli_wants_json(cli) ? cli_print_json(page.result) : CLI_OK);
        table_put_listing(&t, cli->form->listing, page.result);
    } while (json_copy_string(page.result, "next_offset", offset, sizeof(offset)));
    return cli_wants_json(cli) ? CLI_OK : table_print(&t);
}

/* --- tenants ---------------------------------------------------------------------------------- */

static const struct cli_member tenant_body[] = {
    { "limits", .option = "limits" },
    { "parent", .option = "parent" },
    { "zones", .option = "zones", .put = cli_put_zones },
    { "weight", .option = "weight" },
    { "inherit", .option = "inherit" },
    { 0 },
};

static const struct cli_listing tenants = {
    .list = "tenants",
    .columns = { { "tenant", .cell = "{name|?}" },
                 { "parent", .cell = "{parent|-}" },
                 { "keys", .cell = "{keys:len}" },
                 { "weight", .cell = "{weight:n}" },
                 { "limits", TABLE_CUT_END, .cell = "[{limits}|-]" },
                 { "zones", .cell = "{zones:join,|-}" } },
};

static const struct cli_listing owners = {
    .list = "owners",
    .columns = { { "tenant", .cell = "{name|?}" },
                 { "points", .cell = "{points:n}" },
                 { "created", .cell = "[{created}yes|no]" } },
};

static int update_tenant(struct cli *cli)
{
    if (!config_is_set(cli->options, "limits") && !config_is_set(cli->options, "parent") &&
        !config_is_set(cli->options, "zones") && !config_is_set(cli->options, "weight")) {
        return cli_usage(
            "tenant update NAME --limits RULES --parent TENANT --weight N --zones NAMES: give "
            "at least one; an empty text takes limits, the parent or zones away");
    }
    return cli_perform(cli, cli->form);
}

static int print_erasure(struct json_value result)
{
    cli_print(
        result,
        "[{tenant_deleted}deleted the tenant with its keys|the tenant itself was gone already]\n"
        "[{collections:if}|no collection has points of it\n]");
    CLI_EACH (collection, result, "collections") {
        const double points = cli_number(collection, "points");
        printf("deleted %.0f point%s in ", points, plural(points));
        cli_print(collection, "{name|?}\n");
    }
    return CLI_OK;
}

static int delete_tenant(struct cli *cli)
{
    static const struct cli_form erase = { .route = "POST /v1/tenants/{tenant}/erase",
                                           .print = print_erasure };
    return cli_perform(cli, config_bool(cli->options, "with-data") ? &erase : cli->form);
}

static const struct cli_form tenant_forms[] = {
    { "tenant create NAME", "creates a tenant, which has its own keys, limits and points",
      .route = "PUT /v1/tenants/{tenant}", .body = tenant_body, .done = "created %s" },
    { "tenant update NAME", "changes its --limits, --parent, --weight or --zones",
      .run = update_tenant, .route = "PATCH /v1/tenants/{tenant}", .body = tenant_body,
      .done = "updated %s" },
    { "tenant list", "lists all tenants", .run = list_all, .route = "GET /v1/tenants",
      .listing = &tenants },
    { "tenant owners", "lists the tenants that have points, also those that were never created",
      .run = list_all, .route = "GET /v1/owners", .listing = &owners },
    { "tenant delete NAME", "revokes its keys and deletes it; --with-data also deletes its points",
      .run = delete_tenant, .route = "DELETE /v1/tenants/{tenant}",
      .done = "deleted %s; its points stay until you repeat this with --with-data" },
    { 0 },
};

const struct cli_command cli_tenant_command = {
    .name = "tenant",
    .forms = { tenant_forms },
    .usage = "tenant create|update|delete NAME | list | owners",
    .timeout_ms = 300000, /* Sleeping collections may have to be searched. */
};

/* --- keys ------------------------------------------------------------------------------------- */

static void put_keys(struct cli_table *t, struct json_value tenant)
{
    CLI_EACH (key, tenant, "keys") {
        SCOPED(buf_release) struct buf name = buf_make(CLI_PATH_MAX);
        cli_format(&name, tenant, "{name|?}/");
        cli_format(&name, key, "{id|?}");
        table_put(t, buf_slice(&name));
        TABLE_PUT(t, key, "{access|?}", "[{all_points}all|own]", "{expires|never}",
                  "{collections:join,|*}", "[{limits}|-]");
    }
}

static const struct cli_listing keys = {
    .list = "tenants",
    .columns = { { .heading = "key" },
                 { .heading = "access" },
                 { .heading = "points" },
                 { .heading = "expires" },
                 { "collections", .cut = TABLE_CUT_END },
                 { "limits", .cut = TABLE_CUT_END } },
    .put = put_keys,
};

static int print_keys(struct json_value tenant)
{
    struct cli_table t = table_of_listing(&keys);
    put_keys(&t, tenant);
    return table_print(&t);
}

/* The key alone goes to standard output, for programs that keep it. */
static int print_key(struct json_value result)
{
    const struct slice id = cli_text(result, "id", "?");
    const struct slice until = cli_text(result, "former_until", "");
    cli_print(result, "{key|?}\n");
    fprintf(stderr, "This is key %.*s. It is shown only now: keep it.\n", (int)id.len, id.data);
    if (until.len > 0) {
        fprintf(stderr, "The former key goes on until %.*s.\n", (int)until.len, until.data);
    }
    return CLI_OK;
}

/* The list is like "notes*, docs". */
static void put_collections(struct json_writer *w, const void *list)
{
    json_begin_array(w);
    for (const char *at = list; *(at += strspn(at, ", ")) != '\0'; at += strcspn(at, ",")) {
        json_put_string(w, line_strip(slice_make(at, strcspn(at, ",")), " "));
    }
    json_end_array(w);
}

static void put_access(struct json_writer *w, const void *arg)
{
    const struct cli *cli = arg;
    const char *access = config_bool(cli->options, "read") ? "read" : "write";
    json_put_str(w, config_bool(cli->options, "manage") ? "manage" : access);
}

static const struct cli_member key_body[] = {
    { "access", .put = put_access },
    { "collections", .option = "collections", .put = put_collections },
    { "all_points", .option = "all-points", .sends_default = true },
    { "limits", .option = "limits" },
    { "expires_in_s", .option = "expires" },
    { 0 },
};

static int create_key(struct cli *cli)
{
    const char *names = config_string(cli->options, "collections");
    if (config_bool(cli->options, "manage") && config_bool(cli->options, "read")) {
        return cli_fail("give one of --read and --manage");
    }
    if (names != NULL && names[strspn(names, ", ")] == '\0') { /* as of a variable without value */
        return cli_fail("--collections is empty; without the option the key is for all");
    }
    return cli_perform(cli, cli->form);
}

static const struct cli_form key_forms[] = {
    { "key create TENANT", "creates an access key, and prints it only once", .run = create_key,
      .route = "POST /v1/tenants/{tenant}/keys", .body = key_body, .print = print_key },
    { "key list TENANT", .route = "GET /v1/tenants/{tenant}", .print = print_keys },
    { "key list [TENANT]", "lists the keys", .run = list_all, .route = "GET /v1/tenants",
      .listing = &keys },
    { "key rotate TENANT/KEY",
      "prints a replacement key; the old one stays valid for a grace period",
      .route = "POST /v1/tenants/{key}/rotate", .body = CLI_BODY({ "grace_s", .option = "grace" }),
      .print = print_key },
    { "key revoke TENANT/KEY", "revokes a key immediately", .route = "DELETE /v1/tenants/{key}",
      .done = "revoked %s" },
    { 0 },
};

const struct cli_command cli_key_command = {
    .name = "key",
    .forms = { key_forms },
    .usage = "key create TENANT | list [TENANT] | rotate|revoke TENANT/KEY",
};
