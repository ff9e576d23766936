/* Images on their way to the provider of another gateway. The call is "embed.images" {"model",
 * "images", "has_fallback"}, and its reply {"vectors", "tokens"} has all floats in one list. A flag
 * in the frame for texts would not do: an earlier gateway would pass it over, and embed the URLs.
 */
#include "base/json/json_members.h"
#include "server/models/routing/model_router_private.h"

static enum shoal_err take_reply(struct json_value reply, size_t len, struct arena *arena,
                                 struct embed_result *out, struct errbuf *why)
{
    struct json_value vectors;
    const size_t floats = json_get(reply, "vectors", &vectors) ? json_len(vectors) : 0;
    float *rows = arena_array(arena, floats + 1, sizeof(*rows));
    out->tokens += json_u64_or(reply, "tokens", 0);
    if (rows == NULL) {
        return SHOAL_ENOMEM;
    }
    if (floats == 0 || len == 0 || floats % len != 0 || !json_floats(vectors, rows, floats)) {
        return err_set(why, SHOAL_EPROTO, EMBED_IMAGES_CALL ": the reply does not fit");
    }
    out->vectors = rows;
    out->dim = (uint32_t)(floats / len);
    return SHOAL_OK;
}

enum shoal_err model_route__embed_images(struct model_route *route,
                                         const struct embed_request *request, struct arena *arena,
                                         struct embed_result *out, struct errbuf *why)
{
    if (route->model.provider[0] == '\0') {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "%s reads only text; images need a model such as CLIP at a provider "
                       "(--provider)",
                       route->model.name);
    }
    struct json_doc *reply = NULL;
    struct json_writer w;
    struct buf json;
    buf_init(&json, WIRE_MESSAGE_MAX);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_member_str(&w, "model", route->name);
    json_member_bool(&w, "has_fallback", route->has_fallback);
    json_key(&w, "images");
    json_begin_array(&w);
    for (size_t i = 0; i < request->len; i++) {
        json_put_string(&w, request->texts[i]);
    }
    json_end_array(&w);
    enum shoal_err rc = model_route__call(route, SLICE_LIT(EMBED_IMAGES_CALL), &w,
                                          request->wait.flow, &reply, why);
    if (rc == SHOAL_EPROTO) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "the gateway of provider %s passes no images on: upgrade it", route->worker);
    }
    rc = rc == SHOAL_OK ? take_reply(json_root(reply), request->len, arena, out, why) : rc;
    json_free(reply);
    return rc;
}

enum shoal_err model_router__forward_images(struct model_router *router, struct json_value arg,
                                            struct model_wait wait, struct buf *out,
                                            struct errbuf *why)
{
    struct slice urls[WIRE_TEXTS_MAX];
    struct embed_request request = {
        .model = json_string_or(arg, "model", ""), .texts = urls, .are_images = true, .wait = wait
    };
    struct json_value v;
    if (!json_get(arg, "images", &v) || json_len(v) > WIRE_TEXTS_MAX) {
        return err_set(why, SHOAL_EPROTO, EMBED_IMAGES_CALL ": there are no images, or too many");
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        if (!json_string(v, &urls[request.len++])) {
            return err_set(why, SHOAL_EPROTO, EMBED_IMAGES_CALL ": an image is no string");
        }
    }
    struct model_fallback fallback = { .exists = json_is_true(arg, "has_fallback"),
                                       .ignores_pauses = true };
    struct model_router view = *router;
    view.fallback = &fallback;
    struct embed_result got;
    struct arena arena;
    arena_init(&arena, WIRE_MESSAGE_MAX);
    const enum shoal_err rc = model_router_embed(&view, &request, &arena, &got, why);
    if (rc == SHOAL_OK) {
        struct json_writer w;
        json_writer_init(&w, out);
        json_begin_object(&w);
        json_key(&w, "vectors");
        json_put_floats(&w, got.vectors, request.len * got.dim);
        json_member_u64(&w, "tokens", got.tokens);
        json_end_object(&w);
    }
    arena_release(&arena);
    return rc;
}
