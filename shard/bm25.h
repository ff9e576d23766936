/* BM25: finds the best rows for the words of a query, and scores few of the others.
 *
 * The score of a row is a sum over the words of the query that it has: weight * times * (k + 1) /
 * (times + k * (1 - b + b * length / mean length)) (Robertson and Zaragoza, 2009).
 *
 * Each word segment is ranked in the manner of MaxScore (Turtle and Flood, 1995). A step takes the
 * rows that have one word equally often, and the step that can add most comes first. A row becomes
 * a candidate only if the remaining steps could lift it among the best so far, and stays one only
 * as long. So common words are mostly looked up for a few candidates. When the candidates become
 * many, the best of them are scored in full, which shuts most of the others out early.
 *
 * The last candidates are summed again in the order of the query, which makes scores and ties
 * exactly those of scoring every row.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_BM25_H
#define SHOAL_SHARD_BM25_H

#include "base/point/shard_request.h"
#include "index/scan.h"
#include "shard/state/word_index.h"

static inline float bm25_norm(const struct shard_text *q, float length)
{
    return 1 - q->b + q->b * length / q->mean;
}

/* Returns what one word adds to a score. */
static inline float bm25_score(const struct shard_text *q, float weight, float times, float norm)
{
    return weight * times * (q->k + 1) / (times + q->k * norm);
}

/* Pushes the rows of `allowed` that can be among the best to `top`, which is empty. The text index
 * is the first of x->fields. Errors as word_index_each. */
SHOAL_MUST_CHECK enum shoal_err bm25_rank(const struct word_index *x, const struct shard_text *q,
                                          const struct rows *allowed, struct arena *arena,
                                          struct topk *top, struct errbuf *why);

#endif
