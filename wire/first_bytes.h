/* First bytes: tells a client of HTTP/2 from one of NNG by what it sends first.
 *
 * Without TLS the former begins with "PRI " (RFC 9113, section 3.4), and the latter with "\0SP\0".
 * With TLS both begin with a ClientHello, in which only the former offers the protocol "h2" (ALPN,
 * RFC 7301).
 *
 * Threads: pure functions. */
#ifndef SHOAL_WIRE_FIRST_BYTES_H
#define SHOAL_WIRE_FIRST_BYTES_H

#include "base/slice.h"

/* One record of TLS with its header. */
#define FIRST_BYTES_MAX (5u + 16384u)

enum first_bytes { FIRST_BYTES_OTHER, FIRST_BYTES_HTTP2, FIRST_BYTES_HTTP2_TLS };

/* Returns how many bytes the decision needs, as far as these tell; at most FIRST_BYTES_MAX. */
size_t first_bytes_needed(struct slice first);
/* Too few bytes are FIRST_BYTES_OTHER. */
enum first_bytes first_bytes_judge(struct slice first);

#endif
