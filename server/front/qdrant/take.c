#include "server/front/qdrant/take.h"

#include "base/mem.h"
#include "shard/field/json_path.h"
#include "shard/filter/filter.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>

static int quoted(struct slice s)
{
    return (int)(s.len < JSON_QUOTE_MAX ? s.len : JSON_QUOTE_MAX);
}

/* --- values --------------------------------------------------------------------------------- */

enum shoal_err rest_take_limit(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint32_t *out = u32_out;
    uint64_t n = 0;
    if (json_u64(v, &n) && n > UINT32_MAX) {
        *out = UINT32_MAX; /* "all", whichever way it is said */
        return SHOAL_OK;
    }
    return json_u32_within(r, v, 1, UINT32_MAX, out);
}

enum shoal_err rest_take_path(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct slice *out = slice_out;
    struct slice text;
    struct json_path path;
    if (!json_string(v, &text)) {
        return json_wrong(r, v, "a path");
    }
    const char *copy = arena_strndup(r->arena, text.data, text.len);
    if (copy == NULL) {
        return SHOAL_ENOMEM;
    }
    *out = slice_make(copy, text.len);
    return json_path_parse(*out, r->arena, &path, r->why);
}

static enum shoal_err no_id(struct json_reader *r, struct json_value v)
{
    if (json_kind(v) == JSON_ARRAY || json_kind(v) == JSON_OBJECT) {
        return json_wrong(r, v, "an unsigned integer or a UUID");
    }
    struct buf text;
    buf_init(&text, r->arena->max);
    enum shoal_err rc = json_print(v, &text);
    if (rc == SHOAL_OK) {
        rc = err_set(r->why, SHOAL_EPARSE,
                     "value %.*s is not a valid point ID, valid values are either an unsigned "
                     "integer or a UUID",
                     quoted(buf_slice(&text)), text.data);
    }
    buf_release(&text);
    return rc == SHOAL_EPARSE ? rc : SHOAL_ENOMEM;
}

enum shoal_err rest_take_id(struct json_reader *r, struct json_value v, void *id_out)
{
    struct point_id *out = id_out;
    struct slice text;
    uint64_t num = 0;
    if (json_u64(v, &num)) {
        *out = point_id_num(num);
        return SHOAL_OK;
    }
    if (json_string(v, &text) && point_id_parse_uuid(text, out) == SHOAL_OK) {
        return SHOAL_OK;
    }
    return no_id(r, v);
}

enum shoal_err rest_take_ids(struct json_reader *r, struct json_value v, void *ids_out)
{
    static const struct json_list ids = {
        .nouns = "ids", .max = OP_POINTS_MAX, .size = sizeof(struct point_id), .take = rest_take_id
    };
    struct rest_ids *out = ids_out;
    void *list = NULL;
    enum shoal_err rc = json_read_list(r, v, &ids, &list, &out->len);
    out->list = list;
    return rc;
}

enum shoal_err rest_take_filter(struct json_reader *r, struct json_value v, void *filter_out)
{
    return filter_parse(v, r->arena, filter_out, r->why);
}

enum shoal_err rest_take_with_payload(struct json_reader *r, struct json_value v, void *select_out)
{
    return rest_select_parse(v, r->arena, select_out, r->why);
}

/* --- names of vectors ------------------------------------------------------------------------- */

enum shoal_err rest_find_space(struct json_reader *r, struct slice name, uint32_t *space)
{
    return schema_find(rest_scope(r)->schema, name, space)
               ? SHOAL_OK
               : refuse_vector_name(r->why, slice_make(name.data, (size_t)quoted(name)));
}

enum shoal_err rest_take_using(struct json_reader *r, struct json_value v, void *u32_out)
{
    struct slice name;
    return json_string(v, &name) ? rest_find_space(r, name, u32_out) : json_wrong(r, v, "a string");
}

enum shoal_err rest_take_names(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint32_t *spaces = u32_out;
    struct json_value item;
    size_t i = 0;
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "an array of vector names");
    }
    *spaces = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        uint32_t space = 0;
        enum shoal_err rc = rest_take_using(r, item, &space);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
        *spaces |= 1u << space;
    }
    return SHOAL_OK;
}

enum shoal_err rest_take_with_vector(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint32_t *spaces = u32_out;
    bool all = false;
    if (json_kind(v) == JSON_ARRAY) {
        return rest_take_names(r, v, u32_out);
    }
    if (!json_bool(v, &all)) {
        return json_wrong(r, v, "true, false or an array of vector names");
    }
    *spaces = all ? SPACES_ALL : 0;
    return SHOAL_OK;
}

/* --- parts of a collection -------------------------------------------------------------------- */

static enum shoal_err take_shard_key(struct json_reader *r, struct json_value v, void *out)
{
    struct slice text;
    uint64_t number;
    return json_string(v, &text) || json_u64(v, &number)
               ? json_keep(r, v, out)
               : json_wrong(r, v, "a shard key: a text or a whole number");
}

struct shard_choice {
    struct slice target, fallback;
};

/* A key, an array of keys, or {"target", "fallback"}. */
static enum shoal_err take_shard_keys(struct json_reader *r, struct json_value v,
                                      struct collection_keys *out)
{
    static const struct json_key keys[] = {
        { JSON_TO(struct slice, "target", struct shard_choice, target, take_shard_key),
          .required = true },
        { JSON_TO(struct slice, "fallback", struct shard_choice, fallback, take_shard_key),
          .required = true },
    };
    struct shard_choice *choice = arena_array(r->arena, 1, sizeof(*choice));
    void *room = NULL;
    if (choice == NULL) {
        return SHOAL_ENOMEM;
    }
    *out = (struct collection_keys){ .list = &choice->target, .len = 1 };
    if (json_kind(v) == JSON_OBJECT) {
        enum shoal_err rc = JSON_READ(r, v, keys, choice);
        out->fallback = choice->fallback;
        return rc;
    }
    if (json_kind(v) != JSON_ARRAY) {
        return take_shard_key(r, v, &choice->target);
    }
    enum shoal_err rc = json_room(r, v, "shard keys", COLLECTION_SHARDS_MAX, sizeof(*out->list),
                                  &room, &out->len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct slice *next = room;
    struct json_value item;
    out->list = room;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        rc = take_shard_key(r, item, next++); /* whose place is that of them all */
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return out->len > 0 ? SHOAL_OK : err_set(r->why, SHOAL_EINVAL, "Empty shard keys selection");
}

enum shoal_err rest_take_part(struct json_reader *r, struct json_value body,
                              const struct collection **out)
{
    struct json_value v;
    struct collection_keys keys;
    const struct collection *all = rest_scope(r)->collection;
    *out = all;
    if (!json_given(body, "shard_key", &v)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = take_shard_keys(r, v, &keys);
    if (rc != SHOAL_OK) {
        return json_at(r, rc, SLICE_LIT("shard_key"));
    }
    if (all == NULL) {
        return SHOAL_OK;
    }
    rc = collection_choose(all, &keys, r->arena, out, r->why);
    return rc == SHOAL_OK ? rc : json_at(r, rc, SLICE_LIT("shard_key"));
}
