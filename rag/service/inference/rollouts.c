/* The operations that start, list and take back rollouts of language models. */
#include "base/scope.h"
#include "models/routing/alias_plan.h"
#include "models/routing/metered.h"
#include "models/routing/model_price.h"
#include "models/routing/rollout.h"
#include "rag/service/inference/models.h"
#include "server/directory/record_change.h"
#include "server/gateway/gateway_config.h"
#include "server/service/reply.h"

#define SLOWER_MAX 1000

/* --- list ------------------------------------------------------------------------------------- */

static enum shoal_err list_rollouts(struct call *call, const void *request, void *reply)
{
    struct reply_list *out = reply;
    const struct catalog_map *m = call_map(call);
    (void)request;
    TRY_ALLOC(m);
    struct catalog_record *const *records = catalog_records_list(m, ROLLOUT_KIND, &out->len);
    struct rollout *list = out->items = arena_array(call->arena, out->len, sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < out->len; i++) {
        TRY(rollout_parse(records[i], &list[i], &call->why));
    }
    return SHOAL_OK;
}

const struct handler list_rollouts_handler = {
    .summary = "Lists the rollouts of language models, with their statistics.",
    .reply = REPLY_LIST_OF(rollout_type),
    .run = list_rollouts,
};

/* --- start ------------------------------------------------------------------------------------ */

struct rollout_request {
    struct slice model, replaces;
    uint32_t share, max_wait_s;
    float slower;
};

static const struct json_key start_keys[] = {
    { JSON_FIELD("model", struct rollout_request, model), .required = true,
      .description = "The new language model." },
    { JSON_FIELD_OPT("replaces", struct rollout_request, replaces),
      .description = "The old model; by default the default language model." },
    { JSON_FIELD_OPT("share", struct rollout_request, share), .min = 1, .max = ROLLOUT_SHARE_MAX,
      .description = "The percentage of the requests that it gets at first; 3 by default." },
    { JSON_FIELD_OPT("slower", struct rollout_request, slower),
      .description = "It may be slower by up to this factor, from 1 to 1,000; 2 by default." },
    { JSON_FIELD_OPT("max_wait_s", struct rollout_request, max_wait_s), .min = 1,
      .max = CALL_TIMEOUT_S_MAX,
      .description = "The old model is tried after this long without output; 30 by default." },
};
static const struct json_type start_type = {
    JSON_OBJECT_TYPE(struct rollout_request, start_keys), .manner = JSON_OF_SETTINGS,
    .defaults = &(const struct rollout_request){ .share = ROLLOUT_SHARE_DEFAULT,
                                                 .max_wait_s = 30,
                                                 .slower = 2 }
};

static bool drop_piece(void *call, struct slice text)
{
    (void)call;
    (void)text;
    return true;
}

static bool is_gone(void *call)
{
    return call_is_abandoned(call);
}

/* One token shows that the model loads, and spares its first users the wait for that. */
static enum shoal_err warm_up(struct call *call, const char *model)
{
    const struct chat_message message = { .role = SLICE_LIT("user"),
                                          .content = SLICE_LIT("Hello") };
    const struct generator_request chat = { .messages = &message,
                                            .messages_len = 1,
                                            .max_tokens = 1 };
    const struct generate_listener listener = { .piece = drop_piece,
                                                .is_gone = is_gone,
                                                .arg = call };
    struct generate_stats stats = { .prompt_tokens = 0 };
    const enum shoal_err rc = metered_chat(models_router(call), &call->ctx, slice_from_str(model),
                                           &chat, &listener, &stats, &call->why);
    return rc == SHOAL_OK ? rc : err_prefix(&call->why, rc, "%s does not answer", model);
}

static enum shoal_err find_model(struct call *call, struct slice name, char out[MODEL_NAME_MAX + 1])
{
    struct served_model model;
    if (model_alias_find(call_map(call), name.len > 0 ? name : SLICE_LIT(MODEL_ALIAS_DEFAULT)) &&
        (name.len == 0 ||
         model_router_find(models_router(call), MODEL_GENERATOR, name, &model, NULL) != SHOAL_OK)) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "a rollout is of models, not of aliases; name the alias's target");
    }
    /* Without a name it is the model that the default has become by earlier rollouts. */
    const enum shoal_err rc = name.len == 0
                                  ? models_choose(call, MODEL_GENERATOR, name, &model)
                                  : model_router_find(models_router(call), MODEL_GENERATOR, name,
                                                      &model, &call->why);
    if (rc == SHOAL_OK) {
        memcpy(out, model.name, sizeof(model.name));
    }
    return rc == SHOAL_EUNAVAILABLE ? SHOAL_ENOTFOUND : rc;
}

/* The new model has no rollout of its own, so no chain of rollouts is a circle. */
static enum shoal_err check_free(struct call *call, const struct rollout *r, uint64_t *revision)
{
    const struct catalog_map *m = call_map(call);
    const char *const names[] = { r->model, r->replaces };
    size_t len = 0;
    if (m == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < 2; i++) {
        const struct catalog_record *record = rollout_find(m, names[i]);
        struct rollout other;
        *revision = record == NULL ? 0 : record->revision;
        if (record != NULL && rollout_parse(record, &other, NULL) == SHOAL_OK &&
            other.machine.state != ROLLOUT_ROLLED_BACK) {
            return err_set(&call->why, SHOAL_EEXISTS,
                           "%s has a rollout to %s; `shoal model rollback` takes that back",
                           names[i], other.model);
        }
    }
    (void)catalog_records_list(m, ROLLOUT_KIND, &len);
    return *revision != 0 || len < ROLLOUTS_MAX
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EVALIDATION,
                         "there are %d rollouts; `shoal model rollback` removes one", ROLLOUTS_MAX);
}

static enum shoal_err start_rollout(struct call *call, const void *request, void *reply)
{
    const struct rollout_request *q = request;
    struct rollout *r = reply;
    uint64_t revision = 0;
    if (q->model.len == 0 || !(q->slower >= 1 && q->slower <= SLOWER_MAX)) {
        return err_set(&call->why, SHOAL_EVALIDATION,
                       "model: must be a name, and slower: a factor from 1 to %d", SLOWER_MAX);
    }
    *r = (struct rollout){ .id = 1 + rand_below(gateway_rand(call->gateway), UINT64_C(1) << 48),
                           .slower = q->slower,
                           .max_wait_s = q->max_wait_s,
                           .machine.first_share = q->share };
    TRY(find_model(call, q->model, r->model));
    TRY(find_model(call, q->replaces, r->replaces));
    r->replaces[strcspn(r->replaces, "@")] = '\0';
    if (model_names_match(r->replaces, r->model)) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "%s would replace itself; name the model that it replaces", r->model);
    }
    TRY(check_free(call, r, &revision));
    TRY(warm_up(call, r->model));
    return rollout_put(call_directory(call), r, revision, call->ctx.deadline_ns, &call->why);
}

const struct handler start_rollout_handler = {
    .summary = "Gives a new language model a growing share of another one's requests.",
    .request = &start_type,
    .reply = &rollout_type,
    .run = start_rollout,
    .example = "{\"model\": \"smollm3-3b\"}",
};

/* --- roll back -------------------------------------------------------------------------------- */

static const struct json_key back_keys[] = {
    { JSON_FIELD("model", struct rollout_request, model), .required = true,
      .description = "The new language model." },
};
static const struct json_type back_type = { JSON_OBJECT_TYPE(struct rollout_request, back_keys),
                                            .manner = JSON_OF_SETTINGS };

static enum shoal_err roll_back(struct call *call, const void *request, void *reply)
{
    struct reply_list all = { .len = 0 };
    char model[MODEL_NAME_MAX + 1];
    bool *is_found = reply;
    (void)slice_put(model, sizeof(model), 0, ((const struct rollout_request *)request)->model);
    TRY(list_rollouts(call, NULL, &all));
    const struct rollout *list = all.items;
    for (size_t i = 0; i < all.len; i++) {
        if (model_names_match(list[i].model, model)) {
            *is_found = true;
            TRY(record_delete(call_directory(call), ROLLOUT_KIND, slice_from_str(list[i].replaces),
                              RECORD_ANY, call->ctx.deadline_ns, &call->why));
        }
    }
    return *is_found ? SHOAL_OK
                     : err_set(&call->why, SHOAL_ENOTFOUND, "no rollout brings in this model");
}

const struct handler roll_back_rollout_handler = {
    .summary =
        "Removes the rollouts of a new model, so that the old ones get their requests again.",
    .request = &back_type,
    .reply = &json_bool_type,
    .run = roll_back,
    .example = "{\"model\": \"smollm3-3b\"}",
};
