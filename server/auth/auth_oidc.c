/* Authentication by a token of the OpenID Connect issuer. oidc.h checks its signature, and this
 * file maps its claims to a person, groups, a tenant and rights.
 *
 * A token that is not valid gets SHOAL_ENOKEY, upon which clients sign in again. A valid one that
 * cannot be mapped gets SHOAL_EDENIED, since another token of that person would fare no better. */
#include "base/json/json_members.h"
#include "query/readers.h"
#include "server/auth/auth_method.h"
#include "server/auth/oidc.h"

#include <stdio.h>

/* "TENANT/user:NAME" is never cut, so two people never share a budget or a name in the logs. */
#define USER_BYTES_MAX 180
_Static_assert(CATALOG_TENANT_MAX + sizeof("/" READERS_USER) + USER_BYTES_MAX <= LIMIT_TENANT_MAX,
               "a person's name fits");

struct claim_mapper {
    const struct auth_request *request;
    const struct oidc_config *config;
    struct json_value claims;
    struct caller *out;
    struct errbuf *why;
};

/* --- whom the token is for -------------------------------------------------------------------- */

static bool is_own_audience(const struct oidc_config *config, struct json_value v)
{
    struct slice list = slice_from_str(config->audiences);
    struct slice named;
    for (struct slice own; json_string(v, &named) && oidc_next_word(&list, &own);) {
        if (slice_equal(own, named)) {
            return true;
        }
    }
    return false;
}

static bool has_own_audience(const struct claim_mapper *m)
{
    struct json_value audience;
    struct json_value item;
    if (!json_get(m->claims, "aud", &audience)) {
        return false;
    }
    for (struct json_iter it = json_iter(audience); json_next(&it, NULL, &item);) {
        if (is_own_audience(m->config, item)) {
            return true;
        }
    }
    return is_own_audience(m->config, audience);
}

static enum shoal_err check_token(const struct claim_mapper *m)
{
    struct json_value v;
    if (!json_has_string(m->claims, "iss", m->config->issuer)) {
        return err_set(m->why, SHOAL_ENOKEY, "the token's issuer is not %s", m->config->issuer);
    }
    if (!has_own_audience(m)) {
        return err_set(m->why, SHOAL_ENOKEY, "the token's audience is not %s",
                       m->config->audiences);
    }
    if (!json_get(m->claims, "exp", &v)) {
        return err_set(m->why, SHOAL_ENOKEY, "the token has no claim \"exp\"");
    }
    if (json_f64_or(m->claims, "iat", 0) > (double)(m->request->now_s + JWT_LEEWAY_S)) {
        return err_set(m->why, SHOAL_ENOKEY, "this JWT is not good yet");
    }
    /* The issuer signs its notices of a sign-out with the same keys (RFC 8417). */
    return json_get(m->claims, "events", &v)
               ? err_set(m->why, SHOAL_ENOKEY, "this is the token of an event, not one for access")
               : SHOAL_OK;
}

/* --- the person ------------------------------------------------------------------------------- */

static enum shoal_err get_name(const struct claim_mapper *m, const char *claim, size_t bytes_max,
                               struct slice *out)
{
    struct json_value v;
    if (oidc_find_claim(m->claims, slice_from_str(claim), &v) && json_string(v, out) &&
        out->len > 0 && out->len <= bytes_max && memchr(out->data, '\0', out->len) == NULL) {
        return SHOAL_OK;
    }
    return err_set(m->why, SHOAL_EDENIED,
                   "the token's claim \"%s\" is missing, unverified, or no text of 1 to %zu bytes",
                   claim, bytes_max);
}

/* Appends the names in a claim, which has one or a list, to an array of slices. */
static enum shoal_err add_groups(const struct claim_mapper *m, struct slice path, struct buf *list)
{
    struct json_value claim;
    struct json_value item;
    struct slice name;
    if (json_get(m->claims, "_claim_names", &claim) && json_get_slice(claim, path, &item)) {
        return err_set(m->why, SHOAL_EDENIED,
                       "the issuer has left the claim \"%.*s\" out of the token; have it send "
                       "only the groups that Shoal needs",
                       (int)path.len, path.data);
    }
    if (!oidc_find_claim(m->claims, path, &claim)) {
        return SHOAL_OK;
    }
    if (json_string(claim, &name)) {
        return buf_append(list, &name, sizeof(name));
    }
    bool fits = json_kind(claim) == JSON_ARRAY;
    for (struct json_iter it = json_iter(claim); fits && json_next(&it, NULL, &item);) {
        fits = json_string(item, &name);
        (void)buf_append(list, &name, fits ? sizeof(name) : 0);
    }
    return fits ? list->failed
                : err_set(m->why, SHOAL_EDENIED, "the token's claim \"%.*s\" is no list of texts",
                          (int)path.len, path.data);
}

static enum shoal_err map_person(const struct claim_mapper *m)
{
    struct slice user = SLICE_LIT("");
    enum shoal_err rc = get_name(m, m->config->user_claim, USER_BYTES_MAX, &user);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t at = slice_put(m->out->name, sizeof(m->out->name), 0, SLICE_LIT(READERS_USER));
    (void)slice_put(m->out->name, sizeof(m->out->name), at, user);
    struct slice paths = slice_from_str(m->config->groups_claims);
    struct buf groups;
    buf_init(&groups, JWT_BYTES_MAX * sizeof(struct slice));
    for (struct slice path; rc == SHOAL_OK && oidc_next_word(&paths, &path);) {
        rc = add_groups(m, path, &groups);
    }
    const size_t len = groups.len / sizeof(struct slice);
    if (rc == SHOAL_OK && len > CALLER_GROUPS_MAX) {
        rc = err_set(m->why, SHOAL_EDENIED,
                     "the token names %zu groups, and at most %d are possible; have the issuer "
                     "send only those that Shoal needs",
                     len, CALLER_GROUPS_MAX);
    } else if (rc == SHOAL_OK) {
        rc = caller_set_person(m->out, user, (void *)groups.data, len, m->request->arena, m->why);
    }
    buf_release(&groups);
    return rc;
}

/* --- rights ----------------------------------------------------------------------------------- */

static bool is_operator(const struct claim_mapper *m, const struct oidc_rules *rules)
{
    for (size_t i = 0; i < rules->len; i++) {
        if (rules->list[i].pattern == NULL && oidc_rule_holds(&rules->list[i], m->claims)) {
            return true;
        }
    }
    return false;
}

/* The catalog must know the tenant, so that its zones hold and its deletion locks its people out.
 */
static enum shoal_err map_tenant(const struct claim_mapper *m, struct slice *tenant,
                                 struct slice *own)
{
    const enum shoal_err rc = get_name(m, m->config->tenant_claim, CATALOG_TENANT_MAX, tenant);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (catalog_tenants_find(m->request->map, *tenant) == NULL) {
        return err_set(m->why, SHOAL_EDENIED, "the token's tenant `%.*s` does not exist here",
                       (int)tenant->len, tenant->data);
    }
    (void)snprintf(m->out->name, sizeof(m->out->name), "%.*s/" READERS_USER "%.*s",
                   (int)tenant->len, tenant->data, (int)m->out->subject.len, m->out->subject.data);
    *own = caller_tenant_members(*tenant, m->request->arena);
    return own->len > 0 ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err map_grants(const struct claim_mapper *m, const struct oidc_rules *rules,
                                 struct slice *tenant)
{
    struct slice own = SLICE_LIT("");
    const enum shoal_err rc = m->config->tenant_claim ? map_tenant(m, tenant, &own) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct caller_grant *grants = arena_array(m->request->arena, rules->len, sizeof(*grants));
    if (grants == NULL) {
        return SHOAL_ENOMEM;
    }
    m->out->grants = grants;
    /* A caller's first grant that fits a collection counts, so the strongest come first. */
    for (int right = ACCESS_MANAGE; right >= ACCESS_READ; right--) {
        for (const struct oidc_rule *r = rules->list; r < rules->list + rules->len; r++) {
            if (r->pattern != NULL && (int)r->right == right && oidc_rule_holds(r, m->claims)) {
                grants[m->out->grants_len++] = (struct caller_grant){
                    .pattern = r->pattern,
                    .right = r->right,
                    .own = r->all_points ? SLICE_LIT("") : own,
                };
            }
        }
    }
    /* A caller without grants could still use the models. */
    return m->out->grants_len > 0
               ? SHOAL_OK
               : err_set(m->why, SHOAL_EDENIED,
                         "%s has no rights here: no --oidc-grant fits the token", m->out->name);
}

static enum shoal_err map_claims(const struct claim_mapper *m)
{
    const struct oidc_rules *rules = oidc_rules_of(m->request->keys->oidc);
    enum shoal_err rc = check_token(m);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = map_person(m);
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* A person without a tenant has the budget and the queue of one. No real one has that name. */
    struct slice tenant = slice_from_str(m->out->name);
    m->out->kind = is_operator(m, rules) ? CALLER_OPERATOR : CALLER_TENANT;
    rc = m->out->kind == CALLER_TENANT ? map_grants(m, rules, &tenant) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    bool ok = true;
    auth__set_tenant(m->out, m->request, tenant, &ok);
    if (m->config->limits.len > 0) {
        auth__add_limits(m->out, m->request->arena, LIMIT_KEY, slice_from_str(m->out->name),
                         &m->config->limits, &ok);
    }
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err identify(const struct auth_request *request, struct caller *out,
                               struct errbuf *why)
{
    struct oidc *oidc = request->keys->oidc;
    struct json_doc *claims = NULL;
    struct jwt token;
    if (oidc == NULL || !jwt_open(request->credential, request->arena, &token) ||
        token.algorithm == JWT_HS256) {
        return SHOAL_ENOTFOUND;
    }
    *out = (struct caller){ .kind = CALLER_TENANT };
    if (token.algorithm == JWT_OTHER) {
        return err_set(why, SHOAL_ENOKEY, "the issuer's tokens must be signed by RS256 or ES256");
    }
    enum shoal_err rc = oidc_verify(oidc, &token, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = jwt_claims(&token, request->now_s, request->arena, &claims, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct claim_mapper m = { request, oidc_config_of(oidc), json_root(claims), out, why };
    rc = map_claims(&m);
    json_free(claims);
    return rc;
}

const struct auth_method auth_oidc = { .wants_map = jwt_is, .identify = identify };
