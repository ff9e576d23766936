/* Field index: updates the postings of payload indexes when payloads change. It collects the
 * changes of a transaction, and writes them at its end, or earlier when a filter is evaluated
 * within it.
 *
 * A new index is filled from the last row downwards, a piece at a time. Rows from field.unfilled on
 * have their postings, and changes keep them; changes of the rows below are left to the filling.
 *
 * Words are no postings. A row whose texts change leaves its word part and becomes pending
 * (segment/word_parts.h); the end of the transaction indexes it.
 *
 * Threads: the writer of state.mdb. Each run of a transaction begins a new one. */
#ifndef SHOAL_SHARD_FIELD_INDEX_H
#define SHOAL_SHARD_FIELD_INDEX_H

#include "shard/state/postings.h"

struct field_index {
    struct generation *g; /* gets the changes of texts and marks; the caller's to set, or NULL */
    uint64_t published;   /* g->words.serial when the run began; likewise */
    const struct state *state;
    struct store_txn *txn;
    uint64_t index;     /* of the entry that is applied; the caller's to set */
    struct arena arena; /* of the definitions */
    struct fields fields;
    struct posting_changes changes;
    struct posting_changes texts; /* their codes are hashes of all texts of a row in a field */
    bool gone; /* a field was taken away, or another one put in its place: postings_trim */
};

void field_index_init(struct field_index *x); /* allocates nothing */
void field_index_release(struct field_index *x);

/* Reads the definitions, forgets what was gathered. */
SHOAL_MUST_CHECK enum shoal_err field_index_begin(struct field_index *x, const struct state *s,
                                                  struct store_txn *txn, struct errbuf *why);
/* A row's payload is no more what it was; each may be empty. For a point that comes or goes, one of
 * them is. SHOAL_ENOMEM, SHOAL_ECORRUPT (a stored payload that is no JSON), SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err field_index_remove(struct field_index *x, uint64_t row,
                                                   struct slice payload, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err field_index_add(struct field_index *x, uint64_t row,
                                                struct slice payload, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err field_index_flush(struct field_index *x, struct errbuf *why);
/* Flushes for the last time, and brings the word parts of x->g up to date. `claimed` is that of
 * word_plan_writer. */
SHOAL_MUST_CHECK enum shoal_err field_index_finish(struct field_index *x, uint64_t claimed,
                                                   struct errbuf *why);

/* Defines a field (its number is given here), and fills it for so many rows of x->g. Nothing is
 * done when it is defined so already; another definition of the same path is replaced.
 * SHOAL_EINVAL: FIELDS_MAX. */
SHOAL_MUST_CHECK enum shoal_err field_index_create(struct field_index *x, struct field *f,
                                                   uint32_t rows, struct errbuf *why);
/* Fills fields_unfilled for so many further rows. */
SHOAL_MUST_CHECK enum shoal_err field_index_fill(struct field_index *x, uint32_t rows,
                                                 struct errbuf *why);
/* The postings stay until postings_trim. *found: whether there was such a field. */
SHOAL_MUST_CHECK enum shoal_err field_index_delete(struct field_index *x, struct slice name,
                                                   bool *found, struct errbuf *why);

/* Compares the postings of every field with all payloads. SHOAL_ECORRUPT says which field. */
SHOAL_MUST_CHECK enum shoal_err field_index_verify(const struct state *s, struct store_txn *txn,
                                                   struct errbuf *why);

#endif
