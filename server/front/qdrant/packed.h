/* Packed floats: how dense vectors pass between gRPC and the routes without becoming decimal text.
 *
 * In a body a vector is [true, offset, count], which refers to little-endian floats in the bytes
 * that came with the body (http_request.packed). In a reply it is an array of one string, the
 * floats in base64. Both are arrays, so the code that only tells vectors from other values need
 * not know of them. A request without such bytes has neither form.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_PACKED_H
#define SHOAL_SERVER_FRONT_QDRANT_PACKED_H

#include "base/json/json.h"

/* `floats` is a part of `packed`. */
void rest_packed_put_reference(struct json_writer *w, struct slice packed, struct slice floats);
/* As json_len and json_floats, for an array that may be a reference into `packed`. */
size_t rest_packed_len(struct slice packed, struct json_value v);
bool rest_packed_floats(struct slice packed, struct json_value v, float *out, size_t len);

void rest_packed_put_floats(struct json_writer *w, const float *floats, size_t len);
/* Appends the bytes of what rest_packed_put_floats has written. It returns false for any other
 * value. */
bool rest_packed_take_floats(struct json_value v, struct buf *out);

#endif
