#include "server/front/qdrant/take.h"
#include "server/service/points/point_calls.h"

#include "base/scope.h"
#include "shard/field/datetime.h"
#include "shard/field/json_path.h"
#include "shard/filter/filter.h"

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
    TRY_ALLOC(copy);
    *out = slice_make(copy, text.len);
    return json_path_parse(*out, r->arena, &path, r->why);
}

enum shoal_err rest_take_ids(struct json_reader *r, struct json_value v, void *ids_out)
{
    static const struct json_list ids = { .nouns = "ids",
                                          .max = OP_POINTS_MAX,
                                          .size = sizeof(struct point_id),
                                          .take = request_take_id };
    struct rest_ids *out = ids_out;
    void *list = NULL;
    enum shoal_err rc = json_read_list(r, v, &ids, &list, &out->len);
    out->list = list;
    return rc;
}

enum shoal_err rest_take_with_payload(struct json_reader *r, struct json_value v, void *select_out)
{
    return rest_select_parse(v, r->arena, select_out, r->why);
}

enum shoal_err rest_take_ignored(struct json_reader *r, struct json_value v, void *out)
{
    if (json_len(v) > 0 && r->ignored != NULL && r->ignored->data == NULL) {
        *r->ignored = slice_from_str(r->key->name);
    }
    return json_take_object_hint(r, v, out);
}

enum shoal_err rest_take_members(struct json_reader *r, struct json_value v, void *out)
{
    return json_read(r, v, r->key->type->keys, r->key->type->keys_len, out);
}

bool rest_find_word(const struct json_type *t, struct json_value v, unsigned *out)
{
    struct slice word;
    for (unsigned i = 0; json_string(v, &word) && t->words[i] != NULL; i++) {
        if (slice_is(word, t->words[i])) {
            *out = i;
            return true;
        }
    }
    return false;
}

/* --- orders ----------------------------------------------------------------------------------- */

static enum shoal_err take_direction(struct json_reader *r, struct json_value v, void *out)
{
    unsigned word = 0;
    if (!rest_find_word(r->key->type, v, &word)) {
        return err_set(r->why, SHOAL_EPARSE, "must be \"asc\" or \"desc\"");
    }
    ((struct shard_order *)out)->descending = word == 1;
    return SHOAL_OK;
}

static enum shoal_err take_start(struct json_reader *r, struct json_value v, void *out)
{
    struct shard_order *o = out;
    struct slice text;
    int64_t n;
    double x;
    o->has_start = true;
    if (json_i64(v, &n) || (json_string(v, &text) && datetime_parse(text, &n))) {
        o->start = order_value_integer(n);
        return SHOAL_OK;
    }
    if (json_f64(v, &x)) {
        o->start = order_value_real(x);
        return SHOAL_OK;
    }
    return json_wrong(r, v, "a number or a date (RFC 3339)");
}

static const struct json_key order_keys[] = {
    { REST_TO_PATH("key", struct shard_order, key), .required = true,
      .description = "The field whose numbers or dates give the order." },
    { JSON_BY("direction", take_direction), .type = JSON_ENUM("asc", "desc"),
      .description = "`asc`, the default, begins with the lowest value." },
    { JSON_BY("start_from", take_start), .type = &filter_bound_type,
      .description = "The number or date (RFC 3339) at which the order begins." },
};
static const struct json_type order_type = { .name = "OrderBy", JSON_KEYS(order_keys) };
const struct json_type qdrant_order_by_type = { JSON_CHOICES(&filter_path_type, &order_type) };

enum shoal_err rest_take_order_by(struct json_reader *r, struct json_value v, void *order_out)
{
    if (json_kind(v) == JSON_STRING) {
        return rest_take_path(r, v, &((struct shard_order *)order_out)->key);
    }
    return json_kind(v) == JSON_OBJECT ? JSON_READ(r, v, order_keys, order_out)
                                       : json_wrong(r, v, "a path, or an object with \"key\"");
}

/* --- names of vectors ------------------------------------------------------------------------- */

enum shoal_err rest_find_space(struct json_reader *r, struct slice name, uint32_t *space)
{
    return schema_find(rest_scope(r)->schema, name, space)
               ? SHOAL_OK
               : refuse_vector_name(r->why, slice_make(name.data, (size_t)json_quote_len(name)));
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
        TRY(json_at_index(r, rest_take_using(r, item, &space), i));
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
    *spaces = all ? points_all_spaces(rest_scope(r)->schema) : 0;
    return SHOAL_OK;
}
