#include "models/worker_facts.h"

#include "base/err_json.h"
#include "base/json/json_codec.h"

/* --- the registration ------------------------------------------------------------------------- */

/* A state of a later version counts as a failure. */
static enum shoal_err take_state(struct json_reader *r, struct json_value v, void *out)
{
    uint32_t state = 0;
    TRY(json_u32_within(r, v, 0, UINT32_MAX, &state));
    *(enum order_state *)out = state < ORDER_FAILED ? (enum order_state)state : ORDER_FAILED;
    return SHOAL_OK;
}

static const struct json_key facts_keys[] = {
    { JSON_FIELD("labels", struct worker_facts, labels) },
    { JSON_FIELD("memory", struct worker_facts, memory_bytes) },
    { JSON_FIELD("used", struct worker_facts, used_bytes) },
    { JSON_FIELD("can_fetch", struct worker_facts, can_fetch) },
    { JSON_FIELD("order", struct worker_facts, order) },
    { JSON_FIELD_AS("order_state", struct worker_facts, order_state, json_u32_type),
      .take = take_state },
    { JSON_FIELD("order_trouble", struct worker_facts, order_trouble) },
    { JSON_FIELD_AS("order_cause", struct worker_facts, order_cause, err_cause_type),
      .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD("failed_model", struct worker_facts, failed_model), .if_empty = JSON_LEFT_OUT },
};
const struct json_type worker_facts_type = { JSON_OBJECT_TYPE(struct worker_facts, facts_keys) };

#define MODELS(member) \
    JSON_FIELD_LIST(#member, struct worker_registration, member, member##_len, served_model_type)
static const struct json_key registration_keys[] = {
    { JSON_FIELD("name", struct worker_registration, name), .required = true, .min = 1 },
    { JSON_FIELD("release", struct worker_registration, release) },
    { JSON_FIELD("zone", struct worker_registration, zone) },
    { JSON_FIELD("url", struct worker_registration, url), .required = true, .min = 1 },
    { JSON_FIELD_AS(NULL, struct worker_registration, facts, worker_facts_type) },
    { MODELS(models), .required = true, .max = MODEL_WORKER_MODELS_MAX },
    { MODELS(more_models), .if_empty = JSON_LEFT_OUT },
};
const struct json_type worker_registration_type = { JSON_OBJECT_TYPE(struct worker_registration,
                                                                     registration_keys) };

/* --- the reply -------------------------------------------------------------------------------- */

static const struct json_type name_type = { JSON_CHARS_TYPE(MODEL_NAME_MAX + 1) };

static const struct json_key gateway_keys[] = {
    { JSON_FIELD("url", struct gateway_address, url) },
    { JSON_FIELD("zone", struct gateway_address, zone) },
};
static const struct json_type gateway_type = { JSON_OBJECT_TYPE(struct gateway_address,
                                                                gateway_keys) };

static const struct json_key order_keys[] = {
    { JSON_FIELD("order", struct copy_order, id) },
    { JSON_FIELD("model", struct copy_order, model), .required = true, .min = 1 },
    { JSON_FIELD_AS("kind", struct copy_order, kind, served_kind_type), .required = true },
    { JSON_FIELD("fetch", struct copy_order, is_fetch) },
    { JSON_FIELD_ARRAY("evict", struct copy_order, victims, victims_len, name_type) },
};
static const struct json_type order_type = { JSON_OBJECT_TYPE(struct copy_order, order_keys) };

static enum shoal_err take_order(struct json_reader *r, struct json_value reply, void *order)
{
    if (json_decode(&order_type, reply, r->arena, order, NULL) != SHOAL_OK) {
        ((struct copy_order *)order)->id = 0;
    }
    return SHOAL_OK;
}

static bool has_order(const void *instructions)
{
    return ((const struct worker_instructions *)instructions)->order.id != 0;
}

static bool is_live(const void *instructions)
{
    return ((const struct worker_instructions *)instructions)->is_live;
}

static const struct json_key instructions_keys[] = {
    { JSON_FIELD_LIST("gateways", struct worker_instructions, gateways, gateways_len,
                      gateway_type) },
    { JSON_FIELD_AS(NULL, struct worker_instructions, order, order_type), .take = take_order,
      .if_empty = JSON_LEFT_OUT, .is_there = has_order },
    { JSON_FIELD_ARRAY("keep", struct worker_instructions, keep, keep_len, name_type),
      .if_empty = JSON_LEFT_OUT, .is_there = is_live },
};
const struct json_type worker_instructions_type = { JSON_OBJECT_TYPE(struct worker_instructions,
                                                                     instructions_keys) };
