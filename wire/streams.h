/* Streams: results that come in pieces, over a transport that knows only request and reply.
 *
 * A producer opens a stream, pushes JSON pieces and finishes it. A consumer names the stream and
 * the first piece it wants; its request is answered as soon as there is one, or parked until there
 * is. Pieces are kept, so a consumer that lost a reply asks again; only a stream that is full drops
 * those before the one that was last asked for. A stream that nobody asked about for
 * STREAMS_IDLE_MS is cancelled: its producer learns so at its next push, and a model does not talk
 * to an empty room.
 *
 * Threads: any. Nothing here blocks. */
#ifndef SHOAL_WIRE_STREAMS_H
#define SHOAL_WIRE_STREAMS_H

#include "base/clock.h"
#include "base/err.h"
#include "base/rand.h"
#include "base/slice.h"
#include "wire/message.h"
#include "wire/transport.h"

#include <stdbool.h>
#include <stdint.h>

/* Streams open at once, of which those heard to their end make room for others, and bytes of the
 * pieces that one stream keeps. */
#define STREAMS_MAX 1024
#define STREAM_BYTES_MAX (4u << 20)
#define STREAMS_IDLE_MS 20000

struct streams;
struct stream;

/* `rand` from any thread. */
SHOAL_MUST_CHECK enum shoal_err streams_new(const struct clock *clock,
                                            const struct rand_source *rand, struct streams **out,
                                            struct errbuf *why);
/* Cancels all; every producer has finished. NULL is fine. */
void streams_free(struct streams *s);

/* `id` is not guessable. SHOAL_EBUSY when STREAMS_MAX are under way. */
SHOAL_MUST_CHECK enum shoal_err stream_open(struct streams *s, struct stream **out, uint64_t *id);
/* Counts an open stream for a tenant (base/flows.h). SHOAL_EBUSY: the tenant would have more of
 * them than it leaves to the others, and the caller gives the stream up. */
SHOAL_MUST_CHECK enum shoal_err stream_claim(struct stream *st, uint64_t flow);
/* False when the stream is cancelled or full: the producer should stop. */
bool stream_push(struct stream *st, struct slice json);
bool stream_is_canceled(struct stream *st);
/* The producer's last call: nothing comes after. */
void stream_finish(struct stream *st);

/* Answers, now or later, a request for the pieces from ref->from on. */
void streams_next(struct streams *s, struct transport_exchange *x, const struct frame *f,
                  const struct wire_stream_ref *ref);
/* SHOAL_ENOTFOUND. */
enum shoal_err streams_cancel(struct streams *s, uint64_t id);
/* Does what a message of kind WIRE_STREAM_NEXT or WIRE_STREAM_CANCEL asks for, and answers it. */
void streams_answer(struct streams *s, struct transport_exchange *x, const struct frame *f);

#endif
