#include "server/service/admin/tenant_deletion.h"

#include "base/log.h"
#include "base/scope.h"
#include "limit/money.h"
#include "server/auth/internal_collection.h"
#include "server/auth/owners.h"
#include "server/background/tenant_sweep.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/erased_tenants.h"
#include "server/directory/protection_log.h"
#include "server/directory/record_change.h"
#include "server/directory/vitals.h"
#include "server/gateway/gateway_config.h"
#include "server/limits/cost_tally.h"
#include "server/limits/rule_follower.h"
#include "server/module.h"
#include "server/service/admin/erasure.h"
#include "server/service/service.h"

#include <inttypes.h>

/* A late write is undone within this time, even if its own has run out. */
#define UNDO_WAIT_NS (30 * NS_PER_S)
/* Costs, a day and a month of each unit, and the budgets of the tenant's last rules. */
#define BUDGETS_MAX (COST_MONTHS + (2 * LIMIT_UNITS_LEN) + ((1 + LEDGER_FORMERS) * LIMIT_RULES_MAX))

/* Finds the tenant in a map that has every acknowledged change. *out is NULL if there is none. */
static enum shoal_err find_latest(struct call *call, struct slice name,
                                  const struct catalog_tenant **out)
{
    TRY(directory_confirm(call_directory(call), call->ctx.deadline_ns, &call->why));
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    *out = catalog_tenants_find(m, name);
    return SHOAL_OK;
}

static const char *more_than(const struct name_list *names)
{
    return names->count > names->shown ? " and more" : "";
}

/* --- deleting --------------------------------------------------------------------------------- */

/* The tombstone comes first, so that no crash leaves a free name without one. */
static enum shoal_err drop(struct call *call, const struct catalog_tenant *t, bool erases)
{
    const struct slice name = slice_from_str(t->name);
    const struct tenant_tombstone tombstone = { .revision = RECORD_ANY,
                                                .erases = erases,
                                                .limits = slice_from_str(t->limits) };
    TRY(tenant_tombstone_write(call, name, &tombstone));
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    (void)catalog_command_drop_tenant(&command, name);
    TRY(gateway_change_cluster(call->gateway, &command, call->ctx.deadline_ns, &call->why));
    return MODULE_HOOK(drop, call, SLICE_LIT(""), name);
}

static enum shoal_err delete_tenant(struct call *call, const void *request, void *reply)
{
    const struct catalog_tenant *t = NULL;
    (void)request;
    *(bool *)reply = true;
    TRY(find_latest(call, call->names[0], &t));
    return t != NULL ? drop(call, t, false) : catalog_tenants_refuse(&call->why, call->names[0]);
}

const struct handler delete_tenant_handler = {
    .summary = "Deletes a tenant with its keys. Its points stay.",
    .reply = &json_bool_type,
    .run = delete_tenant,
};

/* --- erasing ---------------------------------------------------------------------------------- */

struct tenant_erasure {
    bool had_tenant;
    struct tenant_sweep sweep;
    const struct erasure_receipt *receipt;
};

struct tenant_erasure_request {
    bool from_disks;
};

static const struct json_key erasure_request_keys[] = {
    { JSON_FIELD_OPT("from_disks", struct tenant_erasure_request, from_disks),
      .description =
          "Also erases its data from the disks of all nodes now, and returns a receipt." },
};
static const struct json_type erasure_request_type = {
    JSON_OBJECT_TYPE(struct tenant_erasure_request, erasure_request_keys),
    .manner = JSON_OF_SETTINGS
};

static const struct json_key swept_keys[] = {
    { JSON_FIELD("name", struct swept_collection, name), .description = "The collection's name." },
    { JSON_FIELD("points", struct swept_collection, points),
      .description = "How many points were deleted there." },
};
static const struct json_type swept_type = { JSON_OBJECT_TYPE(struct swept_collection,
                                                              swept_keys) };

static const struct json_key erasure_keys[] = {
    { JSON_FIELD("tenant_deleted", struct tenant_erasure, had_tenant),
      .description = "`false` if the tenant itself was already deleted." },
    { JSON_FIELD("points", struct tenant_erasure, sweep.points),
      .description = "How many points were deleted." },
    { JSON_FIELD_LIST("collections", struct tenant_erasure, sweep.list, sweep.len, swept_type),
      .description = "The collections that had them." },
    { JSON_FIELD_POINTER("receipt", struct tenant_erasure, receipt, erasure_receipt_type),
      .if_empty = JSON_LEFT_OUT, .description = "The erasure receipt, with `from_disks`." },
};
static const struct json_type erasure_type = { JSON_OBJECT_TYPE(struct tenant_erasure,
                                                                erasure_keys) };

static bool writes_all_points(const struct access_key *k, const char *collection)
{
    bool fits = k->patterns[0] == '\0';
    for (const char *p = k->patterns; *p != '\0' && !fits; p += strlen(p) + 1) {
        fits = access_fits(p, slice_from_str(collection));
    }
    return fits && k->all_points && k->right != ACCESS_READ;
}

/* What a key for all points has written does not say whose it is. */
static enum shoal_err warn_of_unmarked_points(struct call *call, const struct catalog_tenant *t)
{
    struct name_list names = { .count = 0 };
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        size_t k = 0;
        while (k < t->keys_len && !writes_all_points(&t->keys[k], c->name)) {
            k++;
        }
        const struct slice name = slice_from_str(c->name);
        if (k < t->keys_len && !collection_is_private(name) &&
            !owner_has_store(slice_from_str(t->name), c->name) && !catalog_is_pending(c) &&
            !collection_is_internal(name)) {
            name_list_add(&names, c->name);
        }
    }
    return names.count == 0 ? SHOAL_OK
                            : call_warn(call,
                                        "what its keys for all points wrote does not bear its "
                                        "name, and stays in: %s%s",
                                        names.text, more_than(&names));
}

/* `recorded` is the outcome of writing the tombstone. Without that record, the gateways of other
 * zones cannot know which collections are done. */
static enum shoal_err refuse_unfinished(struct call *call, const struct tenant_sweep *sweep,
                                        enum shoal_err recorded)
{
    if (recorded != SHOAL_OK) {
        log_warn("the progress of a tenant's erasure was not recorded",
                 LOG_ERR(recorded, &call->why));
    }
    err_clear(&call->why);
    return err_set(&call->why, sweep->trouble.code,
                   "the tenant's keys and %" PRIu64 " points are gone, but it may have more; "
                   "repeat the request %swhere these answer: %s%s (%s)",
                   sweep->points,
                   recorded == SHOAL_OK ? "" : "here, since its progress was not recorded, and ",
                   sweep->missed.text, more_than(&sweep->missed), sweep->trouble.text);
}

/* The latest erasures matter most, since tokens expire and backups are pruned. */
static enum shoal_err forget_oldest_erasure(struct call *call)
{
    const struct catalog_map *m = call_map(call);
    size_t len = 0;
    TRY_ALLOC(m);
    struct catalog_record *const *all = catalog_records_list(m, ERASED_TENANT_KIND, &len);
    if (len == 0) {
        return SHOAL_EFULL;
    }
    const struct catalog_record *oldest = all[0];
    for (size_t i = 1; i < len; i++) {
        oldest = all[i]->revision < oldest->revision ? all[i] : oldest;
    }
    err_clear(&call->why);
    TRY(record_delete(call_directory(call), ERASED_TENANT_KIND, slice_from_str(oldest->name),
                      oldest->revision, call->ctx.deadline_ns, &call->why));
    return call_warn(call, "to make room, the catalog has forgotten the oldest of %zu erasures",
                     len);
}

static enum shoal_err record_erasure(struct call *call, struct slice name)
{
    struct directory *d = call_directory(call);
    SCOPED(buf_release) struct buf text = buf_make(RECORD_VALUE_MAX);
    erased_tenant_print(&text, directory_time_ns(d, TIME_TO_STAMP) / NS_PER_MS);
    TRY(text.failed);
    const enum shoal_err rc = record_put(d, ERASED_TENANT_KIND, name, buf_slice(&text), RECORD_ANY,
                                         call->ctx.deadline_ns, &call->why);
    if (rc != SHOAL_EFULL) {
        return rc;
    }
    TRY(forget_oldest_erasure(call));
    return record_put(d, ERASED_TENANT_KIND, name, buf_slice(&text), RECORD_ANY,
                      call->ctx.deadline_ns, &call->why);
}

static enum shoal_err log_erasure(struct call *call, struct slice name)
{
    const struct tenant_text label = owner_store_label(name);
    return protection_log_tenant(call_directory(call), name, slice_from_str(label.text),
                                 call->ctx.deadline_ns, &call->why);
}

/* The sweep has emptied them, and they go last, so that a receipt covers their disks too. */
static enum shoal_err drop_stores(struct call *call, struct slice tenant)
{
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct slice name = slice_from_str(m->collections[i]->name);
        if (!owner_has_store(tenant, name.data)) {
            continue;
        }
        TRY(MODULE_HOOK(drop, call, name, SLICE_LIT("")));
        const enum shoal_err rc = gateway_delete_collection(call->gateway, name,
                                                            call->ctx.deadline_ns, &call->why);
        TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
    }
    return SHOAL_OK;
}

static enum shoal_err erase_tenant(struct call *call, const void *request, void *reply)
{
    struct tenant_erasure *out = reply;
    const struct slice name = call->names[0];
    const struct catalog_tenant *t = NULL;
    const struct tenant_erasure_request *r = request;
    struct tenant_tombstone tombstone;
    TRY(tenant_name_check(name, &call->why));
    TRY(find_latest(call, name, &t));
    if (r->from_disks) { /* What would fail after the deletion fails before it. */
        TRY(MODULE_HOOK(erase, call, SLICE_LIT("")));
    }
    out->had_tenant = t != NULL;
    if (t != NULL) {
        TRY(drop(call, t, true));
        TRY(warn_of_unmarked_points(call, t));
    }
    TRY(record_erasure(call, name));
    /* The first entry is for a restore that runs during the sweep, and the second for a backup. */
    TRY(log_erasure(call, name));
    TRY(tenant_tombstone_read(call, name, &tombstone));
    TRY(tenant_sweep(call, name, SWEEP_DELETE, &tombstone, &out->sweep));
    const struct name_list *missed = &out->sweep.missed;
    if (t == NULL && tombstone.revision == 0 && out->sweep.points == 0 && missed->count == 0) {
        TRY(drop_stores(call, name));
        return catalog_tenants_refuse(&call->why, name);
    }
    tombstone.erases = true;
    if (missed->count > 0) {
        return refuse_unfinished(call, &out->sweep, tenant_tombstone_write(call, name, &tombstone));
    }
    TRY(tenant_tombstone_write(call, name, &tombstone));
    TRY(log_erasure(call, name));
    TRY(r->from_disks ? erasure_run(call, SLICE_LIT(""), &out->receipt)
                      : erasure_tell_stores(call));
    return drop_stores(call, name);
}

const struct handler erase_tenant_handler = {
    .summary = "Deletes a tenant with its keys, and all that was stored for it.",
    .request = &erasure_request_type,
    .body_is_optional = true,
    .reply = &erasure_type,
    .run = erase_tenant,
};

/* A key was valid a moment ago, so it needs no time of erasure, which a gateway of release 0.6.0
 * does not record. */
static enum shoal_err undo_for_owner(struct call *call, const struct catalog_map *m,
                                     struct slice tenant, struct slice collection)
{
    const struct caller *c = call->caller;
    struct tenant_tombstone tombstone = { .erases = false };
    struct errbuf why = { 0 };
    uint64_t points = 0;
    if (catalog_tenants_find(m, tenant) != NULL) {
        return SHOAL_OK;
    }
    if (c->has_tenant_key && slice_equal(tenant, c->tenant)) {
        TRY(tenant_tombstone_read(call, tenant, &tombstone));
    }
    if (!tombstone.erases && !owner_was_erased(c, m, tenant)) {
        return SHOAL_OK;
    }
    call->ctx.deadline_ns = clock_mono_ns(call->ctx.clock) + UNDO_WAIT_NS;
    const enum shoal_err rc = tenant_sweep_collection(call, tenant, SWEEP_DELETE, collection,
                                                      &points, &why);
    if (rc != SHOAL_OK) {
        log_warn("a write of an erased tenant could not be undone; erase the tenant again",
                 LOG_STR("key", call->caller->name), LOG_ERR(rc, &why));
    }
    err_clear(&call->why);
    return err_set(&call->why, SHOAL_ENOKEY, "the tenant was deleted with its data meanwhile");
}

enum shoal_err tenant_undo_late_write(struct call *call)
{
    const struct slice collection = call_collection_name(call);
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    for (size_t i = 0; collection.len > 0 && i < call->caller->owners_len; i++) {
        TRY(undo_for_owner(call, m, call->caller->owners[i], collection));
    }
    return SHOAL_OK;
}

/* --- using the name again --------------------------------------------------------------------- */

static enum shoal_err refuse_left_points(struct call *call, struct slice tenant,
                                         struct tenant_tombstone *tombstone)
{
    struct tenant_sweep sweep;
    struct name_list names = { .count = 0 };
    TRY(tenant_sweep(call, tenant, SWEEP_COUNT, tombstone, &sweep));
    if (tombstone->left_len == 0) {
        return SHOAL_OK;
    }
    TRY(tenant_tombstone_write(call, tenant, tombstone));
    if (sweep.points == 0) {
        return err_set(&call->why, sweep.trouble.code,
                       "a deleted tenant of this name may have left points; repeat the request "
                       "where these answer: %s%s (%s)",
                       sweep.missed.text, more_than(&sweep.missed), sweep.trouble.text);
    }
    for (size_t i = 0; i < sweep.len; i++) {
        name_list_add(&names, sweep.list[i].name);
    }
    return err_set(&call->why, SHOAL_ECONFLICT,
                   "a deleted tenant of this name has left points: erase them (`shoal tenant "
                   "delete --with-data`), or ask for them (\"inherit\": true, `--inherit`); "
                   "%" PRIu64 " in %s%s",
                   sweep.points, names.text, more_than(&names));
}

/* Lists the months of costs, and behind them the quotas of the present day and month, each once. */
static size_t list_budgets(struct call *call, struct slice account, const struct limit_rules *rules,
                           struct catalog_ledger_entry out[BUDGETS_MAX])
{
    const uint64_t now_s = directory_time_s(call_directory(call), TIME_OF_QUOTAS);
    size_t len = 0;
    for (; len < COST_MONTHS; len++) {
        out[len] = cost_tally_entry(account, now_s, (unsigned)len, NULL);
    }
    struct ledger_ask ask;
    for (unsigned i = 0; i < 2 * LIMIT_UNITS_LEN; i++) { /* It may have had other rules before. */
        const struct limit_rule first = ledger_first_rule((enum limit_unit)(i / 2), i % 2 == 1);
        (void)ledger_name_budget(LIMIT_TENANT, account, &first, now_s, &ask);
        out[len++] = (struct catalog_ledger_entry){ .budget = ask.budget, .ends_s = ask.ends_s };
    }
    for (size_t i = 0; i < rules->len; i++) {
        if (!ledger_name_budget(LIMIT_TENANT, account, &rules->rules[i], now_s, &ask)) {
            continue;
        }
        if (rules->rules[i].ordinal > 0) {
            out[len++] = (struct catalog_ledger_entry){ ask.budget, ask.ends_s, 0 };
        }
        for (size_t k = 0; k < LEDGER_FORMERS; k++) {
            out[len++] = (struct catalog_ledger_entry){ ask.formers[k], ask.ends_s, 0 };
        }
    }
    return len;
}

/* The rule follower may never see a map without the tenant, if its name is used again at once. */
static void forget_usage(struct call *call, struct slice tenant)
{
    const struct usage_sources *usage = call->service->config.usage;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    if (usage != NULL && catalog_tenants_find(m, tenant) == NULL) {
        rule_follower_tell_deleted(usage, tenant, m->epoch);
        rule_follower_await(usage, tenant);
    }
}

/* The operator can bill a deleted tenant until its name is used again. */
static enum shoal_err reset_usage(struct call *call, struct slice tenant, struct slice limits)
{
    struct cost_tally *tally = call->service->config.costs;
    struct limiter *limiter = gateway_limiter(call->gateway);
    struct directory *d = call_directory(call);
    struct catalog_ledger_entry entries[BUDGETS_MAX];
    struct ledger_ask asks[BUDGETS_MAX];
    struct ledger_grant grants[BUDGETS_MAX];
    struct limit_rules own;
    size_t asks_len = 0;
    uint64_t cost = 0;
    TRY(limit_rules_parse(limits, &own, &call->why));
    if (tally != NULL) {
        TRY(cost_tally_flush(tally, call->ctx.deadline_ns, &call->why));
    }
    forget_usage(call, tenant);
    const bool has_default = own.len == 0 && limiter != NULL;
    const size_t len = list_budgets(call, slice_from_str(tenant_account(tenant).text),
                                    has_default ? limiter_rules(limiter) : &own, entries);
    TRY(directory_read_ledger(d, entries, len, call->ctx.deadline_ns, &call->why));
    for (size_t i = 0; i < len; i++) {
        const struct catalog_ledger_entry *e = &entries[i];
        cost = money_add(cost, i < COST_MONTHS, e->taken);
        asks[asks_len] =
            (struct ledger_ask){ .budget = e->budget, .ends_s = e->ends_s, .back = e->taken };
        asks_len += e->taken > 0;
    }
    for (size_t at = 0; at < asks_len; at += LEDGER_ASKS_MAX) {
        const size_t n = asks_len - at < LEDGER_ASKS_MAX ? asks_len - at : LEDGER_ASKS_MAX;
        TRY(directory_lend(d, asks + at, n, call->ctx.deadline_ns, grants, &call->why));
    }
    return cost == 0
               ? SHOAL_OK
               : call_warn(call, "the costs of the deleted tenant of this name, %s, were reset",
                           money_print(cost).text);
}

enum shoal_err tenant_create_after_deletion(struct call *call, const struct catalog_tenant *tenant,
                                            bool inherits)
{
    const struct slice name = slice_from_str(tenant->name);
    const struct catalog_tenant *existing = NULL;
    struct tenant_tombstone tombstone = { .revision = 0 };
    TRY(find_latest(call, name, &existing));
    if (existing == NULL) {
        TRY(tenant_tombstone_read(call, name, &tombstone));
    }
    if (tombstone.revision != 0 && !inherits) {
        TRY(refuse_left_points(call, name, &tombstone));
        TRY(reset_usage(call, name, tombstone.limits));
    }
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    (void)catalog_command_tenant(&command, tenant);
    TRY(gateway_change_cluster(call->gateway, &command, call->ctx.deadline_ns, &call->why));
    if (tombstone.revision == 0 || !inherits) {
        return SHOAL_OK;
    }
    struct errbuf why = { 0 };
    const enum shoal_err rc = record_delete(call_directory(call), TENANT_TOMBSTONE_KIND, name,
                                            tombstone.revision, call->ctx.deadline_ns, &why);
    if (rc != SHOAL_OK) { /* It only takes room. */
        log_info("the tombstone of a tenant stays", LOG_ERR(rc, &why));
    }
    return SHOAL_OK;
}
