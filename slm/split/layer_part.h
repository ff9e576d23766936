/* Layer part: some layers of another worker's model. A thread runs ggml's RPC server on the bytes
 * that layer_part_exchange hands to it.
 *
 * Those bytes can read and write this process's memory. They must come from a trusted process.
 *
 * Threads: any. */
#ifndef SHOAL_SLM_SPLIT_LAYER_PART_H
#define SHOAL_SLM_SPLIT_LAYER_PART_H

#include "base/buf.h"
#include "base/clock.h"

#define LAYER_PART_PIECE_MAX (1u << 20) /* bytes in each direction of one exchange */

struct layer_part;

struct layer_part_config {
    uint64_t bytes_max; /* of weights, keys, values and activations */
    uint32_t threads;   /* 0: one per core */
    const struct clock *clock;
};

/* SHOAL_ENOMEM, or an error of thread_start. */
SHOAL_MUST_CHECK enum shoal_err layer_part_open(const struct layer_part_config *config,
                                                struct layer_part **out, struct errbuf *why);
/* No exchange may be under way. NULL is fine. */
void layer_part_close(struct layer_part *part);

/* Takes the input, which may be empty. With `waits` it then waits until the server has worked it
 * off, or until the deadline. It appends what the server has sent so far, which may be nothing.
 *
 * SHOAL_EBUSY: earlier input was still there at the deadline, and this was not taken;
 * SHOAL_ETOOBIG. Any other error says why the server has ended. */
SHOAL_MUST_CHECK enum shoal_err layer_part_exchange(struct layer_part *part, struct slice input,
                                                    bool waits, uint64_t deadline_ns,
                                                    struct buf *out, struct errbuf *why);

#endif
