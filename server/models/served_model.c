#include "server/models/served_model.h"

#include "base/json/json_members.h"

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
    put_load(w, model);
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
                                  .asleep = json_is_true(v, "asleep") };
    parse_load(v, out);
    (void)json_copy_string(v, "fetch", out->fetch, sizeof(out->fetch));
    (void)json_copy_string(v, "device", out->device, sizeof(out->device));
    (void)json_copy_string(v, "zones", out->zones, sizeof(out->zones));
    (void)json_copy_string(v, "provider", out->provider, sizeof(out->provider));
    out->is_default = json_is_true(v, "default");
    (void)json_copy_string(v, "query_prefix", out->prefixes.query, sizeof(out->prefixes.query));
    (void)json_copy_string(v, "passage_prefix", out->prefixes.passage,
                           sizeof(out->prefixes.passage));
    return json_copy_string(v, "name", out->name, sizeof(out->name)) &&
           model_kind_of(json_string_or(v, "kind", ""), &out->kind) &&
           (out->kind != MODEL_EMBEDDER || out->dim > 0 || out->provider[0] != '\0');
}
