/* Authentication by a JWT that the operator's key has signed. jwt.h checks the token, and this file
 * reads its claims, as Qdrant's clients write them:
 *
 *     "access"        "m" allows everything, and is the default. "r" allows what changes nothing.
 *                     Or a list of {"collection", "access": "r" | "rw", "payload": {member:
 * value}}. With "r", a value may be a list of which one must match, and there may be a "filter"
 *     "readers"       ["user:NAME", "group:NAME", ..]: who the caller is (query/readers.h). The
 *                     token then needs "access", and a "payload" or "filter" to reach any tenant
 *     "value_exists"  {"collection", "matches": [{"key", "value"}]}: see caller_confirm
 *     "sub"           the tenant whose budget it uses
 *     "iat"           when it was issued, which counts after the erasure of an owner (owners.h) */
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "query/readers.h"
#include "server/auth/auth_method.h"
#include "server/auth/jwt.h"
#include "server/auth/owners.h"
#include "shard/field/json_path.h"

#include <stdio.h>
#include <string.h>

/* These are the limits of one token. */
#define GRANTS_MAX 256
#define CLAIM_BYTES_MAX (64u << 10)

struct claim_reader {
    struct arena *arena;
    struct caller *out;
    struct errbuf *why;
    struct slice *owners; /* the caller's, with room for those of its grants */
    bool has_readers;     /* The claim is there, in whatever form. */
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
        fits = key.len > 0 && (is_matchable(value) || json_kind(value) == JSON_ARRAY);
        for (size_t i = 0; i < key.len; i++) {
            fits = fits && json_path_is_plain(key.data[i]);
        }
    }
    return fits;
}

/* Writes the single values of "payload", which name an owner. Returns how many there are. */
static size_t put_owner(struct json_writer *w, struct json_value grant)
{
    struct json_value v;
    struct slice key;
    size_t len = 0;
    if (!json_get(grant, "payload", &v)) {
        return 0;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &key, &v);) {
        if (is_matchable(v)) {
            json_key_slice(w, key);
            json_put_value(w, v);
            len++;
        }
    }
    return len;
}

/* Writes "filter" and the lists of "payload" as one clause. Returns how many there are. */
static size_t put_conditions(struct json_writer *w, struct json_value grant)
{
    struct json_value v;
    struct slice key;
    size_t len = 0;
    json_open_array(w, "must");
    if (json_get(grant, "filter", &v)) {
        json_put_value(w, v);
        len++;
    }
    if (json_get(grant, "payload", &v)) {
        for (struct json_iter it = json_iter(v); json_next(&it, &key, &v);) {
            if (!is_matchable(v)) {
                JSON_PUT(w, KV("key", key), KV_OBJECT("match", KV("any", v)));
                len++;
            }
        }
    }
    json_end_array(w);
    return len;
}

/* Keeps the object whose members `put` writes, or nothing if it counts none. */
static struct slice keep_object(struct arena *arena,
                                size_t (*put)(struct json_writer *, struct json_value),
                                struct json_value grant, bool *ok)
{
    struct buf text;
    struct json_writer w;
    struct slice kept = { NULL, 0 };
    buf_init(&text, arena->max);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    const size_t len = put(&w, grant);
    json_end_object(&w);
    *ok = buf_keep(&text, arena, &kept) == SHOAL_OK && *ok;
    return len > 0 ? kept : (struct slice){ NULL, 0 };
}

/* A filter does not say what a write has to put into a payload. */
static enum shoal_err check_filter(struct claim_reader *r, const struct caller_grant *g)
{
    const struct filter *parsed = NULL;
    if (g->filter.len == 0) {
        return SHOAL_OK;
    }
    if (g->right != ACCESS_READ) {
        return err_set(r->why, SHOAL_ENOKEY,
                       "a JWT with a filter, or a list in its payload, must have the access \"r\"");
    }
    const enum shoal_err rc = filter_parse_text(g->filter, r->arena, &parsed, r->why);
    return rc == SHOAL_OK || rc == SHOAL_ENOMEM
               ? rc
               : err_prefix(r->why, SHOAL_ENOKEY, "the JWT's filter");
}

static enum shoal_err read_grant(struct claim_reader *r, struct json_value v,
                                 struct caller_grant *out)
{
    struct slice name;
    struct slice access;
    struct json_value payload;
    struct json_value filter;
    bool ok = true;
    /* A further member may be a restriction that is misspelt, or that is not known here. */
    const bool is_confined = json_get(v, "payload", &payload);
    if (json_len(v) != 2U + is_confined + json_get(v, "filter", &filter) ||
        !get_text(v, "collection", &name) || !get_text(v, "access", &access) ||
        memchr(name.data, '\0', name.len) != NULL) {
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
    if (is_confined && !are_members(payload)) {
        return refuse(r->why, "access.payload");
    }
    if (is_confined && get_text(payload, TENANT_MEMBER, &name) &&
        (r->out->owners_len == 0 || !slice_equal(name, r->owners[r->out->owners_len - 1]))) {
        r->owners[r->out->owners_len++] = auth__copy(r->arena, name, &ok);
    }
    out->own = keep_object(r->arena, put_owner, v, &ok);
    out->filter = keep_object(r->arena, put_conditions, v, &ok);
    out->without_tenant = r->has_readers && out->own.len == 0 && out->filter.len == 0;
    return ok ? check_filter(r, out) : SHOAL_ENOMEM;
}

static enum shoal_err read_grants(struct claim_reader *r, struct json_value list)
{
    struct json_value v;
    if (json_kind(list) != JSON_ARRAY || json_len(list) > GRANTS_MAX) {
        return refuse(r->why, "access");
    }
    struct caller_grant *grants = arena_array(r->arena, json_len(list) + 1, sizeof(*grants));
    r->owners = arena_array(r->arena, json_len(list) + 1, sizeof(*r->owners));
    TRY_ALLOC(grants);
    TRY_ALLOC(r->owners);
    r->owners[0] = r->out->tenant; /* It counts if the token has a "sub". */
    r->out->owners = r->owners;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        TRY(read_grant(r, v, &grants[r->out->grants_len]));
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
        return r->has_readers
                   ? err_set(r->why, SHOAL_ENOKEY, "a JWT with \"readers\" needs an \"access\" too")
                   : SHOAL_OK;
    }
    if (!json_string(access, &word)) {
        return read_grants(r, access);
    }
    r->out->kind = slice_is(word, "r") ? CALLER_READER : CALLER_OPERATOR;
    return slice_is(word, "r") || slice_is(word, "m") ? SHOAL_OK : refuse(r->why, "access");
}

/* Tokens had a claim of this name before it meant anything. An empty list is ours. */
static bool is_foreign_claim(struct json_value claim)
{
    struct json_value v;
    struct slice name;
    for (struct json_iter it = json_iter(claim); json_next(&it, NULL, &v);) {
        if (json_string(v, &name) && readers_check_name(name, NULL) == SHOAL_OK) {
            return false;
        }
    }
    return json_string(claim, &name) ? readers_check_name(name, NULL) != SHOAL_OK
                                     : json_kind(claim) != JSON_ARRAY || json_len(claim) > 0;
}

/* A foreign claim names nobody. Readers bind only a caller with grants, so "r" becomes one for all
 * collections. */
static enum shoal_err read_person(struct claim_reader *r, struct json_value claims)
{
    static const struct caller_grant reads_all = { .pattern = "*",
                                                   .right = ACCESS_READ,
                                                   .without_tenant = true };
    struct json_value v;
    struct slice name;
    struct slice user = SLICE_LIT("");
    size_t len = 0;
    if (!json_get(claims, "readers", &v)) {
        return SHOAL_OK;
    }
    const bool is_foreign = is_foreign_claim(v);
    if (is_foreign && r->out->kind == CALLER_OPERATOR) {
        return SHOAL_OK;
    }
    struct slice *groups = arena_array(r->arena, json_len(v), sizeof(*groups));
    TRY_ALLOC(groups);
    bool fits = json_kind(v) == JSON_ARRAY && r->out->kind != CALLER_OPERATOR;
    for (struct json_iter it = json_iter(v); fits && json_next(&it, NULL, &v);) {
        fits = json_string(v, &name) && readers_check_name(name, NULL) == SHOAL_OK;
        if (fits && name.data[0] == READERS_USER[0]) {
            fits = user.len == 0;
            user = slice_make(name.data + strlen(READERS_USER), name.len - strlen(READERS_USER));
        } else if (fits) {
            groups[len++] = slice_make(name.data + strlen(READERS_GROUP),
                                       name.len - strlen(READERS_GROUP));
        }
    }
    if (!fits && !is_foreign) {
        return err_set(r->why, SHOAL_ENOKEY,
                       "the JWT's \"readers\" must list at most one \"user:NAME\" and any "
                       "\"group:NAME\", and its \"access\" must be \"r\" or a list");
    }
    if (r->out->kind == CALLER_READER) {
        r->out->kind = CALLER_TENANT;
        r->out->grants = &reads_all;
        r->out->grants_len = 1;
    }
    return caller_set_person(r->out, user, groups, len, r->arena, r->why);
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
    SCOPED(buf_release) struct buf text = buf_make(CLAIM_BYTES_MAX);
    bool ok = true;
    if (!json_get(claims, "value_exists", &exists)) {
        return SHOAL_OK;
    }
    if (!get_text(exists, "collection", &name) || !json_get(exists, "matches", &list) ||
        json_len(exists) != 2 || json_kind(list) != JSON_ARRAY || json_len(list) == 0) {
        return refuse(r->why, "value_exists");
    }
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_open_array(&w, "must");
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &pair);) {
        if (json_len(pair) != 2 || !get_text(pair, "key", &key) ||
            !json_get(pair, "value", &value) || !is_matchable(value)) {
            return refuse(r->why, "value_exists");
        }
        JSON_PUT(&w, KV("key", key), KV_OBJECT("match", KV("value", value)));
    }
    json_end_array(&w);
    json_end_object(&w);
    TRY(text.failed);
    r->out->exists_in = auth__copy(r->arena, name, &ok);
    r->out->exists = auth__copy(r->arena, buf_slice(&text), &ok);
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err read_claims(const struct auth_request *request, struct json_value claims,
                                  struct caller *out, struct errbuf *why)
{
    struct json_value readers;
    struct claim_reader r = { .arena = request->arena,
                              .out = out,
                              .why = why,
                              .has_readers = json_get(claims, "readers", &readers) };
    struct slice sub = SLICE_LIT("api key");
    bool ok = true;
    *out = (struct caller){ .kind = CALLER_OPERATOR };
    const bool is_named = get_text(claims, "sub", &sub);
    if (sub.len > TENANT_NAME_MAX) {
        return err_set(why, SHOAL_ENOKEY, "the JWT's \"sub\" has more than %d bytes",
                       TENANT_NAME_MAX);
    }
    (is_named ? caller_set_tenant : auth__set_budget)(out, request, sub, &ok);
    (void)snprintf(out->name, sizeof(out->name), "jwt:%s", ok ? out->account.data : "");
    TRY(ok ? read_access(&r, claims) : SHOAL_ENOMEM);
    TRY(read_person(&r, claims));
    TRY(owners_check_token(out, request->map, claims, why));
    if (!is_named && out->kind != CALLER_TENANT) {
        out->flow = 0; /* It shares the operator's queue. */
    }
    return read_condition(&r, claims);
}

static enum shoal_err identify(const struct auth_request *request, struct caller *out,
                               struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *claims = NULL;
    TRY(jwt_read(request->credential, slice_from_str(request->keys->full), request->now_s,
                 request->arena, &claims, why));
    return read_claims(request, json_root(claims), out, why);
}

const struct auth_method auth_jwt = { .wants_map = jwt_is, .identify = identify };
