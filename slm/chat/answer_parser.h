/* Answer parser: divides what a model writes into its text and its tool calls, as they come, and
 * leaves out its thoughts and the marks of its format. Private to the room.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SLM_CHAT_ANSWER_PARSER_H
#define SHOAL_SLM_CHAT_ANSWER_PARSER_H

#include "slm/chat/llama_common.h"

enum answer_state {
    ANSWER_GOES_ON,
    ANSWER_IS_WHOLE,
    ANSWER_IS_CUT,
};

struct answer_parser;

/* The layout outlives the parser. The prompt has ended with `opening` behind the layout's own. The
 * answer ends after calls_max calls, which is at most CHAT_TOOL_CALLS_MAX. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err answer_parser__new(struct chat_layout *layout, struct slice opening,
                                                   size_t calls_max, struct answer_parser **out);
void answer_parser__free(struct answer_parser *p); /* NULL is fine */

/* What the last bytes have brought. It is borrowed until the next push. */
struct answer_news {
    struct slice text;
    const struct tool_call_delta *deltas; /* without ids */
    size_t deltas_len;
    bool has_calls; /* in all of the answer */
};

/* Takes the bytes of a token. SHOAL_EIO: the model has left its format; SHOAL_ETOOBIG,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err answer_parser__push(struct answer_parser *p, struct slice bytes,
                                                    enum answer_state state,
                                                    struct answer_news *out, struct errbuf *why);
/* Returns whether the last call that may come is whole, or a mark has come that ends an answer. */
bool answer_parser__has_ended(const struct answer_parser *p);

#endif
