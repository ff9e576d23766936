/* The operations on tenants and their keys. The text of a key is in the reply to the request that
 * made or rotated it, and nowhere else. */
#include "base/flows.h"
#include "base/scope.h"
#include "limit/ledger.h"
#include "server/auth/access.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/tenant_record.h"
#include "server/catalog/zones_json.h"
#include "server/directory/directory_version.h"
#include "server/directory/vitals.h"
#include "server/gateway/gateway_config.h"
#include "server/limits/rule_follower.h"
#include "server/service/admin/erasure.h"
#include "server/service/admin/tenant_deletion.h"
#include "server/service/call.h"
#include "server/service/call_zones.h"
#include "server/service/service.h"

/* A page lists so many tenants. */
#define PAGE_DEFAULT 100U
#define PAGE_MAX 1000U
/* A rotated key stays valid for a week, unless the request says otherwise. */
#define GRACE_DEFAULT_S (UINT64_C(7) * 86400)
/* No key lives longer than a hundred years. */
#define LIFETIME_MAX_S (UINT64_C(36525) * 86400)
#define PATTERNS_BYTES_MAX (ACCESS_PATTERNS_MAX * (CATALOG_NAME_MAX + 1) + 1)

/* --- what replies show ------------------------------------------------------------------------ */

static const char *const right_words[] = {
    [ACCESS_READ] = "read", [ACCESS_WRITE] = "write", [ACCESS_MANAGE] = "manage", NULL
};
static const struct json_type right_type = { JSON_WORD_TYPE(right_words) };

static const struct json_type patterns_type = {
    .schema = "{\"type\":\"array\",\"items\":{\"type\":\"string\"}}",
    .write = tenant_record_write_patterns
};

/* The checksums that prove a key are not shown. */
static const struct json_key key_keys[] = {
    { JSON_FIELD("id", struct access_key, id),
      .description = "The key's id, which is not secret." },
    { JSON_FIELD_AS("access", struct access_key, right, right_type),
      .description = "What it may do." },
    { JSON_FIELD_AS("collections", struct access_key, patterns, patterns_type),
      .description =
          "The collections that it may use; `*` matches any text, and an empty list means all." },
    { JSON_FIELD("all_points", struct access_key, all_points),
      .description = "`false` if it sees only its tenant's points." },
    { JSON_FIELD("limits", struct access_key, limits),
      .description = "Its own rate limits, or empty." },
    { JSON_FIELD_AS("created", struct access_key, created_s, json_time_type),
      .if_empty = JSON_AS_NULL, .description = "When it was created or last rotated." },
    { JSON_FIELD_AS("expires", struct access_key, expires_s, json_time_type),
      .if_empty = JSON_AS_NULL, .description = "When it expires; null if it never does." },
    { JSON_FIELD_AS("former_until", struct access_key, former_until_s, json_time_type),
      .if_empty = JSON_AS_NULL,
      .description = "When its secret from before the last rotation expires." },
};
static const struct json_type key_type = { .name = "Key",
                                           JSON_OBJECT_TYPE(struct access_key, key_keys) };

static const struct json_key tenant_keys[] = {
    { JSON_FIELD("name", struct catalog_tenant, name), .description = "The tenant's name." },
    { JSON_FIELD("parent", struct catalog_tenant, parent), .if_empty = JSON_AS_NULL,
      .description = "Another tenant, whose limits its children share." },
    { JSON_FIELD("limits", struct catalog_tenant, limits),
      .description = "Its rate limits. If empty, those of `--limits` apply." },
    { JSON_FIELD("weight", struct catalog_tenant, weight),
      .description = "How many of its queued requests start in each round of fair queuing." },
    { JSON_FIELD_AS("zones", struct catalog_tenant, zones, zones_json_type) },
    { JSON_FIELD_LIST("keys", struct catalog_tenant, keys, keys_len, key_type),
      .description = "Its keys, without their secrets; up to 64." },
};
static const struct json_type tenant_type = {
    .name = "Tenant", JSON_OBJECT_TYPE(struct catalog_tenant, tenant_keys)
};

/* --- reading tenants -------------------------------------------------------------------------- */

struct tenant_page {
    struct catalog_tenant *const *list;
    size_t len;
    const char *next; /* the name with which the next page begins */
};

static const struct json_key page_keys[] = {
    { JSON_FIELD_POINTERS("tenants", struct tenant_page, list, len, tenant_type),
      .description = "The tenants of this page." },
    { JSON_FIELD("next_offset", struct tenant_page, next), .if_empty = JSON_AS_NULL,
      .description = "The `offset` of the next page; null after the last." },
};
static const struct json_type page_type = { JSON_OBJECT_TYPE(struct tenant_page, page_keys) };

static enum shoal_err list_tenants(struct call *call, const void *request, void *reply)
{
    struct tenant_page *page = reply;
    uint32_t limit = 0;
    (void)request;
    TRY(call_limit(call, PAGE_DEFAULT, PAGE_MAX, &limit));
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    size_t at = 0;
    while (at < m->tenants_len &&
           slice_compare(slice_from_str(m->tenants[at]->name), call->options.offset) < 0) {
        at++;
    }
    const size_t left = m->tenants_len - at;
    page->list = left > 0 ? &m->tenants[at] : NULL;
    page->len = left < limit ? left : limit;
    page->next = left > limit ? m->tenants[at + limit]->name : NULL;
    return SHOAL_OK;
}

const struct handler list_tenants_handler = {
    .summary = "Lists a page of tenants with their keys, in the order of their names.",
    .reply = &page_type,
    .run = list_tenants,
};

struct tenant_reply {
    const struct catalog_tenant *tenant;
};

static const struct json_key reply_key = { JSON_FIELD_POINTER(NULL, struct tenant_reply, tenant,
                                                              tenant_type) };
static const struct json_type reply_type = { JSON_BARE_TYPE(struct tenant_reply, reply_key) };

static enum shoal_err get_tenant(struct call *call, const void *request, void *reply)
{
    struct tenant_reply *out = reply;
    const struct catalog_map *m = call_map(call);
    (void)request;
    TRY_ALLOC(m);
    out->tenant = catalog_tenants_find(m, call->names[0]);
    return out->tenant != NULL ? SHOAL_OK : catalog_tenants_refuse(&call->why, call->names[0]);
}

const struct handler get_tenant_handler = {
    .summary = "Shows a tenant with its keys.",
    .reply = &reply_type,
    .run = get_tenant,
};

/* --- changing tenants ------------------------------------------------------------------------- */

/* A member that is NULL or 0 was not given, and stays as it is. */
struct tenant_request {
    struct slice limits;
    struct slice parent;
    struct slice zones;
    uint32_t weight;
    bool inherits;
};

/* clang-format off */
#define TENANT_KEYS                                                                            \
    { JSON_FIELD_OPT("limits", struct tenant_request, limits),                                 \
      .description = "Rate limits, as `api=requests:10/s`; by default those of `--limits`." }, \
    { JSON_FIELD_OPT("parent", struct tenant_request, parent),                                 \
      .description = "Another tenant, whose limits its children share." },                     \
    { JSON_FIELD_AS("zones", struct tenant_request, zones, zones_json_type),                   \
      .take = zones_json_take },                                                               \
    { JSON_FIELD_OPT("weight", struct tenant_request, weight), .min = 1, .max = FLOW_WEIGHT_MAX,\
      .description = "How many of its queued requests start in each round of fair queuing; "   \
                     "1 by default." }
/* clang-format on */

static const struct json_key tenant_request_keys[] = { TENANT_KEYS };
static const struct json_type tenant_request_type = {
    JSON_OBJECT_TYPE(struct tenant_request, tenant_request_keys), .manner = JSON_OF_SETTINGS
};

static const struct json_key new_tenant_keys[] = {
    TENANT_KEYS,
    { JSON_FIELD_OPT("inherit", struct tenant_request, inherits),
      .description = "With `true`, it gets the points, quotas and costs of a deleted tenant of its "
                     "name. Otherwise such points make the request fail." },
};
static const struct json_type new_tenant_type = {
    JSON_OBJECT_TYPE(struct tenant_request, new_tenant_keys), .manner = JSON_OF_SETTINGS
};

/* A tenant_edit_fn gets this as its argument. The edit is repeated if another one came first. */
struct tenant_edit {
    struct call *call;
    const void *request;
    void *reply;
};

/* Another gateway may just have made the tenant or the key that is meant. */
static enum shoal_err edit_tenant(struct call *call, tenant_edit_fn *edit, const void *request,
                                  void *reply)
{
    TRY(directory_confirm(call_directory(call), call->ctx.deadline_ns, &call->why));
    return gateway_change_tenant(call->gateway, call->names[0], edit,
                                 &(struct tenant_edit){ call, request, reply },
                                 call->ctx.deadline_ns, &call->why);
}

/* Checks the text of rate limits, and copies it into the call's arena. */
static enum shoal_err keep_limits(struct call *call, struct slice text, enum limit_kind kind,
                                  const char **out)
{
    struct limit_rules rules;
    *out = "";
    if (text.len == 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = limit_rules_parse(text, &rules, &call->why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EPARSE ? SHOAL_EVALIDATION : rc;
    }
    if (limit_rules_count(&rules, LIMIT_STORED_BYTES)) {
        TRY(kind == LIMIT_KEY
                ? err_set(&call->why, SHOAL_EVALIDATION, "limits: only a tenant has stored_bytes")
                : directory_require(call_directory(call), CLUSTER_0_7, "a limit of stored_bytes",
                                    &call->why));
    }
    *out = arena_strndup(call->arena, text.data, text.len);
    return *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err set_members(void *arg, struct catalog_tenant *t, struct errbuf *why)
{
    const struct tenant_edit *edit = arg;
    const struct tenant_request *in = edit->request;
    (void)why; /* It is the call's own. */
    if (in->weight != 0) {
        t->weight = in->weight;
    }
    TRY(call_zones_warn_of_unknown(edit->call, in->zones));
    t->zones = in->zones.data != NULL ? in->zones.data : t->zones;
    if (in->parent.data != NULL) {
        TRY(in->parent.len > 0 ? tenant_name_check(in->parent, &edit->call->why) : SHOAL_OK);
        t->parent = arena_strndup(edit->call->arena, in->parent.data, in->parent.len);
        TRY_ALLOC(t->parent);
    }
    return in->limits.data == NULL ? SHOAL_OK
                                   : keep_limits(edit->call, in->limits, LIMIT_TENANT, &t->limits);
}

static enum shoal_err create_tenant(struct call *call, const void *request, void *reply)
{
    const struct tenant_request *in = request;
    const struct slice name = call->names[0];
    struct catalog_tenant t = { .parent = "", .limits = "" };
    TRY(tenant_name_check(name, &call->why));
    if (!tenant_name_is_plain(name)) {
        TRY(directory_require(call_directory(call), CLUSTER_0_7, "a tenant of this name",
                              &call->why));
    }
    t.name = arena_strndup(call->arena, name.data, name.len);
    TRY_ALLOC(t.name);
    TRY(set_members(&(struct tenant_edit){ call, request, NULL }, &t, &call->why));
    TRY(tenant_create_after_deletion(call, &t, in->inherits));
    return get_tenant(call, NULL, reply);
}

const struct handler create_tenant_handler = {
    .summary = "Creates a tenant.",
    .request = &new_tenant_type,
    .body_is_optional = true,
    .reply = &reply_type,
    .run = create_tenant,
    .example = "{\"limits\": \"search=requests:5/s\"}",
};

/* Waits until this gateway has returned its shares, so that a list after the reply is exact. */
static void return_shares(struct call *call)
{
    const struct usage_sources *usage = call->service->config.usage;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    const struct catalog_tenant *t = catalog_tenants_find(m, call->names[0]);
    if (usage != NULL && t != NULL) {
        rule_follower_tell(usage, t, m->epoch);
        rule_follower_await(usage, call->names[0]);
    }
}

/* What 0.6.0 has counted is found only by the present names of the rules (limit/ledger.h). So their
 * budgets take it over before the names change. */
static enum shoal_err inherit_quotas(struct call *call)
{
    struct directory *d = call_directory(call);
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    const struct catalog_tenant *t = catalog_tenants_find(m, call->names[0]);
    struct ledger_ask asks[LIMIT_RULES_MAX];
    struct ledger_grant grants[LIMIT_RULES_MAX];
    size_t len = 0;
    for (size_t i = 0; t != NULL && t->rules != NULL && i < t->rules->len; i++) {
        len += ledger_name_budget(LIMIT_TENANT, slice_from_str(tenant_account(call->names[0]).text),
                                  &t->rules->rules[i], directory_time_s(d, TIME_OF_QUOTAS),
                                  &asks[len]);
    }
    return len == 0 || directory_version(d) < CLUSTER_0_7
               ? SHOAL_OK
               : directory_lend(d, asks, len, call->ctx.deadline_ns, grants, &call->why);
}

static enum shoal_err change_tenant(struct call *call, const void *request, void *reply)
{
    const bool has_limits = ((const struct tenant_request *)request)->limits.data != NULL;
    TRY(has_limits ? inherit_quotas(call) : SHOAL_OK);
    TRY(edit_tenant(call, set_members, request, NULL));
    if (has_limits) {
        return_shares(call);
    }
    return get_tenant(call, NULL, reply);
}

const struct handler change_tenant_handler = {
    .summary = "Changes a tenant. Members that are not given stay as they are.",
    .request = &tenant_request_type,
    .body_is_optional = true,
    .reply = &reply_type,
    .run = change_tenant,
};

/* --- creating keys ---------------------------------------------------------------------------- */

struct issued_key {
    char text[ACCESS_TEXT_MAX];
    struct access_key key;
};

static const struct json_key issued_keys[] = {
    { JSON_FIELD("key", struct issued_key, text),
      .description = "The key's secret. It is not shown again." },
    { JSON_FIELD_AS(NULL, struct issued_key, key, key_type) },
};
static const struct json_type issued_type = { .name = "IssuedKey",
                                              JSON_OBJECT_TYPE(struct issued_key, issued_keys) };

struct key_request {
    struct slice access;  /* empty: "write" */
    const char *patterns; /* as struct access_key has them; NULL: all collections */
    struct slice limits;
    uint64_t expires_in_s; /* 0: never */
    bool all_points;
};

static enum shoal_err take_patterns(struct json_reader *r, struct json_value v, void *patterns_out)
{
    const char **out = (const char **)patterns_out;
    struct json_value item;
    struct slice s;
    if (json_kind(v) != JSON_ARRAY || json_len(v) > ACCESS_PATTERNS_MAX) {
        return json_wrong(r, v, "an array of up to 64 names, in which '*' stands for any text");
    }
    SCOPED(buf_release) struct buf text = buf_make(PATTERNS_BYTES_MAX);
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        if (!json_string(item, &s) || s.len == 0 || s.len > CATALOG_NAME_MAX ||
            memchr(s.data, '\0', s.len) != NULL) {
            return json_wrong(r, item, "a collection's name, in which '*' stands for any text");
        }
        (void)buf_append(&text, s.data, s.len);
        (void)buf_append(&text, "", 1);
    }
    (void)buf_append(&text, "", 1);
    *out = text.failed == SHOAL_OK ? arena_strndup(r->arena, text.data, text.len) : NULL;
    return *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static const struct json_key key_request_keys[] = {
    { JSON_FIELD_AS("access", struct key_request, access, right_type), .take = json_take_text,
      .description = "What it may do; `write` by default. `manage` needs `all_points`." },
    { JSON_FIELD_AS("collections", struct key_request, patterns, patterns_type),
      .take = take_patterns,
      .description = "Up to 64 names, in which `*` matches any text; all by default." },
    { JSON_FIELD_OPT("limits", struct key_request, limits),
      .description = "Its own rate limits, in addition to those of its tenant." },
    { JSON_FIELD_OPT("expires_in_s", struct key_request, expires_in_s), .min = 1,
      .max = LIFETIME_MAX_S, .description = "Its lifetime; by default it never expires." },
    { JSON_FIELD_OPT("all_points", struct key_request, all_points),
      .description = "With `true`, it also sees the points of other tenants." },
};
static const struct json_type key_request_type = {
    JSON_OBJECT_TYPE(struct key_request, key_request_keys), .manner = JSON_OF_SETTINGS
};

static enum shoal_err add_key(void *arg, struct catalog_tenant *t, struct errbuf *why)
{
    const struct tenant_edit *edit = arg;
    struct issued_key *out = edit->reply;
    if (t->keys_len == ACCESS_KEYS_MAX) {
        return err_set(why, SHOAL_EFULL, "the tenant has %d keys already; revoke one first",
                       ACCESS_KEYS_MAX);
    }
    do {
        out->key.id[0] = '\0';
        access_draw(gateway_rand(edit->call->gateway), t->name, &out->key, out->text);
    } while (catalog_tenant_key(t, slice_from_str(out->key.id)) != NULL);
    t->keys[t->keys_len++] = out->key;
    return SHOAL_OK;
}

static enum shoal_err create_key(struct call *call, const void *request, void *reply)
{
    const struct key_request *in = request;
    struct access_key *key = &((struct issued_key *)reply)->key;
    const uint64_t now_s = call_now_s(call);
    *key = (struct access_key){ .created_s = now_s,
                                .expires_s = in->expires_in_s == 0 ? 0 : now_s + in->expires_in_s,
                                .right = ACCESS_WRITE,
                                .all_points = in->all_points,
                                .patterns = in->patterns == NULL ? "" : in->patterns };
    if (in->access.len > 0 && !access_right_find(in->access, &key->right)) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "access: must be \"read\", \"write\" or \"manage\"");
    }
    if (key->right == ACCESS_MANAGE && !key->all_points) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "access: \"manage\" wants all_points, too: a change of a collection "
                       "concerns all who share it");
    }
    const enum shoal_err rc = keep_limits(call, in->limits, LIMIT_KEY, &key->limits);
    return rc == SHOAL_OK ? edit_tenant(call, add_key, NULL, reply) : rc;
}

const struct handler create_key_handler = {
    .summary = "Creates a key for a tenant. Only this reply has the key's secret.",
    .request = &key_request_type,
    .body_is_optional = true,
    .reply = &issued_type,
    .run = create_key,
    .example = "{\"access\": \"read\", \"collections\": [\"books\"]}",
};

/* --- rotating and revoking keys --------------------------------------------------------------- */

struct rotate_request {
    uint64_t grace_s; /* how long the replaced text stays valid */
};

static const struct json_key rotate_keys[] = {
    { JSON_FIELD_OPT("grace_s", struct rotate_request, grace_s), .max = LIFETIME_MAX_S,
      .description = "How long the old secret stays valid; a week by default. Earlier secrets "
                     "keep their own grace, but 0 ends all of them." },
};
static const struct json_type rotate_type = {
    JSON_OBJECT_TYPE(struct rotate_request, rotate_keys), .manner = JSON_OF_SETTINGS,
    .defaults = &(const struct rotate_request){ GRACE_DEFAULT_S }
};

/* Returns the key that the path names, or NULL with the text of SHOAL_ENOTFOUND. */
static struct access_key *find_key(struct call *call, const struct catalog_tenant *t)
{
    const struct access_key *k = catalog_tenant_key(t, call->names[1]);
    if (k == NULL) {
        (void)err_set(&call->why, SHOAL_ENOTFOUND, "the tenant \"%s\" has no such key", t->name);
        return NULL;
    }
    return &t->keys[k - t->keys];
}

/* Moves the former secret to the earlier ones, and drops those whose grace is over. */
static enum shoal_err keep_earlier(struct call *call, struct access_key *k, uint64_t now_s)
{
    struct access_secret *kept = arena_array(call->arena, k->earlier_len + 1, sizeof(*kept));
    size_t len = 0;
    TRY_ALLOC(kept);
    for (size_t i = 0; i < k->earlier_len; i++) {
        kept[len] = k->earlier[i];
        len += now_s < kept[len].until_s;
    }
    memcpy(kept[len].sum, k->former, sizeof(k->former));
    kept[len].until_s = k->former_until_s;
    len += now_s < kept[len].until_s;
    if (len > ACCESS_EARLIER_MAX) {
        return err_set(&call->why, SHOAL_EVALIDATION,
                       "%d old secrets of this key are still valid; wait until one expires, or end "
                       "them all with a grace of 0",
                       ACCESS_EARLIER_MAX + 1);
    }
    k->earlier = kept;
    k->earlier_len = len;
    return len == 0 ? SHOAL_OK
                    : directory_require(call_directory(call), CLUSTER_0_7,
                                        "a rotation within the grace of another", &call->why);
}

/* The new text gets the lifetime that the old one had, counted from now. */
static enum shoal_err replace_key(void *arg, struct catalog_tenant *t, struct errbuf *why)
{
    const struct tenant_edit *edit = arg;
    struct issued_key *out = edit->reply;
    struct access_key *k = find_key(edit->call, t);
    (void)why;
    if (k == NULL) {
        return SHOAL_ENOTFOUND;
    }
    const uint64_t now_s = call_now_s(edit->call);
    const uint64_t lifetime_s = k->expires_s == 0 ? 0 : k->expires_s - k->created_s;
    const uint64_t until_s = now_s + ((const struct rotate_request *)edit->request)->grace_s;
    if (until_s == now_s) { /* The key has leaked, and any of its secrets may have. */
        k->earlier_len = 0;
    } else {
        TRY(keep_earlier(edit->call, k, now_s));
    }
    memcpy(k->former, k->sum, sizeof(k->former));
    k->former_until_s = k->expires_s != 0 && k->expires_s < until_s ? k->expires_s : until_s;
    k->created_s = now_s;
    k->expires_s = lifetime_s == 0 ? 0 : now_s + lifetime_s;
    access_draw(gateway_rand(edit->call->gateway), t->name, k, out->text);

    /* The tenant's record is gone before the reply is encoded, so its texts are copied. */
    size_t len = 0;
    while (k->patterns[len] != '\0') {
        len += strlen(k->patterns + len) + 1;
    }
    out->key = *k;
    out->key.patterns = arena_strndup(edit->call->arena, k->patterns, len);
    out->key.limits = arena_strndup(edit->call->arena, k->limits, strlen(k->limits));
    return out->key.patterns == NULL || out->key.limits == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err rotate_key(struct call *call, const void *request, void *reply)
{
    TRY(edit_tenant(call, replace_key, request, reply));
    return erasure_tell_stores(call);
}

const struct handler rotate_key_handler = {
    .summary = "Rotates a key's secret. The old secret stays valid for a grace period.",
    .request = &rotate_type,
    .body_is_optional = true,
    .reply = &issued_type,
    .run = rotate_key,
};

static enum shoal_err remove_key(void *arg, struct catalog_tenant *t, struct errbuf *why)
{
    const struct tenant_edit *edit = arg;
    struct access_key *k = find_key(edit->call, t);
    (void)why;
    if (k == NULL) {
        return SHOAL_ENOTFOUND;
    }
    *k = t->keys[--t->keys_len];
    return SHOAL_OK;
}

static enum shoal_err revoke_key(struct call *call, const void *request, void *reply)
{
    *(bool *)reply = true;
    TRY(edit_tenant(call, remove_key, request, reply));
    return erasure_tell_stores(call);
}

const struct handler revoke_key_handler = {
    .summary = "Revokes a key.",
    .reply = &json_bool_type,
    .run = revoke_key,
};
