/* Word postings: how often some listed points have each word of a query. They are read from the
 * word index while the words are counted (words.c), so no payload is parsed. A point is only seen
 * in the rows that the count's filter allows.
 *
 * Threads: a struct belongs to one thread. */
#ifndef SHOAL_SHARD_SEARCH_WORD_POSTINGS_H
#define SHOAL_SHARD_SEARCH_WORD_POSTINGS_H

#include "shard/shard_view.h"
#include "shard/state/word_index.h"

struct listed_row;

struct word_postings {
    const struct shard_view *view;
    const struct point_id *ids;
    struct shard_words *out;
    struct arena *arena;     /* of `out` */
    size_t cap;              /* of its postings */
    struct listed_row *rows; /* of the points, ascending; NULL until a part has a word */
    size_t rows_len;
};

/* Gives `out` room for the lengths. The view and the ids are borrowed. SHOAL_ETOOBIG,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err word_postings_init(struct word_postings *p,
                                                   const struct shard_view *v,
                                                   const struct shard_ask_words *q,
                                                   struct arena *arena, struct shard_words *out,
                                                   struct errbuf *why);
/* Adds those of one part of the index. Errors as state_point_get's; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err word_postings_add(struct word_postings *p,
                                                  const struct word_match *m, struct errbuf *why);

#endif
