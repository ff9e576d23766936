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

/* Spaces that a shard knows before this process does are left out, too. */
uint32_t rest_all_spaces(const struct schema *schema)
{
    uint32_t active = 0;
    uint32_t standby = 0;
    const uint32_t hidden = schema_find_standby(schema, &active, &standby) ? 1u << standby : 0;
    const uint32_t spaces = schema_spaces(schema) & ~hidden;
    return spaces != 0 ? spaces : SPACES_ALL;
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
    *spaces = all ? rest_all_spaces(rest_scope(r)->schema) : 0;
    return SHOAL_OK;
}
