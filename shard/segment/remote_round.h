/* Remote round: gathers runs of items from streams, fetches them together, and hands each to its
 * taker in the order in which they were added. Its memory is bounded: whatever exceeds
 * REMOTE_ROUND_BYTES takes further rounds.
 *
 * Threads: belongs to one search. Errors: those of sealed_reader_read and of the takers, and why
 * the thread's work meter has stopped. */
#ifndef SHOAL_SHARD_REMOTE_ROUND_H
#define SHOAL_SHARD_REMOTE_ROUND_H

#include "shard/store/sealed_reader.h"

#define REMOTE_ROUND_BYTES (32U << 20)

struct remote_run;
/* `items` begin at a multiple of 16, have RANGED_ENTRIES_PAD bytes behind them, and are borrowed.
 */
typedef enum shoal_err remote_take_fn(const struct remote_run *run, const void *items,
                                      struct errbuf *why);

struct remote_run {
    struct block_stream stream;
    size_t item_bytes;
    uint32_t first, len; /* of the items */
    remote_take_fn *take;
    void *arg;
    uint32_t tag; /* for the taker */
};

/* It starts zeroed but for the first two. */
struct remote_round {
    struct sealed_reader *reader;
    enum block_use use;
    struct remote_run *runs;
    size_t len, cap;
    size_t bytes;
};

/* May fetch what was added before. */
SHOAL_MUST_CHECK enum shoal_err remote_round_add(struct remote_round *r, struct remote_run run,
                                                 struct errbuf *why);
/* Fetches what is left. More may be added afterwards. */
SHOAL_MUST_CHECK enum shoal_err remote_round_fetch(struct remote_round *r, struct errbuf *why);
void remote_round_release(struct remote_round *r);
SCOPE_VALUE(struct remote_round, remote_round_release);

#endif
