/* Word phrase: finds the rows of a word part that have some words next to each other, by the
 * positions in its segment (word_segment.h).
 *
 * Each position of the rarest word says where the others must stand. Their lists are searched by
 * doubling steps, so a common word costs little beside a rare one.
 *
 * Threads: a phrase belongs to one thread. */
#ifndef SHOAL_SHARD_WORD_PHRASE_H
#define SHOAL_SHARD_WORD_PHRASE_H

#include "shard/segment/word_parts.h"

struct word_phrase {
    const struct slice *words;
    size_t len;                   /* not 0 */
    struct word_positions *lists; /* scratch, one for each word */
};

/* Sets bits in two bitmaps of the part's block: in `sure` for its rows that have the phrase, and in
 * `open` for those that only their payloads decide. Returns false, and sets none, if the part is
 * pending or has no positions. It ends early when the thread's work meter stops. */
bool word_phrase_find(const struct word_phrase *p, const struct word_part *part, uint64_t *sure,
                      uint64_t *open);

#endif
