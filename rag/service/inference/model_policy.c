/* The operations on the aliases, prices and checks of models. */
#include "base/json/json_codec.h"
#include "base/scope.h"
#include "base/typo.h"
#include "models/routing/model_alias.h"
#include "models/routing/model_arrival.h"
#include "models/routing/model_check.h"
#include "models/routing/model_price.h"
#include "rag/service/inference/exam.h"
#include "rag/service/inference/models.h"
#include "server/directory/record_change.h"
#include "server/gateway/gateway_config.h"
#include "server/service/reply.h"

#include <string.h>

/* Makes `value` the record of this name, unless `max` others of the kind are there. */
static enum shoal_err put(struct call *call, const char *kind, struct slice name, size_t max,
                          const struct json_type *type, const void *value)
{
    const struct catalog_map *m = call_map(call);
    size_t len = 0;
    TRY_ALLOC(m);
    (void)catalog_records_list(m, kind, &len);
    if (len >= max && catalog_records_find(m, kind, name) == NULL) {
        return err_set(&call->why, SHOAL_EFULL, "there are %zu already; delete one first", max);
    }
    SCOPED(buf_release) struct buf text = buf_make(RECORD_VALUE_MAX);
    TRY(json_encode(type, value, &text));
    return record_put(call_directory(call), kind, name, buf_slice(&text), RECORD_ANY,
                      call->ctx.deadline_ns, &call->why);
}

static enum shoal_err drop(struct call *call, const char *kind, bool *reply)
{
    *reply = true;
    return record_delete(call_directory(call), kind, call->names[0], RECORD_ANY,
                         call->ctx.deadline_ns, &call->why);
}

static enum shoal_err keep_name(struct call *call, const char **out)
{
    const struct slice name = call->names[0];
    *out = arena_strndup(call->arena, name.data, name.len);
    TRY_ALLOC(*out);
    return name.len <= MODEL_NAME_MAX
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EVALIDATION, "name: over %d bytes", MODEL_NAME_MAX);
}

/* --- aliases ---------------------------------------------------------------------------------- */

/* Marks the targets that are served now. The first of them gives the kind, unless it is known. */
static void look_up_targets(const struct model_list *served, struct model_alias *alias)
{
    for (size_t i = 0; i < alias->len; i++) {
        const struct model_entry *e = models_find_target(served, alias->targets[i].model);
        const enum model_kind kind = e == NULL ? MODEL_READER : e->served->kind;
        if (!alias->has_kind && kind != MODEL_READER && kind != MODEL_ENTAILMENT) {
            alias->kind = kind;
            alias->has_kind = true;
        }
        alias->targets[i].is_available = kind == alias->kind;
    }
}

static enum shoal_err put_alias(struct call *call, const void *request, void *reply)
{
    struct model_alias *alias = reply;
    struct model_list served;
    *alias = *(const struct model_alias *)request;
    TRY(keep_name(call, &alias->name));
    if (strpbrk(alias->name, "@:") != NULL) {
        return err_set(&call->why, SHOAL_EVALIDATION,
                       "name: that of an alias has no '@' and no ':'");
    }
    TRY(models_list_served(call, &served));
    look_up_targets(&served, alias);
    TRY(model_alias_check(alias, &call->why));
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    if (models_alias_hides(m, slice_from_str(alias->name))) {
        return err_set(&call->why, SHOAL_ECONFLICT,
                       "a collection is called `%s`, and the alias would take its chats: choose "
                       "another name",
                       alias->name);
    }
    return put(call, MODEL_ALIAS_KIND, call->names[0], MODEL_ALIASES_MAX, &model_alias_type, alias);
}

const struct handler put_model_alias_handler = {
    .summary = "Creates or replaces an alias for a list of models, each with its conditions.",
    .request = &model_alias_type,
    .reply = &model_alias_reply_type,
    .run = put_alias,
    .example = "{\"targets\": [{\"model\": \"smollm3-3b\", \"max_queue\": 2}, "
               "{\"model\": \"large@cloud\"}]}",
};

static enum shoal_err list_aliases(struct call *call, const void *request, void *reply)
{
    struct reply_list *out = reply;
    struct model_list served;
    const struct catalog_map *m = call_map(call);
    (void)request;
    TRY_ALLOC(m);
    TRY(models_list_served(call, &served));
    struct catalog_record *const *records = catalog_records_list(m, MODEL_ALIAS_KIND, &out->len);
    struct model_alias *list = out->items = arena_array(call->arena, out->len, sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < out->len; i++) {
        TRY(model_alias_parse(records[i], &list[i], &call->why));
        look_up_targets(&served, &list[i]);
        if (models_alias_hides(m, slice_from_str(records[i]->name))) {
            TRY(models_warn_of_alias(call, slice_from_str(records[i]->name)));
        }
    }
    return SHOAL_OK;
}

const struct handler list_model_aliases_handler = {
    .summary = "Lists the model aliases, and which of their targets are served now.",
    .reply = REPLY_LIST_OF(model_alias_reply_type),
    .run = list_aliases,
};

static enum shoal_err delete_alias(struct call *call, const void *request, void *reply)
{
    (void)request;
    return drop(call, MODEL_ALIAS_KIND, reply);
}

const struct handler delete_model_alias_handler = {
    .summary = "Deletes a model alias.",
    .reply = &json_bool_type,
    .run = delete_alias,
};

/* --- prices ----------------------------------------------------------------------------------- */

struct named_price {
    const char *model;
    struct model_price price;
};

static const struct json_key named_keys[] = {
    { JSON_FIELD("model", struct named_price, model), .description = "MODEL, or MODEL@PROVIDER." },
    { JSON_FIELD_AS(NULL, struct named_price, price, model_price_type) },
};
static const struct json_type named_type = { .name = "ModelPrice",
                                             JSON_OBJECT_TYPE(struct named_price, named_keys) };

/* A price may come before its model, so a name that nothing has is not refused. */
static enum shoal_err warn_unless_served(struct call *call, const char *model)
{
    struct model_list served;
    const struct catalog_map *m = call_map(call);
    if (m == NULL || models_list_served(call, &served) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    if (models_find_target(&served, model) != NULL) {
        return SHOAL_OK;
    }
    if (model_alias_find(m, slice_from_str(model)) != NULL) {
        return call_warn(
            call, "`%s` is an alias, so its price holds for nothing: give its targets prices",
            model);
    }
    const struct model_entry *nearest = NULL;
    size_t least = TYPO_NONE;
    for (size_t i = 0; i < served.len; i++) {
        const size_t distance = typo_distance(slice_make(model, strcspn(model, "@")),
                                              served.entries[i].name);
        nearest = distance < least ? &served.entries[i] : nearest;
        least = distance < least ? distance : least;
    }
    if (nearest == NULL) {
        return call_warn(call, "no model `%s` is served now, so its price holds for nothing yet",
                         model);
    }
    return call_warn(
        call,
        "no model `%s` is served now, so its price holds for nothing yet; did you mean `%s%s%s`?",
        model, nearest->name, nearest->provider[0] == '\0' ? "" : "@", nearest->provider);
}

static enum shoal_err put_price(struct call *call, const void *request, void *reply)
{
    struct named_price *out = reply;
    out->price = *(const struct model_price *)request;
    TRY(keep_name(call, &out->model));
    TRY(warn_unless_served(call, out->model));
    return put(call, MODEL_PRICE_KIND, call->names[0], MODEL_PRICES_MAX, &model_price_type,
               request);
}

const struct handler put_price_handler = {
    .summary = "Sets a model's price per million tokens, everywhere or as MODEL@PROVIDER.",
    .request = &model_price_type,
    .reply = &named_type,
    .run = put_price,
    .example = "{\"input\": 0.15, \"output\": 0.6}",
};

static enum shoal_err list_prices(struct call *call, const void *request, void *reply)
{
    struct reply_list *out = reply;
    const struct catalog_map *m = call_map(call);
    (void)request;
    TRY_ALLOC(m);
    struct catalog_record *const *records = catalog_records_list(m, MODEL_PRICE_KIND, &out->len);
    struct named_price *list = out->items = arena_array(call->arena, out->len, sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < out->len; i++) {
        list[i].model = records[i]->name;
        TRY(model_price_parse(records[i], &list[i].price, &call->why));
    }
    return SHOAL_OK;
}

const struct handler list_prices_handler = {
    .summary = "Lists the prices of models, per million tokens.",
    .reply = REPLY_LIST_OF(named_type),
    .run = list_prices,
};

static enum shoal_err delete_price(struct call *call, const void *request, void *reply)
{
    (void)request;
    return drop(call, MODEL_PRICE_KIND, reply);
}

const struct handler delete_price_handler = {
    .summary = "Deletes the price of a model.",
    .reply = &json_bool_type,
    .run = delete_price,
};

/* --- checks ----------------------------------------------------------------------------------- */

struct named_check {
    struct model_check check;
    char model[MODEL_NAME_MAX + 1];
    const char *state;
};

static const struct json_key named_check_keys[] = {
    { JSON_FIELD("model", struct named_check, model), .description = "MODEL, or MODEL@PROVIDER." },
    { JSON_FIELD_AS(NULL, struct named_check, check, model_check_type) },
    { JSON_FIELD("state", struct named_check, state), .if_empty = JSON_LEFT_OUT,
      .description = "In the list: `holds`, `not served`, or `outdated` by other weights." },
};
static const struct json_type named_check_type = {
    .name = "ModelCheck", JSON_OBJECT_TYPE(struct named_check, named_check_keys)
};

/* Finds the language model that the path names, and gives the name of its record. */
static enum shoal_err find_checked(struct call *call, struct served_model *model,
                                   char name[MODEL_NAME_MAX + 1])
{
    const struct slice given = call->names[0];
    const bool is_alias = model_alias_find(call_map(call), given) != NULL;
    const bool is_default = !is_alias && slice_is(given, MODEL_ALIAS_DEFAULT);
    const enum shoal_err rc = model_router_find(models_router(call), MODEL_GENERATOR,
                                                is_default ? SLICE_LIT("") : given, model,
                                                &call->why);
    if (rc == SHOAL_OK && model->is_awaited) { /* A check is of its weights. */
        const struct served_model missing = *model;
        TRY(model_arrival_await(models_router(call), &call->ctx, missing.name, &call->why));
        TRY(model_router_find(models_router(call), MODEL_GENERATOR, slice_from_str(missing.name),
                              model, &call->why));
    }
    if (rc == SHOAL_OK) {
        model_check_name(model, name);
        return SHOAL_OK;
    }
    if (is_alias) {
        return err_set(&call->why, SHOAL_EVALIDATION, "that is an alias: check each of its models");
    }
    /* This tells a wrong name from a model that is down. */
    return models_choose(call, MODEL_GENERATOR, given, model) == SHOAL_ENOTFOUND ? SHOAL_ENOTFOUND
                                                                                 : rc;
}

static enum shoal_err store_check(struct call *call, const struct named_check *named)
{
    return put(call, MODEL_CHECK_KIND, slice_from_str(named->model), MODEL_CHECKS_MAX,
               &model_check_type, &named->check);
}

static enum shoal_err put_check(struct call *call, const void *request, void *reply)
{
    struct named_check *out = reply;
    out->check = *(const struct model_check *)request;
    if (out->check.weights == MODEL_CHECK_AS_SERVED) {
        struct served_model model;
        TRY(find_checked(call, &model, out->model));
        out->check.weights = model.weights;
    } else {
        const char *name = NULL;
        TRY(keep_name(call, &name));
        (void)slice_put(out->model, sizeof(out->model), 0, slice_from_str(name));
    }
    return store_check(call, out);
}

const struct handler put_model_check_handler = {
    .summary = "Sets a language model's answer mode without a test.",
    .request = &model_check_type,
    .reply = &named_check_type,
    .run = put_check,
    .example = "{\"way\": \"tools\", \"weights\": 0}",
};

struct exam_report {
    struct exam_result items[EXAM_ITEMS_LEN];
    size_t len;
    uint32_t total;
    struct named_check named, *stored;
    const char *error;
};

static const char *const part_words[] = { "reading", "refusing", "citing", "tools", NULL };
static const struct json_type part_type = { JSON_WORD_TYPE(part_words) };
static const struct json_key item_keys[] = {
    { JSON_FIELD_AS("part", struct exam_result, part, part_type), .description = "What it tests." },
    { JSON_FIELD("question", struct exam_result, question), .description = "What was asked." },
    { JSON_FIELD("calls", struct exam_result, calls), .description = "The model's tool calls." },
    { JSON_FIELD("reply", struct exam_result, reply), .description = "The model's last text." },
    { JSON_FIELD("fault", struct exam_result, fault.text),
      .description = "Why the item failed; empty if it passed." },
    { JSON_FIELD("ms", struct exam_result, ms), .description = "How long the item took." },
};
static const struct json_type item_type = { JSON_OBJECT_TYPE(struct exam_result, item_keys) };
static const struct json_key report_keys[] = {
    { JSON_FIELD_ARRAY("items", struct exam_report, items, len, item_type),
      .description = "The items so far. A model that gets `none` is not tested with tools." },
    { JSON_FIELD("total", struct exam_report, total),
      .description = "How many items the test has." },
    { JSON_FIELD_POINTER("check", struct exam_report, stored, named_check_type),
      .if_empty = JSON_LEFT_OUT, .description = "At the end: what was stored." },
    { JSON_FIELD("error", struct exam_report, error), .if_empty = JSON_LEFT_OUT,
      .description = "In the last event: why the test was aborted." },
};
static const struct json_type report_type = { .name = "ExamReport",
                                              JSON_OBJECT_TYPE(struct exam_report, report_keys) };

struct exam_body {
    bool stream;
};

static const struct json_key exam_keys[] = {
    { JSON_FIELD_OPT("stream", struct exam_body, stream),
      .description = "Sends the report as a server-sent event before each item, and at the end." },
};
static const struct json_type exam_type = { JSON_OBJECT_TYPE(struct exam_body, exam_keys) };

static enum shoal_err ask_items(struct call *call, bool streams, struct exam_report *out)
{
    struct model_check *check = &out->named.check;
    uint64_t ms = 0;
    for (; out->len < EXAM_ITEMS_LEN &&
           (exam_items[out->len].part != EXAM_TOOLS || check->way != MODEL_WAY_NONE);
         out->len++) {
        struct exam_result *result = &out->items[out->len];
        enum shoal_err rc = streams ? call_emit(call, out) : SHOAL_OK;
        if (rc == SHOAL_OK) {
            rc = exam_ask(call, out->named.model, &exam_items[out->len], result);
        }
        if (rc != SHOAL_OK) {
            return err_prefix(&call->why, rc, "the exam has broken off, and nothing is stored");
        }
        ms += result->ms;
        check->passed += result->fault.code == SHOAL_OK;
        check->way = exam_way(out->items, ++check->asked);
    }
    check->seconds = (uint32_t)((ms + 500) / 1000);
    return store_check(call, &out->named);
}

static enum shoal_err examine(struct call *call, const void *request, void *reply)
{
    const bool streams = ((const struct exam_body *)request)->stream || call->wants_events;
    struct exam_report *out = reply;
    struct served_model model;
    TRY(find_checked(call, &model, out->named.model));
    call->ctx.deadline_ns = call_patient_deadline(call);
    out->named.check.weights = model.weights;
    out->total = EXAM_ITEMS_LEN;
    const enum shoal_err rc = ask_items(call, streams, out);
    out->stored = rc == SHOAL_OK ? &out->named : NULL;
    out->error = rc == SHOAL_OK ? NULL : err_why(&call->why, rc);
    const enum shoal_err sent = call->is_streaming ? call_emit(call, out) : SHOAL_OK;
    return rc == SHOAL_OK ? sent : rc;
}

const struct handler check_model_handler = {
    .summary = "Runs a short test of a language model, and stores the resulting answer mode.",
    .request = &exam_type,
    .reply = &report_type,
    .event = &report_type,
    .body_is_optional = true,
    .run = examine,
    .example = "{\"stream\": false}",
};

static const char *state_of_check(const struct model_list *served, const char *checked)
{
    for (size_t i = 0; i < served->len; i++) {
        char name[MODEL_NAME_MAX + 1];
        model_check_name(served->entries[i].served, name);
        if (strcmp(name, checked) == 0) {
            return served->entries[i].served->is_checked ? "holds" : "outdated";
        }
    }
    return "not served";
}

static enum shoal_err list_checks(struct call *call, const void *request, void *reply)
{
    struct reply_list *out = reply;
    struct model_list served;
    const struct catalog_map *m = call_map(call);
    (void)request;
    TRY_ALLOC(m);
    TRY(models_list_served(call, &served));
    struct catalog_record *const *records = catalog_records_list(m, MODEL_CHECK_KIND, &out->len);
    struct named_check *list = out->items = arena_array(call->arena, out->len, sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < out->len; i++) {
        (void)slice_put(list[i].model, sizeof(list[i].model), 0, slice_from_str(records[i]->name));
        list[i].state = state_of_check(&served, list[i].model);
        TRY(model_check_parse(records[i], &list[i].check, &call->why));
    }
    return SHOAL_OK;
}

const struct handler list_model_checks_handler = {
    .summary = "Lists the language models whose answer mode was set by a test or an operator.",
    .reply = REPLY_LIST_OF(named_check_type),
    .run = list_checks,
};

/* The path has the name of the record, or any name of a model that is served. */
static enum shoal_err delete_check(struct call *call, const void *request, void *reply)
{
    struct served_model model;
    char name[MODEL_NAME_MAX + 1];
    (void)request;
    const enum shoal_err rc = drop(call, MODEL_CHECK_KIND, reply);
    if (rc != SHOAL_ENOTFOUND || model_router_find(models_router(call), MODEL_GENERATOR,
                                                   call->names[0], &model, NULL) != SHOAL_OK) {
        return rc;
    }
    err_clear(&call->why);
    model_check_name(&model, name);
    return record_delete(call_directory(call), MODEL_CHECK_KIND, slice_from_str(name), RECORD_ANY,
                         call->ctx.deadline_ns, &call->why);
}

const struct handler delete_model_check_handler = {
    .summary = "Deletes a language model's stored answer mode, so that its size determines the "
               "mode again.",
    .reply = &json_bool_type,
    .run = delete_check,
};
