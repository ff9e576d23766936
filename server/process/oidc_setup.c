#include "server/process/oidc_setup.h"

#include "base/log.h"

/* Returns what is wrong with the options, or NULL. */
static const char *find_mistake(const struct oidc_config *c)
{
    if (c->issuer == NULL || (c->audiences[0] == '\0' && c->client_id == NULL)) {
        return "single sign-on needs both --oidc-issuer and --oidc-audience or --oidc-client-id";
    }
    if (c->client_secret != NULL && (c->client_id == NULL || c->client_secret[0] == '\0')) {
        return "--oidc-client-secret needs --oidc-client-id, and must not be empty";
    }
    if (!oidc_url_is_secure(c->issuer) || strpbrk(c->issuer, "?#") != NULL) {
        return "--oidc-issuer: give an HTTPS address without a query; HTTP is only for loopback";
    }
    if (c->public_url != NULL) {
        const size_t len = oidc_url_origin(c->public_url).len;
        if (len == 0 || len >= OIDC_URL_MAX || strlen(c->public_url) > len + 1) {
            return "--public-url: give an address without a path, as https://shoal.example.com";
        }
    }
    return c->trust_ms / 2 < c->refresh_ms ? "--oidc-trust must be at least twice --oidc-refresh"
                                           : NULL;
}

enum shoal_err oidc_setup(const struct options *o, const struct clock *clock,
                          struct metrics *metrics, struct oidc **out, struct errbuf *why)
{
    struct oidc_config c = { .issuer = o->oidc_issuer,
                             .audiences = config_string(o->config, "oidc-audience"),
                             .user_claim = config_string(o->config, "oidc-user-claim"),
                             .groups_claims = config_string(o->config, "oidc-groups-claim"),
                             .tenant_claim = config_string(o->config, "oidc-tenant-claim"),
                             .grants = config_string(o->config, "oidc-grant"),
                             .client_id = config_string(o->config, "oidc-client-id"),
                             .client_secret = config_string(o->config, "oidc-client-secret"),
                             .scopes = config_string(o->config, "oidc-scopes"),
                             .public_url = config_string(o->config, "public-url"),
                             .serves_https = o->http_tls,
                             .refresh_ms = config_u64(o->config, "oidc-refresh"),
                             .trust_ms = config_u64(o->config, "oidc-trust"),
                             .clock = clock,
                             .metrics = metrics };
    *out = NULL;
    if (c.issuer == NULL && c.audiences == NULL && c.grants == NULL && c.client_id == NULL &&
        c.client_secret == NULL) {
        return SHOAL_OK;
    }
    c.audiences = c.audiences == NULL ? "" : c.audiences;
    /* Only an address is a resource indicator. Issuers that know none may refuse the argument. */
    if (strncmp(c.audiences, "https://", 8) == 0 || strncmp(c.audiences, "http://", 7) == 0) {
        c.resource = slice_make(c.audiences, strcspn(c.audiences, " "));
    }
    const char *mistake = find_mistake(&c);
    if (mistake != NULL) {
        return err_set(why, SHOAL_EINVAL, "%s", mistake);
    }
    const struct slice limits = slice_from_str(config_string(o->config, "oidc-limits"));
    if (limit_rules_parse(limits, &c.limits, why) != SHOAL_OK) {
        return err_prefix(why, SHOAL_EINVAL, "--oidc-limits");
    }
    if (c.grants == NULL) {
        log_warn("no token has a right until you give --oidc-grant", LOG_STR("issuer", c.issuer));
    }
    return (o->roles & ROLE_GATEWAY) != 0 ? oidc_new(&c, out, why) : SHOAL_OK;
}
