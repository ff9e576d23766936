/* Tool calls: the calls of one reply, put together from the deltas that stream them.
 *
 * Threads: one at a time. */
#ifndef SHOAL_MODELS_TOOL_CALLS_H
#define SHOAL_MODELS_TOOL_CALLS_H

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

/* Smaller models end their text with a bare call: its JSON, without the marks of their format.
 * This returns where one may begin, which is at the first line with a brace in front, or the end.
 */
size_t tool_calls_find_bare(struct slice text);
/* If there is no call and the text has a bare one of these tools, that is moved from the text to
 * the calls. Lines behind it go too, since they were written without its result. `number` makes
 * its id unique in the conversation. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tool_calls_take_bare(struct tool_calls *c, struct buf *text,
                                                     const struct chat_tools *tools, size_t number,
                                                     struct arena *arena);

#endif
