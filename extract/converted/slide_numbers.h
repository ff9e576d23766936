/* Slide numbers: which slide of a presentation a converter's text is.
 *
 * Tika gives no numbers, and lists slides in the order of the archive's relationships, hidden ones
 * too. So each text gets the number of the slide in which Shoal's own reader has found most of the
 * same words. Private to the room. Threads: any. */
#ifndef SHOAL_EXTRACT_CONVERTED_SLIDE_NUMBERS_H
#define SHOAL_EXTRACT_CONVERTED_SLIDE_NUMBERS_H

#include "text/document.h"

struct converted_slide {
    struct slice markup;
    struct slice text;
    uint32_t number;    /* from 1; 0: none of the own reader's slides is like it */
    struct slice title; /* of that slide, in the own reader's text; may be empty */
};

/* Sets the numbers and titles. It gives no number twice. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err slide_numbers__find(struct converted_slide *slides, size_t len,
                                                    const struct document *own,
                                                    struct arena *arena);

#endif
