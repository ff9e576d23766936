/* Tools: the operations that MCP and answers offer to a language model, each with the fields that
 * the model sees. Types, bounds and rights come from the table of operations.
 *
 * Threads: all of this is constant. */
#ifndef SHOAL_RAG_SERVICE_TOOLS_TOOLS_H
#define SHOAL_RAG_SERVICE_TOOLS_TOOLS_H

#include "rag/ask/toolbox.h"
#include "rag/service/tools/tool_fallback.h"
#include "rag/service/tools/tool_fields.h"
#include "rag/service/tools/tool_text.h"
#include "server/service/operation.h"

/* What the address that a client was given lets its assistant reach. */
struct tool_scope {
    struct slice collection; /* empty: each call names one */
    bool may_write;
    bool is_brief; /* Results are short texts unasked, and the tools for programs are missing. */
};

/* A result in JSON has its warnings in this member. */
#define TOOL_WARNING "warning"

struct tool {
    const char *name;
    const char *title;
    const char *description;
    const char *operation; /* It has a handler, and no name in its path but the collection's. */
    const struct tool_field *arguments;
    const struct tool_field *results;
    tool_text_fn *text; /* NULL: MCP gets the results as JSON */
    /* If set, only this argument asks for the text. Programs parse the JSON of such a tool. */
    const char *text_argument;
    tool_fallback_fn *fallback; /* NULL: the operation is run once */
    bool tells_left_out;        /* Its result always tells what sources leave out. */
    bool is_for_programs;       /* Another tool tells an assistant the same in less text. */
    /* The rest is for answers, which bound a result by this uint32_t of the request. */
    enum tool_evidence evidence;
    struct {
        const char *name;
        uint32_t per_1000_tokens; /* 0: it counts hits */
    } size;
};

/* SHOAL_ENOTFOUND: there is no such tool, or the scope does not offer it. */
SHOAL_MUST_CHECK enum shoal_err tool_find(struct slice name, const struct tool_scope *scope,
                                          const struct tool **out, struct errbuf *why);
/* Returns the argument that names the tool's collection, or NULL if it has none in this scope. */
const struct tool_field *tool_collection(const struct tool *tool, const struct tool_scope *scope);
/* Writes the array of the tools that the scope offers. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tools_write(struct json_writer *w, const struct tool_scope *scope);

/* Returns the argument that an answer's model gets in the place of filter and glob, or NULL. */
const struct tool_field *tool_document(const struct tool *tool);
/* Lists the tools of answers, in the arena. They are always the same. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tools_for_answers(struct arena *arena, struct chat_tools *out);

#endif
