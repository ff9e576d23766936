/* The operation that shows the model workers of the cluster, as the scheduler sees them. */
#include "models/routing/model_fleet.h"
#include "rag/parts.h"
#include "server/service/service.h"

static const struct json_type kind_type = { .schema = "{\"type\":\"string\"}",
                                            .write = model_kind_write };

static const struct json_key model_keys[] = {
    { JSON_FIELD("name", struct served_model, name), .description = "The model's name." },
    { JSON_FIELD_AS("kind", struct served_model, kind, kind_type),
      .description = "What it does, such as `generator` or `embedder`." },
    { JSON_FIELD("bytes", struct served_model, bytes),
      .description = "The size of its weights; 0 if unknown." },
    { JSON_FIELD("asleep", struct served_model, asleep),
      .description = "It is not in memory, so the next request loads it." },
    { JSON_FIELD("loading", struct served_model, is_loading),
      .description = "Whether it is being loaded." },
    { JSON_FIELD("fetch", struct served_model, fetch), .if_empty = JSON_LEFT_OUT,
      .description = "The progress of its download, or `failed`." },
    { JSON_FIELD("device", struct served_model, device), .if_empty = JSON_LEFT_OUT,
      .description = "The GPUs that it is on." },
    { JSON_FIELD("refused", struct served_model, is_refused), .if_empty = JSON_LEFT_OUT,
      .description = "It lacks a signature that `--model-keys` trusts, and gets no requests." },
    { JSON_FIELD("trouble", struct served_model, trouble), .if_empty = JSON_LEFT_OUT,
      .description = "Why it is refused, or cannot be loaded." },
    { JSON_FIELD("copies", struct served_model, copies),
      .description = "How many workers have it in memory." },
    { JSON_FIELD("read_tokens_per_s", struct served_model, read_tokens_per_s),
      .description = "Its prompt processing speed; 0 if unknown." },
    { JSON_FIELD("write_tokens_per_s", struct served_model, write_tokens_per_s),
      .description = "Its generation speed for one answer; 0 if unknown." },
    { JSON_FIELD("running", struct served_model, running), .description = "Its running requests." },
    { JSON_FIELD("waiting", struct served_model, waiting),
      .description = "The requests in its queue." },
    { JSON_FIELD("wait_ms", struct served_model, wait_ms),
      .description = "How long a new request would wait." },
};
static const struct json_type model_type = { JSON_OBJECT_TYPE(struct served_model, model_keys) };

static const struct json_key worker_keys[] = {
    { JSON_FIELD("name", struct fleet_worker, name), .description = "The worker's name." },
    { JSON_FIELD("gateway", struct fleet_worker, gateway), .if_empty = JSON_LEFT_OUT,
      .description = "The gateway that it registers with, if that is another one." },
    { JSON_FIELD("is_gateway", struct fleet_worker, is_gateway),
      .description = "It is a gateway that represents workers which it has not listed." },
    { JSON_FIELD("name_is_shared", struct fleet_worker, is_name_shared), .if_empty = JSON_LEFT_OUT,
      .description = "Another worker has the same name." },
    { JSON_FIELD("zone", struct fleet_worker, zone), .description = "Its trust zone, or empty." },
    { JSON_FIELD("labels", struct fleet_worker, facts.labels),
      .description = "Its labels, separated by commas." },
    { JSON_FIELD("memory_bytes", struct fleet_worker, facts.memory_bytes),
      .description = "Its memory for weights; 0 if unknown." },
    { JSON_FIELD("used_bytes", struct fleet_worker, facts.used_bytes),
      .description = "How much of that is in use." },
    { JSON_FIELD("fetching", struct fleet_worker, fetching), .if_empty = JSON_LEFT_OUT,
      .description = "The model that it was ordered to download." },
    { JSON_FIELD("trouble", struct fleet_worker, facts.order_trouble), .if_empty = JSON_LEFT_OUT,
      .description = "Why its last order to load or download a model failed." },
    { JSON_FIELD_LIST("models", struct fleet_worker, models, models_len, model_type),
      .description = "The models that may run there, and the refused ones." },
    { JSON_FIELD_LIST("pinned_elsewhere", struct fleet_worker, pinned_elsewhere,
                      pinned_elsewhere_len, model_type),
      .description = "The models that it has, but that pins keep from running there." },
};
static const struct json_type worker_type = { JSON_OBJECT_TYPE(struct fleet_worker, worker_keys) };

static const struct json_key pin_keys[] = {
    { JSON_FIELD("model", struct fleet_pin, model), .description = "The pinned model." },
    { JSON_FIELD("label", struct fleet_pin, label),
      .description = "The label or the name of the workers that may run it." },
    { JSON_FIELD("workers", struct fleet_pin, workers),
      .description = "How many workers have this label or name." },
    { JSON_FIELD("model_is_known", struct fleet_pin, is_model_known),
      .description = "Whether some worker lists the model." },
};
static const struct json_type pin_type = { JSON_OBJECT_TYPE(struct fleet_pin, pin_keys) };

static const struct json_key fleet_keys[] = {
    { JSON_FIELD("scheduler", struct model_fleet, policy),
      .description = "The policy that places requests." },
    { JSON_FIELD("held", struct model_fleet, held),
      .description = "The requests that wait at this gateway for a worker." },
    { JSON_FIELD("starting", struct model_fleet, is_starting), .if_empty = JSON_LEFT_OUT,
      .description = "No worker is listed yet, and this process is starting its own." },
    { JSON_FIELD_LIST("workers", struct model_fleet, workers, workers_len, worker_type),
      .description = "The workers of all gateways." },
    { JSON_FIELD_LIST("pins", struct model_fleet, pins, pins_len, pin_type),
      .description = "The pins of this gateway." },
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
