/* Toolbox: the tools that a capable model may call during an answer. The service provides them.
 *
 * Threads: that of the answer; a call blocks. Results lie in the answer's arena. */
#ifndef SHOAL_RAG_ASK_TOOLBOX_H
#define SHOAL_RAG_ASK_TOOLBOX_H

#include "base/err.h"
#include "slm/chat_types.h"

/* This tells which struct an operation replies with, and so how that becomes evidence. */
enum tool_evidence {
    EVIDENCE_NONE, /* Answers do not have the tool. */
    EVIDENCE_JSON, /* any reply */
    EVIDENCE_PASSAGES,
    EVIDENCE_GREP_PAGE,
    EVIDENCE_READING,
    EVIDENCE_SQL_RESULT,
};

/* These bound one result. */
struct tool_bounds {
    uint32_t hits, tokens;
    uint64_t deadline_ns;
};

struct tool_result {
    enum tool_evidence evidence;
    const void *reply;
    struct slice json;   /* the reply as MCP shows it */
    const char *warning; /* may be NULL */
    uint64_t cost;       /* It has been charged already. */
};

struct toolbox {
    enum shoal_err (*list)(void *arg, struct chat_tools *out);
    /* Errors are those of the tool's operation. */
    enum shoal_err (*call)(void *arg, const struct tool_call *call, struct tool_bounds bounds,
                           struct tool_result *out, struct errbuf *why);
    void *arg;
};

#endif
