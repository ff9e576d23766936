/* Word lists: the word counts (word_counts.h) of one block of rows, decoded for ranking.
 *
 * The list of a word has its rows in groups, by how often they have the word. Each group knows its
 * shortest text, which bounds the scores of all its rows. The list of lengths has the length of the
 * text of each row.
 *
 * Threads: a list never changes once it is read. */
#ifndef SHOAL_SHARD_WORD_LIST_H
#define SHOAL_SHARD_WORD_LIST_H

#include "shard/state/postings.h"

/* Stands for the list of lengths among the codes of words. */
#define WORD_LIST_LENGTHS 0

struct word_key {
    uint64_t code; /* word_code, or WORD_LIST_LENGTHS */
    uint64_t block;
    uint32_t field;
};

struct word_group {
    struct rows_block rows;
    float times;
    float length_min;
};

struct word_list {
    void *memory; /* owned; the groups or the lengths lie in it */
    size_t bytes;
    uint32_t len; /* rows that have the word, or a text */

    const struct word_group *groups; /* ascending by times */
    uint32_t groups_len;

    const float *lengths; /* by row; 0: it has no text */
    uint32_t lengths_len;
    uint64_t tokens; /* sum of the lengths */
};

/* Each fills *out, which the caller ends with word_list_release, also after a failure. `rows` is
 * the number of rows that the block has so far, and `lengths` the block's list of lengths.
 * SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err word_list_read_lengths(struct postings *p,
                                                       const struct word_key *key, uint32_t rows,
                                                       struct word_list *out, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err word_list_read(struct postings *p, const struct word_key *key,
                                               const struct word_list *lengths,
                                               struct word_list *out, struct errbuf *why);
void word_list_release(struct word_list *list);

#endif
