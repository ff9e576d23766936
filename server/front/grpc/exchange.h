/* Exchange: one call of gRPC from its header fields to its reply, without HTTP/2.
 *
 *     field.. -> head -> data.. -> run -> done
 *
 * A refusal may come at any step. It sets `is_answered`, and the later steps are left out.
 *
 * Threads: one at a time. From grpc_exchange_run until `done` is called, the carrier may touch only
 * `is_canceled`. */
#ifndef SHOAL_SERVER_FRONT_GRPC_EXCHANGE_H
#define SHOAL_SERVER_FRONT_GRPC_EXCHANGE_H

#include "base/memory_budget.h"
#include "server/front/grpc/grpc.h"
#include "server/front/grpc/schema.h"
#include "server/front/http/http_guest.h"

#include <stdatomic.h>

/* The names and values of a call's header fields have at most so many bytes. */
#define GRPC_HEAD_BYTES_MAX (80u << 10) /* A token may take 64 KiB. */
/* A message begins with a byte that says whether it is compressed, and with its length. */
#define GRPC_PREFIX_LEN 5u
#define GRPC_TRAILERS_MAX (HTTP_ANSWER_FIELDS_MAX + 5)

/* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): the members are grouped by use. */
struct grpc_exchange {
    /* The carrier reads these when `is_answered` is set. */
    bool is_answered;
    unsigned http_status; /* 200, unless the request is not one of gRPC */
    struct buf reply;     /* with its prefix; empty after an error */
    bool is_gzip;         /* The request is compressed, so a long reply is, too. */
    struct http_answer_field trailers[GRPC_TRAILERS_MAX];
    size_t trailers_len;

    atomic_bool is_canceled; /* The carrier sets it when the client has given the call up. */

    /* The rest is private. */
    const struct grpc_config *config;
    bool is_tls;
    struct arena arena;
    struct http_field fields[HTTP_FIELDS_MAX];
    size_t head_bytes;
    const struct grpc_method *method;
    bool is_stranger; /* Its key is not known, so only a short message is kept. */
    bool is_unread;   /* The message could not be read, so the call must not run. */
    uint64_t received;
    struct buf message;
    struct http_message carried;
    struct http_hold message_hold, reply_hold;
    struct memory_claim memory;
    struct http_request req;
    struct http_response res;
    enum http_lane lane;
    struct pool_job job;
    void (*done)(struct grpc_exchange *x);
};

/* `peer` outlives the exchange. */
void grpc_exchange_init(struct grpc_exchange *x, const struct grpc_config *config, const char *peer,
                        bool is_tls);
void grpc_exchange_release(struct grpc_exchange *x);

/* These take the request as it comes. They copy what they keep, and never block. */
void grpc_exchange_field(struct grpc_exchange *x, struct slice name, struct slice value);
void grpc_exchange_head(struct grpc_exchange *x);
void grpc_exchange_data(struct grpc_exchange *x, struct slice bytes);
/* Returns until when the rest of the request must have come. */
uint64_t grpc_exchange_expires_ns(const struct grpc_exchange *x);

/* Answers a request that has come whole, and then calls `done`, on this thread or a pool's. Work of
 * the fast lane is done on this thread only if `may_stay` is set. */
void grpc_exchange_run(struct grpc_exchange *x, bool may_stay,
                       void (*done)(struct grpc_exchange *x));

#endif
