/* The call's answer is a list of uses, as lease_text_put_use prints them. */
#include "server/limits/usage.h"

#include "base/mem.h"
#include "limit/ledger.h"
#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_tenants.h"
#include "server/directory/vitals.h"
#include "server/limits/lease_text.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define ARENA_BYTES_MAX WIRE_MESSAGE_MAX
/* A look at the usage asks every node. This is enough for people and dashboards. */
#define READERS_RULES "own_limits=requests:2/s,burst=30"
#define READERS_MAX 10000

enum shoal_err usage_readers_new(const struct rand_source *rand, struct limiter **out,
                                 struct errbuf *why)
{
    struct limit_rules rules;
    TRY(limit_rules_parse(SLICE_LIT(READERS_RULES), &rules, why));
    const struct limiter_config config = { .rules = &rules,
                                           .tenants_max = READERS_MAX,
                                           .rand = rand };
    return limiter_local_new(&config, out, why);
}

/* --- rules in force --------------------------------------------------------------------------- */

struct rules_in_force {
    const struct catalog_map *map;
    /* Those of the gateway that lists. NULL: they are not known here, so they may be any. */
    const struct limit_rules *defaults;
};

static const struct catalog_tenant *find_account(const struct catalog_map *m, struct slice account)
{
    return catalog_tenants_find(m, slice_from_str(tenant_of_account(account).text));
}

/* A key is "ACCOUNT/ID". A person's name has a colon, and rules that hold while the server runs. */
static const struct limit_rule *rule_of_key(const struct catalog_map *m, struct slice who,
                                            const struct limit_use *use)
{
    const char *slash = memchr(who.data, '/', who.len);
    if (slash == NULL || memchr(who.data, ':', who.len) != NULL) {
        return &use->rule;
    }
    const size_t tenant_len = (size_t)(slash - who.data);
    const struct slice id = slice_make(slash + 1, who.len - tenant_len - 1);
    const struct catalog_tenant *t = find_account(m, slice_make(who.data, tenant_len));
    const struct access_key *k = t == NULL ? NULL : catalog_tenant_key(t, id);
    return k == NULL ? NULL : limit_use_find_rule(use, k->rules);
}

/* Owners and gateways that hear of a change late still count under earlier rules. */
static const struct limit_rule *rule_in_force(const void *arg, struct slice who,
                                              const struct limit_use *use)
{
    const struct rules_in_force *f = arg;
    if (use->kind == LIMIT_GUEST || use->kind == LIMIT_KEY) {
        return use->kind == LIMIT_GUEST ? &use->rule : rule_of_key(f->map, who, use);
    }
    const struct catalog_tenant *t = find_account(f->map, who);
    const struct limit_rules *rules = t != NULL && t->rules != NULL ? t->rules : f->defaults;
    return rules == NULL ? &use->rule : limit_use_find_rule(use, rules);
}

/* --- what this process knows ------------------------------------------------------------------ */

struct ledger_reader {
    const struct catalog_map *map;
    uint64_t now_s;
    struct limit_uses *uses;
};

static void add_quotas(const struct ledger_reader *r, enum limit_kind kind, struct slice who,
                       const struct limit_rules *rules)
{
    for (size_t i = 0; rules != NULL && i < rules->len; i++) {
        struct limit_use use = { .source = LIMIT_FROM_LEDGER,
                                 .kind = kind,
                                 .rule = rules->rules[i] };
        struct ledger_ask ask;
        if (ledger_name_budget(kind, who, &use.rule, r->now_s, &ask)) {
            const uint64_t taken = catalog_ledger_taken_of(r->map, &ask);
            use.remaining = taken < ask.quota ? ask.quota - taken : 0;
            use.reset_after_ms = (ask.ends_s - r->now_s) * 1000;
            limit_uses_add(r->uses, who, &use);
        }
    }
}

/* The ledger has no names, so it is asked for each budget that a tenant can have. */
static void add_ledger(const struct usage_sources *u, const struct catalog_map *m,
                       struct limit_uses *uses)
{
    const struct ledger_reader r = { .map = m,
                                     .now_s = directory_time_s(u->directory, TIME_OF_QUOTAS),
                                     .uses = uses };
    for (size_t i = 0; m->ledger != NULL && i < m->tenants_len; i++) {
        const struct catalog_tenant *t = m->tenants[i];
        const struct tenant_text account = tenant_account(slice_from_str(t->name));
        if (uses->tenant.len > 0 && !slice_is(uses->tenant, account.text)) {
            continue;
        }
        add_quotas(&r, LIMIT_TENANT, slice_from_str(account.text),
                   t->rules != NULL ? t->rules : limiter_rules(u->limiter));
        for (size_t k = 0; k < t->keys_len; k++) {
            const struct tenant_text key = tenant_key_account(t->name, t->keys[k].id);
            add_quotas(&r, LIMIT_KEY, slice_from_str(key.text), t->keys[k].rules);
        }
    }
}

/* Returns the map of this process's copy of the catalog, which has the ledger, or NULL. */
static struct catalog_map *map_of_copy(const struct usage_sources *u)
{
    struct catalog *copy = directory_borrow(u->directory);
    if (copy == NULL) {
        return NULL;
    }
    struct catalog_map *m = catalog_map_get(copy);
    directory_give_back(u->directory);
    return m;
}

static void add_own(const struct usage_sources *u, struct limit_uses *uses)
{
    const uint64_t now_ns = clock_mono_ns(u->clock);
    lease_owner_uses(u->owner, now_ns, uses);
    limiter_uses(u->limiter, now_ns, uses);
    SCOPED(catalog_map_unref) struct catalog_map *m = map_of_copy(u);
    if (m != NULL) {
        add_ledger(u, m, uses);
    }
}

static enum shoal_err answer(void *sources, struct rpc_call *call, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(WIRE_MESSAGE_MAX / 2);
    struct limit_uses uses = *(const struct limit_uses *)call->request;
    struct json_writer w;
    if (uses.tenant.data == NULL || uses.max == 0 || uses.max > USAGE_USES_MAX) {
        return err_set(why, SHOAL_EPARSE, "limits.uses: wants a tenant and how many at most");
    }
    uses.list = arena_array(call->arena, uses.max, sizeof(*uses.list));
    TRY_ALLOC(uses.list);
    const struct usage_sources *u = sources;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(u->directory);
    const struct rules_in_force in_force = { .map = m };
    uses.in_force = rule_in_force;
    uses.arg = &in_force;
    add_own(u, &uses);
    json_writer_init(&w, &text);
    json_begin_array(&w);
    for (size_t i = 0; i < uses.len; i++) {
        lease_text_put_use(&w, &uses.list[i]);
    }
    json_end_array(&w);
    return rpc_keep_text(call, &text);
}

static const struct json_key request_keys[] = {
    { JSON_FIELD("tenant", struct limit_uses, tenant) },
    { JSON_FIELD("max", struct limit_uses, max) },
};
static const struct json_type request_type = { JSON_OBJECT_TYPE(struct limit_uses, request_keys) };
const struct rpc usage_rpc = {
    .name = "limits.uses", .request = &request_type, .reply = &rpc_verbatim_type, .handler = answer
};

/* --- what the others know --------------------------------------------------------------------- */

struct usage_call {
    struct channel_peer peer;
    struct transport_pending pending;
};

static bool begin_call(const struct usage_sources *u, const char *url,
                       const struct limit_uses *uses, struct usage_call *out)
{
    const struct rpc_call call = { .rpc = &usage_rpc, .request = uses };
    if (peers_get(u->peers, url, &out->peer, NULL) != SHOAL_OK) {
        return false;
    }
    if (rpc_begin(&call, out->peer.peer, USAGE_WAIT_MS, &out->pending, NULL) != SHOAL_OK) {
        out->peer.release(out->peer.arg);
        return false;
    }
    return true;
}

/* A node of a version that knows no such call adds nothing. */
static void end_call(struct usage_call *call, struct limit_uses *uses)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice text;
    struct rpc_call rpc = { .rpc = &usage_rpc, .reply = &text, .arena = &arena };
    struct json_value v;
    struct limit_use use;
    if (rpc_end(&rpc, &call->pending, NULL) == SHOAL_OK &&
        json_parse(text, &doc, NULL) == SHOAL_OK) {
        for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &v);) {
            struct slice who;
            if (lease_text_read_use(v, &who, &use)) {
                limit_uses_add(uses, who, &use);
            }
        }
    }
    call->peer.release(call->peer.arg);
}

/* Adds what all nodes know. Each request names a tenant, and how many uses a node may send. */
static enum shoal_err ask_all(const struct usage_sources *u, const struct catalog_map *m,
                              const struct limit_uses *requests, size_t requests_len,
                              struct limit_uses *uses)
{
    struct usage_call *calls = mem_array((m->nodes_len * requests_len) + 1, sizeof(*calls));
    size_t len = 0;
    TRY_ALLOC(calls);
    for (size_t i = 0; i < m->nodes_len; i++) {
        for (size_t k = 0; k < requests_len && !directory_is_self(u->directory, &m->nodes[i]);
             k++) {
            len += begin_call(u, catalog_node_address(&m->nodes[i]).text, &requests[k],
                              &calls[len]);
        }
    }
    add_own(u, uses);
    for (size_t i = 0; i < len; i++) {
        end_call(&calls[i], uses);
    }
    mem_free(calls);
    return SHOAL_OK;
}

enum shoal_err usage_gather(const struct usage_sources *u, struct limit_uses *uses)
{
    assert(uses->max <= USAGE_USES_MAX);
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(u->directory);
    const struct rules_in_force in_force = { m, limiter_rules(u->limiter) };
    struct limit_uses found = *uses;
    found.in_force = rule_in_force;
    found.arg = &in_force;
    TRY(ask_all(u, m, uses, 1, &found));
    uses->len = found.len;
    limit_uses_sort(uses);
    return SHOAL_OK;
}

/* --- a caller's own --------------------------------------------------------------------------- */

/* Returns the level that is charged to the budgets of that kind and name, or NULL. */
static const struct limit_level *find_level(const struct limit_who *who, enum limit_kind kind,
                                            struct slice name)
{
    for (const struct limit_level *l = who->levels; l < who->levels + who->len; l++) {
        if (limit_budget_kind(l->kind) == kind && slice_equal(l->name, name)) {
            return l;
        }
    }
    return NULL;
}

/* The budgets of the tenant's other keys, and of the names that it counts, are not the caller's. */
static const struct limit_rule *rule_of_caller(const void *who, struct slice name,
                                               const struct limit_use *use)
{
    const struct limit_level *level = find_level(who, use->kind, name);
    return level == NULL ? NULL : limit_use_find_rule(use, level->rules);
}

static void add_levels(const struct usage_sources *u, const struct limit_who *who,
                       struct limit_uses *uses)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = map_of_copy(u);
    const struct ledger_reader r = { .map = m,
                                     .now_s = directory_time_s(u->directory, TIME_OF_QUOTAS),
                                     .uses = uses };
    for (const struct limit_level *l = who->levels; l < who->levels + who->len; l++) {
        limiter_uses_of(u->limiter, l, clock_mono_ns(u->clock), uses);
        if (m != NULL) {
            add_quotas(&r, limit_budget_kind(l->kind), l->name, l->rules);
        }
    }
}

static bool may_ask_all(const struct usage_sources *u, struct slice tenant)
{
    static const struct limit_cost one = { .amount = { [LIMIT_REQUESTS] = 1 } };
    const struct limit_who reader = limit_who_tenant(tenant);
    struct limit_decision d;
    return limiter_check(u->readers, &reader, &one, clock_mono_ns(u->clock), &d) == SHOAL_OK &&
           d.allowed;
}

enum shoal_err usage_gather_own(const struct usage_sources *u, struct slice tenant,
                                const struct limit_who *who, struct limit_uses *uses)
{
    struct limit_who own = *who;
    struct limit_uses requests[LIMIT_LEVELS_MAX];
    size_t requests_len = 0;
    for (struct limit_level *l = own.levels; l < own.levels + own.len; l++) {
        l->rules = l->rules != NULL ? l->rules : limiter_rules(u->limiter);
        if (l->rules->len > 0) {
            requests[requests_len++] = (struct limit_uses){ .tenant = l->name,
                                                            .max = USAGE_USES_MAX };
        }
    }
    struct limit_uses found = {
        .list = uses->list, .max = uses->max, .in_force = rule_of_caller, .arg = &own
    };
    add_levels(u, &own, &found);
    if (requests_len > 0 && may_ask_all(u, tenant)) {
        SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(u->directory);
        TRY(ask_all(u, m, requests, requests_len, &found));
    }
    uses->len = found.len;
    for (struct limit_use *use = uses->list; use < uses->list + uses->len; use++) {
        use->kind = find_level(&own, use->kind, slice_from_str(use->who))->kind;
    }
    limit_uses_sort(uses);
    return SHOAL_OK;
}
