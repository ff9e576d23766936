#include "models/routing/model_alias.h"

#include "limit/money.h"
#include "models/routing/model_price.h"

#include <string.h>

#define COUNT_MAX 1000000
#define WAIT_S_MAX 3600

/* --- as JSON ---------------------------------------------------------------------------------- */

static enum shoal_err take_model(struct json_reader *r, struct json_value v, void *chars_out)
{
    struct slice name;
    if (!json_string(v, &name)) {
        return json_wrong(r, v, "a string");
    }
    if (name.len == 0 || name.len > MODEL_NAME_MAX || memchr(name.data, '\0', name.len) != NULL) {
        return err_set(r->why, SHOAL_EVALIDATION, "must be a name of 1 to %d bytes",
                       MODEL_NAME_MAX);
    }
    if (memchr(name.data, '=', name.len) != NULL) {
        return err_set(r->why, SHOAL_EVALIDATION,
                       "is a condition, which follows its model after a comma and no space");
    }
    if (name.data[0] == '@' || name.data[name.len - 1] == '@') {
        return err_set(r->why, SHOAL_EVALIDATION, "must be MODEL or MODEL@PROVIDER");
    }
    (void)slice_put(chars_out, MODEL_NAME_MAX + 1, 0, name);
    return SHOAL_OK;
}

static enum shoal_err take_confidence(struct json_reader *r, struct json_value v, void *float_out)
{
    const float *confidence = float_out;
    const enum shoal_err rc = json_take_f32(r, v, float_out);
    return rc != SHOAL_OK || (*confidence >= 0 && *confidence <= 1)
               ? rc
               : err_set(r->why, SHOAL_EVALIDATION, "must be from 0 to 1");
}

static void write_confidence(struct json_writer *w, const void *confidence)
{
    json_put_f32(w, *(const float *)confidence);
}

static const struct json_type confidence_type = {
    .size = sizeof(float),
    .schema = "{\"type\":\"number\",\"minimum\":0,\"maximum\":1}",
    .write = write_confidence
};

#define COUNT(member, most) \
    JSON_FIELD_OPT(#member, struct alias_target, member), .min = 1, .max = (most)

static const struct json_key target_keys[] = {
    { JSON_FIELD("model", struct alias_target, model), .take = take_model, .required = true,
      .description = "MODEL, or MODEL@PROVIDER." },
    { COUNT(weight, COUNT_MAX),
      .description = "Targets with a weight come first, in a weighted random order." },
    { COUNT(max_queue, COUNT_MAX),
      .description =
          "The target is skipped while this gateway has this many requests in flight to it." },
    { COUNT(max_prompt_tokens, UINT32_MAX),
      .description =
          "The target is skipped for a longer prompt, estimated at four bytes per token." },
    { COUNT(max_wait_s, WAIT_S_MAX),
      .description = "The next target is tried after this long without output." },
    { JSON_FIELD_AS("min_budget", struct alias_target, min_budget, money_millionths_type),
      .take = money_take_millionths, .if_empty = JSON_LEFT_OUT,
      .description = "The target is skipped if one of the caller's `money` limits has less left." },
    { JSON_FIELD_AS("min_confidence", struct alias_target, min_confidence, confidence_type),
      .take = take_confidence, .if_empty = JSON_LEFT_OUT,
      .description =
          "The next target is tried if the answer to a question has a lower confidence." },
};
static const struct json_type target_type = { JSON_OBJECT_TYPE(struct alias_target, target_keys) };

static enum shoal_err take_targets(struct json_reader *r, struct json_value v, void *targets_out)
{
    struct alias_target *targets = targets_out;
    struct json_value target;
    size_t len = 0;
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "an array");
    }
    if (json_len(v) == 0 || json_len(v) > ALIAS_TARGETS_MAX) {
        return err_set(r->why, SHOAL_EVALIDATION, "must name 1 to %d models", ALIAS_TARGETS_MAX);
    }
    memset(targets, 0, ALIAS_TARGETS_MAX * sizeof(*targets));
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &target); len++) {
        TRY(json_at_index(r, JSON_READ_CLOSED(r, target, target_keys, &targets[len]), len));
    }
    return SHOAL_OK;
}

static enum shoal_err take_kind(struct json_reader *r, struct json_value v, void *kind_out)
{
    struct slice word;
    const enum model_kind *kind = kind_out;
    return json_string(v, &word) && model_kind_of(word, kind_out) &&
                   (*kind == MODEL_GENERATOR || *kind == MODEL_EMBEDDER || *kind == MODEL_RERANKER)
               ? SHOAL_OK
               : json_wrong(r, v, "generator, embedder or reranker");
}

static const struct json_type kind_type = {
    .schema = "{\"enum\":[\"generator\",\"embedder\",\"reranker\"]}", .write = model_kind_write
};

static const struct json_key alias_keys[] = {
    { JSON_FIELD_AS("kind", struct model_alias, kind, kind_type), .take = take_kind,
      .description = "By default that of the first target that is served, or else generator." },
    { JSON_FIELD_ARRAY("targets", struct model_alias, targets, len, target_type),
      .take = take_targets, .required = true,
      .description = "From 1 to 8 models. A request goes to the first whose conditions hold." },
};

static enum shoal_err take_alias(struct json_reader *r, struct json_value v, void *alias_out)
{
    struct model_alias *out = alias_out;
    struct json_value kind;
    out->kind = MODEL_GENERATOR;
    const enum shoal_err rc = JSON_READ_CLOSED(r, v, alias_keys, out);
    out->has_kind = json_given(v, "kind", &kind);
    while (out->len < ALIAS_TARGETS_MAX && out->targets[out->len].model[0] != '\0') {
        out->len++;
    }
    return rc;
}

const struct json_type model_alias_type = { JSON_OBJECT_TYPE(struct model_alias, alias_keys),
                                            .manner = JSON_OF_SETTINGS, .take = take_alias };

static const struct json_key shown_keys[] = {
    { JSON_FIELD_BY(NULL, target_type) },
    { JSON_FIELD("available", struct alias_target, is_available),
      .description = "Whether it is served now." },
};
static const struct json_type shown_type = { JSON_OBJECT_TYPE(struct alias_target, shown_keys) };

static const struct json_key reply_keys[] = {
    { JSON_FIELD("name", struct model_alias, name), .description = "The alias." },
    { JSON_FIELD_AS("kind", struct model_alias, kind, kind_type),
      .description = "The kind of its models." },
    { JSON_FIELD_ARRAY("targets", struct model_alias, targets, len, shown_type),
      .description = "From 1 to 8 models. A request goes to the first whose conditions hold." },
};
const struct json_type model_alias_reply_type = {
    .name = "ModelAlias", JSON_OBJECT_TYPE(struct model_alias, reply_keys)
};

/* --- records ---------------------------------------------------------------------------------- */

static bool has_conditions(const struct alias_target *t)
{
    return t->max_queue > 0 || t->max_prompt_tokens > 0 || t->max_wait_s > 0 || t->min_budget > 0 ||
           t->min_confidence > 0;
}

enum shoal_err model_alias_check(const struct model_alias *alias, struct errbuf *why)
{
    if (alias->kind == MODEL_GENERATOR) {
        return SHOAL_OK;
    }
    if (strcmp(alias->name, MODEL_ALIAS_DEFAULT) == 0) {
        return err_set(why, SHOAL_EVALIDATION,
                       "the alias \"" MODEL_ALIAS_DEFAULT "\" is for generators");
    }
    for (size_t i = 0; i < alias->len; i++) {
        const struct alias_target *t = &alias->targets[i];
        if (has_conditions(t)) {
            return err_set(why, SHOAL_EVALIDATION,
                           "targets[%zu]: only generators have conditions beside a weight", i);
        }
        if (alias->kind == MODEL_EMBEDDER &&
            !model_names_match(t->model, alias->targets[0].model)) {
            return err_set(why, SHOAL_EVALIDATION,
                           "targets[%zu]: the vectors of two embedders cannot be compared; name "
                           "one model, at any places",
                           i);
        }
    }
    return SHOAL_OK;
}

/* Ollama's clients add a tag to every name. */
const struct catalog_record *model_alias_find(const struct catalog_map *m, struct slice name)
{
    name = model_name_untagged(name);
    return m == NULL || name.len == 0 ? NULL : catalog_records_find(m, MODEL_ALIAS_KIND, name);
}

enum shoal_err model_alias_parse(const struct catalog_record *record, struct model_alias *out,
                                 struct errbuf *why)
{
    struct json_reader r = { .why = why };
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY_PREFIX(json_parse(record->value, &doc, why), why, "the alias %s", record->name);
    TRY_PREFIX(json_type_read(&r, &model_alias_type, json_root(doc), out), why, "the alias %s",
               record->name);
    out->name = record->name;
    return SHOAL_OK;
}
