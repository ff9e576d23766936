/* Word writer: makes word segments in memory, from the tokens of texts or from other segments. The
 * same rows with the same words give the same bytes either way.
 *
 * Tokens are gathered in a hash table, which has each word once with a chain of its postings. Only
 * the different words are sorted, at the end. Lucene and tantivy do the same.
 *
 * Threads: a writer belongs to one thread. */
#ifndef SHOAL_SHARD_WORD_WRITER_H
#define SHOAL_SHARD_WORD_WRITER_H

#include "shard/segment/word_parts.h"

#define WORD_MERGE_MAX 32U

struct cut_word;
struct word_slot;

struct word_writer {
    struct word_slot *table;
    size_t table_len, words_len;
    uint64_t multiplier; /* random, so that no text can be made to collide in the table */
    struct buf words, postings, rows;
    struct cut_word *cache;   /* by the hashes of words; one displaces another */
    struct cut_word *cutting; /* the entry that takes the next tokens; may be NULL */
    uint32_t length;          /* tokens of the row under way */
    uint32_t row_begin;       /* its first posting */
    uint32_t position;        /* the last one that the row has used */
    uint32_t step;            /* from there to the next token's; 0: tokens are counted instead */
    bool has_positions;       /* The caller may set it before the first token. */
    bool has_failed;
};

void word_writer_init(struct word_writer *w); /* allocates nothing */
void word_writer_release(struct word_writer *w);
/* Adds a token to the row under way. Returns false when out of memory, which finishing reports. */
bool word_writer_add(struct word_writer *w, uint64_t code, struct slice token);
/* Adds the tokens that a word, which is not empty, has given before in this context. False: they
 * are not known, and the tokens up to the next call count as the word's. */
bool word_writer_repeat(struct word_writer *w, struct slice word, uint32_t context);
/* With `has_positions`, each text is added in two passes. The second one gives positions, and has
 * only the tokens that a phrase can ask for. */
void word_writer_set_pass(struct word_writer *w, bool is_for_positions);
/* Ends the row under way, which may have no token. Rows ascend. */
void word_writer_end_row(struct word_writer *w, uint16_t row);
/* The memory that it holds. */
size_t word_writer_bytes(const struct word_writer *w);
/* Needs a row at least. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err word_writer_finish(const struct word_writer *w, uint32_t field,
                                                   uint64_t block, struct word_segment **out,
                                                   struct errbuf *why);

/* Merges the living rows of up to WORD_MERGE_MAX parts of one block, whose segments are intact.
 * Nothing remains of other rows, not even their words. The result has positions if all parts have.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err word_writer_merge(const struct word_part *parts, size_t len,
                                                  struct word_segment **out, struct errbuf *why);

#endif
