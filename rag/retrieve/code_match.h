/* Code match: whether a passage is source code, and defines a name that a query spells.
 *
 * The callers and the tests of a function repeat its name, so words and vectors prefer them to its
 * definition. A query spells a name if it has all of its parts: "retry limit" spells RETRY_LIMIT
 * and retryLimit, but not testRetryLimit.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_RETRIEVE_CODE_MATCH_H
#define SHOAL_RAG_RETRIEVE_CODE_MATCH_H

#include "rag/retrieve/passages.h"
#include "text/words.h"

struct code_match {
    bool is_code;
    float share; /* 0..1: how many of the query's content words the best spelled name has */
};

/* Gives the words of a text, with each identifier split into its parts. Only their stems and flags
 * are valid. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err code_match_words(struct slice text, struct arena *arena,
                                                 struct words *out);
/* `asked` is from code_match_words(). SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err code_match_find(const struct words *asked, const struct passage *p,
                                                struct code_match *out);

#endif
