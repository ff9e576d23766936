/* Tool calls: the calls of one reply, put together from the deltas that stream them.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SERVER_MODELS_TOOL_CALLS_H
#define SHOAL_SERVER_MODELS_TOOL_CALLS_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "slm/chat_types.h"

/* It begins zeroed, and all that it points to lies in the arena. */
struct tool_calls {
    struct tool_call *list;
    size_t len;
    char *arguments; /* of the last call */
    size_t capacity;
};

/* SHOAL_EPROTO: the delta is neither of the last call nor of the next. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tool_calls_add(struct tool_calls *c,
                                               const struct tool_call_delta *delta,
                                               struct arena *arena);

/* Smaller models write a call as their text, without the marks of their format. If there is no call
 * and all of `text` is the JSON of one for these tools, it is added and the text is emptied.
 * `number` makes its id unique in the conversation. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tool_calls_take_bare(struct tool_calls *c, struct buf *text,
                                                     const struct chat_tools *tools, size_t number,
                                                     struct arena *arena);

#endif
