#include "server/catalog/catalog_schema.h"

#include "base/json/json_members.h"

#include <string.h>

void catalog_print_shape(struct json_writer *w, const struct schema *schema,
                         const struct shard_options *options)
{
    json_member_u64(w, "schema_version", schema->version);
    json_member_u64(w, "seal_rows", options->seal_rows);
    json_member_u64(w, "index_kb", options->index_kb);
    json_member_u64(w, "build_threads", options->build_threads);
    json_key(w, "spaces");
    json_begin_array(w);
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        const struct space_options *o = &options->spaces[i];
        json_begin_object(w);
        space_print(w, &schema->spaces[i]);
        json_member_str(w, "index", index_kind_name(o->index));
        json_member_u64(w, "m", o->m);
        json_member_u64(w, "ef_construction", o->ef_construction);
        json_member_u64(w, "tenant_m", o->tenant_m);
        json_member_u64(w, "nlist", o->nlist);
        json_member_str(w, "codec", index_codec_name(o->codec));
        json_member_u64(w, "ef", o->ef);
        json_member_u64(w, "nprobe", o->nprobe);
        json_member_f32(w, "recall_target", o->recall_target);
        json_member_bool(w, "idf", o->idf);
        json_end_object(w);
    }
    json_end_array(w);
}

/* 0..1 */
static bool get_share(struct json_value v, const char *key, float *out)
{
    struct json_value member;
    double wide = 0;
    bool ok = json_get(v, key, &member) && json_f64(member, &wide) && wide >= 0 && wide <= 1;
    *out = (float)wide;
    return ok;
}

static bool parse_options(struct json_value v, struct space_options *o)
{
    struct slice kind;
    struct slice codec;
    return json_get_string(v, "index", &kind) && index_kind_parse(kind, &o->index) == SHOAL_OK &&
           json_get_string(v, "codec", &codec) && index_codec_parse(codec, &o->codec) == SHOAL_OK &&
           json_get_u32(v, "m", &o->m) && json_get_u32(v, "ef_construction", &o->ef_construction) &&
           json_get_u32(v, "tenant_m", &o->tenant_m) && json_get_u32(v, "nlist", &o->nlist) &&
           json_get_u32(v, "ef", &o->ef) && json_get_u32(v, "nprobe", &o->nprobe) &&
           get_share(v, "recall_target", &o->recall_target) && json_get_bool(v, "idf", &o->idf);
}

bool catalog_parse_shape(struct json_value v, struct schema *schema, struct shard_options *options)
{
    struct json_value spaces;
    struct json_value item;
    uint32_t other;
    /* It came later: a shape without it is an older one. */
    const bool newer = json_get(v, "index_kb", &item);
    *schema = (struct schema){ .spaces_len = 0 };
    *options = (struct shard_options){ .seal_rows = 0 };
    if (!json_get_u32(v, "schema_version", &schema->version) ||
        !json_get_u32(v, "seal_rows", &options->seal_rows) ||
        (newer && !json_get_u32(v, "index_kb", &options->index_kb)) ||
        !json_get_u32(v, "build_threads", &options->build_threads) ||
        !json_get(v, "spaces", &spaces) || json_kind(spaces) != JSON_ARRAY ||
        json_len(spaces) > SPACES_MAX) {
        return false;
    }
    for (struct json_iter it = json_iter(spaces); json_next(&it, NULL, &item);) {
        const uint32_t i = schema->spaces_len;
        struct space *space = &schema->spaces[i];
        if (!space_parse(item, space) || !parse_options(item, &options->spaces[i]) ||
            (!space_is_gone(space) && schema_find(schema, slice_from_str(space->name), &other))) {
            return false;
        }
        schema->spaces_len++;
    }
    return true;
}
