/* Tool call: the result of a tool (rag/service/tools/tool_run.h) in the form of MCP.
 *
 * Threads: as server/service/call.h. */
#ifndef SHOAL_RAG_FRONT_MCP_TOOL_CALL_H
#define SHOAL_RAG_FRONT_MCP_TOOL_CALL_H

#include "rag/service/tools/tools.h"
#include "server/service/call.h"

/* Runs the tool, and writes the members of its result into the object that is open. A failure is a
 * result too, with "isError", since the assistant may be able to mend it. `arguments` is an object,
 * or NULL if there are none. It blocks until the operation has ended. */
void mcp_tool_call(struct call *request, const struct tool *tool, const struct tool_scope *scope,
                   const struct json_value *arguments, struct json_writer *w);

/* Writes the member "instructions". If the scope has a collection, they tell what the tool `status`
 * shows this caller of it. It blocks for some seconds at most. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err mcp_write_instructions(struct call *request,
                                                       const struct tool_scope *scope,
                                                       struct json_writer *w);

#endif
