#include "base/flows.h"
#include "base/hash.h"
#include "base/json/json_read.h"
#include "server/auth/caller_private.h"
#include "server/gateway/gateway.h"
#include "shard/field/json_path.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* Of one token. */
#define GRANTS_MAX 256
#define CLAIM_BYTES_MAX (64u << 10)

/* --- copies ----------------------------------------------------------------------------------- */

static const struct limit_rules *keep_rules(struct arena *arena, const struct limit_rules *rules,
                                            bool *ok)
{
    if (rules == NULL) {
        return NULL;
    }
    struct limit_rules *copy = arena_alloc(arena, sizeof(*copy));
    if (copy == NULL) {
        *ok = false;
        return NULL;
    }
    *copy = *rules;
    return copy;
}

static struct slice keep_text(struct arena *arena, struct slice text, bool *ok)
{
    const char *copy = arena_strndup(arena, text.data, text.len);
    *ok = *ok && copy != NULL;
    return slice_make(copy, copy == NULL ? 0 : text.len);
}

static struct slice keep_json(struct arena *arena, struct json_value v, bool *ok)
{
    struct buf text;
    buf_init(&text, CLAIM_BYTES_MAX);
    *ok = *ok && json_print(v, &text) == SHOAL_OK;
    const struct slice copy = *ok ? keep_text(arena, buf_slice(&text), ok) : (struct slice){ 0 };
    buf_release(&text);
    return copy;
}

/* --- budgets ---------------------------------------------------------------------------------- */

static void add_level(struct caller *c, struct arena *arena, enum limit_kind kind,
                      struct slice name, const struct limit_rules *rules, bool *ok)
{
    assert(c->who.len < LIMIT_LEVELS_MAX);
    c->who.levels[c->who.len++] = (struct limit_level){ .kind = kind,
                                                        .name = keep_text(arena, name, ok),
                                                        .rules = keep_rules(arena, rules, ok) };
}

/* A parent without rules bounds nobody. `t` NULL: the catalog does not know the tenant. */
static void add_levels(struct caller *c, struct arena *arena, const struct catalog_map *m,
                       const struct catalog_tenant *t, struct slice name, bool *ok)
{
    const bool has_parent = t != NULL && t->parent[0] != '\0';
    const struct catalog_tenant *parent = has_parent
                                              ? catalog_tenants_find(m, slice_from_str(t->parent))
                                              : NULL;
    if (parent != NULL && parent->rules != NULL) {
        add_level(c, arena, LIMIT_ORGANISATION, slice_from_str(parent->name), parent->rules, ok);
    }
    add_level(c, arena, LIMIT_TENANT, name, t == NULL ? NULL : t->rules, ok);
    c->tenant = c->who.levels[c->who.len - 1].name;
}

/* `t` NULL: the catalog does not know the tenant. */
static uint64_t flow_of(const struct catalog_tenant *t, struct slice name)
{
    return flow_make(hash64(name.data, name.len), t == NULL ? 1 : t->weight);
}

/* --- keys of the catalog ---------------------------------------------------------------------- */

/* {"tenant": NAME}; names need no escapes. */
static struct slice name_own(struct arena *arena, const char *tenant, bool *ok)
{
    char text[CATALOG_TENANT_MAX + sizeof("{\"\":\"\"}" TENANT_MEMBER)];
    const int len = snprintf(text, sizeof(text), "{\"" TENANT_MEMBER "\":\"%s\"}", tenant);
    assert(len > 0 && (size_t)len < sizeof(text));
    return keep_text(arena, slice_make(text, (size_t)len), ok);
}

/* One for each pattern; without patterns the key is for all collections. */
static void grant_patterns(const struct catalog_tenant *t, const struct access_key *k,
                           struct arena *arena, struct caller *out, bool *ok)
{
    struct caller_grant *grants = arena_array(arena, ACCESS_PATTERNS_MAX, sizeof(*grants));
    const struct slice own = k->all_points ? (struct slice){ 0 } : name_own(arena, t->name, ok);
    const char *pattern = k->patterns[0] == '\0' ? "*" : k->patterns;
    if (grants == NULL) {
        *ok = false;
        return;
    }
    do {
        grants[out->grants_len++] = (struct caller_grant){
            .pattern = keep_text(arena, slice_from_str(pattern), ok).data,
            .right = k->right,
            .own = own,
        };
        pattern += strlen(pattern) + 1;
    } while (k->patterns[0] != '\0' && *pattern != '\0');
    out->grants = grants;
}

enum shoal_err caller__of_key(const struct catalog_map *m, const struct access_found *found,
                              struct arena *arena, struct caller *out)
{
    bool ok = true;
    const struct catalog_tenant *t = found->tenant;
    const struct access_key *k = found->key;
    *out = (struct caller){ .kind = CALLER_TENANT, .flow = flow_of(t, slice_from_str(t->name)) };
    (void)snprintf(out->name, sizeof(out->name), "%s/%s", t->name, k->id);
    grant_patterns(t, k, arena, out, &ok);
    add_levels(out, arena, m, t, slice_from_str(t->name), &ok);
    if (k->rules != NULL) {
        add_level(out, arena, LIMIT_KEY, slice_from_str(out->name), k->rules, &ok);
    }
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}

/* --- claims ----------------------------------------------------------------------------------- */

struct claim_reader {
    struct arena *arena;
    struct caller *out;
    struct errbuf *why;
};

static enum shoal_err refuse(struct errbuf *why, const char *claim)
{
    return err_set(why, SHOAL_ENOKEY, "the JWT's claim \"%s\" is not one that is known here",
                   claim);
}

static bool get_text(struct json_value v, const char *key, struct slice *out)
{
    struct json_value member;
    return json_given(v, key, &member) && json_string(member, out) && out->len > 0;
}

static bool is_matchable(struct json_value v)
{
    const enum json_kind kind = json_kind(v);
    return kind == JSON_STRING || kind == JSON_U64 || kind == JSON_I64 || kind == JSON_BOOL;
}

/* Members of the payload itself: a path into it would not say what a write has to put there. */
static bool are_members(struct json_value payload)
{
    struct slice key;
    struct json_value value;
    bool fits = json_kind(payload) == JSON_OBJECT && json_len(payload) > 0;
    for (struct json_iter it = json_iter(payload); fits && json_next(&it, &key, &value);) {
        fits = key.len > 0 && is_matchable(value);
        for (size_t i = 0; i < key.len; i++) {
            fits = fits && json_path_is_plain(key.data[i]);
        }
    }
    return fits;
}

static enum shoal_err read_grant(struct claim_reader *r, struct json_value v,
                                 struct caller_grant *out)
{
    struct slice name;
    struct slice access;
    struct json_value payload;
    bool ok = true;
    /* A further member may be a restriction that is misspelt, or that is not known here. */
    const bool is_confined = json_get(v, "payload", &payload);
    if (json_len(v) != (is_confined ? 3 : 2) || !get_text(v, "collection", &name) ||
        !get_text(v, "access", &access) || memchr(name.data, '\0', name.len) != NULL) {
        return refuse(r->why, "access");
    }
    const bool writes = slice_is(access, "rw") || slice_is(access, "prw");
    if (!writes && !slice_is(access, "r")) {
        return refuse(r->why, "access");
    }
    *out = (struct caller_grant){ .pattern = keep_text(r->arena, name, &ok).data,
                                  .is_name = true,
                                  .right = writes ? ACCESS_WRITE : ACCESS_READ,
                                  .may_index = slice_is(access, "rw") };
    if (is_confined) {
        if (!are_members(payload)) {
            return refuse(r->why, "access.payload");
        }
        out->own = keep_json(r->arena, payload, &ok);
    }
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err read_grants(struct claim_reader *r, struct json_value list)
{
    struct json_value v;
    if (json_kind(list) != JSON_ARRAY || json_len(list) > GRANTS_MAX) {
        return refuse(r->why, "access");
    }
    struct caller_grant *grants = arena_array(r->arena, json_len(list) + 1, sizeof(*grants));
    if (grants == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        const enum shoal_err rc = read_grant(r, v, &grants[r->out->grants_len]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        r->out->grants_len++;
    }
    r->out->kind = CALLER_TENANT;
    r->out->grants = grants;
    return SHOAL_OK;
}

static enum shoal_err read_access(struct claim_reader *r, struct json_value claims)
{
    struct json_value access;
    struct slice word;
    if (!json_get(claims, "access", &access)) {
        return SHOAL_OK;
    }
    if (!json_string(access, &word)) {
        return read_grants(r, access);
    }
    r->out->kind = slice_is(word, "r") ? CALLER_READER : CALLER_OPERATOR;
    return slice_is(word, "r") || slice_is(word, "m") ? SHOAL_OK : refuse(r->why, "access");
}

/* As a filter: {"must": [{"key", "match": {"value"}}]}. */
static enum shoal_err read_condition(struct claim_reader *r, struct json_value claims)
{
    struct json_value exists;
    struct json_value list;
    struct json_value pair;
    struct json_value value;
    struct slice name;
    struct slice key;
    struct json_writer w;
    struct buf text;
    bool ok = true;
    if (!json_get(claims, "value_exists", &exists)) {
        return SHOAL_OK;
    }
    if (!get_text(exists, "collection", &name) || !json_given(exists, "matches", &list) ||
        json_len(exists) != 2 || json_kind(list) != JSON_ARRAY || json_len(list) == 0) {
        return refuse(r->why, "value_exists");
    }
    buf_init(&text, CLAIM_BYTES_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_key(&w, "must");
    json_begin_array(&w);
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &pair);) {
        const bool fits = json_len(pair) == 2 && get_text(pair, "key", &key) &&
                          json_get(pair, "value", &value) && is_matchable(value);
        ok = ok && fits;
        json_begin_object(&w);
        if (fits) {
            json_member_string(&w, "key", key);
            json_key(&w, "match");
            json_begin_object(&w);
            json_key(&w, "value");
            json_put_value(&w, value);
            json_end_object(&w);
        }
        json_end_object(&w);
    }
    json_end_array(&w);
    json_end_object(&w);
    enum shoal_err rc = ok ? text.failed : refuse(r->why, "value_exists");
    if (rc == SHOAL_OK) {
        r->out->exists_in = keep_text(r->arena, name, &ok);
        r->out->exists = keep_text(r->arena, buf_slice(&text), &ok);
        rc = ok ? SHOAL_OK : SHOAL_ENOMEM;
    }
    buf_release(&text);
    return rc;
}

enum shoal_err caller__of_claims(const struct catalog_map *m, struct json_value claims,
                                 struct arena *arena, struct caller *out, struct errbuf *why)
{
    struct claim_reader r = { .arena = arena, .out = out, .why = why };
    struct slice sub = SLICE_LIT("api key");
    bool ok = true;
    *out = (struct caller){ .kind = CALLER_OPERATOR };
    const bool is_named = get_text(claims, "sub", &sub);
    sub.len = sub.len < LIMIT_TENANT_MAX ? sub.len : LIMIT_TENANT_MAX;
    (void)snprintf(out->name, sizeof(out->name), "jwt:%.*s", (int)sub.len, sub.data);
    const struct catalog_tenant *t = catalog_tenants_find(m, sub);
    add_levels(out, arena, m, t, sub, &ok);
    enum shoal_err rc = ok ? read_access(&r, claims) : SHOAL_ENOMEM;
    out->flow = is_named || out->kind == CALLER_TENANT ? flow_of(t, sub) : 0;
    return rc == SHOAL_OK ? read_condition(&r, claims) : rc;
}
