#include "server/catalog/zones_json.h"

#include <string.h>

enum shoal_err zones_json_read(struct json_value v, struct zone_set *out, struct errbuf *why)
{
    struct zone_set set = { .is_limited = false };
    struct json_value item;
    *out = (struct zone_set){ .is_limited = true };
    if (json_kind(v) != JSON_ARRAY) {
        return err_set(why, SHOAL_EVALIDATION, "must be a list of names, as [\"home\"]");
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        struct slice name = { NULL, 0 };
        TRY(zone_set_add(&set, json_string(item, &name) ? name : SLICE_LIT(""), why));
    }
    *out = set;
    return SHOAL_OK;
}

void zones_json_print(struct json_writer *w, struct slice list)
{
    json_begin_array(w);
    for (struct slice name; zone_list_next(&list, &name);) {
        json_put_string(w, name);
    }
    json_end_array(w);
}

enum shoal_err zones_json_take(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct zone_set set;
    TRY(zones_json_read(v, &set, r->why));
    const char *list = arena_strndup(r->arena, set.list, strlen(set.list));
    TRY_ALLOC(list);
    *(struct slice *)slice_out = slice_from_str(list);
    return SHOAL_OK;
}

void zones_json_put(struct json_writer *w, const struct json_key *key, const void *value)
{
    (void)key;
    zones_json_print(w, *(const struct slice *)value);
}

static void write_list(struct json_writer *w, const void *value)
{
    zones_json_print(w, slice_from_str(*(const char *const *)value));
}

const struct json_type zones_json_type = {
    .schema = "{\"type\":\"array\",\"items\":{\"type\":\"string\"}}",
    .write = write_list,
    .description = "The trust zones that its data must stay in; anywhere if there are none."
};
