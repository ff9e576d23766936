/* Query arguments of the HTTP API: wait, ordering, timeout, consistency; and Shoal's own, as trace.
 *
 * The log of a shard gives all writes one order, so every `ordering` that can be asked for is kept.
 * Of `consistency` there are two: any replica's state, and the latest one, which a majority has
 * agreed on. Qdrant's words for the second are taken, and so are numbers of replicas, which can ask
 * for no more than that.
 *
 * An argument that a route does not know has no effect, as clients of the Qdrant API expect; on our
 * own routes (/v1) it is refused, since "tiemout=5" would otherwise be lost without a word.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_HTTP_ARGS_H
#define SHOAL_SERVER_FRONT_HTTP_ARGS_H

#include "base/err.h"
#include "server/front/http/http_request.h"

#include <stdbool.h>
#include <stdint.h>

/* Seconds a request may be given. */
#define REST_TIMEOUT_S_MAX 3600u

enum rest_arg {
    REST_ARG_WAIT = 1,
    REST_ARG_ORDERING = 2,
    REST_ARG_TIMEOUT = 4,
    REST_ARG_CONSISTENCY = 8,
    REST_ARG_PRIORITY = 32, /* no_sync, snapshot, replica: all mean the same here */
    REST_ARG_CHECKSUM = 64,
    REST_ARG_TRACE = 128,
    REST_ARG_WITH = 256,    /* names that the route knows, with commas */
    REST_ARG_DETAILS = 512, /* details_level */
    REST_ARG_PER_COLLECTION = 1024,
    REST_ARG_LIMIT = 2048,
    REST_ARG_OFFSET = 4096,
    REST_ARG_FORCE = 8192
};
#define REST_ARGS_WRITE (REST_ARG_WAIT | REST_ARG_ORDERING | REST_ARG_TIMEOUT)
#define REST_ARGS_READ (REST_ARG_TIMEOUT | REST_ARG_CONSISTENCY)
#define REST_ARGS_SEARCH (REST_ARGS_READ | REST_ARG_TRACE)
#define REST_ARGS_PAGE (REST_ARG_TIMEOUT | REST_ARG_LIMIT | REST_ARG_OFFSET)

struct rest_args {
    bool latest;         /* consistency: the read sees all that was acknowledged before it */
    bool wait;           /* false unless given */
    bool no_wait;        /* wait=false was given */
    bool trace;          /* how searches were done is told beside the result */
    bool per_collection; /* requests are told by collection */
    bool force;
    struct slice checksum;  /* of the request; empty: not given */
    struct slice with;      /* as it was given; empty: not given */
    uint32_t timeout_s;     /* 0: not given */
    uint32_t details_level; /* 0: not given */
    uint32_t limit;         /* 0: not given */
    struct slice offset;    /* as it was given; empty: not given */
};

/* `known`: enum rest_arg, or-ed. SHOAL_EINVAL and SHOAL_EVALIDATION name the argument. */
SHOAL_MUST_CHECK enum shoal_err rest_args_parse(const struct http_request *req, unsigned known,
                                                struct rest_args *out, struct errbuf *why);
/* Digits alone. False: none, or more than `max`, which is below 2^60. */
bool rest_read_number(struct slice s, uint64_t max, uint64_t *out);

#endif
