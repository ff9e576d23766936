/* Notes: what an evaluation says beside its figures, so that nothing is counted or left out in
 * silence.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_EVAL_NOTES_H
#define SHOAL_CLIENT_EVAL_NOTES_H

#include "base/buf.h"

#define EVAL_NOTES_BYTES_MAX (1U << 20)
#define EVAL_EXAMPLES_MAX 3
#define EVAL_EXAMPLE_BYTES_MAX 512

/* Each note is a line, and equal ones are kept once. A failure stays in text.failed. */
struct eval_notes {
    struct buf text;
};

/* Counts the cases of one kind, and keeps the first distinct ones. It begins zeroed. */
struct eval_tally {
    size_t count;
    size_t examples_len;
    bool has_more;
    char examples[EVAL_EXAMPLES_MAX][EVAL_EXAMPLE_BYTES_MAX];
};

void eval_tally_add(struct eval_tally *t, struct slice example);

/* Adds "WHAT: COUNT (EXAMPLES)", unless the tally is empty. */
void eval_note_tally(struct eval_notes *n, const struct eval_tally *t, const char *format, ...)
    SHOAL_PRINTF(3, 4);
void eval_note(struct eval_notes *n, const char *format, ...) SHOAL_PRINTF(2, 3);

/* Appends a text with blanks in the place of its control characters. */
void eval_append_line(struct buf *out, struct slice text);

#endif
