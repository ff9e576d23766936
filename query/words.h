/* Words: what a text asks of a text index, with how rare its words are in the whole collection.
 * The shards are asked first, so that scores mean the same in each of them. Private to query/.
 *
 * Threads: any; memory comes from the context's arena. */
#ifndef SHOAL_QUERY_WORDS_H
#define SHOAL_QUERY_WORDS_H

#include "query/fanout.h"

/* *out is borrowed from the arena and from the node. Errors as shard_words and fanout_judge. */
SHOAL_MUST_CHECK enum shoal_err words_weigh(const struct collection *c,
                                            const struct query_context *ctx,
                                            const struct query_text *text, struct shard_text *out,
                                            struct errbuf *why);

/* These are its steps, for a caller who asks for several texts at once. */
struct shard_request words_request(const struct collection *c, const struct query_context *ctx,
                                   const struct query_text *text);
/* Adds up the counts of a fan-out that has run. Errors as words_weigh's. */
SHOAL_MUST_CHECK enum shoal_err words_sum(const struct fanout *f, struct shard_words *all,
                                          struct errbuf *why);
/* *out takes the codes of `all`, without the words that no text has. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err words_weigh_counts(const struct query_text *text,
                                                   struct shard_words *all, struct arena *arena,
                                                   struct shard_text *out);

#endif
