/* A client's request to embed, on its way to a provider. Between gateways it is the call
 * "embed.verbatim" {"model", "body", "has_fallback"}, whose reply is {"reply", "tokens"}. Both
 * texts are JSON. */
#include "base/json/json_members.h"
#include "server/models/routing/model_router_private.h"

static enum shoal_err call_gateway(struct model_route *route, const struct embed_request *request,
                                   struct arena *arena, struct embed_result *out,
                                   struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_writer w;
    struct buf json;
    buf_init(&json, WIRE_MESSAGE_MAX);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_member_str(&w, "model", route->name);
    json_member_string(&w, "body", request->body);
    json_member_bool(&w, "has_fallback", route->has_fallback);
    const enum shoal_err rc = model_route__call(route, SLICE_LIT(EMBED_VERBATIM_CALL), &w,
                                                request->wait.flow, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct slice reply = json_string_or(json_root(doc), "reply", "");
    out->tokens += json_u64_or(json_root(doc), "tokens", 0);
    out->reply = slice_make(arena_strndup(arena, reply.data, reply.len), reply.len);
    json_free(doc);
    return out->reply.data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err model_route__embed_verbatim(struct model_route *route,
                                           const struct embed_request *request, struct arena *arena,
                                           struct embed_result *out, struct errbuf *why)
{
    const uint64_t before = out->tokens;
    if (route->model.provider[0] == '\0' || route->model.version < PROVIDER_TERMS_VERSION) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "the provider of %s has failed, and %s does not take a request with "
                       "dimensions or other members for it",
                       route->model.name, route->worker);
    }
    const enum shoal_err rc = route->provider != NULL
                                  ? provider_embed_verbatim(route->provider, request->body, arena,
                                                            out, why)
                                  : call_gateway(route, request, arena, out, why);
    out->tokens += route->provider != NULL ? route->provider->tokens : 0;
    route->usage.input = out->tokens - before;
    if (rc == SHOAL_OK) {
        model_meter_texts(&route->meter, request->len, route->usage.input);
    }
    return rc;
}

enum shoal_err model_router__forward_verbatim(struct model_router *router, struct json_value arg,
                                              struct model_wait wait, struct buf *out,
                                              struct errbuf *why)
{
    const struct slice body = json_string_or(arg, "body", "");
    const struct embed_request request = { .model = json_string_or(arg, "model", ""),
                                           .texts = &body,
                                           .len = 1,
                                           .wait = wait,
                                           .body = body };
    struct model_fallback fallback = { .exists = json_is_true(arg, "has_fallback"),
                                       .ignores_pauses = true };
    struct model_router view = *router;
    view.fallback = &fallback;
    struct embed_result got;
    struct json_writer w;
    struct arena arena;
    if (body.len == 0) {
        return err_set(why, SHOAL_EPROTO, EMBED_VERBATIM_CALL ": there is no body");
    }
    arena_init(&arena, WIRE_MESSAGE_MAX);
    const enum shoal_err rc = model_router_embed(&view, &request, &arena, &got, why);
    if (rc == SHOAL_OK) {
        json_writer_init(&w, out);
        json_begin_object(&w);
        json_member_string(&w, "reply", got.reply);
        json_member_u64(&w, "tokens", got.tokens);
        json_end_object(&w);
    }
    arena_release(&arena);
    return rc;
}
