/* Piece reader: reads the members of a picture that lies on another node. While the caller works on
 * one piece, the next ones are on their way. When the node does not answer for a moment, it goes on
 * where it was.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SERVER_PIECE_READER_H
#define SHOAL_SERVER_PIECE_READER_H

#include "shard/snapshot.h"
#include "wire/transport.h"

/* So little that neither process works on a piece for long: searches wait for what a thread does in
 * the kernel, whatever its priority. With its head it fills a buffer of 128 KiB, which comes from
 * the heap instead of from the kernel. */
#define PIECE_READER_BYTES (124u << 10)
#define PIECE_READER_AHEAD 16u
/* So long a node is asked again that does not answer. Its picture stays for longer. */
#define PIECE_READER_PATIENCE_MS 10000u

struct piece_reader_config {
    struct transport_peer *peer; /* becomes the reader's */
    uint64_t picture;
    const struct snapshot_member *members; /* outlive it, as do the next two */
    size_t members_len;
    const struct clock *clock;
    const atomic_bool *cancel;
    uint64_t bytes_per_s; /* at most; 0: as fast as they come */
};

/* Bytes of a member that were asked for. */
struct piece_asked {
    struct transport_pending call;
    bool is_under_way;
    struct transport_reply *reply; /* NULL until it has come */
    struct slice bytes;            /* in the reply */
    size_t member;
    uint64_t offset;
    size_t len;
};

struct piece_span {
    uint64_t begin, end;
};

/* Embedded; stays where it is. */
struct piece_reader {
    struct piece_reader_config config;
    uint64_t due_ns; /* by the rate, what was read so far lasts until then */
    /* What is asked for next: */
    size_t member;
    uint64_t offset;
    const struct piece_span *spans; /* NULL: all bytes are wanted */
    size_t spans_len;
    /* In the order of the bytes: */
    struct piece_asked asked[PIECE_READER_AHEAD];
    size_t first, len;
};

void piece_reader_init(struct piece_reader *r, const struct piece_reader_config *config);
/* Does not wait for the other node. */
void piece_reader_release(struct piece_reader *r);
/* Tells that the next reads are of one member, and only within these ascending spans, which stay
 * valid meanwhile. Nothing else is asked for ahead. */
void piece_reader_restrict(struct piece_reader *r, const struct piece_span *spans, size_t len);
/* Reads bytes that the member has. They may come from anywhere; whoever reads all members from
 * their first to their last byte does not wait for each piece. Fails with what the node says,
 * as transport_call_wait, and with SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err piece_reader_read(struct piece_reader *r, size_t member,
                                                  uint64_t offset, void *buf, size_t len,
                                                  struct errbuf *why);

#endif
