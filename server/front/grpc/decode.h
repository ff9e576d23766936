/* Decoding: a request of gRPC becomes the target and the body of a request of the REST API.
 *
 * The body is a document that was never text, so both APIs are read by the same rules.
 * Fields that the schema lacks are skipped, as Protocol Buffers demand.
 *
 * Errors: SHOAL_EINVAL for a damaged message, and for what JSON cannot say; SHOAL_ETOOBIG;
 * SHOAL_ENOMEM.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_GRPC_DECODE_H
#define SHOAL_SERVER_FRONT_GRPC_DECODE_H

#include "base/json/json_builder.h"
#include "server/front/grpc/schema.h"

/* Appends `path` with the request's names in the place of its braces, and the query string. */
SHOAL_MUST_CHECK enum shoal_err grpc_decode_target(const struct proto_message *type,
                                                   struct slice message, const char *path,
                                                   struct buf *out, struct errbuf *why);
/* Builds the body, which is an object, with an empty builder. It borrows from `message`. */
SHOAL_MUST_CHECK enum shoal_err grpc_decode_body(const struct proto_message *type,
                                                 struct slice message, struct json_builder *b,
                                                 struct json_value *out, struct errbuf *why);

/* Appends the text with %XX in the place of each byte that is no visible ASCII, or is in `also`. */
void grpc_escape(struct buf *out, struct slice text, const char *also);

#endif
