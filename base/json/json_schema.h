/* JSON Schemas (draft 2020-12) of the types of base/json/json_type.h.
 *
 * A schema is written in one of two forms. Without components it stands alone. With them, each type
 * that has a name is a reference into "#/components/schemas/", as OpenAPI has it; only in this form
 * may a type contain itself.
 *
 * The macros describe JSON that is read or written by hand. Use them outside functions, where a
 * compound literal is a constant.
 *
 *     const struct json_type hit_type = {
 *         .name = "Hit",
 *         JSON_MEMBERS({ JSON_FIELD_BY("id", *JSON_ANY_OF(&json_u64_type, &json_slice_type)) },
 *                      { JSON_FIELD_BY_OPT("tags", *JSON_ARRAY_OF(&json_slice_type)) }),
 *     };
 *
 * Threads: components belong to one thread. */
#ifndef SHOAL_BASE_JSON_JSON_SCHEMA_H
#define SHOAL_BASE_JSON_JSON_SCHEMA_H

#include "base/json/json_type.h"

/* Types are constant, so no request can exceed these. */
#define JSON_COMPONENTS_MAX 512
#define JSON_COMPONENT_NAME_MAX 64

/* The types with a name that schemas have referred to so far. It begins zeroed. */
struct json_components {
    struct json_component {
        const struct json_type *type;
        const struct json_key *variant; /* NULL: the whole type */
        char name[JSON_COMPONENT_NAME_MAX];
    } list[JSON_COMPONENTS_MAX];
    size_t len;
};

/* Makes a component of a type, and names it by the words of two texts: "put_file" and "request"
 * give "PutFileRequest". Does nothing if the type has a name or is a component already. */
void json_components_add(struct json_components *c, const struct json_type *t, const char *first,
                         const char *second);
/* Writes each component as a member of the open object, also those that only components name. */
void json_components_write(struct json_writer *w, struct json_components *c);

/* `c` may be NULL. */
void json_schema_write(struct json_writer *w, const struct json_type *t, struct json_components *c);

extern const struct json_type json_null_type;
extern const struct json_type json_object_type; /* with any members */

/* Members of a struct json_type. */
#define JSON_KEYS(list) .keys = (list), .keys_len = sizeof(list) / sizeof((list)[0])
#define JSON_MEMBERS(...) JSON_KEYS(((const struct json_key[]){ __VA_ARGS__ }))
#define JSON_CHOICES(...) .any_of = ((const struct json_type *const[]){ __VA_ARGS__, NULL })
#define JSON_NAMES(...) ((const char *const[]){ __VA_ARGS__, NULL })

/* Pointers to types without a name. */
#define JSON_TYPE(...) (&(const struct json_type){ __VA_ARGS__ })
#define JSON_OBJECT_OF(...) JSON_TYPE(JSON_MEMBERS(__VA_ARGS__))
#define JSON_ANY_OF(...) JSON_TYPE(JSON_CHOICES(__VA_ARGS__))
#define JSON_OR_NULL(of) JSON_ANY_OF(of, &json_null_type)
#define JSON_ARRAY_OF(of) JSON_TYPE(.items = (of))
#define JSON_MAP_OF(of) JSON_TYPE(.values = (of))
#define JSON_ENUM(...) JSON_TYPE(.words = JSON_NAMES(__VA_ARGS__))

#endif
