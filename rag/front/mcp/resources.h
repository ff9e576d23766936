/* Resources: documents as MCP's resources, at "shoal:///COLLECTION/ID". They are listed and read by
 * tools, and so have the rights and limits of those.
 *
 * Threads: as server/service/call.h; the calls block. */
#ifndef SHOAL_RAG_FRONT_MCP_RESOURCES_H
#define SHOAL_RAG_FRONT_MCP_RESOURCES_H

#include "rag/service/tools/tools.h"
#include "server/service/call.h"

/* Writes the members of a method's result into the object that is open. The errors are those of
 * the tool's operation, and request->why explains them. After one, what was written is dropped. */
typedef enum shoal_err mcp_resources_fn(struct call *request, const struct tool_scope *scope,
                                        struct json_value params, struct json_writer *w);
mcp_resources_fn mcp_list_resources, mcp_list_templates, mcp_read_resource;

#endif
