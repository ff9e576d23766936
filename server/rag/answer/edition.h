/* Edition: which documents are editions of each other, and which of them answers a question.
 *
 * Two documents are editions if they have one title, or one name but for its digits. Their age is
 * the date or the version in their path, title or first lines. If the question names a year, the
 * edition that held then answers, and otherwise the newer one.
 *
 * Private to the directory. Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_EDITION_H
#define SHOAL_SERVER_RAG_ANSWER_EDITION_H

#include "server/rag/retrieve/passages.h"

/* Tells whether the documents of the passages are editions of each other. */
bool edition_is_other(const struct passage *a, const struct passage *b);
/* Returns the year of the passage's document, or 0. */
unsigned edition_year(const struct passage *p);
/* Returns above 0 if `a` is the edition that answers, below 0 if `b` is, and 0 if that is not
 * plain. *is_asked tells whether the question names a year in which it held. */
int edition_compare(struct slice question, const struct passage *a, const struct passage *b,
                    bool *is_asked);
/* Tells whether the document is one of three or more that each are of a day, as minutes are. */
bool edition_is_of_series(const struct passages *found, const struct passage *of);
/* Tells whether the question names something of a's path or title that b's have not, such as a
 * customer. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err edition_is_named_apart(struct slice question,
                                                       const struct passage *a,
                                                       const struct passage *b, struct arena *arena,
                                                       bool *out);
/* Finds the first passage of the edition that should answer in place of the document of `of`, or
 * NULL. Nothing replaces a document of one day, such as minutes or an invoice. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err edition_find_successor(struct slice question,
                                                       const struct passages *found,
                                                       const struct passage *of,
                                                       struct arena *arena,
                                                       const struct passage **out);

struct earlier_edition {
    struct slice document; /* Empty: none is asked for, or none was found. */
    struct slice question; /* without the word that asks for it */
};

/* "The old policy" is the edition before the newest, among the editions of the first passage's
 * document. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err edition_find_earlier(struct slice question,
                                                     const struct passages *found,
                                                     struct arena *arena,
                                                     struct earlier_edition *out);

#endif
