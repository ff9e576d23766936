#include "server/catalog/catalog_codec.h"

#include <string.h>

/* --- lists and texts -------------------------------------------------------------------------- */

enum shoal_err catalog_take_list(struct json_reader *r, struct json_value v, void *member)
{
    const struct json_key *key = r->key;
    const size_t size = key->type->size;
    const size_t len = json_len(v);
    if (len < key->min || (key->max > 0 && len > key->max)) {
        return SHOAL_EPROTO;
    }
    char *at = member;
    if (key->form == JSON_LIST) {
        at = arena_array(r->arena, len, size);
        TRY_ALLOC(at);
        memcpy(member, (const void *)&at, sizeof(at));
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v); at += size) {
        TRY(json_decode(key->type, v, r->arena, at, NULL));
    }
    memcpy((char *)member - key->at + key->len_at, &len, sizeof(len));
    return SHOAL_OK;
}

enum shoal_err catalog_take_text(struct json_reader *r, struct json_value v, void *text_out)
{
    struct slice text;
    TRY(json_take_text(r, v, &text));
    *(char **)text_out = arena_strndup(r->arena, text.data, text.len);
    return *(char **)text_out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err take_numbers(struct json_reader *r, struct json_value v, void *numbers_out)
{
    uint64_t *list = arena_array(r->arena, json_len(v), sizeof(*list));
    TRY_ALLOC(list);
    struct catalog_numbers n = { .list = list, .is_array = json_kind(v) == JSON_ARRAY };
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        const bool is_number = json_u64(v, &list[n.len]);
        n.len += is_number;
        n.skipped += !is_number;
        n.leading += n.skipped == 0;
    }
    *(struct catalog_numbers *)numbers_out = n;
    return SHOAL_OK;
}

static const struct json_key numbers_key = {
    JSON_FIELD_LIST(NULL, struct catalog_numbers, list, len, json_u64_type),
};
const struct json_type catalog_numbers_type = {
    JSON_BARE_TYPE(struct catalog_numbers, numbers_key),
    .take = take_numbers,
};

enum shoal_err catalog_numbers_get(struct json_value object, const char *key, struct arena *arena,
                                   struct catalog_numbers *out)
{
    struct json_value v;
    *out = (struct catalog_numbers){ .list = NULL };
    return json_get(object, key, &v) ? json_decode(&catalog_numbers_type, v, arena, out, NULL)
                                     : SHOAL_OK;
}

/* --- shapes ----------------------------------------------------------------------------------- */

static void write_index(struct json_writer *w, const void *kind)
{
    json_put_str(w, index_kind_name(*(const enum index_kind *)kind));
}

static enum shoal_err take_index(struct json_reader *r, struct json_value v, void *kind_out)
{
    struct slice name;
    TRY(json_take_text(r, v, &name));
    return index_kind_parse(name, kind_out);
}

static void write_codec(struct json_writer *w, const void *codec)
{
    json_put_str(w, index_codec_name(*(const enum index_codec *)codec));
}

static enum shoal_err take_codec(struct json_reader *r, struct json_value v, void *codec_out)
{
    struct slice name;
    TRY(json_take_text(r, v, &name));
    return index_codec_parse(name, codec_out);
}

/* The bounds hold before the number is rounded. */
static enum shoal_err take_share(struct json_reader *r, struct json_value v, void *f32_out)
{
    double wide = 0;
    return json_f64(v, &wide) && wide >= 0 && wide <= 1 ? json_take_f32(r, v, f32_out)
                                                        : SHOAL_EPROTO;
}

static const struct json_type index_type = { .write = write_index, .take = take_index };
static const struct json_type codec_type = { .write = write_codec, .take = take_codec };

#define OPTION(member) JSON_FIELD(#member, struct space_options, member), .required = true
static const struct json_key option_keys[] = {
    { JSON_FIELD_AS("index", struct space_options, index, index_type), .required = true },
    { OPTION(m) },
    { OPTION(ef_construction) },
    { OPTION(tenant_m) },
    { OPTION(nlist) },
    { JSON_FIELD_AS("codec", struct space_options, codec, codec_type), .required = true },
    { OPTION(ef) },
    { OPTION(nprobe) },
    { OPTION(recall_target), .take = take_share },
    { OPTION(idf) },
};
static const struct json_type options_type = { JSON_OBJECT_TYPE(struct space_options,
                                                                option_keys) };

static bool names_index(const void *options)
{
    return ((const struct space_options *)options)->index != INDEX_AUTO;
}

static bool names_codec(const void *options)
{
    return ((const struct space_options *)options)->codec != INDEX_CODEC_AUTO;
}

#define BRIEF_OPTION(member) JSON_FIELD_OPT(#member, struct space_options, member)
static const struct json_key brief_option_keys[] = {
    { JSON_FIELD_AS("index", struct space_options, index, index_type), .if_empty = JSON_LEFT_OUT,
      .is_there = names_index },
    { BRIEF_OPTION(m) },
    { BRIEF_OPTION(ef_construction) },
    { BRIEF_OPTION(tenant_m) },
    { BRIEF_OPTION(nlist) },
    { JSON_FIELD_AS("codec", struct space_options, codec, codec_type), .if_empty = JSON_LEFT_OUT,
      .is_there = names_codec },
    { BRIEF_OPTION(ef) },
    { BRIEF_OPTION(nprobe) },
    { BRIEF_OPTION(recall_target), .take = take_share },
    { BRIEF_OPTION(idf) },
};
static const struct json_type brief_options_type = { JSON_OBJECT_TYPE(struct space_options,
                                                                      brief_option_keys) };

/* Each element has the members of a space and those of its options. */
static void write_spaces(struct json_writer *w, const void *shape)
{
    const struct catalog_shape *s = shape;
    json_begin_array(w);
    for (uint32_t i = 0; i < s->schema.spaces_len; i++) {
        json_begin_object(w);
        space_print(w, &s->schema.spaces[i]);
        json_type_write_members(w, s->is_brief ? &brief_options_type : &options_type,
                                &s->options.spaces[i]);
        json_end_object(w);
    }
    json_end_array(w);
}

static enum shoal_err take_spaces(struct json_reader *r, struct json_value v, void *shape_out)
{
    struct catalog_shape *s = shape_out;
    uint32_t other;
    if (json_kind(v) != JSON_ARRAY || json_len(v) > SPACES_MAX) {
        return SHOAL_EPROTO;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v); s->schema.spaces_len++) {
        struct space *space = &s->schema.spaces[s->schema.spaces_len];
        struct space_options *options = &s->options.spaces[s->schema.spaces_len];
        *options = (struct space_options){ .index = INDEX_AUTO, .codec = INDEX_CODEC_AUTO };
        TRY(json_decode(s->is_brief ? &brief_options_type : &options_type, v, NULL, options,
                        r->why));
        if (!space_parse(v, space) ||
            (!space_is_gone(space) &&
             schema_find(&s->schema, slice_from_str(space->name), &other))) {
            return SHOAL_EPROTO;
        }
    }
    return SHOAL_OK;
}

static const struct json_type spaces_type = { .write = write_spaces, .take = take_spaces };
static const struct json_key shape_keys[] = {
    { JSON_FIELD("schema_version", struct catalog_shape, schema.version), .required = true },
    { JSON_FIELD("seal_rows", struct catalog_shape, options.seal_rows), .required = true },
    /* It came later: a shape without it is an older one. */
    { JSON_FIELD("index_kb", struct catalog_shape, options.index_kb), .is_checked = true },
    { JSON_FIELD("build_threads", struct catalog_shape, options.build_threads), .required = true },
    { JSON_FIELD_BY("spaces", spaces_type), .required = true },
};
const struct json_type catalog_shape_type = { JSON_OBJECT_TYPE(struct catalog_shape, shape_keys) };

static const struct json_key brief_shape_keys[] = {
    { JSON_FIELD_OPT("schema_version", struct catalog_shape, schema.version) },
    { JSON_FIELD_OPT("seal_rows", struct catalog_shape, options.seal_rows) },
    { JSON_FIELD_OPT("index_kb", struct catalog_shape, options.index_kb) },
    { JSON_FIELD_OPT("build_threads", struct catalog_shape, options.build_threads) },
    { JSON_FIELD_BY("brief", spaces_type), .required = true },
};
const struct json_type catalog_brief_shape_type = { JSON_OBJECT_TYPE(struct catalog_shape,
                                                                     brief_shape_keys) };

enum shoal_err catalog_take_stored_shape(struct json_reader *r, struct json_value v,
                                         void *shape_out)
{
    struct catalog_shape *s = shape_out;
    s->is_brief = json_get(v, "brief", &(struct json_value){ 0 });
    return json_decode(s->is_brief ? &catalog_brief_shape_type : &catalog_shape_type, v, NULL, s,
                       r->why);
}

enum shoal_err catalog_take_shape(struct json_reader *r, struct json_value v, void *shape_out)
{
    struct catalog_shape *s = shape_out;
    (void)r;
    s->is_sound = json_decode(&catalog_shape_type, v, NULL, s, NULL) == SHOAL_OK;
    return SHOAL_OK;
}

/* --- replicas --------------------------------------------------------------------------------- */

#define REPLICA(member) JSON_FIELD(#member, struct catalog_replica, member)
static const struct json_key replica_keys[] = {
    { REPLICA(node), .required = true },
    { REPLICA(member), .required = true, .min = 1 },
    { REPLICA(joined), .required = true },
    { REPLICA(comes) }, /* It came later than the others, as did is_gone. */
    { REPLICA(leaves), .required = true },
    { REPLICA(is_gone), .if_empty = JSON_LEFT_OUT },
};
static const struct json_type replica_type = { JSON_OBJECT_TYPE(struct catalog_replica,
                                                                replica_keys) };

/* Commits b94762b to 1468612 wrote no "members", and no more of a replica than where it is. */
static const struct json_key short_keys[] = {
    { REPLICA(node), .required = true },
    { REPLICA(member), .required = true, .min = 1 },
    { REPLICA(comes) },
    { REPLICA(is_gone) },
};
static const struct json_type short_type = { JSON_OBJECT_TYPE(struct catalog_replica, short_keys) };

static enum shoal_err take_replicas(struct json_reader *r, struct json_value v, void *shard_out)
{
    struct catalog_shard *out = shard_out;
    struct json_value list;
    if (!json_get(v, "replicas", &list)) {
        out->replicas_len = out->members = out->replicas[0].member = 1;
        return json_get_u64(v, "node", &out->replicas[0].node) ? SHOAL_OK : SHOAL_EPROTO;
    }
    out->members = json_len(list);
    const bool is_short = !json_get_u64(v, "members", &out->members);
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        struct catalog_replica replica = { .joined = false };
        TRY(json_decode(is_short ? &short_type : &replica_type, v, NULL, &replica, r->why));
        if (out->replicas_len == CATALOG_REPLICAS_MAX || replica.member > out->members ||
            catalog_shard_on(out, replica.node) != NULL) {
            return SHOAL_EPROTO;
        }
        out->replicas[out->replicas_len++] = replica;
    }
    return out->replicas_len > 0 ? SHOAL_OK : SHOAL_EPROTO;
}

static const struct json_key replicas_keys[] = {
    { JSON_FIELD("members", struct catalog_shard, members) },
    { JSON_FIELD_ARRAY("replicas", struct catalog_shard, replicas, replicas_len, replica_type) },
};
const struct json_type catalog_replicas_type = {
    JSON_OBJECT_TYPE(struct catalog_shard, replicas_keys),
    .take = take_replicas,
};
