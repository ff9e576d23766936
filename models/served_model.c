#include "models/served_model.h"

#include "base/json/json_codec.h"
#include "slm/hub/signature.h"

#define PASSAGES_PARAMETERS_MIN UINT64_C(1000000000)
#define TOOLS_PARAMETERS_MIN UINT64_C(7000000000)

static uint64_t size_of(const struct served_model *model)
{
    return model->parameters == 0 && model->provider[0] != '\0' ? UINT64_MAX : model->parameters;
}

enum model_way served_model_way(const struct served_model *model)
{
    if (model->is_checked) {
        return model->checked_way;
    }
    if (size_of(model) >= TOOLS_PARAMETERS_MIN) {
        return MODEL_WAY_TOOLS;
    }
    return size_of(model) >= PASSAGES_PARAMETERS_MIN || model->is_awaited ? MODEL_WAY_PASSAGES
                                                                          : MODEL_WAY_NONE;
}

bool served_model_is_better(const struct served_model *a, const struct served_model *b)
{
    return served_model_way(a) == served_model_way(b) ? size_of(a) > size_of(b)
                                                      : served_model_way(a) > served_model_way(b);
}

void served_model_add_zones(struct served_model *model, const char *list)
{
    struct zone_set all = zone_set_parse(slice_make(model->zones, strlen(model->zones)));
    struct slice name;
    for (struct slice rest = slice_from_str(list); zone_list_next(&rest, &name);) {
        if (zone_set_add(&all, name, NULL) != SHOAL_OK) {
            break;
        }
    }
    memcpy(model->zones, all.list, sizeof(model->zones));
}

void served_model_add_signers(struct served_model *model, const struct served_model *copy)
{
    model->signers_len = copy->signers_len == 0 ? 0 : model->signers_len;
    for (size_t i = 0; i < copy->signers_len && model->signers_len > 0; i++) {
        size_t at = 0;
        while (at < model->signers_len && strcmp(model->signers[at], copy->signers[i]) != 0) {
            at++;
        }
        if (at == SERVED_MODEL_SIGNERS_MAX) {
            model->signers_len = 0;
        } else if (at == model->signers_len) {
            memcpy(model->signers[model->signers_len++], copy->signers[i], sizeof(*copy->signers));
        }
    }
}

void served_model_check_signers(struct served_model *model, const struct trusted_keys *keys)
{
    struct errbuf why = { 0 };
    enum shoal_err rc = model->signers_len == 0 ? trusted_keys_check(keys, "", &why) : SHOAL_OK;
    for (size_t i = 0; i < model->signers_len && rc == SHOAL_OK; i++) {
        rc = trusted_keys_check(keys, model->signers[i], &why);
    }
    if (rc == SHOAL_OK) {
        return;
    }
    model->is_refused = true;
    if (model->fetch[0] != '\0') {
        (void)err_set(&why, rc,
                      "the worker lacks its file so far, and so has no signature for --model-keys");
    }
    if (!model->has_bad_signature) {
        memcpy(model->trouble, why.text, sizeof(model->trouble));
    }
}

/* --- JSON ------------------------------------------------------------------------------------- */

static enum shoal_err take_kind(struct json_reader *r, struct json_value v, void *kind)
{
    struct slice word;
    TRY(json_take_text(r, v, &word));
    return model_kind_of(word, kind) ? SHOAL_OK : json_wrong(r, v, "a kind of model");
}

const struct json_type served_kind_type = { .size = sizeof(enum model_kind),
                                            .write = model_kind_write,
                                            .take = take_kind };
static const struct json_type signer_type = { JSON_CHARS_TYPE(SSH_FINGERPRINT_LEN + 1) };

static bool has_trouble(const void *model)
{
    return ((const struct served_model *)model)->trouble[0] != '\0';
}

static bool has_provider(const void *model)
{
    return ((const struct served_model *)model)->provider[0] != '\0';
}

static bool has_prefixes(const void *model)
{
    const struct embedder_prefixes *p = &((const struct served_model *)model)->prefixes;
    return p->query[0] != '\0' || p->passage[0] != '\0';
}

#define FIELD(key, member) JSON_FIELD(key, struct served_model, member)
#define OPTIONAL(key, member) FIELD(key, member), .if_empty = JSON_LEFT_OUT
static const struct json_key model_keys[] = {
    { FIELD("name", name), .required = true, .min = 1 },
    { JSON_FIELD_AS("kind", struct served_model, kind, served_kind_type), .required = true },
    { FIELD("dim", dim) },
    { FIELD("context", context) },
    { FIELD("parameters", parameters) },
    { FIELD("read_tokens_per_s", read_tokens_per_s) },
    { FIELD("asleep", asleep) },
    { OPTIONAL("on_demand", is_on_demand) },
    { OPTIONAL("awaited", is_awaited) },
    { OPTIONAL("write_tokens_per_s", write_tokens_per_s) },
    { OPTIONAL("slots", slots) },
    { OPTIONAL("load_ms", load_ms) },
    { OPTIONAL("bytes", bytes) },
    { OPTIONAL("weights", weights) },
    { OPTIONAL("cache_tokens", cache_tokens) },
    { OPTIONAL("copies", copies) },
    { OPTIONAL("running", running) },
    { OPTIONAL("waiting", waiting) },
    { OPTIONAL("wait_ms", wait_ms) },
    { OPTIONAL("loading", is_loading) },
    { JSON_FIELD_ARRAY("signers", struct served_model, signers, signers_len, signer_type),
      .if_empty = JSON_LEFT_OUT },
    { OPTIONAL("trouble", trouble) },
    { OPTIONAL("bad_signature", has_bad_signature), .is_there = has_trouble },
    { OPTIONAL("refused", is_refused), .is_there = has_trouble },
    { OPTIONAL("version", version) },
    { OPTIONAL("fetch", fetch) },
    { OPTIONAL("provider", provider) },
    { OPTIONAL("default", is_default), .is_there = has_provider },
    { OPTIONAL("relayed", is_relayed) },
    { OPTIONAL("query_prefix", prefixes.query), .is_there = has_prefixes },
    { OPTIONAL("passage_prefix", prefixes.passage), .is_there = has_prefixes },
    { OPTIONAL("device", device) },
    { OPTIONAL("zones", zones) },
};

bool served_model_parse(struct json_value v, struct served_model *out)
{
    static const struct json_type members = { JSON_OBJECT_TYPE(struct served_model, model_keys) };
    *out = (struct served_model){ .dim = 0 };
    if (json_decode(&members, v, NULL, out, NULL) != SHOAL_OK) {
        return false;
    }
    for (size_t i = 0; i < out->signers_len; i++) {
        out->signers_len = strlen(out->signers[i]) == SSH_FINGERPRINT_LEN ? out->signers_len : 0;
    }
    return out->kind != MODEL_EMBEDDER || out->dim > 0 || has_provider(out);
}

static enum shoal_err take_model(struct json_reader *r, struct json_value v, void *model)
{
    (void)r;
    if (!served_model_parse(v, model)) {
        ((struct served_model *)model)->name[0] = '\0';
    }
    return SHOAL_OK;
}

const struct json_type served_model_type = { JSON_OBJECT_TYPE(struct served_model, model_keys),
                                             .take = take_model };

void served_model_put(struct json_writer *w, const struct served_model *model)
{
    json_type_write(w, &served_model_type, model);
}
