/* Tools: the operations that MCP offers, each with the fields that an assistant sees. Types, bounds
 * and rights come from the table of operations.
 *
 * Threads: all of this is constant. */
#ifndef SHOAL_SERVER_FRONT_MCP_TOOLS_H
#define SHOAL_SERVER_FRONT_MCP_TOOLS_H

#include "server/front/mcp/fields.h"
#include "server/service/operation.h"

/* What the address that a client was given lets its assistant reach. */
struct mcp_scope {
    struct slice collection; /* empty: each call names one */
    bool may_write;
};

struct mcp_tool {
    const char *name;
    const char *title;
    const char *description;
    const char *operation; /* It has a handler, and no name in its path but the collection's. */
    const struct mcp_field *arguments;
    const struct mcp_field *results;
};

/* SHOAL_ENOTFOUND: there is no such tool, or the scope does not offer it. */
SHOAL_MUST_CHECK enum shoal_err mcp_tool_find(struct slice name, const struct mcp_scope *scope,
                                              const struct mcp_tool **out, struct errbuf *why);
/* Returns the argument that names the tool's collection, or NULL if it has none in this scope. */
const struct mcp_field *mcp_tool_collection(const struct mcp_tool *tool,
                                            const struct mcp_scope *scope);
/* Writes the array of the tools that the scope offers. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err mcp_tools_write(struct json_writer *w,
                                                const struct mcp_scope *scope);

#endif
