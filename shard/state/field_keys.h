/* Field keys: turns payload values into the keys under which a payload index stores them (values,
 * traits and codes: postings.h). Filters use the same functions to look them up.
 *
 *     type       indexes         keys
 *     keyword    texts           a value for each
 *     uuid       texts           a value for each; all spellings of a UUID have the same
 *     integer    integers        a value for each (lookup), a code for each number (range)
 *     float      numbers         a code for each
 *     bool       true, false     a value for each
 *     datetime   texts           a code for each that is a moment
 *     text       texts           each text as it is, for the word index (word_index.h)
 *     geo        {lon, lat}      the codes of geo_cells.h; a trait when it is not on the globe
 *
 * Types are strict, as in filters: a keyword index ignores the number 1. Of an array at the
 * path the elements are indexed, one level deep. The code of a number is that of the nearest
 * double, so from 2^53 on several integers share a code.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SHARD_FIELD_KEYS_H
#define SHOAL_SHARD_FIELD_KEYS_H

#include "base/point/scalar.h"
#include "shard/field/field.h"
#include "shard/field/geo.h"
#include "shard/field/integer.h"
#include "shard/state/postings.h"

/* A longer text is cut there, and a hash of all of it is appended. Two texts may share such a
 * value. */
#define FIELD_TEXT_MAX 128

struct field_value {
    uint8_t bytes[POSTING_VALUE_MAX];
    size_t len;
    bool exact; /* no other payload value has these bytes */
};

static inline struct slice field_value_slice(const struct field_value *v)
{
    return slice_make(v->bytes, v->len);
}

void field_value_text(const struct field *f, struct slice text, struct field_value *out);
void field_value_int(struct integer n, struct field_value *out);
void field_value_bool(bool yes, struct field_value *out);
/* Decodes a value; a text is copied to `text`. SHOAL_ETOOBIG: the text was cut; SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err field_value_read(struct slice bytes, char text[FIELD_TEXT_MAX],
                                                 struct scalar *out);
/* The bytes with which the values of all keywords with this prefix begin. False when it is too
 * long. */
bool field_value_prefix(struct slice prefix, struct field_value *out);
/* Reads {lon, lat} as filters do: from any object with the two numbers, on the globe or
 * not. */
bool field_place(struct json_value v, struct geo_point *out);
/* Codes have the order of the numbers or moments. -0.0 and 0.0 share a code. */
uint64_t field_code_number(double x);
uint64_t field_code_moment(int64_t us);
/* Decode them. */
double field_number_of(uint64_t code);
int64_t field_moment_of(uint64_t code);

/* Returns whether the payload leaves the path to a head (base/point/shared_member.h). */
bool field_lies_in_head(const struct json_path *path, struct json_value payload,
                        struct point_id *head);

/* Calls `each` with all keys of a payload, perhaps with some of them twice. Stops at the first
 * failure. */
typedef enum shoal_err field_key_fn(void *arg, enum posting_kind kind, struct slice value,
                                    uint64_t code);
enum shoal_err field_keys_each(const struct field *f, struct json_value payload, field_key_fn *each,
                               void *arg);

#endif
