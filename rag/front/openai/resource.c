#include "rag/front/openai/resource.h"

#include "base/json/json_literal.h"
#include "rag/background/retention.h"
#include "rag/front/openai/file_id.h"
#include "rag/front/routes.h"
#include "server/front/http/args.h"
#include "server/front/v1/typed.h"
#include "server/service/request.h"

#include <stdlib.h>

/* These are OpenAI's bounds, with four bytes for a character. */
#define MAP_MEMBERS_MAX 16
#define MAP_KEY_BYTES_MAX 256
#define MAP_TEXT_BYTES_MAX 2048
#define PAGE_DEFAULT 20

/* --- requests --------------------------------------------------------------------------------- */

enum shoal_err resource_take_nested(struct json_reader *r, struct json_value v, void *out)
{
    return json_read_closed(r, v, r->key->type->keys, r->key->type->keys_len, out);
}

enum shoal_err resource_take_names(struct json_reader *r, struct json_value v, void *out)
{
    struct resource_names *names = out;
    const unsigned *bounds = r->key->of;
    struct json_iter it = json_iter(v);
    const bool is_list = json_kind(v) == JSON_ARRAY;
    names->len = is_list ? json_len(v) : 1;
    if (names->len < bounds[0] || names->len > bounds[1]) {
        return err_set(r->why, SHOAL_EINVAL, "must have from %u to %u entries", bounds[0],
                       bounds[1]);
    }
    names->list = arena_array(r->arena, names->len, sizeof(*names->list));
    for (size_t i = 0; names->list != NULL && i < names->len; i++) {
        if ((is_list && !json_next(&it, NULL, &v)) || !json_string(v, &names->list[i]) ||
            names->list[i].len == 0) {
            return err_set(r->why, SHOAL_EINVAL, "must be strings that are not empty");
        }
    }
    return names->list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err resource_take_map(struct json_reader *r, struct json_value v, void *out)
{
    struct slice key;
    struct json_value member;
    bool fits = json_kind(v) == JSON_OBJECT && json_len(v) <= MAP_MEMBERS_MAX && json_depth(v) == 1;
    for (struct json_iter it = json_iter(v); fits && json_next(&it, &key, &member);) {
        struct slice text = { NULL, 0 };
        (void)json_string(member, &text);
        fits = key.len <= MAP_KEY_BYTES_MAX && text.len <= MAP_TEXT_BYTES_MAX &&
               json_kind(member) != JSON_NULL;
    }
    return fits ? json_keep(r, v, out)
                : err_set(r->why, SHOAL_EINVAL,
                          "must map up to %d keys of %d bytes to numbers, booleans or strings of "
                          "%d bytes",
                          MAP_MEMBERS_MAX, MAP_KEY_BYTES_MAX, MAP_TEXT_BYTES_MAX);
}

/* --- replies ---------------------------------------------------------------------------------- */

static void write_map(struct json_writer *w, const void *map)
{
    const struct slice *json = map;
    json_put_raw(w, json->len > 0 ? *json : SLICE_LIT("{}"));
}

const struct json_type resource_map_type = {
    .schema = "{\"type\":\"object\"}",
    .write = write_map,
    .description = "Up to 16 strings, numbers and booleans by their keys.",
};

CONSTANT_TYPE(const_list, "\"list\"");
CONSTANT_TYPE(const_true, "true");
CONSTANT_TYPE(const_false, "false");
CONSTANT_TYPE(const_text, "\"text\"");
NULL_TYPE(const_null);

const struct json_type resource_only_page_type = { JSON_MEMBERS(
    { JSON_FIELD_BY("has_more", const_false) }, { JSON_FIELD_BY("next_page", const_null) }) };

static void write_text(struct json_writer *w, const void *text)
{
    JSON_ADD(w, KV_LIST(NULL, text, 1, *resource_text_type.items));
}

const struct json_type resource_text_type = {
    .items = JSON_OBJECT_OF({ JSON_FIELD_BY("type", const_text) },
                            { JSON_FIELD_BY("text", json_slice_type), .description = "The text." }),
    .write = write_text,
    .description = "One part with the text.",
};

static const struct json_key page_keys[] = {
    { JSON_FIELD_BY("object", const_list) },
    { JSON_FIELD("first_id", struct resource_page, first_id), .if_empty = JSON_AS_NULL,
      .description = "The id of its first object." },
    { JSON_FIELD("last_id", struct resource_page, last_id), .if_empty = JSON_AS_NULL,
      .description = "The id of its last object." },
    { JSON_FIELD("has_more", struct resource_page, has_more),
      .description = "Whether more objects follow." },
};
const struct json_type resource_page_type = { JSON_OBJECT_TYPE(struct resource_page, page_keys) };

static const struct json_key deleted_keys[] = {
    { JSON_FIELD("id", struct resource_deleted, id),
      .description = "The id of the deleted object." },
    { JSON_FIELD("object", struct resource_deleted, object), .description = "Its kind." },
    { JSON_FIELD_BY("deleted", const_true) },
};
const struct json_type resource_deleted_type = {
    .name = "DeletedObject", JSON_OBJECT_TYPE(struct resource_deleted, deleted_keys)
};

static struct slice digits_of(const struct slice *id)
{
    const size_t len = id->len < RETAINED_ID_DIGITS ? id->len : RETAINED_ID_DIGITS;
    return slice_make(id->data + id->len - len, len);
}

/* An id that tells no time comes first, since a cursor must keep its place when its item is gone.
 */
static int oldest_first(const void *a, const void *b)
{
    const struct slice *x = a;
    const struct slice *y = b;
    if (file_id_has_place(*x) != file_id_has_place(*y)) {
        return file_id_has_place(*x) ? -1 : 1;
    }
    return file_id_has_place(*x) ? slice_compare(*x, *y)
                                 : slice_compare(digits_of(x), digits_of(y));
}

static int newest_first(const void *a, const void *b)
{
    return oldest_first(b, a);
}

static bool is_cursor(struct slice id)
{
    return id.len == 0 || file_id_has_place(id) || retention_id_time_s(id) > 0;
}

enum shoal_err resource_page_cut(const struct resource_query *q, size_t size,
                                 struct resource_page *page, struct errbuf *why)
{
    int (*order)(const void *, const void *) = q->is_ascending ? oldest_first : newest_first;
    const size_t limit = q->limit > 0 ? q->limit : PAGE_DEFAULT;
    char *items = page->items;
    size_t begin = 0;
    size_t end = page->len;
    if (!is_cursor(q->after) || !is_cursor(q->before)) {
        return err_set(why, SHOAL_EINVAL, "after and before must be ids from the list");
    }
    qsort(items, page->len, size, order);
    while (q->after.len > 0 && begin < end && order(items + (begin * size), &q->after) <= 0) {
        begin++;
    }
    while (q->before.len > 0 && begin < end && order(items + ((end - 1) * size), &q->before) >= 0) {
        end--;
    }
    page->has_more = end - begin > limit;
    page->len = page->has_more ? limit : end - begin;
    items += size * (q->before.len > 0 && q->after.len == 0 ? end - page->len : begin);
    page->items = items;
    if (page->len > 0) {
        memcpy(&page->first_id, items, sizeof(page->first_id));
        memcpy(&page->last_id, items + ((page->len - 1) * size), sizeof(page->last_id));
    }
    return SHOAL_OK;
}
