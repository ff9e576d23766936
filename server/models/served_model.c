#include "server/models/served_model.h"

#include "base/json/json_members.h"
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
    return size_of(model) >= PASSAGES_PARAMETERS_MIN ? MODEL_WAY_PASSAGES : MODEL_WAY_SENTENCE;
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

static void put_trust(struct json_writer *w, const struct served_model *model)
{
    if (model->signers_len > 0) {
        json_key(w, "signers");
        json_begin_array(w);
        for (size_t i = 0; i < model->signers_len; i++) {
            json_put_str(w, model->signers[i]);
        }
        json_end_array(w);
    }
    if (model->trouble[0] != '\0') {
        json_member_str(w, "trouble", model->trouble);
        json_member_bool(w, "bad_signature", model->has_bad_signature);
        json_member_bool(w, "refused", model->is_refused);
    }
}

static void parse_trust(struct json_value v, struct served_model *out)
{
    struct slice signer;
    (void)json_copy_string(v, "trouble", out->trouble, sizeof(out->trouble));
    out->has_bad_signature = json_is_true(v, "bad_signature");
    out->is_refused = json_is_true(v, "refused");
    if (!json_get(v, "signers", &v) || json_kind(v) != JSON_ARRAY) {
        return;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        if (out->signers_len == SERVED_MODEL_SIGNERS_MAX || !json_string(v, &signer) ||
            signer.len != SSH_FINGERPRINT_LEN) {
            out->signers_len = 0;
            return;
        }
        (void)slice_put(out->signers[out->signers_len++], sizeof(*out->signers), 0, signer);
    }
}

/* Puts what the scheduler needs. */
static void put_load(struct json_writer *w, const struct served_model *model)
{
    const struct {
        const char *key;
        uint64_t value;
    } all[] = {
        { "write_tokens_per_s", model->write_tokens_per_s },
        { "slots", model->slots },
        { "load_ms", model->load_ms },
        { "bytes", model->bytes },
        { "weights", model->weights },
        { "cache_tokens", model->cache_tokens },
        { "copies", model->copies },
        { "running", model->running },
        { "waiting", model->waiting },
        { "wait_ms", model->wait_ms },
    };
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
        if (all[i].value > 0) {
            json_member_u64(w, all[i].key, all[i].value);
        }
    }
    if (model->is_loading) {
        json_member_bool(w, "loading", true);
    }
}

static void parse_load(struct json_value v, struct served_model *out)
{
    out->write_tokens_per_s = json_u32_or(v, "write_tokens_per_s", 0);
    out->slots = json_u32_or(v, "slots", 0);
    out->load_ms = json_u32_or(v, "load_ms", 0);
    out->bytes = json_u64_or(v, "bytes", 0);
    out->weights = json_u32_or(v, "weights", 0);
    out->cache_tokens = json_u64_or(v, "cache_tokens", 0);
    out->copies = json_u32_or(v, "copies", 0);
    out->running = json_u32_or(v, "running", 0);
    out->waiting = json_u32_or(v, "waiting", 0);
    out->wait_ms = json_u32_or(v, "wait_ms", 0);
    out->is_loading = json_is_true(v, "loading");
}

void served_model_put(struct json_writer *w, const struct served_model *model)
{
    json_begin_object(w);
    json_member_str(w, "name", model->name);
    json_member_str(w, "kind", model_kind_word(model->kind));
    json_member_u64(w, "dim", model->dim);
    json_member_u64(w, "context", model->context);
    json_member_u64(w, "parameters", model->parameters);
    json_member_u64(w, "read_tokens_per_s", model->read_tokens_per_s);
    json_member_bool(w, "asleep", model->asleep);
    if (model->is_on_demand) {
        json_member_bool(w, "on_demand", true);
    }
    put_load(w, model);
    put_trust(w, model);
    if (model->version > 0) {
        json_member_u64(w, "version", model->version);
    }
    if (model->fetch[0] != '\0') {
        json_member_str(w, "fetch", model->fetch);
    }
    if (model->provider[0] != '\0') {
        json_member_str(w, "provider", model->provider);
        json_member_bool(w, "default", model->is_default);
    }
    if (model->is_relayed) {
        json_member_bool(w, "relayed", true);
    }
    if (model->prefixes.query[0] != '\0' || model->prefixes.passage[0] != '\0') {
        json_member_str(w, "query_prefix", model->prefixes.query);
        json_member_str(w, "passage_prefix", model->prefixes.passage);
    }
    if (model->device[0] != '\0') {
        json_member_str(w, "device", model->device);
    }
    if (model->zones[0] != '\0') {
        json_member_str(w, "zones", model->zones);
    }
    json_end_object(w);
}

bool served_model_parse(struct json_value v, struct served_model *out)
{
    *out = (struct served_model){ .dim = json_u32_or(v, "dim", 0),
                                  .context = json_u32_or(v, "context", 0),
                                  .parameters = json_u64_or(v, "parameters", 0),
                                  .read_tokens_per_s = json_u32_or(v, "read_tokens_per_s", 0),
                                  .version = json_u32_or(v, "version", 0),
                                  .asleep = json_is_true(v, "asleep"),
                                  .is_on_demand = json_is_true(v, "on_demand") };
    parse_load(v, out);
    parse_trust(v, out);
    (void)json_copy_string(v, "fetch", out->fetch, sizeof(out->fetch));
    (void)json_copy_string(v, "device", out->device, sizeof(out->device));
    (void)json_copy_string(v, "zones", out->zones, sizeof(out->zones));
    (void)json_copy_string(v, "provider", out->provider, sizeof(out->provider));
    out->is_default = json_is_true(v, "default");
    out->is_relayed = json_is_true(v, "relayed");
    (void)json_copy_string(v, "query_prefix", out->prefixes.query, sizeof(out->prefixes.query));
    (void)json_copy_string(v, "passage_prefix", out->prefixes.passage,
                           sizeof(out->prefixes.passage));
    return json_copy_string(v, "name", out->name, sizeof(out->name)) &&
           model_kind_of(json_string_or(v, "kind", ""), &out->kind) &&
           (out->kind != MODEL_EMBEDDER || out->dim > 0 || out->provider[0] != '\0');
}
