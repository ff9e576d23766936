/* Batch: points on their way to a collection, as one block.
 *
 * A block that the server refuses as wrong or too large is halved until the wrong point is found.
 * So all points before it are stored, and its row can be named. A block is sent again while the
 * server is busy; writing the same points twice changes nothing.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_BATCH_H
#define SHOAL_CLIENT_CLI_BATCH_H

#include "client/cli/transfer/description.h"
#include "client/cli/transfer/point.h"

/* The arrays of one struct shoal_vectors. A point that lacks the vector is filled in late. */
struct batch_column {
    struct buf values, indices, offsets, present;
};

struct batch_counts {
    uint64_t added, replaced;
    uint64_t without_vectors;
};

struct point_batch {
    const struct cli *cli;
    const struct export_description *collection;
    size_t len;
    size_t bytes;
    struct buf ids, payloads, shard_keys, entries; /* arrays with an item for each point */
    struct arena texts;
    struct batch_column columns[TRANSFER_VECTORS_MAX];
    struct batch_counts stored;
    uint64_t position;     /* of the last point that is stored */
    bool has_lost_numbers; /* Another writer has the numbers that come next. */
};

/* The points go to the command's subject. */
void batch_init(struct point_batch *b, const struct cli *cli,
                const struct export_description *collection);
void batch_release(struct point_batch *b);

/* Copies a point that target_admit() has seen, and sends the batch if it is full. With `has_more`
 * the next point is written in the same request. After an error the batch is only released. */
SHOAL_MUST_CHECK enum shoal_err batch_add(struct point_batch *b, const struct row_point *p,
                                          bool has_more, struct errbuf *why);
/* Sends what there is. */
SHOAL_MUST_CHECK enum shoal_err batch_flush(struct point_batch *b, struct errbuf *why);

#endif
