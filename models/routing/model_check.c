#include "models/routing/model_check.h"

static const char *const way_words[] = { "none", "passages", "tools", NULL };
static const struct json_type way_type = { JSON_WORD_TYPE(way_words) };

static enum shoal_err take_way(struct json_reader *r, struct json_value v, void *way_out)
{
    struct slice word;
    for (size_t i = 0; json_string(v, &word) && way_words[i] != NULL; i++) {
        /* Catalogs up to 0.6.0 have the word "sentence". */
        if (slice_is(word, way_words[i]) || (i == MODEL_WAY_NONE && slice_is(word, "sentence"))) {
            *(enum model_way *)way_out = (enum model_way)i;
            return SHOAL_OK;
        }
    }
    return json_wrong(r, v, "\"none\", \"passages\" or \"tools\"");
}

/* With a taker, a request may lack what is always written. */
#define NUMBER(member) \
    JSON_FIELD(#member, struct model_check, member), .take = json_take_u32, .max = UINT32_MAX

static const struct json_key check_keys[] = {
    { JSON_FIELD_AS("way", struct model_check, way, way_type), .take = take_way, .required = true,
      .description = "The answer mode, which determines how much the model writes." },
    { NUMBER(weights), .description = "A hash of the weights to which this applies; 0 means any. "
                                      "By default it is that of the model, which must be served." },
    { NUMBER(passed), .description = "How many test items the model has passed." },
    { NUMBER(asked),
      .description = "How many items it was asked; 0 if an operator has set the mode." },
    { NUMBER(seconds), .description = "How long the test took." },
};
const struct json_type model_check_type = {
    JSON_OBJECT_TYPE(struct model_check, check_keys),
    .manner = JSON_OF_SETTINGS,
    .defaults = &(const struct model_check){ .weights = MODEL_CHECK_AS_SERVED },
};

void model_check_name(const struct served_model *model, char out[MODEL_NAME_MAX + 1])
{
    const char *at = strrchr(model->name, '@');
    size_t len = slice_put(out, MODEL_NAME_MAX + 1, 0, slice_from_str(model->name));
    if (model->provider[0] != '\0' && (at == NULL || strcmp(at + 1, model->provider) != 0)) {
        len = slice_put(out, MODEL_NAME_MAX + 1, len, SLICE_LIT("@"));
        (void)slice_put(out, MODEL_NAME_MAX + 1, len, slice_from_str(model->provider));
    }
}

enum shoal_err model_check_parse(const struct catalog_record *record, struct model_check *out,
                                 struct errbuf *why)
{
    struct json_reader r = { .why = why };
    SCOPED(json_free) struct json_doc *doc = NULL;
    *out = (struct model_check){ .weights = 0 };
    TRY_PREFIX(json_parse(record->value, &doc, why), why, "the check of %s", record->name);
    TRY_PREFIX(JSON_READ(&r, json_root(doc), check_keys, out), why, "the check of %s",
               record->name);
    return SHOAL_OK;
}

void model_check_apply(const struct catalog_map *m, struct served_model *models, size_t len)
{
    for (size_t i = 0; m != NULL && i < len; i++) {
        struct served_model *model = &models[i];
        struct model_check check;
        char name[MODEL_NAME_MAX + 1];
        model_check_name(model, name);
        const struct catalog_record *record = catalog_records_find(m, MODEL_CHECK_KIND,
                                                                   slice_from_str(name));
        if (record == NULL) {
            continue;
        }
        /* A record that cannot be read earns no trust. Listing the checks reports the error. */
        model->checked_way = model_check_parse(record, &check, NULL) == SHOAL_OK ? check.way
                                                                                 : MODEL_WAY_NONE;
        model->is_checked = check.weights == 0 || model->weights == 0 ||
                            check.weights == model->weights;
    }
}
