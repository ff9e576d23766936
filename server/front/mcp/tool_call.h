/* Tool call: a call of a tool's operation on behalf of the request that brought it. It goes through
 * the service as any other call does, so it has its operation's right, limits, metrics and logs.
 *
 * Threads: as server/service/call.h. */
#ifndef SHOAL_SERVER_FRONT_MCP_TOOL_CALL_H
#define SHOAL_SERVER_FRONT_MCP_TOOL_CALL_H

#include "server/front/mcp/tools.h"
#include "server/service/call.h"

/* Runs the tool, and writes the members of its result into the object that is open. A failure is a
 * result too, with "isError", since the assistant may be able to mend it. `arguments` is an object,
 * or NULL if there are none. It blocks until the operation has ended. */
void mcp_tool_call(struct call *request, const struct mcp_tool *tool, const struct mcp_scope *scope,
                   const struct json_value *arguments, struct json_writer *w);

#endif
