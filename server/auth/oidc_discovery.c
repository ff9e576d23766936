#include "server/auth/oidc_discovery.h"

#include "base/http_transfer.h"
#include "base/json/json_members.h"
#include "base/percent.h"
#include "base/scope.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define DISCOVERY_PATH "/.well-known/openid-configuration"

/* --- addresses -------------------------------------------------------------------------------- */

static bool is_https(const char *url)
{
    return strncmp(url, "https://", 8) == 0;
}

struct slice oidc_url_origin(const char *url)
{
    if (!is_https(url) && strncmp(url, "http://", 7) != 0) {
        return SLICE_LIT("");
    }
    const size_t begin = is_https(url) ? 8 : 7;
    const size_t end = begin + strspn(url + begin, "abcdefghijklmnopqrstuvwxyz0123456789"
                                                   "ABCDEFGHIJKLMNOPQRSTUVWXYZ.-_:[]");
    return slice_make(url, end > begin && (url[end] == '/' || url[end] == '\0') ? end : 0);
}

static bool is_loopback(const char *url)
{
    char host[INET_ADDRSTRLEN + 1];
    struct in_addr address;
    const char *at = url + (is_https(url) ? 8 : 7);
    (void)slice_put(host, sizeof(host), 0, slice_make(at, strcspn(at, ":/")));
    return strncmp(at, "[::1]", 5) == 0 || strcmp(host, "localhost") == 0 ||
           (strncmp(host, "127.", 4) == 0 && inet_pton(AF_INET, host, &address) == 1);
}

bool oidc_url_is_secure(const char *url)
{
    return strlen(url) < OIDC_URL_MAX && oidc_url_origin(url).len > 0 &&
           (is_https(url) || is_loopback(url));
}

/* --- fetching --------------------------------------------------------------------------------- */

void oidc_form_add(struct buf *fields, const char *name, struct slice value)
{
    if (value.len > 0) {
        http_form_add(fields, name, value);
    }
}

static bool is_wanted(void *stop, const struct http_progress *so_far)
{
    (void)so_far;
    return !atomic_load((atomic_bool *)stop);
}

enum shoal_err oidc_fetch(const char *url, const struct oidc_form *form, atomic_bool *stop,
                          struct buf *body, struct errbuf *why)
{
    char origin[OIDC_URL_MAX];
    SCOPED(buf_release) struct buf user = buf_make(OIDC_REPLY_BYTES_MAX);
    SCOPED(buf_release) struct buf secret = buf_make(OIDC_REPLY_BYTES_MAX);
    struct http_transfer t = { .url = url,
                               .agent = "shoal",
                               /* A proxy could answer with keys of its own. */
                               .is_direct = is_loopback(url),
                               .timeout_ms = OIDC_FETCH_TIMEOUT_S * 1000,
                               .reply = body,
                               .progress = is_wanted,
                               .arg = stop };
    if (form != NULL) {
        (void)snprintf(origin, sizeof(origin), "Origin: %.*s", (int)form->origin.len,
                       form->origin.data);
        t.fields = origin;
        t.body = form->fields.len > 0 ? form->fields : SLICE_LIT("");
    }
    if (form != NULL && form->secret != NULL) { /* RFC 6749, section 2.3.1, has both escaped. */
        percent_encode(&user, slice_from_str(form->user));
        percent_encode(&secret, slice_from_str(form->secret));
        t.user = buf_cstr(&user);
        t.password = buf_cstr(&secret);
        TRY_ALLOC(t.user);
        TRY_ALLOC(t.password);
    }
    const enum http_outcome outcome = http_transfer_run(&t);
    if (body->failed == SHOAL_ETOOBIG) {
        return err_set(why, SHOAL_EUNAVAILABLE, "%s: the reply has more than 1 MiB", url);
    }
    if (outcome != HTTP_REPLIED) {
        return err_set(why, SHOAL_EUNAVAILABLE, "%s: %s", url, t.reason);
    }
    return t.status == 200 ? SHOAL_OK
                           : err_set(why, SHOAL_EUNAVAILABLE, "%s: HTTP %ld", url, t.status);
}

static enum shoal_err read_endpoints(struct json_value document, const char *issuer,
                                     struct oidc_endpoints *out, struct errbuf *why)
{
    const struct {
        const char *name;
        char *url;
    } endpoints[] = { { "jwks_uri", out->keys },
                      { "authorization_endpoint", out->authorization },
                      { "token_endpoint", out->token },
                      { "revocation_endpoint", out->revocation },
                      { "end_session_endpoint", out->end_session } };
    const struct slice named = json_string_or(document, "issuer", "");
    if (!slice_is(named, issuer)) {
        return err_set(why, SHOAL_EPARSE,
                       "the issuer calls itself \"%.*s\"; --oidc-issuer must be exactly that",
                       (int)named.len, named.data);
    }
    for (size_t i = 0; i < sizeof(endpoints) / sizeof(endpoints[0]); i++) {
        const char *name = endpoints[i].name;
        char *url = endpoints[i].url;
        if (url != out->keys && json_string_or(document, name, "").len == 0) {
            continue;
        }
        if (!json_copy_string(document, name, url, OIDC_URL_MAX) || !oidc_url_is_secure(url) ||
            (is_https(issuer) && !is_https(url))) {
            return err_set(why, SHOAL_EPARSE, "the issuer's %s is no HTTPS address", name);
        }
    }
    return SHOAL_OK;
}

enum shoal_err oidc_discover(const char *issuer, atomic_bool *stop, struct oidc_endpoints *out,
                             struct buf *keys, struct errbuf *why)
{
    char url[OIDC_URL_MAX + sizeof(DISCOVERY_PATH)];
    SCOPED(json_free) struct json_doc *doc = NULL;
    const int len = (int)strlen(issuer);
    *out = (struct oidc_endpoints){ .keys = "" };
    (void)snprintf(url, sizeof(url), "%.*s" DISCOVERY_PATH, len - (issuer[len - 1] == '/'), issuer);
    TRY(oidc_fetch(url, NULL, stop, keys, why));
    TRY_PREFIX(json_parse(buf_slice(keys), &doc, why), why, "%s", url);
    buf_reset(keys);
    TRY(read_endpoints(json_root(doc), issuer, out, why));
    return oidc_fetch(out->keys, NULL, stop, keys, why);
}
