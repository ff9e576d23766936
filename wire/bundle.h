/* Bundle: the reads of several shards at one node, as one message and one reply.
 *
 * A bundle is a frame of the kind WIRE_SHARD_BUNDLE without a head. Its raw part has a record for
 * each part:
 *
 *     u32   the length of the part
 *     u32   its number; replies come in the order in which they were ready
 *     u64   zero
 *           the part, a whole frame, padded with zeros to a multiple of 16
 *
 * The node takes each part as if it had come alone, and replies when all are answered. The parts
 * have a little less time than the bundle, so that a shard which runs into its deadline does not
 * take the answers of the others with it.
 *
 * A node refuses a bundle whose answers do not fit into one message. Each part then gets that
 * refusal as its reply (bundle_was_refused), and can be sent alone.
 *
 * Threads: a bundler belongs to one thread. The rest is as in transport.h. */
#ifndef SHOAL_WIRE_BUNDLE_H
#define SHOAL_WIRE_BUNDLE_H

#include "wire/frame.h"
#include "wire/transport.h"

#define BUNDLE_PARTS_MAX 32u
/* Longer requests gain nothing by company. */
#define BUNDLE_REQUEST_BYTES_MAX (64u << 10)

/* Collects calls until it is flushed. A zeroed one is empty. */
struct bundler {
    struct bundle *first;
};

/* As transport_call for a read of a shard, which may wait for bundler_flush. If it cannot be sent
 * then, the callback is told from there. The peer stays until the flush. */
SHOAL_MUST_CHECK enum shoal_err bundler_call(struct bundler *b, struct transport_peer *peer,
                                             struct slice message, uint32_t timeout_ms,
                                             transport_on_reply *on_reply, void *arg);
/* Returns whether the peer gets a message anyway. */
bool bundler_has(const struct bundler *b, const struct transport_peer *peer);
/* Sends a message to each peer, and leaves the bundler empty. A peer's only call goes as it is. */
void bundler_flush(struct bundler *b);
bool bundle_was_refused(struct slice reply);

/* As transport_on_request. No further part follows the one with `is_last`. */
typedef void bundle_on_part(void *arg, struct transport_exchange *x, struct slice message,
                            bool is_last);
/* Hands over each part of the bundle `f`, and answers `x` when the last of them is answered. If the
 * bundle is malformed or memory is lacking, it answers at once. */
void bundle_serve(struct transport_exchange *x, const struct frame *f, bundle_on_part *on_part,
                  void *arg);

#endif
