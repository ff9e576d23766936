/* Word cache: the word lists (word_list.h) that recent searches have read. A common word fills
 * a hundred pages of each block in state.mdb, and nearly every query has such a word.
 *
 * Before the writer commits a change of a block's word counts, it notes the log index of the change
 * here. A list is kept with the index that was noted for its block, and is used only while that is
 * still the one. A reader whose view is older than the change reads its lists from the store and
 * does not keep them. So new rows leave the lists of all earlier blocks valid.
 *
 * The lists take WORD_CACHE_ROW_BYTES for each point at most. The one that was not used for the
 * longest time goes first.
 *
 * Threads: any. The lock is held for a lookup, and never while a list is read. */
#ifndef SHOAL_SHARD_WORD_CACHE_H
#define SHOAL_SHARD_WORD_CACHE_H

#include "base/thread.h"
#include "shard/state/word_list.h"

#include <stdatomic.h>

#define WORD_CACHE_ROW_BYTES 96U
/* Blocks whose numbers differ by a multiple of this count as changed together. */
#define WORD_CACHE_BLOCKS 256U

struct word_entry;

struct word_cache {
    _Atomic uint64_t changed[WORD_CACHE_BLOCKS]; /* log indexes */
    struct mutex lock;                           /* guards the rest */
    struct word_entry **buckets;
    size_t buckets_len; /* a power of two, or 0 */
    struct word_entry *newest, *oldest;
    size_t len, bytes;
};

void word_cache_init(struct word_cache *c); /* allocates nothing */
void word_cache_release(struct word_cache *c);

/* Notes that the log entry with this index changes word counts of the row. */
void word_cache_note(struct word_cache *c, uint64_t row, uint64_t index);

/* One text index in a read transaction, and the shard's numbers in that transaction. */
struct word_source {
    struct word_cache *cache;
    struct postings postings;
    uint32_t field;
    uint64_t applied, next_row, points;
};

/* The lengths of a block that begins before next_row, and the list of a word in that block. The
 * caller gives *out back with word_cache_unref; it is NULL on failure. Errors as word_list_read. */
SHOAL_MUST_CHECK enum shoal_err word_cache_lengths(struct word_source *r, uint64_t block,
                                                   struct word_list **out, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err word_cache_word(struct word_source *r, uint64_t block,
                                                uint64_t code, const struct word_list *lengths,
                                                struct word_list **out, struct errbuf *why);
void word_cache_unref(struct word_list *list); /* NULL is fine */

#endif
