/* Handshake: the processes of a cluster tell each other who they are when a connection opens.
 *
 * A URL only says where to dial. Whoever listens there may have lost its disk, belong to another
 * cluster, or have got the address of another node. So an address may end in `#` and the id of the
 * data directory that is meant, and the connection carries no call until the listener has said that
 * it is that one, in the dialer's cluster. Until then calls fail as they do without a connection.
 *
 * The handshake is a WIRE_PING whose raw part is four little-endian numbers of 8 bytes:
 * HANDSHAKE_MAGIC, the sender's cluster, the sender's data directory, and the data directory that
 * it wants. The reply has the same form. A generator returns the ping unchanged, which is enough
 * only for an address without an id. Clients send no handshake.
 *
 * A process that is in a trust zone (base/zone.h) puts its name behind the numbers, padded with
 * zeros to 32 bytes; a generator in one answers too. An address that ends in `~` and a zone carries
 * no call until the listener has shown that zone.
 *
 * Threads: pure functions. */
#ifndef SHOAL_WIRE_HANDSHAKE_H
#define SHOAL_WIRE_HANDSHAKE_H

#include "base/buf.h"
#include "base/slice.h"
#include "base/zone.h"

#include <stdbool.h>
#include <stdint.h>

/* A URL, the `#`, an id, the `~`, a zone, and the final zero. */
#define ADDRESS_MAX 320u

struct address {
    char text[ADDRESS_MAX];
};

/* Returns the address of one data directory. A URL that is too long to dial stays too long. */
struct address address_make(const char *url, const char *identity);
/* Returns the address at which only a process of the zone may answer. An empty zone changes
 * nothing.
 */
struct address address_in_zone(const char *address, const char *zone);
/* Returns the zone that the address names, within its text, or an empty one. */
const char *address_zone(const char *address);
/* Returns the URL of an address, without its id. */
struct address address_url(const char *address);
/* Returns the id that the address names, or 0 if any process may answer there. */
uint64_t address_node(const char *address);
/* Returns the number that a data directory's id spells in hex digits. */
uint64_t identity_number(const char *identity);

struct handshake {
    uint64_t cluster; /* 0: the sender belongs to none yet */
    uint64_t node;    /* the sender's data directory; 0: the sender is still starting */
    uint64_t wanted;  /* 0: any */
    char zone[ZONE_NAME_MAX + 1];
};

/* A generator shows this in the place of a data directory. */
#define HANDSHAKE_NO_DIRECTORY UINT64_MAX

enum handshake_verdict {
    HANDSHAKE_ACCEPTED,
    HANDSHAKE_STARTING,
    HANDSHAKE_OTHER_CLUSTER,
    HANDSHAKE_OTHER_NODE
};

/* Says whether the dialer may send its calls to this listener. */
enum handshake_verdict handshake_judge(const struct handshake *dialer,
                                       const struct handshake *listener);

/* Appends a whole frame. SHOAL_ENOMEM. */
enum shoal_err handshake_encode(struct buf *out, const struct handshake *h, bool is_reply);
/* Returns false if the message is no handshake, or goes in the other direction. */
bool handshake_decode(struct slice message, bool is_reply, struct handshake *out);

#endif
