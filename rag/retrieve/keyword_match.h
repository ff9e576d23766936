/* Keyword match: what the word indexes say about a question's keywords in its candidates.
 *
 * The shards send the candidates' postings once (query/word_matches.h). They give the BM25 scores
 * and the overlap (text/overlap.h): a passage has a word as it was typed, or in another form with
 * the same stem. Only what the indexes cannot tell is looked for in the candidates' texts. That is
 * a word that no passage has as typed, such as a misspelt one, and one that the indexes take apart,
 * such as a version or a pair of ideographs.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_RETRIEVE_KEYWORD_MATCH_H
#define SHOAL_RAG_RETRIEVE_KEYWORD_MATCH_H

#include "rag/retrieve/passages.h"

struct keyword_match {
    const struct collection *collection;
    const struct query_context *ctx;
    struct slice keywords; /* of the question (keywords.h) */
    struct slice topic;    /* of the conversation; may be empty */
    struct passage *list;
    size_t len; /* 1..PASSAGES_CANDIDATES_MAX */
};

/* Sets each candidate's `overlap` and `topic`, and adds its raw BM25 scores to its signals of words
 * and name. A field without a fitting index adds nothing. Errors as query_run's. */
SHOAL_MUST_CHECK enum shoal_err keyword_match_measure(const struct keyword_match *m,
                                                      struct errbuf *why);

#endif
