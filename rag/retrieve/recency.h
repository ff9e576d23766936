/* Recency: lets a newer passage pass an older one that fits the question a little better.
 *
 * A passage's *boost* is 1 + weight * 2^(-age / half-life). It multiplies the relevance, which
 * means the same for all questions, unlike the signals: among few passages the second best has none
 * of those. So no age makes up for more than a factor of 1 + weight, and passages of one age keep
 * their order. A passage that hardly fits gets none of its boost: among those the relevance says
 * little, and any new one would pass an old one that answers in other words.
 *
 * Threads: any. */
#ifndef SHOAL_RAG_RETRIEVE_RECENCY_H
#define SHOAL_RAG_RETRIEVE_RECENCY_H

#include "rag/retrieve/signals.h"

/* Reads a struct passages_recency. Its field is borrowed from the request. */
extern const struct json_type recency_type;

/* Gives the path in a head's payload at which the time is read. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err recency_path(struct slice field, struct arena *arena,
                                             struct slice *out);
/* Sets `dated_s` and `boost` of the candidates, by the heads of their documents. One without a time
 * counts as very old. It blocks. Errors as query_fetch's. */
SHOAL_MUST_CHECK enum shoal_err recency_measure(const struct collection *c,
                                                const struct query_context *ctx,
                                                const struct passages_recency *recency,
                                                uint64_t now_s, struct signals_list *found,
                                                struct errbuf *why);

/* Returns the relevance times as much of the boost as it has earned. */
float recency_worth(const struct passage *p);
/* Returns whether a passage that trails another by `gap` in the sum of the signals comes before it
 * for its age. */
bool recency_passes(const struct passage *p, const struct passage *other, float gap);
/* Returns whether a passage stands before another and is clearly newer, so that it has the last
 * word where they disagree. Never without the option. */
bool recency_supersedes(const struct passage *p, const struct passage *other);

#endif
