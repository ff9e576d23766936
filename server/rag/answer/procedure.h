/* Procedure: items that count up from 1, with all that stands between them. They need not be one
 * list, for a command or a remark between two steps often ends that.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_PROCEDURE_H
#define SHOAL_SERVER_RAG_ANSWER_PROCEDURE_H

#include "text/parts.h"

#define PROCEDURE_BYTES_MAX 4000 /* No step is taken that would make it longer. */

struct procedure {
    size_t introduction; /* begins the paragraph that announces the steps, or else the first step */
    struct part_range steps;
    struct part_range quoted; /* the steps that the quote has a part of; may be empty */
    unsigned steps_len, quoted_len;
    bool is_cut;    /* More steps follow. */
    bool is_opened; /* The quote leads into step 1, or from it into step 2. */
};

/* Finds the procedure of two steps or more that a quote introduces, or stands in. */
bool procedure_find(const struct parts *p, struct part_range quote, struct procedure *out);

#endif
