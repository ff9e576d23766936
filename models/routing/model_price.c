#include "models/routing/model_price.h"

#include <string.h>
#include <strings.h>

#define PRICE(member)                                                          \
    JSON_FIELD_AS(#member, struct model_price, member, money_millionths_type), \
        .take = money_take_millionths

static const struct json_key price_keys[] = {
    { PRICE(input), .required = true, .description = "The price per million input tokens." },
    { PRICE(output), .description = "The price per million output tokens." },
    { PRICE(cached_input),
      .description = "The price per million cached prompt tokens; by default that of `input`." },
};

static enum shoal_err take_price(struct json_reader *r, struct json_value v, void *price_out)
{
    struct model_price *out = price_out;
    struct json_value cached;
    const enum shoal_err rc = JSON_READ_CLOSED(r, v, price_keys, out);
    if (rc == SHOAL_OK && !json_given(v, "cached_input", &cached)) {
        out->cached_input = out->input;
    }
    return rc;
}

const struct json_type model_price_type = { JSON_OBJECT_TYPE(struct model_price, price_keys),
                                            .manner = JSON_OF_SETTINGS, .take = take_price };

enum shoal_err model_price_parse(const struct catalog_record *record, struct model_price *out,
                                 struct errbuf *why)
{
    struct json_reader r = { .why = why };
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY_PREFIX(json_parse(record->value, &doc, why), why, "the price of %s", record->name);
    TRY_PREFIX(json_type_read(&r, &model_price_type, json_root(doc), out), why, "the price of %s",
               record->name);
    return SHOAL_OK;
}

struct slice model_name_untagged(struct slice name)
{
    const struct slice tag = SLICE_LIT(":latest");
    const bool has_tag = name.len > tag.len &&
                         slice_equal(slice_make(name.data + name.len - tag.len, tag.len), tag);
    return slice_make(name.data, name.len - (has_tag ? tag.len : 0));
}

static struct slice bare_name(const char *name)
{
    const size_t end = model_name_untagged(slice_make(name, strcspn(name, "@"))).len;
    const char *slash = memrchr(name, '/', end);
    const size_t begin = slash == NULL ? 0 : (size_t)(slash + 1 - name);
    return slice_make(name + begin, end - begin);
}

bool model_names_match(const char *a, const char *b)
{
    const struct slice x = bare_name(a);
    const struct slice y = bare_name(b);
    return x.len == y.len && strncasecmp(x.data, y.data, x.len) == 0;
}

/* Returns 0 if the record is of another model or provider. The provider's own price is the best
 * one, and of two that are alike the one that spells the model as its server does. */
static unsigned fit_of(const char *name, const char *model, const char *provider)
{
    const size_t len = strcspn(name, "@");
    const bool names_provider = name[len] == '@';
    if (!model_names_match(name, model) ||
        (names_provider && strcmp(name + len + 1, provider) != 0)) {
        return 0;
    }
    const bool is_spelled = len == strcspn(model, "@") && memcmp(name, model, len) == 0;
    return (names_provider ? 3U : 1U) + is_spelled;
}

enum shoal_err model_price_find(const struct catalog_map *m, const char *model,
                                const char *provider, struct model_price *out, struct errbuf *why)
{
    size_t len = 0;
    struct catalog_record *const *list = m == NULL
                                             ? NULL
                                             : catalog_records_list(m, MODEL_PRICE_KIND, &len);
    const struct catalog_record *best = NULL;
    unsigned best_fit = 0;
    for (size_t i = 0; i < len; i++) {
        const unsigned fit = fit_of(list[i]->name, model, provider);
        if (fit > best_fit) {
            best = list[i];
            best_fit = fit;
        }
    }
    *out = (struct model_price){ .input = 0 };
    return best == NULL ? SHOAL_OK : model_price_parse(best, out, why);
}

uint64_t model_price_cost(const struct model_price *price, uint64_t input, uint64_t cached,
                          uint64_t output)
{
    cached = cached < input ? cached : input;
    const uint64_t read = money_add(0, input - cached, price->input);
    return money_add(money_add(read, cached, price->cached_input), output, price->output);
}
