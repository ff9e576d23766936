/* JSON types: one description of a C value, from which it is read, written and given a JSON Schema.
 * A reply that is written by its type cannot drift from its schema.
 *
 *     static const struct json_key page_keys[] = {
 *         { JSON_FIELD_LIST("tenants", struct page, list, len, tenant_type) },
 *         { JSON_FIELD("next_offset", struct page, next), .if_empty = JSON_AS_NULL },
 *     };
 *     static const struct json_type page_type = { JSON_OBJECT_TYPE(struct page, page_keys) };
 *
 * The JSON_FIELD entries below serve every direction. json_type_read reads a request strictly, and
 * base/json/json_codec.h reads a stored record or a peer's message leniently. In a request, a key
 * is either `required` or JSON_LEFT_OUT, as JSON_FIELD_OPT makes it. A value with rules of its own
 * has a taker in `.take` (base/json/json_read.h), and is optional unless it is `required`.
 *
 * Threads: types are constant. */
#ifndef SHOAL_BASE_JSON_JSON_TYPE_H
#define SHOAL_BASE_JSON_JSON_TYPE_H

#include "base/json/json_read.h"

/* A type has one of `keys`, `bare`, `variants`, `words`, `schema`, `any_of`, `items` and `values`.
 */
struct json_type {
    size_t size; /* of the C value */
    /* An object. A key without a name stands for the members of its own type. */
    const struct json_key *keys;
    size_t keys_len;
    /* The value of this one key, without an object around it: a reply that is a list. */
    const struct json_key *bare;
    /* One of several objects. The value begins with an enum, which is the index here. A variant's
     * key has no taker, and its name is written as the member "type". */
    const struct json_key *variants;
    size_t variants_len;
    /* An enum, which is written as the word at its index. NULL ends the list. */
    const char *const *words;
    /* Any other value: its JSON Schema, and how it is written and read. A value without `read` or
     * `take` is only written, and is ignored in a record. */
    const char *schema;
    void (*write)(struct json_writer *w, const void *value);
    enum shoal_err (*read)(struct json_reader *r, const struct json_key *key, struct json_value v,
                           void *out);

    /* These describe values that other code reads and writes (base/json/json_schema.h). */
    const struct json_type *const *any_of; /* NULL ends the list */
    const struct json_type *items;         /* of an array */
    const struct json_type *values;        /* of an object with any keys */

    /* These are for the schema alone, and each may be left out. */
    const char *name;            /* as a component of OpenAPI */
    const char *description;     /* Keys of this type that have none show it too. */
    const char *const *required; /* keys that a taker demands by itself; NULL ends the list */
    bool is_closed;              /* The schema says that other keys are refused. */
    /* Takes this type's place in OpenAPI. It may be long, and may contain itself. */
    const struct json_type *in_full;

    /* The rest is for json_type_read. */
    enum json_manner manner;
    const void *defaults; /* NULL: zeros */
    json_take_fn *take;   /* reads the whole value in the place of the keys */
};

#define JSON_OBJECT_TYPE(s, list) \
    .size = sizeof(s), .keys = (list), .keys_len = sizeof(list) / sizeof((list)[0])
#define JSON_BARE_TYPE(s, key) .size = sizeof(s), .bare = &(key)
#define JSON_VARIANT_TYPE(s, list) \
    .size = sizeof(s), .variants = (list), .variants_len = sizeof(list) / sizeof((list)[0])
#define JSON_WORD_TYPE(list) .size = sizeof(unsigned), .words = (list)
/* An array of so many chars with a terminator, as the element of a list. */
#define JSON_CHARS_TYPE(n)                                                     \
    .size = (n), .schema = "{\"type\":\"string\"}", .write = json_write_chars, \
    .read = json_read_chars
void json_write_chars(struct json_writer *w, const void *value);
enum shoal_err json_read_chars(struct json_reader *r, const struct json_key *key,
                               struct json_value v, void *out);

/* These write out a `.schema`: a member of "properties", and the keyword "type". */
#define JSON_PROPERTY(key, keywords, text) "\"" key "\":{" keywords ",\"description\":\"" text "\"}"
#define JSON_IS(kind) "\"type\":\"" kind "\""

extern const struct json_type json_bool_type;
extern const struct json_type json_u32_type;
extern const struct json_type json_u64_type;
extern const struct json_type json_i64_type;
extern const struct json_type json_f32_type;
extern const struct json_type json_f64_type;
extern const struct json_type json_slice_type;
extern const struct json_type json_str_type;   /* a const char *; NULL and "" are empty */
extern const struct json_type json_chars_type; /* an array of char with a terminator */
extern const struct json_type json_raw_type;   /* a struct slice that has any JSON text */
extern const struct json_type json_value_type; /* a struct json_value, borrowed from its document */
extern const struct json_type json_time_type;  /* a uint64_t of seconds since 1970, as RFC 3339 */

#define JSON_MEMBER_OF(s, member) \
    .at = offsetof(s, member), .size = sizeof(__typeof__(((s *)0)->member))

/* A member whose C type says how it is written and read. */
#define JSON_FIELD(key, s, member) \
    .name = (key), JSON_MEMBER_OF(s, member),                    \
    .type = _Generic(&((s *)0)->member,                          \
                bool *: &json_bool_type,                         \
                uint32_t *: &json_u32_type,                      \
                uint64_t *: &json_u64_type,                      \
                int64_t *: &json_i64_type,                       \
                float *: &json_f32_type,                         \
                double *: &json_f64_type,                        \
                struct slice *: &json_slice_type,                \
                struct json_value *: &json_value_type,           \
                const char **: &json_str_type,                   \
                char **: &json_str_type,                         \
                char(*)[sizeof(((s *)0)->member)]: &json_chars_type)
/* As JSON_FIELD, for a member that a request may lack and that is not written when empty. */
#define JSON_FIELD_OPT(key, s, member) JSON_FIELD(key, s, member), .if_empty = JSON_LEFT_OUT
/* A member of the given type. */
#define JSON_FIELD_AS(key, s, member, of) .name = (key), JSON_MEMBER_OF(s, member), .type = &(of)
/* A value that is made of the whole struct, by a type that is given that struct; or one that is
 * only described, because other code reads and writes it. */
#define JSON_FIELD_BY(key, of) .name = (key), .type = &(of)
#define JSON_FIELD_BY_OPT(key, of) JSON_FIELD_BY(key, of), .if_empty = JSON_LEFT_OUT
/* A pointer to a value. NULL is empty. */
#define JSON_FIELD_POINTER(key, s, member, of) \
    JSON_FIELD_AS(key, s, member, of), .form = JSON_POINTER
/* A pointer to `len` values; an array of them in the struct; a pointer to `len` pointers. */
#define JSON_FIELD_LIST(key, s, member, len, of) \
    JSON_FIELD_AS(key, s, member, of), .form = JSON_LIST, .len_at = JSON_PLACE(size_t, s, len)
#define JSON_FIELD_ARRAY(key, s, member, len, of)                \
    JSON_FIELD_AS(key, s, member, of), .form = JSON_INLINE_LIST, \
                                       .len_at = JSON_PLACE(size_t, s, len)
#define JSON_FIELD_POINTERS(key, s, member, len, of)              \
    JSON_FIELD_AS(key, s, member, of), .form = JSON_POINTER_LIST, \
                                       .len_at = JSON_PLACE(size_t, s, len)

/* Fills `out` with the defaults, then with `v`. Unknown keys are refused. Errors as json_read. */
SHOAL_MUST_CHECK enum shoal_err json_type_read(struct json_reader *r, const struct json_type *t,
                                               struct json_value v, void *out);
/* Reads the member of `object` that the key describes, by its taker or else by its type. */
SHOAL_MUST_CHECK enum shoal_err json_read_field(struct json_reader *r, const struct json_key *key,
                                                struct json_value v, void *object);
void json_type_write(struct json_writer *w, const struct json_type *t, const void *value);
/* Writes the members of an object's type into the object that is open. */
void json_type_write_members(struct json_writer *w, const struct json_type *t, const void *value);
/* Writes the type's JSON Schema (draft 2020-12), without references. */
void json_type_describe(struct json_writer *w, const struct json_type *t);

/* As "2026-01-31T12:00:00Z". */
#define JSON_TIME_MAX 32
void json_print_time(uint64_t since_1970_s, char out[JSON_TIME_MAX]);

#endif
