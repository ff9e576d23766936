/* JSON read: reads the members of a JSON object into a struct, by a table of the object's keys. A
 * refusal says what is wrong and where.
 *
 *     static const struct json_key keys[] = {
 *         { JSON_FIELD_OPT("limit", struct page, limit), .min = 1, .max = PAGE_MAX },
 *         { JSON_FIELD("name", struct page, name), .required = true },
 *         { JSON_BY("offset", take_offset) },
 *     };
 *     rc = JSON_READ(r, v, keys, &page);
 *
 * A JSON_FIELD entry (base/json/json_type.h) is read by its type, or by a taker that fills its
 * member; the taker of a JSON_BY entry is given the whole struct. A taker says what is wrong with
 * its value, and its caller adds the place of the value, so that the place grows from the inside:
 * first "id: value -1 ..", then "[3]: id: value -1 ..", then "points[3]: id: value -1 ..".
 *
 * A null counts as not given: clients send nulls for everything they do not use.
 *
 * Threads: a reader belongs to one thread. */
#ifndef SHOAL_BASE_JSON_JSON_READ_H
#define SHOAL_BASE_JSON_JSON_READ_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/warning.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Keys of one table. */
#define JSON_KEYS_MAX 64
/* At most so many bytes of a client's own words are repeated in an error text. */
#define JSON_QUOTE_MAX 80

/* The precision for "%.*s" that quotes as much. */
static inline int json_quote_len(struct slice s)
{
    return (int)(s.len < JSON_QUOTE_MAX ? s.len : JSON_QUOTE_MAX);
}

/* How refusals are worded and how strict the reader is. Clients rely on both to the letter. */
enum json_manner {
    /* Requests about points: a value of the wrong type is SHOAL_EPARSE, "must be a string, not
     * integer"; a key that is given twice is refused. */
    JSON_OF_POINTS,
    /* Settings, chats and documents: a value of the wrong type is SHOAL_EINVAL, "must be a string";
     * of a key that is given twice the last value counts. */
    JSON_OF_SETTINGS,
    /* Stored records and the messages of peers (base/json/json_codec.h). */
    JSON_OF_RECORDS
};

struct json_key;

struct json_reader {
    struct arena *arena; /* gets what outlives the document; NULL when nothing does */
    struct errbuf *why;
    enum json_manner manner;
    struct slice *ignored;      /* gets the first unknown key; may be NULL */
    struct warning *warning;    /* names the first unknown key; may be NULL */
    const void *context;        /* whatever the takers need besides */
    const struct json_key *key; /* whose value is being read, until another object is begun */
    const char *object;         /* what a warning calls the next object; NULL: by its key */
};

/* Reads a value into `out`, the member that the key names, or the whole struct. */
typedef enum shoal_err json_take_fn(struct json_reader *r, struct json_value v, void *out);
/* Prints a member: the opposite of a taker. */
typedef void json_put_fn(struct json_writer *w, const struct json_key *key, const void *member);

/* How a member of a reply holds its value (base/json/json_type.h). */
enum json_form { JSON_VALUE, JSON_POINTER, JSON_LIST, JSON_INLINE_LIST, JSON_POINTER_LIST };
/* What is written for a member that is zero, false, NULL or of no length. */
enum json_if_empty { JSON_AS_IT_IS, JSON_AS_NULL, JSON_LEFT_OUT };

struct json_key {
    const char *name;
    json_take_fn *take; /* NULL: `type` reads it; without one, it is SHOAL_EUNSUPPORTED */
    size_t at;          /* offset of the member in the struct */
    uint64_t min, max;  /* bounds of a whole number, or of the length of a string or a list */
    bool required;
    bool is_checked; /* in a record: may be missing, but must fit */
    bool alias;      /* another name for the key of the entry before */
    /* Of records (base/json/json_record.h): */
    json_put_fn *put; /* NULL: the member is not kept */
    size_t size;      /* of the member */
    const void *of;   /* the words of a word, the table of a record */
    /* These describe the value (base/json/json_type.h). */
    const struct json_type *type; /* of the value, or of each value of a list */
    enum json_form form;
    enum json_if_empty if_empty;
    size_t len_at;                        /* offset of a list's length */
    bool (*is_there)(const void *object); /* decides what is empty; NULL: the member does */
    const char *description;              /* for the schema; NULL: that of the type */
};

/* The member's offset. Does not compile when the member is of another type. */
#define JSON_PLACE(type, s, member) (offsetof(s, member) + _Generic(((s *)0)->member, type : 0u))

/* Any value, by a taker that is given the whole struct. */
#define JSON_BY(key, taker) .name = (key), .take = (taker)

/* Reads every member of the object. SHOAL_EPARSE or SHOAL_EINVAL, depending on the manner: `v` is
 * no object, or a required key is missing. Otherwise what a taker returned. */
SHOAL_MUST_CHECK enum shoal_err json_read(struct json_reader *r, struct json_value v,
                                          const struct json_key *keys, size_t keys_len, void *out);
#define JSON_READ(r, v, keys, out) \
    json_read((r), (v), (keys), sizeof(keys) / sizeof((keys)[0]), (out))
/* As json_read, but unknown keys are refused, unless they are null. */
SHOAL_MUST_CHECK enum shoal_err json_read_closed(struct json_reader *r, struct json_value v,
                                                 const struct json_key *keys, size_t keys_len,
                                                 void *out);
#define JSON_READ_CLOSED(r, v, keys, out) \
    json_read_closed((r), (v), (keys), sizeof(keys) / sizeof((keys)[0]), (out))

/* The entry of the table with this name, or NULL. */
const struct json_key *json_find_key(const struct json_key *keys, size_t keys_len,
                                     struct slice name);

/* Allocates zeroed room for the elements of an array, `size` bytes each. SHOAL_ETOOBIG "<len>
 * <nouns> in one request; send at most <max> at a time"; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err json_room(struct json_reader *r, struct json_value v,
                                          const char *nouns, size_t max, size_t size, void **out,
                                          size_t *len);
struct json_list {
    const char *nouns; /* what the elements are called */
    size_t max;        /* so many are allowed */
    size_t size;       /* of the struct that an element is read into */
    json_take_fn *take;
};
/* Reads an array into an array of structs in the arena. */
SHOAL_MUST_CHECK enum shoal_err json_read_list(struct json_reader *r, struct json_value v,
                                               const struct json_list *list, void **out,
                                               size_t *len);

/* Finds the value of a key. False when the key is absent or its value is null. */
bool json_given(struct json_value v, const char *key, struct json_value *out);
/* The member of an object that must have exactly one. */
SHOAL_MUST_CHECK enum shoal_err json_only_member(struct json_reader *r, struct json_value v,
                                                 struct slice *key, struct json_value *member);
/* Prints the value into the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err json_keep(struct json_reader *r, struct json_value v,
                                          struct slice *out);

/* --- refusals --------------------------------------------------------------------------------- */

/* "must be <wanted>", and for requests about points ", not <type of v>". */
enum shoal_err json_wrong(struct json_reader *r, struct json_value v, const char *wanted);
/* "unknown key \"..\"". */
enum shoal_err json_unknown_key(struct json_reader *r, struct slice key);
/* Add a key or an index to the place that the error's text begins with, if the error is about a
 * value of the request. Return rc. */
enum shoal_err json_at(struct json_reader *r, enum shoal_err rc, struct slice name);
enum shoal_err json_at_index(struct json_reader *r, enum shoal_err rc, size_t index);

/* --- values -----------------------------------------------------------------------------------*/

/* A whole number. SHOAL_EVALIDATION "value 0 invalid, must be 1 or larger". */
SHOAL_MUST_CHECK enum shoal_err json_u64_within(struct json_reader *r, struct json_value v,
                                                uint64_t min, uint64_t max, uint64_t *out);
SHOAL_MUST_CHECK enum shoal_err json_u32_within(struct json_reader *r, struct json_value v,
                                                uint32_t min, uint32_t max, uint32_t *out);

/* --- takers ----------------------------------------------------------------------------------- */

json_take_fn json_take_bool; /* a bool */
json_take_fn json_take_u32;  /* a uint32_t within the key's bounds */
json_take_fn json_take_u64;  /* the same in a uint64_t */
json_take_fn json_take_f32;  /* a float */
json_take_fn json_take_text; /* a struct slice */

/* These store nothing. json_take_seen takes any value, which another step reads; hints change no
 * result, so only their type is checked. */
json_take_fn json_take_seen;
json_take_fn json_take_object_hint;

#endif
