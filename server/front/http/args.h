/* Query arguments of the HTTP API: wait, ordering, timeout, consistency; and Shoal's own, as trace.
 *
 * The log of a shard gives all writes one order, so every `ordering` that can be asked for is kept.
 * Of `consistency` there are two: any replica's state, and the latest one, which a majority has
 * agreed on. Qdrant's words for the second are taken, and so are numbers of replicas, which can ask
 * for no more than that.
 *
 * An argument that a route does not know has no effect, as clients of the Qdrant API expect; on our
 * own routes (/v1) it is refused, since "tiemout=5" would otherwise be lost without a word.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_HTTP_ARGS_H
#define SHOAL_SERVER_FRONT_HTTP_ARGS_H

#include "base/err.h"
#include "base/json/json_type.h"
#include "server/front/http/http_request.h"
#include "server/service/call.h"

#include <stdbool.h>
#include <stdint.h>

/* The argument `partial` as a header field, for gRPC and for clients that cannot add arguments. */
#define PARTIAL_FIELD "Shoal-Partial"

/* Beside the options, this flag says that the route reads the other arguments. */
#define REST_ARGS_OTHERS (1U << OPTIONS_LEN)

/* `known`: enum option_flag, or-ed. SHOAL_EINVAL and SHOAL_EVALIDATION name the argument. */
SHOAL_MUST_CHECK enum shoal_err rest_args_parse(const struct http_request *req, unsigned known,
                                                struct call_options *out, struct errbuf *why);
/* Returns whether the name is that of one of these options. */
bool rest_args_has(unsigned known, struct slice name);
/* Says that the route has no argument of this name, and names those that it has: the keys of
 * `others`, which may be NULL, and the options. SHOAL_EINVAL. */
enum shoal_err rest_args_refuse(struct slice name, unsigned known, const struct json_type *others,
                                struct errbuf *why);
/* Refuses a header that makes a write conditional, as If-Match does. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err rest_args_refuse_conditions(const struct http_request *req,
                                                            struct errbuf *why);
/* Digits alone. False: none, or more than `max`, which is below 2^60. */
bool rest_read_number(struct slice s, uint64_t max, uint64_t *out);

#endif
