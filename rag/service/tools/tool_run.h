/* Tool run: a call of a tool's operation on behalf of the request that brought it. It goes through
 * the service as any other call does, so it has its operation's right, limits, metrics and logs.
 *
 * Threads: it runs on that of the request, and so waits for no pool. */
#ifndef SHOAL_RAG_SERVICE_TOOLS_TOOL_RUN_H
#define SHOAL_RAG_SERVICE_TOOLS_TOOL_RUN_H

#include "rag/ask/ask.h"
#include "rag/service/tools/tools.h"
#include "server/service/call.h"

struct tool_run {
    struct call base;

    /* The caller sets these, and zeroes the rest. */
    struct call *request;
    const struct tool *tool;
    const struct json_value *arguments; /* an object; NULL: none were given */
    /* A call for this question is held to its part of the collection, its filter and `bounds`. */
    const struct ask_request *question;
    struct tool_bounds bounds; /* Its deadline also holds without a question, unless it is 0. */

    const struct tool_field *also; /* the argument that the operation does not have, or NULL */
    const void *reply;
    struct buf result; /* the tool's text, or JSON with its fields alone */
    bool is_text;
    uint64_t files_done, files_total; /* of an ingest into the collection that is under way */
};

/* Blocks until the operation has ended. c->base.why explains an error. The caller releases
 * c->result, also after a failure. */
SHOAL_MUST_CHECK enum shoal_err tool_run(struct tool_run *c, const struct tool_scope *scope);
/* Returns the toolbox that makes its calls like `pattern`, which has a request and a question. */
struct toolbox tool_run_toolbox(struct tool_run *pattern);

#endif
