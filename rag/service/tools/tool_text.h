/* Tool text: the results of tools as short plain text, which costs an assistant less than JSON.
 *
 * A place is written as the tool `read` takes it. A line in square brackets tells what was left
 * out, and how to get it.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_SERVICE_TOOLS_TOOL_TEXT_H
#define SHOAL_RAG_SERVICE_TOOLS_TOOL_TEXT_H

#include "base/buf.h"
#include "base/json/json.h"

struct call;

struct tool_text {
    struct json_value arguments;
    struct call *call;
    const void *request, *reply; /* of the tool's operation */
    struct json_value json;      /* the same reply; tool_text_hits does not get it */
    struct arena *arena;
    struct buf *out;
};

/* Appends to t->out, whose `failed` tells of an error. */
typedef void tool_text_fn(const struct tool_text *t);
tool_text_fn tool_text_hits, tool_text_lines, tool_text_answer, tool_text_outline,
    tool_text_reading, tool_text_list, tool_text_status, tool_text_tables, tool_text_rows;

struct browsed_page;
/* Tells the counts, kinds and folders in a bounded text that may stand among instructions. */
void tool_text_holdings(const struct browsed_page *p, struct arena *arena, struct buf *out);
/* Appends a name in quotes, as a glob that matches it. Since anybody may have chosen the name, it
 * keeps only a few words, with no blank, markup or invisible character between them. */
void tool_text_label(struct slice name, struct arena *arena, struct buf *out);

#endif
