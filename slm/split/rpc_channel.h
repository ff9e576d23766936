/* RPC channel: the stream of bytes that carries ggml's RPC protocol between a split model and one
 * of its parts. Shoal opens no socket for that protocol. */
#ifndef SHOAL_SLM_SPLIT_RPC_CHANNEL_H
#define SHOAL_SLM_SPLIT_RPC_CHANNEL_H

#include <stdbool.h>
#include <stddef.h>

/* Both functions move all `len` bytes, and block. They return false when the stream has broken.
 * They are called by one thread at a time. Sent bytes may be buffered until `receive`. */
struct rpc_channel {
    bool (*send)(void *arg, const void *data, size_t len);
    bool (*receive)(void *arg, void *data, size_t len);
    void *arg;
};

/* Returns a text that two processes must have in common to speak the protocol, or NULL in a build
 * without it. */
const char *rpc_protocol(void);

#endif
