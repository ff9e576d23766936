#include "server/front/http/protected_resource.h"

#include "server/auth/oidc.h"
#include "server/front/http/rest.h"

#include <stdio.h>

#define RESOURCE_MAX (OIDC_URL_MAX + 8)
#define CHALLENGE_MAX (RESOURCE_MAX + 128)

struct console_client {
    const char *client_id;
    struct slice resource;
    struct oidc_endpoints at;
};

struct resource_metadata {
    char resource[RESOURCE_MAX];
    const char *issuers[1], *methods[1];
    size_t one;
    struct slice *scopes;
    size_t scopes_len;
    const struct console_client *console;
};

static const struct json_key console_keys[] = {
    { JSON_FIELD("client_id", struct console_client, client_id),
      .description = "The console's id at the issuer." },
    { JSON_FIELD("resource", struct console_client, resource), .if_empty = JSON_LEFT_OUT,
      .description = "The resource indicator (RFC 8707) that it sends." },
    { JSON_FIELD("authorization_endpoint", struct console_client, at.authorization),
      .if_empty = JSON_LEFT_OUT, .description = "Where a person signs in." },
    { JSON_FIELD("token_endpoint", struct console_client, at.token), .if_empty = JSON_LEFT_OUT,
      .description = "The endpoint that issues and refreshes tokens." },
    { JSON_FIELD("revocation_endpoint", struct console_client, at.revocation),
      .if_empty = JSON_LEFT_OUT, .description = "Where a refresh token is revoked." },
    { JSON_FIELD("end_session_endpoint", struct console_client, at.end_session),
      .if_empty = JSON_LEFT_OUT, .description = "Where a person signs out." },
};
static const struct json_type console_type = { JSON_OBJECT_TYPE(struct console_client,
                                                                console_keys) };

static const struct json_key metadata_keys[] = {
    { JSON_FIELD("resource", struct resource_metadata, resource),
      .description = "The address for which a client requests a token." },
    { JSON_FIELD_ARRAY("authorization_servers", struct resource_metadata, issuers, one,
                       json_str_type),
      .description = "The issuer." },
    { JSON_FIELD_ARRAY("bearer_methods_supported", struct resource_metadata, methods, one,
                       json_str_type),
      .description = "How a token is sent." },
    { JSON_FIELD_LIST("scopes_supported", struct resource_metadata, scopes, scopes_len,
                      json_slice_type),
      .description = "The scopes that a client asks for." },
    { JSON_FIELD_POINTER("shoal_console", struct resource_metadata, console, console_type),
      .if_empty = JSON_LEFT_OUT, .description = "How the console signs in." },
};
static const struct json_type metadata_type = { JSON_OBJECT_TYPE(struct resource_metadata,
                                                                 metadata_keys) };

/* Returns the origin at which the client reaches the server. It is empty if that is not known. */
static struct slice own_origin(const struct rest_call *call, char room[OIDC_URL_MAX])
{
    const struct oidc_config *config = oidc_config_of(call->base.service->config.keys.oidc);
    struct slice host = SLICE_LIT("");
    if (config->public_url != NULL) {
        return oidc_url_origin(config->public_url);
    }
    (void)http_request_field(call->req, "Host", &host);
    (void)snprintf(room, OIDC_URL_MAX, "%s://%.*s", config->serves_https ? "https" : "http",
                   (int)host.len, host.data);
    return oidc_url_origin(room);
}

/* Returns the path of the resource, which stands behind so many segments of the request's. */
static const char *resource_path(const struct http_request *req, size_t behind)
{
    return req->segments_len == behind + 1 && slice_is(req->segments[behind], "mcp") ? "/mcp" : "";
}

void protected_resource_challenge(struct rest_call *call)
{
    char room[OIDC_URL_MAX];
    const bool has_issuer = call->base.service->config.keys.oidc != NULL;
    const struct slice origin = has_issuer ? own_origin(call, room) : SLICE_LIT("");
    char *challenge = origin.len > 0 ? arena_alloc(call->base.arena, CHALLENGE_MAX) : NULL;
    if (challenge == NULL) {
        http_response_field(call->res, "WWW-Authenticate", "Bearer");
        return;
    }
    (void)snprintf(challenge, CHALLENGE_MAX,
                   "Bearer %sresource_metadata=\"%.*s/.well-known/oauth-protected-resource%s\"",
                   rest_credential(call->req).len > 0 ? "error=\"invalid_token\", " : "",
                   (int)origin.len, origin.data, resource_path(call->req, 0));
    http_response_field(call->res, "WWW-Authenticate", challenge);
}

enum shoal_err rest_get_resource(struct rest_call *call)
{
    char room[OIDC_URL_MAX];
    struct oidc_status status;
    struct oidc *oidc = call->base.service->config.keys.oidc;
    if (oidc == NULL) {
        return err_set(&call->base.why, SHOAL_ENOTFOUND, "this server has no --oidc-issuer");
    }
    const struct slice origin = own_origin(call, room);
    if (origin.len == 0) {
        return err_set(&call->base.why, SHOAL_EINVAL, "the request has no valid Host");
    }
    const struct oidc_config *config = oidc_config_of(oidc);
    oidc_get_status(oidc, &status);
    const struct console_client console = { config->client_id, config->resource, status.endpoints };
    struct slice scopes = slice_from_str(config->scopes);
    struct resource_metadata m = {
        .issuers = { config->issuer },
        .methods = { "header" },
        .one = 1,
        .scopes = arena_array(call->base.arena, scopes.len + 1, sizeof(struct slice)),
        .console = config->client_id != NULL ? &console : NULL,
    };
    if (m.scopes == NULL) {
        return SHOAL_ENOMEM;
    }
    while (oidc_next_word(&scopes, &m.scopes[m.scopes_len])) {
        m.scopes_len++;
    }
    (void)snprintf(m.resource, sizeof(m.resource), "%.*s%s", (int)origin.len, origin.data,
                   resource_path(call->req, 2));
    json_type_write(&call->w, &metadata_type, &m);
    return SHOAL_OK;
}

const struct handler resource_handler = {
    .summary = "Names the issuer whose tokens are accepted (RFC 9728). Without one it answers 404.",
    .reply = &metadata_type,
};
