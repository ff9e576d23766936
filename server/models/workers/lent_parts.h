/* Lent parts: the layers of other workers' models that this worker holds (split_model.h).
 *
 *     "part.room" {"protocol", "zone"} -> {"bytes"}                how much memory it would lend
 *     "part.open" {"protocol", "zone", "model", "bytes"} -> {"id"} reserves so much
 *     "part.io" {"id", "waits"} and bytes -> bytes                 slm/split/layer_part.h
 *     "part.keep" {"id"} -> {}                                     renews the lease, as "part.io"
 * does "part.close" {"id"} -> {}
 *
 * A part whose head has been silent for LENT_PART_LEASE_MS is closed. Whoever may call "part.io"
 * controls this process, so all calls are refused unless its links are authenticated.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MODELS_WORKERS_LENT_PARTS_H
#define SHOAL_SERVER_MODELS_WORKERS_LENT_PARTS_H

#include "base/clock.h"
#include "base/json/json.h"
#include "base/rand.h"
#include "wire/message.h"

#define LENT_PART_OPS "part." /* The names of its calls begin so. */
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
    bool has_authenticated_links;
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

bool lent_parts_is_call(struct slice op);
/* Appends the reply to one of the calls. It blocks for a second at most. */
SHOAL_MUST_CHECK enum shoal_err lent_parts_answer(struct lent_parts *parts,
                                                  const struct wire_worker_call *call,
                                                  struct json_value arg, struct buf *out,
                                                  struct errbuf *why);
/* Closes the parts whose lease has ended. Call it every second. */
void lent_parts_expire(struct lent_parts *parts);

#endif
