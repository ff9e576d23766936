/* Tool fallback: what a tool does for an assistant when its operation gives no result.
 *
 * A host gives up after a minute, so an operation that runs out of time is run again without the
 * models that it may have waited for. A host may also force its model to fill every optional
 * argument, and then the places of a `read` contradict each other. A warning tells of each
 * fallback.
 *
 * Threads: as call.h. */
#ifndef SHOAL_RAG_SERVICE_TOOLS_TOOL_FALLBACK_H
#define SHOAL_RAG_SERVICE_TOOLS_TOOL_FALLBACK_H

#include "server/service/call.h"

/* Stands for the `run` of the call's handler. It may change the request, which was made of these
 * arguments. */
typedef enum shoal_err tool_fallback_fn(struct call *call, struct json_value arguments,
                                        void *request, void *reply);
tool_fallback_fn tool_fallback_search, tool_fallback_ask, tool_fallback_put, tool_fallback_read;

#endif
