/* Procedure: the numbered steps of a text, with all that stands between them.
 *
 * A step is a line that begins with "3.", "3)" or "Step 3". The steps of a procedure are indented
 * alike, and count up from 1.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_PROCEDURE_H
#define SHOAL_SERVER_RAG_ANSWER_PROCEDURE_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

/* No step is taken that would make a procedure longer. */
#define PROCEDURE_BYTES_MAX 4000

/* Everything is a slice of the text. */
struct procedure {
    struct slice introduction; /* the paragraph before the steps if it ends with a colon */
    struct slice steps;
    struct slice quoted; /* the steps that the quote has a part of; may be empty */
    unsigned steps_len, quoted_len;
    bool is_cut;    /* More steps follow. */
    bool is_opened; /* The quote leads into step 1, or from it into step 2. */
};

/* Returns the number of the step that the line begins, or 0. */
unsigned procedure_step_number(struct slice line);
/* Tells whether any line of the text begins a step. */
bool procedure_has_step(struct slice text);
/* Finds the procedure of two steps or more that a part of the text introduces, or stands in. */
bool procedure_find(struct slice text, struct slice quote, struct procedure *out);

#endif
