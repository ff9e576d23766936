/* The operation that shows the model workers of the cluster, as the scheduler sees them. */
#include "server/models/model_fleet.h"
#include "server/service/service.h"

static const struct json_type kind_type = { .schema = "{\"type\":\"string\"}",
                                            .write = model_kind_write };

static const struct json_key model_keys[] = {
    { JSON_OUT("name", struct served_model, name) },
    { JSON_OUT_AS("kind", struct served_model, kind, kind_type) },
    { JSON_OUT("bytes", struct served_model, bytes) },
    { JSON_OUT("asleep", struct served_model, asleep) },
    { JSON_OUT("loading", struct served_model, is_loading) },
    { JSON_OUT("fetch", struct served_model, fetch), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT("device", struct served_model, device), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT("refused", struct served_model, is_refused), .if_empty = JSON_LEFT_OUT,
      .description = "It lacks a signature that `--model-keys` trusts, and gets no requests." },
    { JSON_OUT("trouble", struct served_model, trouble), .if_empty = JSON_LEFT_OUT,
      .description = "Why it is refused, or cannot be loaded." },
    { JSON_OUT("copies", struct served_model, copies) },
    { JSON_OUT("read_tokens_per_s", struct served_model, read_tokens_per_s) },
    { JSON_OUT("write_tokens_per_s", struct served_model, write_tokens_per_s) },
    { JSON_OUT("running", struct served_model, running) },
    { JSON_OUT("waiting", struct served_model, waiting) },
    { JSON_OUT("wait_ms", struct served_model, wait_ms) },
};
static const struct json_type model_type = { JSON_OBJECT_TYPE(struct served_model, model_keys) };

static const struct json_key worker_keys[] = {
    { JSON_OUT("name", struct fleet_worker, name) },
    { JSON_OUT("gateway", struct fleet_worker, gateway), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT("is_gateway", struct fleet_worker, is_gateway) },
    { JSON_OUT("name_is_shared", struct fleet_worker, is_name_shared), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT("zone", struct fleet_worker, zone) },
    { JSON_OUT("labels", struct fleet_worker, facts.labels) },
    { JSON_OUT("memory_bytes", struct fleet_worker, facts.memory_bytes) },
    { JSON_OUT("used_bytes", struct fleet_worker, facts.used_bytes) },
    { JSON_OUT("fetching", struct fleet_worker, fetching), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT("trouble", struct fleet_worker, facts.order_trouble), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT_LIST("models", struct fleet_worker, models, models_len, model_type) },
    { JSON_OUT_LIST("pinned_elsewhere", struct fleet_worker, pinned_elsewhere, pinned_elsewhere_len,
                    model_type),
      .description = "The models that it has, but that pins keep from running there." },
};
static const struct json_type worker_type = { JSON_OBJECT_TYPE(struct fleet_worker, worker_keys) };

static const struct json_key pin_keys[] = {
    { JSON_OUT("model", struct fleet_pin, model) },
    { JSON_OUT("label", struct fleet_pin, label) },
    { JSON_OUT("workers", struct fleet_pin, workers),
      .description = "How many workers have this label or name." },
    { JSON_OUT("model_is_known", struct fleet_pin, is_model_known) },
};
static const struct json_type pin_type = { JSON_OBJECT_TYPE(struct fleet_pin, pin_keys) };

static const struct json_key fleet_keys[] = {
    { JSON_OUT("scheduler", struct model_fleet, policy) },
    { JSON_OUT("held", struct model_fleet, held) },
    { JSON_OUT_LIST("workers", struct model_fleet, workers, workers_len, worker_type) },
    { JSON_OUT_LIST("pins", struct model_fleet, pins, pins_len, pin_type) },
};
static const struct json_type fleet_type = { JSON_OBJECT_TYPE(struct model_fleet, fleet_keys) };

static enum shoal_err get_fleet(struct call *call, const void *request, void *reply)
{
    (void)request;
    return model_fleet_list(gateway_model_router(call->gateway), call->ctx.deadline_ns, call->arena,
                            reply);
}

const struct handler get_fleet_handler = {
    .summary = "Shows the model workers of the cluster, with their models, speeds and queues.",
    .reply = &fleet_type,
    .run = get_fleet,
};
