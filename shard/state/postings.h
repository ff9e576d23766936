/* Postings: the payload indexes in state.mdb. For each value of a field they have the rows with
 * that value.
 *
 *     field, 'v', value, block       -> rows of the block with this value
 *     field, 's', trait, block       -> rows of the block with this trait
 *     field, 'o', block, code, row   -> a run of pairs (code, row), ascending
 *     field, 'h', head, block        -> rows that leave the field to this head (filter_join.h)
 *     field, 'w', file, block        -> rows that count in this word segment (word_index.h)
 *
 * `field` is the number of the payload index, and `block` the row number without its low 16 bits;
 * both are big-endian. field_keys.c encodes values: none is a prefix of another, texts keep their
 * order, and all have an even length. The rows under a value or a trait are stored as a block of
 * rows.h: up to 4095 as ascending 16-bit numbers, more as a bitmap of 8 KiB and their number.
 *
 * Range conditions (numbers, moments, places on the globe) use codes of 64 bits, which sort like
 * the values. The pairs (code, row) of a block are one ascending sequence, cut into runs of up to
 * 400 pairs. A run fills a page of the store, and its key is its first pair. A range condition
 * reads the runs in its range, and compares codes only in the first and the last of them.
 *
 * Rejected: one store entry for each pair, which takes 40 to 60 ns for each row of a range, ten
 * times as long, and four times the space. Bitmaps for ranges of values would make wide ranges
 * faster, but each written row would change several bitmaps of 8 KiB.
 *
 * The block stands before the code, so that new rows change only the runs of the last block.
 *
 * Postings are exact: a row is under a value if and only if its point has the value in its payload
 * now. The transaction that changes a point has its old payload, and removes the old postings. Only
 * those of a removed payload index are left for later (postings_trim). shard_verify compares
 * postings with the payloads.
 *
 * Threads: as state.h. Results live in the arena and in the transaction. */
#ifndef SHOAL_SHARD_POSTINGS_H
#define SHOAL_SHARD_POSTINGS_H

#include "shard/segment/rows.h"
#include "shard/state/state_fields.h"

enum posting_kind {
    POSTING_VALUE = 'v',
    POSTING_TRAIT = 's',
    POSTING_CODE = 'o',
    POSTING_FILE = 'w',
    POSTING_HEAD = 'h',
    POSTING_TEXT = 't' /* never stored: a text, whose words go to word segments */
};

/* What conditions ask of a field beside its values. Stored: never renumber. */
enum posting_trait {
    POSTING_FULL = 1,   /* some value is not empty: neither null nor [] */
    POSTING_HOLLOW = 2, /* POSTING_FULL, but all its elements are null */
    POSTING_MANY = 3,   /* two elements or more */
    POSTING_NULL = 4,   /* some value is null, or an array with null in it */
    POSTING_TYPED = 5,  /* some value has the type of the index */
    POSTING_ODD = 6     /* some value has the type but no code: the row may match any range */
};
#define POSTING_TRAIT_LEN 2 /* bytes in the key: the trait and a zero */

#define POSTING_VALUE_MAX 300 /* bytes of an encoded value */

struct postings {
    const struct state *state;
    struct store_txn *txn;
    struct arena *arena;
    struct range_cache *ranges;     /* NULL in a write transaction */
    const struct word_parts *words; /* of the same applied index; NULL: words are not looked up */
    struct store_cursor *cursor;    /* NULL until the first read; closed by postings_end */
    /* Reads find no rows, and only tell a remote store what they would read. A reader that has gone
     * through its reads in this way then gets all their postings in one round. */
    bool is_rehearsal;
};

void postings_end(struct postings *p); /* before the transaction ends; twice is fine */

/* Checks one entry of the table by itself. SHOAL_ECORRUPT. */
enum shoal_err postings_entry_check(struct slice key, struct slice sealed, struct errbuf *why);

/* The rows with a value, or with a trait. These and the functions below return SHOAL_ECORRUPT,
 * SHOAL_ENOMEM or SHOAL_EIO on failure. */
enum shoal_err postings_value(struct postings *p, uint32_t field, struct slice value,
                              struct rows *out, struct errbuf *why);
enum shoal_err postings_trait(struct postings *p, uint32_t field, enum posting_trait trait,
                              struct rows *out, struct errbuf *why);
/* Adds the rows of all values that begin with `prefix`. */
enum shoal_err postings_prefix(struct postings *p, uint32_t field, struct slice prefix,
                               struct rows_union *out, struct errbuf *why);
/* Calls `each` for every block of every value behind `after` (empty: from the first value on), in
 * the order of the values' bytes, until it sets *enough. */
typedef enum shoal_err posting_value_fn(void *arg, struct slice value,
                                        const struct rows_block *block, bool *enough,
                                        struct errbuf *why);
enum shoal_err postings_values(struct postings *p, uint32_t field, struct slice after,
                               posting_value_fn *each, void *arg, struct errbuf *why);
/* Calls `each` for every word segment of a text index. The value is its name, u64 big-endian. */
enum shoal_err postings_files(struct postings *p, uint32_t field, posting_value_fn *each, void *arg,
                              struct errbuf *why);
/* Calls `each` for every block of the rows that leave the field to a head. The value is its UUID.
 */
enum shoal_err postings_heads(struct postings *p, uint32_t field, posting_value_fn *each, void *arg,
                              struct errbuf *why);
/* The rows of one of these heads. */
enum shoal_err postings_head(struct postings *p, uint32_t field, struct slice uuid,
                             struct rows *out, struct errbuf *why);
/* Adds the rows with a code in low..high. */
enum shoal_err postings_range(struct postings *p, uint32_t field, uint64_t low, uint64_t high,
                              struct rows_union *out, struct errbuf *why);
/* The same rows as a set, which is faster where they are few. */
enum shoal_err postings_between(struct postings *p, uint32_t field, uint64_t low, uint64_t high,
                                struct rows *out, struct errbuf *why);

/* Calls `each` with every pair whose code is in low..high. Stops at the first failure. */
typedef enum shoal_err posting_pair_fn(void *arg, uint64_t code, uint64_t row);
enum shoal_err postings_pairs(struct postings *p, uint32_t field, uint64_t low, uint64_t high,
                              posting_pair_fn *each, void *arg, struct errbuf *why);

/* The same with the pairs of each block in the order of their codes. Pairs with the same code come
 * in any order. When `each` sets *enough, the rest of the block is skipped. (postings_order.c) */
struct posting_order {
    uint32_t field;
    uint64_t low, high; /* codes, both included */
    bool descending;
};
typedef enum shoal_err posting_ordered_fn(void *arg, uint64_t code, uint64_t row, bool *enough,
                                          struct errbuf *why);
enum shoal_err postings_ordered(struct postings *p, const struct posting_order *order,
                                posting_ordered_fn *each, void *arg, struct errbuf *why);

/* Calls `each` with every posting of a field, for checks: first values and traits, row by row, then
 * pairs. */
struct posting_seen {
    enum posting_kind kind;
    struct slice value; /* POSTING_VALUE and POSTING_TRAIT */
    uint64_t code;      /* POSTING_CODE */
    uint64_t row;
};
typedef enum shoal_err posting_seen_fn(void *arg, const struct posting_seen *seen,
                                       struct errbuf *why);
enum shoal_err postings_each(struct postings *p, uint32_t field, posting_seen_fn *each, void *arg,
                             struct errbuf *why);

/* --- changes -------------------------------------------------------------------------------- */

/* Changes are collected and written together. When a thousand new points share ten values, ten
 * postings are written and not a thousand. */
struct posting_change {
    uint32_t field;
    enum posting_kind kind;
    bool add;
    struct slice value;
    uint64_t code;
    uint64_t row;
    size_t order; /* when two changes are about the same posting, the later one counts */
};

struct posting_changes {
    struct arena values;
    struct posting_change *items;
    size_t len, cap;
};

void posting_changes_init(struct posting_changes *c); /* allocates nothing */
void posting_changes_release(struct posting_changes *c);
void posting_changes_reset(struct posting_changes *c);
/* Copies the change and its value, and sets its order. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err posting_changes_add(struct posting_changes *c,
                                                    const struct posting_change *change);
/* Sorts the changes, and keeps the last one for each posting. */
void posting_changes_settle(struct posting_changes *c);
/* Writes all changes and empties the list. After a failure the transaction must be rolled back. */
SHOAL_MUST_CHECK enum shoal_err posting_changes_flush(struct posting_changes *c,
                                                      const struct state *s, struct store_txn *txn,
                                                      struct errbuf *why);

/* Lists the rows of a word segment, which are a bitmap. Without rows it is no longer listed. */
enum shoal_err postings_put_file(const struct state *s, struct store_txn *txn, uint32_t field,
                                 uint64_t file, const struct rows_block *rows, struct errbuf *why);

/* Removes up to *left postings of payload indexes that are not in `fields`, and subtracts their
 * number from *left. If *left is not 0 afterwards, none remain. */
enum shoal_err postings_trim(const struct state *s, struct store_txn *txn,
                             const struct fields *fields, uint32_t *left, struct errbuf *why);

#endif
