/* Trace: how the searches of a request were done, told beside its result when ?trace=true asks for
 * it: an array with an object for each search, with its times, and of every shard the plan: how
 * many points the filter let through, what was scanned, and which condition no index answers.
 *
 * Threads: the request's own. */
#ifndef SHOAL_SERVER_FRONT_HTTP_TRACE_H
#define SHOAL_SERVER_FRONT_HTTP_TRACE_H

#include "server/front/http/call.h"

/* Nothing when no trace is asked for. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rest_trace_add(struct rest_call *call,
                                               const struct query_answer *answer);
/* "trace", as a member of the object that is open, if there is one. */
void rest_trace_put(struct rest_call *call);

#endif
