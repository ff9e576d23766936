/* Shoal's own API, under /v1. A body is decoded and a reply is encoded by the types of the
 * operation's handler, so an operation needs no code in this front. */
#ifndef SHOAL_SERVER_FRONT_V1_TYPED_H
#define SHOAL_SERVER_FRONT_V1_TYPED_H

#include "server/front/http/call.h"

/* Runs the operation's handler on a request that the route has decoded, and writes its reply. */
SHOAL_MUST_CHECK enum shoal_err rest_reply(struct rest_call *call, const void *request);

/* An enum caller_need. */
extern const struct json_type rest_right_type;
/* Replies with the bytes that `get` gives, which a browser will neither run nor keep. */
SHOAL_MUST_CHECK enum shoal_err rest_send_bytes(struct rest_call *call, const char *type,
                                                enum shoal_err (*get)(struct call *call,
                                                                      struct slice *out));

#endif
