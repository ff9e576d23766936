/* Summary: the sentences of a document that say best what it is about, as they stand in it.
 *
 * Small language models write summaries that sound right and are not. A document's own sentences
 * are right by themselves. Chosen are those near the middle of all vectors (a sentence that much of
 * the document is like), sooner at the beginning of the document and of its sections, where authors
 * say what follows, and each unlike those chosen before (maximal marginal relevance, Carbonell and
 * Goldstein, 1998).
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_SUMMARY_H
#define SHOAL_SERVER_RAG_ANSWER_SUMMARY_H

#include "server/rag/retrieve/passages.h"

/* Each needs a vector. So many take as long as storing four passages. */
#define SUMMARY_SENTENCES_MAX 24
#define SUMMARY_CHOSEN_MAX 7

struct summary_sentence {
    size_t text; /* which text it stands in */
    struct slice sentence;
    size_t before; /* sentences like it that stand before it in its section */
};

/* The sentences that mean something without those around them, in order. Where there are none
 * (tables), the rows and items. Of more than SUMMARY_SENTENCES_MAX those that stand nearest to the
 * beginning of their sections. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err summary_list(const struct passage *texts, size_t len,
                                             struct arena *arena, struct summary_sentence *out,
                                             size_t *out_len);

/* Which of the sentences make the summary: up to SUMMARY_CHOSEN_MAX indexes, ascending. `vectors`
 * has a row of dim floats for each, of unit length. `baseline` is fingerprint_baseline's. */
void summary_choose(const struct summary_sentence *sentences, size_t len, const float *vectors,
                    size_t dim, float baseline, size_t *chosen, size_t *chosen_len);

#endif
