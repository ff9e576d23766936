/* What the parsers of bodies share: the values that occur everywhere, each as a taker
 * (base/json/json_read.h). The context of the reader is a struct rest_scope.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_TAKE_H
#define SHOAL_SERVER_FRONT_QDRANT_TAKE_H

#include "server/catalog/refusals.h"
#include "server/front/qdrant/parse.h"
#include "server/front/qdrant/schemas.h"
#include "server/service/request.h"

/* --- values --------------------------------------------------------------------------------- */

json_take_fn rest_take_limit; /* a uint32_t from 1 */
json_take_fn rest_take_path;  /* a struct slice: a checked path into a payload (json_path.h) */
json_take_fn rest_take_with_payload; /* a struct rest_select */
json_take_fn
    rest_take_with_vector; /* true, false, or names: a uint32_t with a bit for each space */
/* The name of a vector; the uint32_t is its space. SHOAL_EINVAL as refuse_vector_name has it. */
json_take_fn rest_take_using;
json_take_fn rest_take_names; /* of vectors: a uint32_t with a bit for each */

json_take_fn rest_take_ids; /* a struct rest_ids */
/* "key", or {"key", "direction": "asc" or "desc", "start_from": a number or a date}; a struct
 * shard_order. */
json_take_fn rest_take_order_by;
/* An object, by the keys of its key's type. Unlike json_type_read, it keeps what the struct has
 * already, and only reports unknown keys. */
json_take_fn rest_take_members;
/* Finds the index of the value among the words of the type. Returns false if it is none of them. */
bool rest_find_word(const struct json_type *t, struct json_value v, unsigned *out);

/* An object that has no effect. The reply names its key, unless it is empty. */
json_take_fn rest_take_ignored;

/* Entries of tables of keys for these. */
#define REST_MEMBERS(key, of) JSON_BY(key, rest_take_members), .type = &(of)
#define REST_TO_LIMIT(key, s, member) \
    JSON_FIELD_AS(key, s, member, qdrant_limit_type), .take = rest_take_limit
#define REST_TO_PATH(key, s, member) \
    JSON_FIELD_AS(key, s, member, filter_path_type), .take = rest_take_path
#define REST_TO_SELECT(key, s, member) \
    JSON_FIELD_AS(key, s, member, qdrant_with_payload_type), .take = rest_take_with_payload
#define REST_TO_SPACES(key, s, member) \
    JSON_FIELD_AS(key, s, member, qdrant_with_vector_type), .take = rest_take_with_vector

/* --- vectors -------------------------------------------------------------------------------- */

/* SHOAL_EINVAL as refuse_vector_name has it. */
SHOAL_MUST_CHECK enum shoal_err rest_find_space(struct json_reader *r, struct slice name,
                                                uint32_t *space);
/* What is wrong with a vector to be kept, whatever its space: SHOAL_EVALIDATION, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err rest_check_vector(struct json_reader *r, struct json_value v);
/* A vector of a space, of its kind, checked and in the arena; *len as in struct vectors. */
SHOAL_MUST_CHECK enum shoal_err rest_keep_vector(struct json_reader *r, struct json_value v,
                                                 uint32_t space, const float **out, uint32_t *len);
/* All vectors of a point, a struct vectors: one by itself, or a map of names, which may be empty.
 */
json_take_fn rest_take_vectors;
/* The vector of a query: by itself, or a map whose one name is that of the space. */
SHOAL_MUST_CHECK enum shoal_err rest_keep_query(struct json_reader *r, struct json_value v,
                                                uint32_t space, const float **out, uint32_t *len);
/* What the vectors of an op look like. */
void rest_fill_dims(const struct json_reader *r, struct op *op);

#endif
