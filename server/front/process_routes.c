#include "server/front/http/routes.h"

#include "base/json/json_view.h"
#include "server/background/health.h"
#include "server/front/console/console.h"
#include "server/front/http/call.h"
#include "server/front/qdrant/client_version.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/status.h"

/* Qdrant's clients compare this version of its API with their own, and warn if it is more than a
 * minor version away. */
#define API_VERSION "1.21.0"
/* Clients up to this version are told what the releases before 0.4.0 told them. */
#define EARLIER_API_VERSION "1.19.0"
#define EARLIER_API_MINOR 19

static const char *api_version_for(const struct http_request *req)
{
    uint64_t minor = 0;
    const bool is_known = client_version_minor(req, "-client/", &minor) ||
                          client_version_minor(req, "qdrant-js/", &minor);
    return is_known && minor <= EARLIER_API_MINOR ? EARLIER_API_VERSION : API_VERSION;
}

struct versions {
    const char *api, *own;
};

static const struct json_key root_keys[] = {
    { JSON_CONSTANT("title", &json_slice_type, "\"shoal - vector search engine\""),
      .description = "The name of the product." },
    { JSON_FIELD("version", struct versions, api), .description = "The version of Qdrant's API." },
    { JSON_FIELD("shoal", struct versions, own), .description = "Shoal's own version." },
};
const struct json_type qdrant_root_type = { JSON_KEYS(root_keys) };

enum shoal_err rest_get_root(struct rest_call *call)
{
    if (console_is_wanted(call)) {
        return console_redirect(call);
    }
    const struct versions v = { api_version_for(call->req), call->base.service->config.version };
    return rest_answer(call, &qdrant_root_type, &v);
}

static enum shoal_err answer_text(struct rest_call *call, unsigned status, const char *text)
{
    struct buf *out = NULL;
    TRY(rest_text(call, "text/plain; charset=utf-8", &out));
    rest_status(call, status);
    return buf_append_str(out, text);
}

enum shoal_err rest_get_health(struct rest_call *call)
{
    return answer_text(call, 200, "healthz check passed");
}

enum shoal_err rest_get_ready(struct rest_call *call)
{
    if (service_is_ready(call->base.service)) {
        return answer_text(call, 200, "all shards are ready");
    }
    const char *reason = gateway_unready(call->base.gateway);
    return answer_text(call, 503,
                       reason != NULL ? reason
                                      : "some shards are not ready, or this process is stopping");
}

enum shoal_err rest_get_metrics(struct rest_call *call)
{
    struct buf *out = NULL;
    TRY(rest_text(call, "text/plain; version=0.0.4; charset=utf-8", &out));
    if (call->base.service->config.observe != NULL) {
        call->base.service->config.observe(call->base.service->config.arg);
    }
    TRY(rest_print_known_metrics(call, out)); /* It asks the shards, which may add problems. */
    TRY(health_observe(&call->base));
    return metrics_print(gateway_metrics(call->base.gateway), out);
}
