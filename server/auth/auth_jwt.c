/* Authentication by a JWT that the operator's key has signed. jwt.h checks the token, and this file
 * reads its claims, as Qdrant's clients write them:
 *
 *     "access"        "m" allows everything, and is the default. "r" allows what changes nothing.
 *                     Or a list of {"collection", "access": "r" | "rw", "payload": {member: value}}
 *     "value_exists"  {"collection", "matches": [{"key", "value"}]}: see caller_confirm
 *     "sub"           the tenant whose budget it uses */
#include "server/auth/auth_method.h"
#include "server/auth/jwt.h"
#include "shard/field/json_path.h"

#include <stdio.h>
#include <string.h>

/* These are the limits of one token. */
#define GRANTS_MAX 256
#define CLAIM_BYTES_MAX (64u << 10)

static struct slice keep_json(struct arena *arena, struct json_value v, bool *ok)
{
    struct buf text;
    buf_init(&text, CLAIM_BYTES_MAX);
    *ok = *ok && json_print(v, &text) == SHOAL_OK;
    const struct slice copy = *ok ? auth__copy(arena, buf_slice(&text), ok) : (struct slice){ 0 };
    buf_release(&text);
    return copy;
}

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
    return json_get_string(v, key, out) && out->len > 0;
}

static bool is_matchable(struct json_value v)
{
    const enum json_kind kind = json_kind(v);
    return kind == JSON_STRING || kind == JSON_U64 || kind == JSON_I64 || kind == JSON_BOOL;
}

/* Only members of the payload itself are allowed. A path into it would not say what a write has to
 * put there. */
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
    *out = (struct caller_grant){ .pattern = auth__copy(r->arena, name, &ok).data,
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

/* Turns "value_exists" into a filter: {"must": [{"key", "match": {"value"}}]}. */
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
    if (!get_text(exists, "collection", &name) || !json_get(exists, "matches", &list) ||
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
        r->out->exists_in = auth__copy(r->arena, name, &ok);
        r->out->exists = auth__copy(r->arena, buf_slice(&text), &ok);
        rc = ok ? SHOAL_OK : SHOAL_ENOMEM;
    }
    buf_release(&text);
    return rc;
}

static enum shoal_err read_claims(const struct auth_request *request, struct json_value claims,
                                  struct caller *out, struct errbuf *why)
{
    struct claim_reader r = { .arena = request->arena, .out = out, .why = why };
    struct slice sub = SLICE_LIT("api key");
    bool ok = true;
    *out = (struct caller){ .kind = CALLER_OPERATOR };
    const bool is_named = get_text(claims, "sub", &sub);
    sub.len = sub.len < LIMIT_TENANT_MAX ? sub.len : LIMIT_TENANT_MAX;
    (void)snprintf(out->name, sizeof(out->name), "jwt:%.*s", (int)sub.len, sub.data);
    auth__set_tenant(out, request, sub, &ok);
    const enum shoal_err rc = ok ? read_access(&r, claims) : SHOAL_ENOMEM;
    if (!is_named && out->kind != CALLER_TENANT) {
        out->flow = 0; /* It shares the operator's queue. */
    }
    return rc == SHOAL_OK ? read_condition(&r, claims) : rc;
}

static enum shoal_err identify(const struct auth_request *request, struct caller *out,
                               struct errbuf *why)
{
    struct json_doc *claims = NULL;
    enum shoal_err rc = jwt_read(request->credential, slice_from_str(request->keys->full),
                                 request->now_s, request->arena, &claims, why);
    if (rc == SHOAL_OK) {
        rc = read_claims(request, json_root(claims), out, why);
    }
    json_free(claims);
    return rc;
}

const struct auth_method auth_jwt = { .wants_map = jwt_is, .identify = identify };
