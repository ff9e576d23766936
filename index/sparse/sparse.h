/* Sparse: vectors with few entries out of a huge number of dimensions (terms of a text, features of
 * a model), and the exact search for those with the greatest dot product.
 *
 * A sparse vector is a list of (index, value) with strictly ascending indices; all other components
 * are zero. A segment stores its rows in one block of bytes (a matrix in compressed rows), and in a
 * second one, for every index that occurs (a term), the list of the rows that have it. Both are
 * written once, and then mapped and opened without a copy:
 *
 *     sparse_rows_writer ...                  -> bytes of the rows
 *     sparse_rows_open(mapped bytes)          -> struct sparse_rows
 *     sparse_build(rows)                      -> bytes of the lists
 *     sparse_index_open(rows, mapped bytes)   -> struct sparse_index
 *
 * How a search works. Rows are divided into windows of 2^SPARSE_WINDOW_BITS. The part of a term's
 * list that lies in one window is a block. A block stores its least and its greatest value, and
 * each value as a byte that is rounded up between the two. So there is an upper bound for the
 * scores of a window, and the search takes the windows with the highest bounds first, until no
 * window that is left can have a better row.
 *
 * Within a window it is MaxScore (Turtle and Flood, 1995) with block maxima (Ding and Suel, 2011):
 *     1. leave out lists which together cannot lift a row to the k-th best score so far; those that
 *        are long for their bound go first
 *     2. add up the other lists in an array of the window's rows, which stays in the CPU's cache
 *     3. rows whose sum could still reach the k-th best score are candidates; while there are many,
 *        add one more list and check again
 *     4. compute the exact scores of the candidates from their rows
 *
 * So lists only choose candidates, and the answer is exact: the same rows and the same scores, to
 * the last bit, as a scan of all rows gives. This holds for negative values and weights too, since
 * a bound uses the least or the greatest value of a block, as the sign of the weight requires.
 *
 * The score is the sum of products over the shared indices, added in double from the lowest index
 * on, and rounded to a float (its largest value where it overflows). A row that shares no index
 * with the query is never an answer.
 *
 * The lists can be built again from the rows at any time. Opening reads their header, and
 * sparse_index_validate reads all. A search over damaged lists may give wrong answers, but reads
 * nothing outside of them.
 *
 * Threads: any number of threads search an open index at once, each search on its caller's thread.
 * A writer belongs to one thread. */
#ifndef SHOAL_INDEX_SPARSE_H
#define SHOAL_INDEX_SPARSE_H

#include "base/clock.h"
#include "base/err.h"
#include "base/point/distance.h"
#include "base/slice.h"
#include "index/index.h"

/* Most entries of one vector. */
#define SPARSE_LEN_MAX 65536u
/* A window has 2^14 rows (sparse_lists.h). */
#define SPARSE_WINDOW_BITS 14u

/* Borrowed. Indices are strictly ascending, values finite and within VECTOR_ABS_MAX. An entry may
 * have the value zero: the row still has that index. len may be 0. */
struct sparse_vector {
    const uint32_t *indices;
    const float *values;
    size_t len;
};

/* From the words of base/point/vectors.h. */
static inline struct sparse_vector sparse_of_words(const float *words, uint32_t len)
{
    return (struct sparse_vector){ .indices = (const uint32_t *)(const void *)words,
                                   .values = words + len / 2,
                                   .len = len / 2 };
}

/* On success *out (may be NULL) is the vector over these arrays. SHOAL_EVALIDATION: lists of
 * different lengths, over SPARSE_LEN_MAX entries, an index twice or out of order, a value that is
 * NaN, infinite or over VECTOR_ABS_MAX; `why` says where. */
SHOAL_MUST_CHECK enum shoal_err sparse_check(const uint32_t *indices, size_t indices_len,
                                             const float *values, size_t values_len,
                                             struct sparse_vector *out, struct errbuf *why);
/* Sorts the entries by index, in place. An index that is there twice stays so, and sparse_check
 * finds it. Allocates nothing. */
void sparse_sort(uint32_t *indices, float *values, size_t len);
/* Writes the score. False, and the score 0, when the two share no index. */
bool sparse_dot(const struct sparse_vector *a, const struct sparse_vector *b, float *score);
/* Adds 1 to counts[i] for each of the ascending terms[i] that the vector has. */
void sparse_count_terms(const struct sparse_vector *v, const uint32_t *terms, size_t len,
                        uint64_t *counts);
/* The factor for a query's weight of a term that `df` of `rows` rows have:
 * ln((rows - df + 0.5) / (df + 0.5) + 1). A df over rows counts as rows. */
float sparse_idf(uint64_t rows, uint64_t df);

/* --- Rows --- */

/* Rows in mapped bytes, in the format of sparse_format.h. */
struct sparse_rows {
    size_t rows;
    uint64_t entries;       /* of all rows */
    size_t filled;          /* rows of at least one entry */
    const uint64_t *begins; /* rows + 1, in entries; borrowed, as are the words */
    const uint32_t *words;  /* row by row: its indices, then its values (floats) */
};

/* Writes rows. Their number, and that of their entries, must be known from the start. */
struct sparse_rows_writer {
    char *bytes; /* owned (mem_free) */
    size_t bytes_len;
    struct sparse_rows to; /* into bytes */
    size_t rows_len;       /* written so far */
};

/* 0..INDEX_ROWS_MAX rows. SHOAL_ENOMEM; SHOAL_ETOOBIG when the size does not fit. */
SHOAL_MUST_CHECK enum shoal_err sparse_rows_writer_init(struct sparse_rows_writer *w, size_t rows,
                                                        uint64_t entries, struct errbuf *why);
/* Appends a row that sparse_check has accepted; an empty one for a point without a vector.
 * SHOAL_EINVAL: more rows or entries than init was told. */
SHOAL_MUST_CHECK enum shoal_err sparse_rows_writer_add(struct sparse_rows_writer *w,
                                                       const struct sparse_vector *row,
                                                       struct errbuf *why);
/* The bytes become the caller's (mem_free). SHOAL_EINVAL: fewer rows or entries than init was told;
 * the writer then keeps the bytes. */
SHOAL_MUST_CHECK enum shoal_err sparse_rows_writer_finish(struct sparse_rows_writer *w,
                                                          char **bytes_out, size_t *bytes_len_out,
                                                          struct errbuf *why);
void sparse_rows_writer_release(struct sparse_rows_writer *w);

/* Reads the header only. `bytes` starts at a multiple of 8 and stays valid and unchanged while the
 * rows are used. SHOAL_ECORRUPT, SHOAL_EINVAL (misaligned). */
SHOAL_MUST_CHECK enum shoal_err sparse_rows_open(struct sparse_rows *out, size_t rows,
                                                 struct slice bytes, struct errbuf *why);
/* Reads everything: every row lies within the bytes and passes sparse_check. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err sparse_rows_validate(const struct sparse_rows *rows,
                                                     struct errbuf *why);

/* Row i, borrowed. If damaged bytes were never validated and the row would reach beyond them, it is
 * empty instead. */
static inline struct sparse_vector sparse_rows_get(const struct sparse_rows *rows, size_t i)
{
    uint64_t begin = rows->begins[i];
    uint64_t end = rows->begins[i + 1];
    if (begin > end || end > rows->entries || end - begin > SPARSE_LEN_MAX) {
        return (struct sparse_vector){ 0 };
    }
    const uint32_t *words = rows->words + 2 * begin;
    const size_t len = (size_t)(end - begin);
    return (struct sparse_vector){ .indices = words,
                                   .values = (const float *)(const void *)(words + len),
                                   .len = len };
}

/* Row i as words (base/point/vectors.h); *len is their number. */
static inline const float *sparse_rows_words(const struct sparse_rows *rows, size_t i,
                                             uint32_t *len)
{
    const struct sparse_vector row = sparse_rows_get(rows, i);
    *len = (uint32_t)row.len * 2;
    return row.len == 0 ? (const float *)(const void *)rows->words
                        : (const float *)(const void *)row.indices;
}

/* --- Index --- */

/* Makes the lists of all terms. *bytes_out is the caller's (mem_free); the same rows give the same
 * bytes. The result takes up to 3 bytes for each entry, and 20 for each block and each term;
 * building takes up to 128 more for each term, and some seconds for a million rows. SHOAL_ENOMEM,
 * SHOAL_ETOOBIG (a count does not fit), SHOAL_ECANCELED (soon after `cancel`, which may be NULL,
 * became true), SHOAL_ECORRUPT (the rows are not valid). */
SHOAL_MUST_CHECK enum shoal_err sparse_build(const struct sparse_rows *rows,
                                             const atomic_bool *cancel, char **bytes_out,
                                             size_t *bytes_len_out, struct errbuf *why);

struct sparse_index;

struct sparse_stats {
    uint64_t rows;
    uint64_t filled; /* rows of at least one entry */
    uint64_t entries;
    uint64_t terms;
    uint64_t derived_bytes;
    uint64_t private_bytes; /* memory that is not the mapped file, as it is now */
};

/* Reads the header only. Copies *rows. The memory of the rows and `bytes`, which start at a
 * multiple of 8, are borrowed until close. SHOAL_ECORRUPT, SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sparse_index_open(const struct sparse_rows *rows,
                                                  struct slice bytes, struct sparse_index **out,
                                                  struct errbuf *why);
void sparse_index_close(struct sparse_index *ix); /* NULL is fine; no search is running */
/* Reads all lists and checks every offset, row number and bound. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err sparse_index_validate(const struct sparse_index *ix,
                                                      struct errbuf *why);
void sparse_index_stats(const struct sparse_index *ix, struct sparse_stats *out);
/* How many rows have the term. */
uint32_t sparse_df(const struct sparse_index *ix, uint32_t term);

struct sparse_query {
    struct sparse_vector vector;       /* the weights; with idf, scaled by sparse_idf already */
    size_t k;                          /* 1..SEARCH_K_MAX */
    const struct index_filter *filter; /* NULL: all rows */
    struct tie_order ties;
    bool has_threshold;
    float threshold; /* finite; only scores above it count */
    bool exact;      /* scan every allowed row */
    /* When to give up: checked every few thousand entries. */
    uint64_t deadline_ns;      /* 0: none */
    const struct clock *clock; /* of the deadline; may be NULL without one */
    const atomic_bool *cancel; /* may be NULL */
};

/* Writes up to k hits, best first, equal scores by q->ties; *n_out says how many. `hits` has room
 * for k. With a filter every hit is an allowed row; when it allows few rows, these are compared one
 * by one. The index keeps scratch memory for the next search: 200 KB, and up to 256 bytes for each
 * entry of the query, 24 for each hit and 16 for each window (1 KB for a million rows).
 * SHOAL_EINVAL, SHOAL_EVALIDATION (the vector), SHOAL_ENOMEM, SHOAL_ETIMEOUT, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err sparse_search(const struct sparse_index *ix,
                                              const struct sparse_query *q, struct index_hit *hits,
                                              size_t *n_out, struct errbuf *why);
/* The same without an index, by comparing every allowed row. */
SHOAL_MUST_CHECK enum shoal_err sparse_scan(const struct sparse_rows *rows,
                                            const struct sparse_query *q, struct index_hit *hits,
                                            size_t *n_out, struct errbuf *why);

#endif
