/* The call is {"tenant", "max"}, and its answer a list as lease_text_put_use prints them. */
#include "server/limits/usage.h"

#include "base/mem.h"
#include "limit/ledger.h"
#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_tenants.h"
#include "server/limits/lease_text.h"
#include "wire/json_call.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define MESSAGE_MAX (4u << 20)

/* --- what this process knows ------------------------------------------------------------------ */

struct ledger_reader {
    const struct catalog_map *map;
    uint64_t now_s;
    struct limit_uses *uses;
};

static void add_quotas(const struct ledger_reader *r, enum limit_kind kind, const char *name,
                       const struct limit_rules *rules)
{
    const struct slice who = slice_from_str(name);
    for (size_t i = 0; rules != NULL && i < rules->len; i++) {
        struct limit_use use = { .source = LIMIT_FROM_LEDGER,
                                 .kind = kind,
                                 .rule = rules->rules[i] };
        struct ledger_ask ask;
        if (ledger_name_budget(kind, who, &use.rule, r->now_s, &ask)) {
            const uint64_t taken = catalog_ledger_taken(r->map, ask.budget, ask.ends_s);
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
                                     .now_s = clock_wall_ns(u->clock) / 1000000000u,
                                     .uses = uses };
    char key[CATALOG_TENANT_MAX + 1 + ACCESS_ID_LEN + 1];
    for (size_t i = 0; m->ledger != NULL && i < m->tenants_len; i++) {
        const struct catalog_tenant *t = m->tenants[i];
        if (uses->tenant.len > 0 && !slice_is(uses->tenant, t->name)) {
            continue;
        }
        add_quotas(&r, LIMIT_TENANT, t->name,
                   t->rules != NULL ? t->rules : limiter_rules(u->limiter));
        add_quotas(&r, LIMIT_ORGANISATION, t->name, t->rules);
        for (size_t k = 0; k < t->keys_len; k++) {
            (void)snprintf(key, sizeof(key), "%s/%s", t->name, t->keys[k].id);
            add_quotas(&r, LIMIT_KEY, key, t->keys[k].rules);
        }
    }
}

static void add_own(const struct usage_sources *u, struct limit_uses *uses)
{
    const uint64_t now_ns = clock_mono_ns(u->clock);
    lease_owner_uses(u->owner, now_ns, uses);
    limiter_uses(u->limiter, now_ns, uses);
    struct catalog *copy = directory_borrow(u->directory);
    if (copy != NULL) {
        struct catalog_map *m = catalog_map_get(copy);
        directory_give_back(u->directory);
        add_ledger(u, m, uses);
        catalog_map_unref(m);
    }
}

enum shoal_err usage_answer(const struct usage_sources *u, struct slice json, struct buf *out,
                            struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_writer w;
    struct limit_uses uses = { .list = NULL };
    uint64_t max = 0;
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!json_get_string(json_root(doc), "tenant", &uses.tenant) ||
        !json_get_u64(json_root(doc), "max", &max) || max == 0 || max > USAGE_USES_MAX) {
        rc = err_set(why, SHOAL_EPARSE, USAGE_CALL ": wants a tenant and how many at most");
        goto done;
    }
    uses.max = max;
    uses.list = mem_array(uses.max, sizeof(*uses.list));
    if (uses.list == NULL) {
        rc = SHOAL_ENOMEM;
        goto done;
    }
    add_own(u, &uses);
    json_writer_init(&w, out);
    json_begin_array(&w);
    for (size_t i = 0; i < uses.len; i++) {
        lease_text_put_use(&w, &uses.list[i]);
    }
    json_end_array(&w);
    rc = out->failed;
done:
    mem_free(uses.list);
    json_free(doc);
    return rc;
}

/* --- what the others know --------------------------------------------------------------------- */

struct usage_call {
    struct channel_peer peer;
    struct transport_pending pending;
};

static enum shoal_err print_call(const struct limit_uses *uses, struct buf *out)
{
    struct buf json;
    struct json_writer w;
    buf_init(&json, MESSAGE_MAX);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_member_string(&w, "tenant", uses->tenant);
    json_member_u64(&w, "max", uses->max);
    json_end_object(&w);
    const struct wire_meta meta = { .timeout_ms = USAGE_WAIT_MS };
    const struct wire_call call = { .op = SLICE_LIT(USAGE_CALL), .json = buf_slice(&json) };
    const enum shoal_err rc = json.failed != SHOAL_OK
                                  ? json.failed
                                  : wire_encode_call(out, WIRE_CALL, &meta, &call);
    buf_release(&json);
    return rc;
}

static bool begin_call(const struct usage_sources *u, const char *url, struct slice message,
                       struct usage_call *out)
{
    if (peers_get(u->peers, url, &out->peer, NULL) != SHOAL_OK) {
        return false;
    }
    if (transport_call_begin(out->peer.peer, message, USAGE_WAIT_MS, &out->pending, NULL) !=
        SHOAL_OK) {
        out->peer.release(out->peer.arg);
        return false;
    }
    return true;
}

/* A node of a version that knows no such call adds nothing. */
static void end_call(struct usage_call *call, struct limit_uses *uses)
{
    struct transport_reply *reply = NULL;
    struct json_doc *doc = NULL;
    struct json_value v;
    struct limit_use use;
    if (transport_call_end(&call->pending, &reply, NULL) == SHOAL_OK &&
        json_call_parse(transport_reply_bytes(reply), &doc, NULL) == SHOAL_OK) {
        for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &v);) {
            struct slice who;
            if (lease_text_read_use(v, &who, &use)) {
                limit_uses_add(uses, who, &use);
            }
        }
    }
    json_free(doc);
    transport_reply_free(reply);
    call->peer.release(call->peer.arg);
}

enum shoal_err usage_gather(const struct usage_sources *u, struct limit_uses *uses)
{
    struct buf message;
    size_t len = 0;
    assert(uses->max <= USAGE_USES_MAX);
    struct catalog_map *m = directory_map(u->directory);
    struct usage_call *calls = mem_array(m->nodes_len + 1, sizeof(*calls));
    buf_init(&message, MESSAGE_MAX);
    const enum shoal_err rc = calls == NULL ? SHOAL_ENOMEM : print_call(uses, &message);
    if (rc != SHOAL_OK) {
        goto done;
    }
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (!directory_is_self(u->directory, &m->nodes[i])) {
            len += begin_call(u, catalog_node_address(&m->nodes[i]).text, buf_slice(&message),
                              &calls[len]);
        }
    }
    add_own(u, uses);
    for (size_t i = 0; i < len; i++) {
        end_call(&calls[i], uses);
    }
    limit_uses_sort(uses);
done:
    buf_release(&message);
    mem_free(calls);
    catalog_map_unref(m);
    return rc;
}
