/* Editions: makes the draft of the best candidate, and minds the documents that disagree with it.
 *
 * A rival is the best candidate of another document that is likely to answer too, and has other
 * numbers or other words of the reader. The two documents are editions if they have one title, or
 * one name but for its digits. If the question names a year, the edition that held then answers.
 * Otherwise the newer edition answers, and a note names the older one. In any other case the answer
 * shows both.
 *
 * Private to the directory. Pure. */
#ifndef SHOAL_SERVER_RAG_ANSWER_EDITIONS_H
#define SHOAL_SERVER_RAG_ANSWER_EDITIONS_H

#include "server/rag/answer/candidate.h"

/* There is a candidate. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err editions_draft(const struct candidates *all,
                                               struct answer_draft *out);
/* Finds the best candidate or, in its place, that of the edition which answers, whether they
 * disagree or not. There is a candidate. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err editions_choose(const struct candidates *all,
                                                const struct answer_candidate **out);

struct earlier_edition {
    struct slice document; /* Empty: none is asked for, or none was found. */
    struct slice question; /* without the word that asks for it */
};

/* "The old policy" is the edition before the newest, among the editions of the first passage's
 * document. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err editions_find_earlier(struct slice question,
                                                      const struct passages *found,
                                                      struct arena *arena,
                                                      struct earlier_edition *out);

#endif
