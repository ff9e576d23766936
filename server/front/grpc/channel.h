/* Channel: the bytes of a socket that does not block, with or without TLS.
 *
 * Threads: one at a time for each channel. */
#ifndef SHOAL_SERVER_FRONT_GRPC_CHANNEL_H
#define SHOAL_SERVER_FRONT_GRPC_CHANNEL_H

#include "base/err.h"
#include "base/slice.h"

#include <gnutls/gnutls.h>

struct grpc_channel {
    int fd;               /* stays its owner's */
    gnutls_session_t tls; /* NULL: none */
    bool is_shaking_hands;
};

enum grpc_channel_result { CHANNEL_OK, CHANNEL_WANTS_BYTES, CHANNEL_WANTS_ROOM, CHANNEL_ENDED };

/* Makes credentials that show the present certificate of HTTPS. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err grpc_channel_credentials_new(gnutls_certificate_credentials_t *out);

/* `credentials` is NULL without TLS. Release the channel after a failure, too. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err grpc_channel_init(struct grpc_channel *c, int fd,
                                                  gnutls_certificate_credentials_t credentials);
void grpc_channel_release(struct grpc_channel *c);

/* Both first go on with the handshake. `room` must hold a record of TLS, which has 16 KiB. A send
 * that did not return CHANNEL_OK must be repeated with the same bytes. */
enum grpc_channel_result grpc_channel_read(struct grpc_channel *c, void *room, size_t room_len,
                                           size_t *len);
enum grpc_channel_result grpc_channel_send(struct grpc_channel *c, struct slice bytes, size_t *len);

#endif
