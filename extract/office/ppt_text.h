/* The records of a .ppt file, and the texts in them ([MS-PPT], 2.3.1 and 2.9).
 *
 * Private to ppt.c. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_PPT_TEXT_H
#define SHOAL_EXTRACT_OFFICE_PPT_TEXT_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

struct ppt_record {
    uint32_t type;
    uint32_t instance;
    struct slice data; /* of a container: the records in it */
    struct slice rest; /* behind it */
};

/* Goes on to the next record. False at the end. */
bool ppt_record__next(struct ppt_record *r);
/* Returns the data of the first record of this type, which is empty if there is none. */
struct slice ppt_record__find(struct slice records, uint32_t type);

#define PPT_TEXT_HEADER 3999

/* Hands out the paragraphs of the text whose records begin with its header. `fonts` holds what
 * run__font() says of each font. depth: 0, or from 1 for an item. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err ppt_text__read(struct slice records, const struct buf *fonts,
                                               void (*take)(void *arg, unsigned depth,
                                                            struct slice text),
                                               void *arg);
/* Is it the title of its slide? */
bool ppt_text__is_title(struct slice records);

#endif
