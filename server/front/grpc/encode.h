/* Encoding: a reply of the REST API becomes a message of gRPC. Members that the message has no
 * field for are left out. The results of points take another way (encode_points.h).
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_GRPC_ENCODE_H
#define SHOAL_SERVER_FRONT_GRPC_ENCODE_H

#include "base/json/json.h"
#include "server/front/grpc/schema.h"

/* Appends the message. SHOAL_EUNSUPPORTED: a value does not fit its field; SHOAL_ETOOBIG;
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err grpc_encode(const struct proto_message *type,
                                            struct json_value reply, struct buf *out,
                                            struct errbuf *why);

#endif
