/* Edition: the section of a later edition that stands in the place of a quoted one.
 *
 * Two documents are editions of one if their paths or their titles differ only in dates and
 * versions. Two sections are the same if their headings do. No model has to find an answer in the
 * later one, which may say it in other words.
 *
 * Private to the directory. Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_EDITION_H
#define SHOAL_RAG_ANSWER_EDITION_H

#include "rag/answer/candidate.h"

struct later_section {
    struct candidate_quote quote; /* It has no passage if there is no such section. */
    /* The documents may as well be entries of a series, such as minutes. They differ only by the
     * month or the day, or have no headings. */
    bool is_unsure;
};

/* Finds the latest one among the passages. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err edition_find_later(const struct passages *found,
                                                   const struct candidate_quote *quoted,
                                                   struct later_section *out);

#endif
