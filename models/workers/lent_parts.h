/* Lent parts: the layers of other workers' models that this worker holds (split_model.h).
 *
 *     "part.room"    tells how many bytes it would lend
 *     "part.open"    reserves so many, and returns the part's id
 *     "part.io"      exchanges bytes with the part (slm/split/layer_part.h), and renews its lease
 *     "part.keep"    only renews the lease
 *     "part.close"   frees the part
 *
 * A part whose head has been silent for LENT_PART_LEASE_MS is closed. Whoever may call "part.io"
 * controls this process, so all calls are refused unless its links are authenticated.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_WORKERS_LENT_PARTS_H
#define SHOAL_MODELS_WORKERS_LENT_PARTS_H

#include "base/clock.h"
#include "base/rand.h"
#include "slm/inference.h"
#include "wire/rpc.h"

#define LENT_PARTS_MAX 4
#define LENT_PART_LEASE_MS 20000
#define LENT_PART_UNAUTHENTICATED                                                            \
    "layers travel only over authenticated links: give every process --cluster-secret, and " \
    "--tls-ca too unless it listens on loopback"

struct lent_parts;
struct model_cache;

/* All that it points to outlives the parts. */
struct lent_parts_config {
    struct model_cache *cache; /* The memory is reserved there. */
    const char *zone;
    uint32_t threads; /* for each part; 0: one per core */
    const struct clock *clock;
    const struct rand_source *rand;
};

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err lent_parts_new(const struct lent_parts_config *config,
                                               struct lent_parts **out);
/* No other call may be under way. NULL is fine. */
void lent_parts_free(struct lent_parts *parts);

/* The request of the first two calls. Their replies are a uint64_t each. */
struct part_request {
    struct slice protocol, zone;
    char model[MODEL_NAME_MAX + 1];
    uint64_t bytes;
};

/* The request of the others. */
struct part_use {
    uint64_t id;
    bool waits; /* for the part to say something */
};

/* Their owner is the struct lent_parts. They block for a second at most. */
extern const struct rpc part_room_rpc, part_open_rpc, part_io_rpc, part_keep_rpc, part_close_rpc;

/* Call this before a call of a worker is answered or relayed. SHOAL_EDENIED: it is a call about
 * parts, and the links are not authenticated. */
SHOAL_MUST_CHECK enum shoal_err lent_parts_admit(struct slice op, bool has_authenticated_links,
                                                 struct errbuf *why);
/* Closes the parts whose lease has ended. Call it every second. */
void lent_parts_expire(struct lent_parts *parts);

#endif
