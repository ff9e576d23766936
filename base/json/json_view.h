/* JSON views: rows for the members of a reply that no struct holds as they are written. With them
 * the table that documents a reply also prints it, straight from the data that it shows.
 *
 *     static void each_peer(const struct json_rows *out, const void *map)
 *     {
 *         for (..) {
 *             json_numbered_row(out, node->id, node);
 *         }
 *     }
 *     static const struct json_key keys[] = {
 *         { JSON_CONSTANT("term", &json_u64_type, "1") },
 *         { JSON_FIELD_MAP("peers", each_peer, &peer_type) },
 *     };
 *
 * These rows are only written and described, never read. One without a member of its own is empty
 * only if a flag or its `is_there` says so.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_JSON_JSON_VIEW_H
#define SHOAL_BASE_JSON_JSON_VIEW_H

#include "base/json/json_schema.h"

/* A member that is always this JSON text. */
#define JSON_CONSTANT(key, schema, json) \
    JSON_FIELD_BY(key, *(schema)), .put = json_put_constant, .of = (json)
#define JSON_ALWAYS_NULL(key) JSON_CONSTANT(key, &json_null_type, "null")

/* An object of further members of the same struct. */
#define JSON_GROUP(key, list) JSON_FIELD_BY(key, *JSON_TYPE(JSON_KEYS(list)))

/* A member that a function writes, which is given the whole struct. */
typedef void json_write_fn(struct json_writer *w, const void *object);
#define JSON_COMPUTED(key, schema, write)                    \
    JSON_FIELD_BY(key, *(schema)), .put = json_put_computed, \
                                   .of = ((json_write_fn *const[]){ write })

/* A member that is written by one type, and described by another. It is empty if it is zeroed. */
#define JSON_FIELD_DESCRIBED(key, s, member, written, schema)                            \
    JSON_FIELD_BY(key, *(schema)), JSON_MEMBER_OF(s, member), .put = json_put_described, \
                                                              .of = (written)

/* These leave a row out, or make it null, unless this bool of the struct is true. They do not go
 * with JSON_FIELD_LIST and its kin, whose `len_at` they use. */
#define JSON_IF(s, flag) .if_empty = JSON_LEFT_OUT, JSON_BY_FLAG(s, flag)
#define JSON_NULL_UNLESS(s, flag) .if_empty = JSON_AS_NULL, JSON_BY_FLAG(s, flag)

/* An array, or an object with any keys, whose values a function gives one by one. */
struct json_rows {
    struct json_writer *w;
    const struct json_type *type; /* of each value */
};
typedef void json_rows_fn(const struct json_rows *out, const void *object);

#define JSON_FIELD_ROWS(key, each, row) \
    JSON_FIELD_BY(key, *JSON_ARRAY_OF(row)), .put = json_put_rows, .of = JSON_ROWS_OF(each)
#define JSON_FIELD_MAP(key, each, row) \
    JSON_FIELD_BY(key, *JSON_MAP_OF(row)), .put = json_put_rows, .of = JSON_ROWS_OF(each)

/* The first gives an element of an array, and the others give a member of a map. The value is
 * written at once, so it may be a local variable. */
void json_row(const struct json_rows *out, const void *value);
void json_named_row(const struct json_rows *out, struct slice name, const void *value);
void json_numbered_row(const struct json_rows *out, uint64_t number, const void *value);

/* --- used by the macros ----------------------------------------------------------------------- */

#define JSON_BY_FLAG(s, flag) .is_there = json_by_flag, .len_at = JSON_PLACE(bool, s, flag)
#define JSON_ROWS_OF(each) ((json_rows_fn *const[]){ each })
json_put_fn json_put_constant, json_put_computed, json_put_described, json_put_rows;
bool json_by_flag(const void *flag); /* It is given the flag instead of the struct. */

/* The keys of records (base/json/json_record.h) have a putter too, but also a taker. */
static inline bool json_key_is_view(const struct json_key *key)
{
    return key->put != NULL && key->take == NULL;
}

#endif
