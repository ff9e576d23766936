/* RPC: ggml's RPC back end, with channels in the place of its sockets. Private to the room.
 *
 * Threads: any. */
#ifndef SHOAL_SLM_SPLIT_RPC_H
#define SHOAL_SLM_SPLIT_RPC_H

#include "slm/split/rpc_channel.h"

#include <ggml-backend.h>

struct rpc_client;

/* Greets the other side, and blocks meanwhile. The channel is copied. Returns NULL if the process
 * has no room for another client.
 *
 * A broken channel is no error here: from then on the device takes every command and computes
 * zeros. The channel's owner must know that, and discard the results. */
struct rpc_client *rpc__connect(const struct rpc_channel *channel);
ggml_backend_dev_t rpc__device(const struct rpc_client *client);
/* All that was made on the device has been freed before. */
void rpc__disconnect(struct rpc_client *client);

/* Runs a client's commands on the backend until the channel breaks or a command is refused. */
void rpc__serve(const struct rpc_channel *channel, ggml_backend_t backend);

#endif
