/* The operations by which the console signs in and out. The server talks to the issuer in its
 * place, since only it may know the client's secret. It keeps nothing: server/auth/auth_oidc.c
 * checks the key that it hands out with each request. */
#include "base/json/json_members.h"
#include "base/json/json_schema.h"
#include "base/log.h"
#include "base/scope.h"
#include "server/auth/oidc.h"
#include "server/service/request.h"
#include "server/service/service.h"

/* Anybody may call these operations, so only so many threads wait for the issuer. */
#define EXCHANGES_MAX 8
#define KEY_BYTES_MAX ((size_t)3 * JWT_BYTES_MAX)

struct oauth_grant {
    struct slice refresh_token, redirect_uri, code_verifier, code, id_token;
};

struct console_session {
    struct slice key, refresh_token, id_token;
    uint64_t expires_in_s;
};

/* A sign-out takes only the first two. */
static const struct json_key grant_keys[] = {
    { JSON_FIELD_OPT("refresh_token", struct oauth_grant, refresh_token),
      .description = "The session's latest refresh token." },
    { JSON_FIELD("redirect_uri", struct oauth_grant, redirect_uri), .required = true,
      .description = "The console's address." },
    { JSON_FIELD("code_verifier", struct oauth_grant, code_verifier), .required = true,
      .description = "The PKCE verifier. Its SHA-256, in hex, is the sign-in's nonce." },
    { JSON_FIELD_OPT("code", struct oauth_grant, code),
      .description = "The authorization code. Without one the session is renewed." },
    { JSON_FIELD_OPT("id_token", struct oauth_grant, id_token),
      .description = "The ID token of the sign-in, for a renewal." },
};

static const struct json_key session_keys[] = {
    { JSON_FIELD("key", struct console_session, key),
      .description = "An access key, which is sent like any other." },
    { JSON_FIELD("expires_in", struct console_session, expires_in_s),
      .description = "The key's lifetime in seconds." },
    { JSON_FIELD("refresh_token", struct console_session, refresh_token), .if_empty = JSON_LEFT_OUT,
      .description = "Replaces the previous refresh token." },
    { JSON_FIELD("id_token", struct console_session, id_token), .if_empty = JSON_LEFT_OUT,
      .description = "The ID token of the sign-in." },
};

static enum shoal_err check_offered(struct call *call)
{
    const struct oidc *oidc = call->service->config.keys.oidc;
    if (oidc == NULL || oidc_config_of(oidc)->client_id == NULL) {
        return err_set(&call->why, SHOAL_ENOTFOUND, "this server has no --oidc-client-id");
    }
    return call->request_bytes <= KEY_BYTES_MAX
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_ETOOBIG, "the body is larger than any tokens");
}

/* Sends the fields as the console's client, and releases them. The reply is in the arena. */
static enum shoal_err post(struct call *call, const char *url, struct buf *fields,
                           struct slice redirect_uri, struct slice *reply)
{
    static atomic_uint exchanges;
    const struct oidc_config *config = oidc_config_of(call->service->config.keys.oidc);
    struct oidc_form form = { .user = config->client_id,
                              .secret = config->client_secret,
                              .origin = SLICE_LIT("") };
    char page[OIDC_URL_MAX];
    struct json_value refusal;
    if (form.secret == NULL) { /* Entra ID wants the origin of a single-page application. */
        (void)slice_put(page, sizeof(page), 0, redirect_uri);
        form.origin = oidc_url_origin(page);
        oidc_form_add(fields, "client_id", slice_from_str(form.user));
    }
    TRY(buf_keep(fields, call->arena, &form.fields));
    struct buf body = buf_make(OIDC_REPLY_BYTES_MAX);
    const enum shoal_err rc =
        atomic_fetch_add(&exchanges, 1) < EXCHANGES_MAX
            ? oidc_fetch(url, &form, &call->service->is_stopping, &body, &call->why)
            : err_set(&call->why, SHOAL_EBUSY, "too many sign-ins wait for the issuer; try again");
    atomic_fetch_sub(&exchanges, 1);
    const enum shoal_err kept = buf_keep(&body, call->arena, reply);
    if (rc == SHOAL_OK || kept != SHOAL_OK || reply->len == 0 || reply->data[0] != '{' ||
        request_parse(call, *reply, &refusal) != SHOAL_OK) {
        return rc == SHOAL_OK ? kept : rc;
    }
    const struct slice error = json_string_or(refusal, "error", "");
    const struct slice text = json_string_or(refusal, "error_description", "");
    return error.len == 0
               ? rc
               : err_set(&call->why, SHOAL_EDENIED, "the issuer says %.*s%s%.*s", (int)error.len,
                         error.data, text.len > 0 ? ": " : "", (int)text.len, text.data);
}

static enum shoal_err redeem(struct call *call, const struct oauth_grant *g,
                             struct json_value *tokens)
{
    struct oidc *oidc = call->service->config.keys.oidc;
    struct oidc_status issuer;
    struct slice reply;
    struct buf fields;
    oidc_get_status(oidc, &issuer);
    if (issuer.endpoints.token[0] == '\0') {
        return err_set(&call->why, SHOAL_EUNAVAILABLE, "the issuer's token endpoint is not known");
    }
    buf_init(&fields, JWT_BYTES_MAX);
    if (g->code.len > 0) {
        (void)buf_append_str(&fields, "grant_type=authorization_code");
        oidc_form_add(&fields, "code", g->code);
        oidc_form_add(&fields, "code_verifier", g->code_verifier);
        oidc_form_add(&fields, "redirect_uri", g->redirect_uri);
    } else {
        (void)buf_append_str(&fields, "grant_type=refresh_token");
        oidc_form_add(&fields, "refresh_token", g->refresh_token);
    }
    oidc_form_add(&fields, "resource", oidc_config_of(oidc)->resource);
    const enum shoal_err rc = post(call, issuer.endpoints.token, &fields, g->redirect_uri, &reply);
    return rc == SHOAL_OK ? request_parse(call, reply, tokens) : rc;
}

/* What a token says of itself before it is verified. All is false if it is no JWT. */
struct token_summary {
    bool is_verifiable, is_for_shoal, has_nonce;
    uint64_t expires_in_s;
};

static struct token_summary summarise(struct call *call, struct slice text)
{
    const struct oidc_config *config = oidc_config_of(call->service->config.keys.oidc);
    struct jwt token;
    SCOPED(json_free)
    struct json_doc *doc = jwt_open(text, call->arena, &token) ? jwt_claims(&token, call->arena)
                                                               : NULL;
    if (doc == NULL) {
        return (struct token_summary){ .is_verifiable = false };
    }
    const struct json_value claims = json_root(doc);
    const double left_s = json_f64_or(claims, "exp", 0) -
                          ((double)clock_wall_ns(call->ctx.clock) / (double)NS_PER_S);
    return (struct token_summary){
        .is_verifiable = token.algorithm == JWT_RS256 || token.algorithm == JWT_ES256,
        .is_for_shoal = json_has_string(claims, "iss", config->issuer) &&
                        oidc_has_audience(claims, config->audiences),
        .has_nonce = json_string_or(claims, "nonce", "").len > 0,
        .expires_in_s = left_s > 0 && left_s < UINT32_MAX ? (uint64_t)left_s : 0,
    };
}

static enum shoal_err make_key(struct call *call, struct slice token, struct slice verifier,
                               struct slice first, struct slice *out)
{
    struct buf key;
    buf_init(&key, KEY_BYTES_MAX);
    (void)buf_append_slice(&key, token);
    (void)buf_append_char(&key, OIDC_KEY_SEPARATOR);
    (void)buf_append_slice(&key, verifier);
    if (first.len > 0) {
        (void)buf_append_char(&key, OIDC_KEY_SEPARATOR);
        (void)buf_append_slice(&key, first);
    }
    return buf_keep(&key, call->arena, out);
}

/* A person without rights still gets the key, so that the console can say why, and sign out. */
static enum shoal_err check_key(struct call *call, struct slice key, bool is_used)
{
    struct caller caller;
    const enum shoal_err rc = service_identify(call->service, key, call->arena, &caller,
                                               &call->why);
    if (rc != SHOAL_OK && (rc != SHOAL_EDENIED || is_used)) {
        log_warn("a sign-in was refused", LOG_ERR(rc, &call->why));
    }
    if (rc == SHOAL_EDENIED) {
        err_clear(&call->why);
        return SHOAL_OK;
    }
    return rc == SHOAL_ENOKEY ? err_set(&call->why, SHOAL_EDENIED, "%s", call->why.text) : rc;
}

/* An issuer that was set up to make access tokens for Shoal may put roles into those alone, or name
 * the person otherwise there. So such a token becomes the key, as it does for any other client. */
static enum shoal_err sign_in(struct call *call, const void *request, void *reply)
{
    const struct oauth_grant *g = request;
    const bool is_renewal = g->code.len == 0;
    struct console_session *out = reply;
    struct json_value tokens;
    struct slice id_key;
    if (g->code_verifier.len == 0 ||
        memchr(g->code_verifier.data, OIDC_KEY_SEPARATOR, g->code_verifier.len) != NULL) {
        return err_set(&call->why, SHOAL_EINVAL, "code_verifier: must be a text in base64url");
    }
    TRY(redeem(call, g, &tokens));
    const struct slice access_token = json_string_or(tokens, "access_token", "");
    const struct slice id_token = json_string_or(tokens, "id_token", "");
    const struct token_summary access = summarise(call, access_token);
    const struct token_summary id = summarise(call, id_token);
    const bool uses_access = access.is_verifiable && access.is_for_shoal;
    if (!uses_access && !jwt_is(id_token)) {
        return err_set(&call->why, SHOAL_EDENIED,
                       "the issuer gave no signed ID token; --oidc-scopes needs `openid`");
    }
    TRY(make_key(call, id_token, g->code_verifier,
                 is_renewal && !id.has_nonce ? g->id_token : SLICE_LIT(""), &id_key));
    *out = (struct console_session){
        .key = uses_access ? access_token : id_key,
        .refresh_token = json_string_or(tokens, "refresh_token", ""),
        .id_token = is_renewal ? g->id_token : id_token,
        .expires_in_s = uses_access ? access.expires_in_s : id.expires_in_s,
    };
    /* A renewal must hand its refresh token on, also while the issuer's new key is unknown. */
    if (is_renewal) {
        return SHOAL_OK;
    }
    return uses_access && !id.is_verifiable ? check_key(call, access_token, true)
                                            : check_key(call, id_key, !uses_access);
}

const struct handler sign_in_handler = {
    .summary = "Redeems the console's code or refresh token at the issuer, and returns a key.",
    .request = JSON_TYPE(JSON_OBJECT_TYPE(struct oauth_grant, grant_keys)),
    .reply = JSON_TYPE(JSON_OBJECT_TYPE(struct console_session, session_keys)),
    .precondition = check_offered,
    .run = sign_in,
};

static enum shoal_err sign_out(struct call *call, const void *request, void *reply)
{
    const struct oauth_grant *g = request;
    struct oidc_status issuer;
    struct slice ignored;
    struct buf fields;
    oidc_get_status(call->service->config.keys.oidc, &issuer);
    if (issuer.endpoints.revocation[0] == '\0') {
        return SHOAL_OK;
    }
    *(bool *)reply = true;
    buf_init(&fields, JWT_BYTES_MAX);
    (void)buf_append_str(&fields, "token_type_hint=refresh_token");
    oidc_form_add(&fields, "token", g->refresh_token);
    return post(call, issuer.endpoints.revocation, &fields, g->redirect_uri, &ignored);
}

const struct handler sign_out_handler = {
    .summary = "Revokes the console's refresh token. It returns `false` if the issuer cannot.",
    .request = JSON_TYPE(.size = sizeof(struct oauth_grant), .keys = grant_keys, .keys_len = 2),
    .reply = &json_bool_type,
    .precondition = check_offered,
    .run = sign_out,
};
