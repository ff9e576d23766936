/* Answer display: the text of an answer on the terminal, as it streams in.
 *
 * Its first paragraph is bold, prose is wrapped, and fenced code stands as it is. An answer quotes
 * a row as "Boat: Tern | Fee: 12". A line that has a row of the passages is shown as that row's
 * cells, in a table.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_ANSWER_DISPLAY_H
#define SHOAL_CLIENT_CLI_ANSWER_DISPLAY_H

#include "client/cli/display/table_display.h"
#include "text/document.h"

struct answer_display {
    struct arena *arena;
    struct buf passages; /* struct document */
    struct buf held;     /* of the last line, what is not printed yet */
    struct table_display rows;
    size_t column;     /* of the cursor */
    size_t indent;     /* of the last line, if it wraps */
    size_t fence;      /* as for markdown_display_follow_fence() */
    bool is_past_lead; /* The first paragraph has ended. */
    enum shoal_err rc;
};

void answer_display_init(struct answer_display *s, struct arena *arena);
void answer_display_release(struct answer_display *s);
/* Learns a passage's rows. They are borrowed. */
void answer_display_learn(struct answer_display *s, const struct document *passage);
void answer_display_put(struct answer_display *s, struct slice piece);
/* Prints what is held back, and ends the line. Returns the first error of all calls. */
SHOAL_MUST_CHECK enum shoal_err answer_display_end(struct answer_display *s);

#endif
