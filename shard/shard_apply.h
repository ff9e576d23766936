/* What the files share that apply operations. Private to these.
 *
 *     shard_machine.c      batches as transactions
 *     shard_apply.c        entries; operations on points
 *     shard_apply_shape.c  operations on the shard itself: its payload indexes and its spaces */
#ifndef SHOAL_SHARD_SHARD_APPLY_H
#define SHOAL_SHARD_SHARD_APPLY_H

#include "shard/shard_private.h"
#include "shard/state/field_index.h"
#include "shard/state/payload_edit.h"

/* An arena's ceiling must never be why a logged entry cannot be applied: it would be tried for
 * ever. The memory is bounded by the entry, a small multiple of RLOG_ENTRY_MAX. */
#define SCRATCH_BYTES_MAX ((size_t)1 << 40)
/* A stored payload that is merged with a patch: both together. */
#define MERGE_BYTES_MAX RLOG_ENTRY_MAX

/* One batch of entries. */
struct applying {
    struct shard *s;
    const struct rlog_entry *entries;
    size_t len;
    struct rlog_result *results;
    /* Of an operation that takes several transactions; `results` counts over all of them. */
    uint64_t part_max;       /* points that one may change */
    uint64_t changed_before; /* by those that are committed */
    bool is_part;            /* the last run left some over */
    /* Of one run of the transaction. */
    struct store_txn *txn;
    struct generation *g;
    struct state_meta meta;
    struct field_index fields;
    /* Of the operation under way. */
    uint64_t index;
    struct rlog_result *result;
    struct point_id *chosen; /* by a filter */
    size_t chosen_len, chosen_cap;
    struct point_id missed; /* the first that it names and that is not there */
    bool misses;
    struct arena arena;
    /* Of the point under way. */
    struct arena scratch;
    struct buf text;
};

/* The transaction, a store_write_fn; `arg` is the struct applying. */
enum shoal_err applying__run(void *arg, struct store_txn *txn, struct errbuf *why);

/* Remembers the refusal as the operation's outcome; SHOAL_OK, since the batch goes on. */
enum shoal_err applying__refuse(struct applying *a, enum shoal_err rc, const struct errbuf *why);

/* Notes that the operation deletes or overwrites data, which is then to be erased. */
void applying__note_removal(struct applying *a);

enum shoal_err applying__change_indexes(struct applying *a, const struct op *op,
                                        struct errbuf *why);
enum shoal_err applying__change_schema(struct applying *a, const struct op *op, struct errbuf *why);
enum shoal_err applying__change_closed(struct applying *a, const struct op *op, struct errbuf *why);

#endif
