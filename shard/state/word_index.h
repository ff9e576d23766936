/* Word index: ties the word parts of a generation (segment/word_parts.h) to state.mdb.
 *
 * Payloads are the truth, and segments are made from them. The postings of a text index say which
 * rows have a text (POSTING_TYPED), and which rows of each file still count (POSTING_FILE). The
 * transaction that changes a payload changes both. When a shard opens, each row with a text that no
 * intact file has becomes pending. That one rule recovers what was in memory at a kill, rebuilds a
 * damaged file, indexes a restored snapshot, and converts the data of earlier versions.
 *
 * Threads: as state.h. Errors, unless others are named: SHOAL_ECORRUPT (of state.mdb, never of a
 * word segment), SHOAL_ENOMEM, SHOAL_EIO, and why the thread's work meter has stopped. */
#ifndef SHOAL_SHARD_WORD_INDEX_H
#define SHOAL_SHARD_WORD_INDEX_H

#include "shard/segment/word_plan.h"
#include "shard/state/postings.h"

/* A transaction and the generation of the same applied index. Only the functions for the writer
 * change the generation. */
struct word_index {
    const struct state *state;
    struct store_txn *txn;
    struct generation *g;
    const struct fields *fields; /* those that are concerned, at least */
};

/* --- for the writer --------------------------------------------------------------------------- */

/* Makes the parts that state.mdb describes. */
SHOAL_MUST_CHECK enum shoal_err word_index_load(const struct word_index *x,
                                                const struct word_files *files, struct errbuf *why);
/* Carries out word_plan_writer until it has no plan. It writes nothing to state.mdb, so no part
 * with a file may be waiting for word_index_store. */
SHOAL_MUST_CHECK enum shoal_err word_index_catch_up(const struct word_index *x, uint64_t published,
                                                    uint64_t bytes_max, uint64_t claimed,
                                                    struct errbuf *why);
/* Lists the rows of files that have changed, and drops empty parts. Needs no `fields`. */
SHOAL_MUST_CHECK enum shoal_err word_index_store(const struct word_index *x, struct errbuf *why);

/* --- for all ---------------------------------------------------------------------------------- */

/* Makes the segment of a plan, in memory. Of many pending rows it takes the first. *out is NULL if
 * a source proves damaged, which calls for another plan. */
SHOAL_MUST_CHECK enum shoal_err word_index_build(const struct word_index *x,
                                                 const struct word_plan *plan,
                                                 struct word_segment **out, struct errbuf *why);

/* The rows that have a word for sure, and those that may have it, in the postings' arena. *is_exact
 * says whether the two are the same. */
SHOAL_MUST_CHECK enum shoal_err word_index_rows(const struct postings *p, uint32_t field,
                                                struct slice word, struct rows *sure,
                                                struct rows *maybe, bool *is_exact,
                                                struct errbuf *why);

/* The rows that have these words, one at least, in a row, and the rows that positions do not
 * decide. Both live in the postings' arena. */
SHOAL_MUST_CHECK enum shoal_err word_index_phrase(const struct postings *p, uint32_t field,
                                                  const struct slice *words, size_t len,
                                                  struct rows *sure, struct rows *open,
                                                  struct errbuf *why);

/* Some words in the allowed rows of a part. */
struct word_match {
    struct word_segment *segment;
    const struct word_part *whole;    /* NULL unless `rows` are all rows of a part with counts */
    struct rows_block rows;           /* not empty; the segment has all of them */
    const struct word_entry *entries; /* one for each code */
};
typedef enum shoal_err word_match_fn(void *arg, const struct word_match *match, struct errbuf *why);

struct word_query {
    const uint64_t *codes; /* ascending */
    size_t len;
    const struct rows *allowed;
    struct arena *arena; /* for scratch */
};
/* Calls `each` for every part of the first of x->fields that has allowed rows. Pending rows get a
 * segment with just these words, for the time of the call. */
SHOAL_MUST_CHECK enum shoal_err word_index_each(const struct word_index *x,
                                                const struct word_query *q, word_match_fn *each,
                                                void *arg, struct errbuf *why);

/* Compares the parts with the postings, and each segment with the payloads of its rows. A segment
 * that differs is marked as damaged, and gives SHOAL_ECORRUPT as well. */
SHOAL_MUST_CHECK enum shoal_err word_index_verify(const struct word_index *x, struct errbuf *why);

#endif
