#include "server/front/grpc/channel.h"

#include "server/front/http/http_tls.h"

#include <errno.h>
#include <gnutls/abstract.h>
#include <stdint.h>
#include <sys/socket.h>

enum shoal_err grpc_channel_credentials_new(gnutls_certificate_credentials_t *out)
{
    if (gnutls_certificate_allocate_credentials(out) != 0) {
        return SHOAL_ENOMEM;
    }
    gnutls_certificate_set_retrieve_function2(
        *out, (gnutls_certificate_retrieve_function2 *)(uintptr_t)http_tls_retriever());
    return SHOAL_OK;
}

enum shoal_err grpc_channel_init(struct grpc_channel *c, int fd,
                                 gnutls_certificate_credentials_t credentials)
{
    unsigned char h2[] = "h2";
    const gnutls_datum_t protocol = { .data = h2, .size = 2 };
    *c = (struct grpc_channel){ .fd = fd, .is_shaking_hands = credentials != NULL };
    if (credentials == NULL) {
        return SHOAL_OK;
    }
    if (gnutls_init(&c->tls, GNUTLS_SERVER | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL) != 0) {
        c->tls = NULL;
        return SHOAL_ENOMEM;
    }
    gnutls_transport_set_int(c->tls, fd);
    /* HTTP/2 needs TLS 1.2 or later. */
    return gnutls_set_default_priority_append(c->tls, "-VERS-TLS1.0:-VERS-TLS1.1", NULL, 0) == 0 &&
                   gnutls_credentials_set(c->tls, GNUTLS_CRD_CERTIFICATE, credentials) == 0 &&
                   gnutls_alpn_set_protocols(c->tls, &protocol, 1, GNUTLS_ALPN_MANDATORY) == 0
               ? SHOAL_OK
               : SHOAL_ENOMEM;
}

void grpc_channel_release(struct grpc_channel *c)
{
    if (c->tls != NULL) {
        gnutls_deinit(c->tls);
    }
}

static enum grpc_channel_result tls_failure(const struct grpc_channel *c, ssize_t error)
{
    if (error != GNUTLS_E_AGAIN && error != GNUTLS_E_INTERRUPTED) {
        return CHANNEL_ENDED;
    }
    return gnutls_record_get_direction(c->tls) == 0 ? CHANNEL_WANTS_BYTES : CHANNEL_WANTS_ROOM;
}

static enum grpc_channel_result shake_hands(struct grpc_channel *c)
{
    const int error = c->is_shaking_hands ? gnutls_handshake(c->tls) : 0;
    c->is_shaking_hands = error != 0;
    return error == 0 ? CHANNEL_OK : tls_failure(c, error);
}

/* `n` is what a read or a send has returned, and `wants` is why the socket may have refused it. */
static enum grpc_channel_result outcome(const struct grpc_channel *c, ssize_t n,
                                        enum grpc_channel_result wants, size_t *len)
{
    *len = n > 0 ? (size_t)n : 0;
    if (n >= 0) {
        return n > 0 ? CHANNEL_OK : CHANNEL_ENDED;
    }
    if (c->tls != NULL) {
        return tls_failure(c, n) == CHANNEL_ENDED ? CHANNEL_ENDED : wants;
    }
    return errno == EAGAIN || errno == EINTR ? wants : CHANNEL_ENDED;
}

enum grpc_channel_result grpc_channel_read(struct grpc_channel *c, void *room, size_t room_len,
                                           size_t *len)
{
    const enum grpc_channel_result shaken = shake_hands(c);
    if (shaken != CHANNEL_OK) {
        return shaken;
    }
    const ssize_t n = c->tls != NULL ? gnutls_record_recv(c->tls, room, room_len)
                                     : recv(c->fd, room, room_len, 0);
    return outcome(c, n, CHANNEL_WANTS_BYTES, len);
}

enum grpc_channel_result grpc_channel_send(struct grpc_channel *c, struct slice bytes, size_t *len)
{
    const enum grpc_channel_result shaken = shake_hands(c);
    if (shaken != CHANNEL_OK) {
        return shaken;
    }
    const ssize_t n = c->tls != NULL ? gnutls_record_send(c->tls, bytes.data, bytes.len)
                                     : send(c->fd, bytes.data, bytes.len, MSG_NOSIGNAL);
    return outcome(c, n, CHANNEL_WANTS_ROOM, len);
}
