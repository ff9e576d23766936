/* Authentication by a token of the OpenID Connect issuer. oidc.h checks its signature, and this
 * file maps its claims to a person, groups, a tenant and rights.
 *
 * An access token stands alone. An ID token counts only in the console's key, TOKEN~VERIFIER, whose
 * PKCE verifier has the token's nonce as its SHA-256. The verifier is in no address, so an ID token
 * that leaks, as the hint of a sign-out may, opens nothing. A renewed token need not have a nonce
 * (OpenID Connect Core 1.0, section 12.2). The key then ends with ~FIRST, the same person's token
 * from the sign-in, which has one and may have expired. So gateways share no state and no secret.
 *
 * A token that is not valid gets SHOAL_ENOKEY, upon which clients sign in again. A valid one that
 * cannot be mapped gets SHOAL_EDENIED, since another token of that person would fare no better. */
#include "base/digest.h"
#include "base/json/json_members.h"
#include "base/scan.h"
#include "query/readers.h"
#include "server/auth/auth_method.h"
#include "server/auth/internal_collection.h"
#include "server/auth/oidc.h"
#include "server/auth/owners.h"

#include <stdio.h>

/* "TENANT/user:NAME" is never cut, so two people never share a budget or a name in the logs. */
#define USER_BYTES_MAX 180
_Static_assert(TENANT_SPELLING_MAX + sizeof("/" READERS_USER) + USER_BYTES_MAX <= LIMIT_TENANT_MAX,
               "a person's name fits");

struct claim_mapper {
    const struct auth_request *request;
    const struct oidc_config *config;
    struct slice verifier; /* It is empty for an access token. */
    struct json_value claims;
    struct caller *out;
    struct errbuf *why;
};

/* --- whom the token is for -------------------------------------------------------------------- */

/* Checks the claims of OpenID Connect Core 1.0, section 3.1.3.7, that name the client. */
static enum shoal_err check_id_token(const struct claim_mapper *m, bool is_renewed)
{
    const char *client = m->config->client_id;
    char nonce[DIGEST_HEX_LEN + 1];
    struct json_value v;
    const bool has_several = json_get(m->claims, "aud", &v) && json_kind(v) == JSON_ARRAY &&
                             json_len(v) > 1;
    if (client == NULL || !oidc_has_audience(m->claims, client) ||
        ((has_several || json_get(m->claims, "azp", &v)) &&
         !json_has_string(m->claims, "azp", client))) {
        return err_set(m->why, SHOAL_ENOKEY, "the ID token is not for --oidc-client-id");
    }
    digest_of(m->verifier.data, m->verifier.len, nonce);
    return json_has_string(m->claims, "nonce", nonce) ||
                   (is_renewed && !json_get(m->claims, "nonce", &v))
               ? SHOAL_OK
               : err_set(m->why, SHOAL_ENOKEY, "the ID token lacks the nonce of this sign-in");
}

/* The signature comes last, so a token for somebody else is told so, and causes no fetch. */
static enum shoal_err check_token(const struct claim_mapper *m, const struct jwt *token,
                                  bool is_renewed)
{
    struct json_value v;
    if (token->algorithm != JWT_RS256 && token->algorithm != JWT_ES256) {
        return err_set(m->why, SHOAL_ENOKEY,
                       "the issuer's tokens must be signed by RS256 or ES256");
    }
    if (!json_has_string(m->claims, "iss", m->config->issuer)) {
        return err_set(m->why, SHOAL_ENOKEY, "the token's issuer is not %s", m->config->issuer);
    }
    if (m->verifier.len > 0 && check_id_token(m, is_renewed) != SHOAL_OK) {
        return SHOAL_ENOKEY;
    }
    if (m->verifier.len == 0 && !oidc_has_audience(m->claims, m->config->audiences)) {
        return err_set(m->why, SHOAL_ENOKEY, "the token's audience is not \"%s\"",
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
               : oidc_verify(m->request->keys->oidc, token, m->why);
}

static enum shoal_err check_first_token(const struct claim_mapper *m, struct slice text)
{
    struct jwt token;
    struct claim_mapper first = *m;
    struct arena *arena = m->request->arena;
    SCOPED(json_free)
    struct json_doc *doc = jwt_open(text, arena, &token) ? jwt_claims(&token, arena) : NULL;
    const struct slice person = json_string_or(m->claims, "sub", "");
    if (doc == NULL || m->verifier.len == 0 || person.len == 0 ||
        !slice_equal(person, json_string_or(json_root(doc), "sub", ""))) {
        return err_set(m->why, SHOAL_ENOKEY, "the ID token is not of the person who signed in");
    }
    first.claims = json_root(doc);
    return check_token(&first, &token, false);
}

/* Adds to a refusal what the token has. Its sender could read that anyway. */
static enum shoal_err describe_refusal(const struct claim_mapper *m, enum shoal_err rc)
{
    const char *const lists[] = { "iss aud", m->config->groups_claims };
    const char *separator = ". Received ";
    struct json_value v;
    struct buf text;
    if (rc != SHOAL_ENOKEY && rc != SHOAL_EDENIED) {
        return rc;
    }
    buf_init(&text, JWT_BYTES_MAX);
    for (size_t i = 0; i < 2; i++) {
        struct slice paths = slice_from_str(lists[i]);
        for (struct slice path; oidc_next_word(&paths, &path); separator = ", ") {
            (void)buf_printf(&text, "%s%.*s: ", separator, (int)path.len, path.data);
            (void)(oidc_find_claim(m->claims, path, &v) ? json_print(v, &text)
                                                        : buf_append_str(&text, "none"));
        }
    }
    rc = err_set(m->why, rc, "%s%.*s", err_why(m->why, rc), (int)text.len,
                 text.len > 0 ? text.data : "");
    buf_release(&text);
    return rc;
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
    TRY(get_name(m, m->config->user_claim, USER_BYTES_MAX, &user));
    const size_t at = slice_put(m->out->name, sizeof(m->out->name), 0, SLICE_LIT(READERS_USER));
    (void)slice_put(m->out->name, sizeof(m->out->name), at, user);
    struct slice paths = slice_from_str(m->config->groups_claims);
    SCOPED(buf_release) struct buf groups = buf_make(JWT_BYTES_MAX * sizeof(struct slice));
    for (struct slice path; oidc_next_word(&paths, &path);) {
        TRY(add_groups(m, path, &groups));
    }
    const size_t len = groups.len / sizeof(struct slice);
    if (len > CALLER_GROUPS_MAX) {
        return err_set(m->why, SHOAL_EDENIED,
                       "the token names %zu groups, and at most %d are possible; have the issuer "
                       "send only those that Shoal needs",
                       len, CALLER_GROUPS_MAX);
    }
    return caller_set_person(m->out, user, (void *)groups.data, len, m->request->arena, m->why);
}

/* --- rights ----------------------------------------------------------------------------------- */

static bool is_operator(const struct claim_mapper *m, const struct oidc_rules *rules)
{
    for (size_t i = 0; i < rules->len; i++) {
        if (rules->list[i].is_operator && oidc_rule_holds(&rules->list[i], m->claims)) {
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
    TRY(get_name(m, m->config->tenant_claim, TENANT_NAME_MAX, tenant));
    if (catalog_tenants_find(m->request->map, *tenant) == NULL) {
        return err_set(m->why, SHOAL_EDENIED, "the token's tenant `%.*s` does not exist here",
                       (int)tenant->len, tenant->data);
    }
    (void)snprintf(m->out->name, sizeof(m->out->name), "%s/" READERS_USER "%.*s",
                   tenant_account(*tenant).text, (int)m->out->subject.len, m->out->subject.data);
    *own = caller_tenant_members(*tenant, m->request->arena);
    return own->len > 0 ? SHOAL_OK : SHOAL_ENOMEM;
}

/* A name may have '*', '~' or '/', so its digest stands for it. Returns NULL without memory. */
static const char *private_pattern(const struct claim_mapper *m, struct slice tenant)
{
    char digest[DIGEST_HEX_LEN + 1];
    char pattern[2 * sizeof(struct tenant_text)];
    digest_of(m->out->name, strlen(m->out->name), digest);
    (void)snprintf(pattern, sizeof(pattern), PRIVATE_STORE "%s%.*s~*",
                   m->config->tenant_claim != NULL ? owner_store_label(tenant).text : "",
                   STORE_ID_DIGITS, digest);
    return arena_strndup(m->request->arena, pattern, strlen(pattern));
}

static enum shoal_err map_grants(const struct claim_mapper *m, const struct oidc_rules *rules,
                                 struct slice *tenant)
{
    struct slice own = SLICE_LIT("");
    TRY(m->config->tenant_claim ? map_tenant(m, tenant, &own) : SHOAL_OK);
    struct caller_grant *grants = arena_array(m->request->arena, rules->len, sizeof(*grants));
    TRY_ALLOC(grants);
    m->out->grants = grants;
    /* A caller's first grant that fits a collection counts, so the strongest come first. */
    for (int right = ACCESS_MANAGE; right >= ACCESS_READ; right--) {
        for (const struct oidc_rule *r = rules->list; r < rules->list + rules->len; r++) {
            if ((int)r->right != right || !oidc_rule_holds(r, m->claims)) {
                continue;
            }
            const char *pattern = r->pattern != NULL ? r->pattern : private_pattern(m, *tenant);
            TRY_ALLOC(pattern);
            const bool has_all = r->all_points || r->pattern == NULL || r->right == ACCESS_MANAGE;
            grants[m->out->grants_len++] = (struct caller_grant){
                .pattern = pattern,
                .right = r->right,
                .own = has_all ? SLICE_LIT("") : own,
                .without_tenant = !has_all && own.len == 0,
            };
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
    TRY(map_person(m));
    /* A person without a tenant has the budget and the queue of one. No account has a colon. */
    struct slice tenant = slice_from_str(m->out->name);
    m->out->kind = is_operator(m, rules) ? CALLER_OPERATOR : CALLER_TENANT;
    TRY(m->out->kind == CALLER_TENANT ? map_grants(m, rules, &tenant) : SHOAL_OK);
    bool ok = true;
    const bool has_tenant = m->out->kind == CALLER_TENANT && m->config->tenant_claim != NULL;
    (has_tenant ? caller_set_tenant : auth__set_budget)(m->out, m->request, tenant, &ok);
    if (m->config->limits.len > 0) {
        auth__add_limits(m->out, m->request->arena, LIMIT_KEY, slice_from_str(m->out->name),
                         &m->config->limits, &ok);
    }
    return ok ? owners_check_token(m->out, m->request->map, m->claims, m->why) : SHOAL_ENOMEM;
}

static enum shoal_err admit(const struct claim_mapper *m, const struct jwt *token,
                            struct slice first)
{
    enum shoal_err rc = check_token(m, token, first.len > 0);
    if (rc == SHOAL_OK && first.len > 0) {
        rc = check_first_token(m, first);
    }
    if (rc != SHOAL_OK) {
        return describe_refusal(m, rc);
    }
    /* The end of a session is no mistake, and needs no details. */
    rc = jwt_check(token, m->claims, m->request->now_s, m->why);
    return rc == SHOAL_OK ? describe_refusal(m, map_claims(m)) : rc;
}

static enum shoal_err identify(const struct auth_request *request, struct caller *out,
                               struct errbuf *why)
{
    struct slice rest = request->credential;
    const struct slice text = line_take(&rest, OIDC_KEY_SEPARATOR);
    const struct slice verifier = line_take(&rest, OIDC_KEY_SEPARATOR);
    struct jwt token;
    if (request->keys->oidc == NULL || !jwt_open(text, request->arena, &token) ||
        (token.algorithm == JWT_HS256 && verifier.len == 0)) {
        return SHOAL_ENOTFOUND;
    }
    *out = (struct caller){ .kind = CALLER_TENANT };
    SCOPED(json_free) struct json_doc *claims = jwt_claims(&token, request->arena);
    if (claims == NULL) {
        return err_set(why, SHOAL_ENOKEY, "the token has no claims");
    }
    const struct claim_mapper m = { request,  oidc_config_of(request->keys->oidc),
                                    verifier, json_root(claims),
                                    out,      why };
    return admit(&m, &token, rest);
}

static bool begins_with_jwt(struct slice credential)
{
    return jwt_is(line_take(&credential, OIDC_KEY_SEPARATOR));
}

const struct auth_method auth_oidc = { .wants_map = begins_with_jwt, .identify = identify };
