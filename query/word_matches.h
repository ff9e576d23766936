/* Word matches: the BM25 scores of some points for several texts, and which words of each text they
 * have. One round of requests gives both, since the shards send the points' postings along with the
 * counts of the words. A point that the caller may not see has no word.
 *
 * Threads: any; blocks. Results lie in ctx->arena. */
#ifndef SHOAL_QUERY_WORD_MATCHES_H
#define SHOAL_QUERY_WORD_MATCHES_H

#include "query/query.h"

/* What one text finds. All lists are NULL unless its field has a text index that scores. */
struct word_matches {
    float *scores; /* of each point, as a search gives them; 0: it has no word */
    /* The text's tokens (word_code.h), ascending, as far as any point has them that the caller
     * sees. That point need not be listed. */
    const uint64_t *codes;
    size_t len;
    bool *has; /* has[word * points + point] */
};

struct word_matches_query {
    const struct query_text *texts;
    size_t texts_len;
    const struct point_id *ids; /* none twice */
    size_t ids_len;             /* 1..SHARD_WORDS_IDS_MAX */
};

/* out[i] is for texts[i]. SHOAL_EUNSUPPORTED: a node of 0.6.0 has sent no postings. Other errors
 * are those of a search. */
SHOAL_MUST_CHECK enum shoal_err word_matches_find(const struct collection *c,
                                                  const struct query_context *ctx,
                                                  const struct word_matches_query *q,
                                                  struct word_matches *out, struct errbuf *why);

/* Returns the place of a code among the words, or m->len. */
size_t word_matches_place(const struct word_matches *m, uint64_t code);

#endif
