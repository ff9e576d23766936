/* What a gateway is made of; for the process's start-up only. */
#ifndef SHOAL_SERVER_GATEWAY_CONFIG_H
#define SHOAL_SERVER_GATEWAY_CONFIG_H

#include "server/directory/directory.h"
#include "server/gateway/gateway.h"
#include "server/gateway/peers.h"
#include "server/node/node.h"

#include <stdatomic.h>

struct catalog_seat;
struct store_cache;

/* All outlive the gateway. */
struct gateway_config {
    struct catalog_seat *seat; /* NULL: this process has no data */
    struct directory *directory;
    struct node *node;    /* NULL: this process holds no shards */
    struct pool *helpers; /* as struct collection_config */
    struct peers *peers;
    const char *zone;        /* of this process; NULL: none */
    struct limiter *limiter; /* NULL: no limits */
    void *module;            /* the state of server/module.h */
    struct metrics *metrics;
    const struct clock *clock;
    const struct rand_source *rand;
    gateway_wake_fn *wake; /* see gateway_set_waker */
    void *wake_arg;
    const atomic_bool *stopping;     /* once true, shards that do not answer are not asked again */
    struct store_cache *store_cache; /* NULL: it reads no sealed shards */
};

SHOAL_MUST_CHECK enum shoal_err gateway_new(const struct gateway_config *config,
                                            struct gateway **out);
/* Every collection was given back. NULL is fine. */
void gateway_free(struct gateway *g);

#endif
