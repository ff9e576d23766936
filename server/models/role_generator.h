/* The generator role: a process around embedders, readers and language models, answering over the
 * wire and registering with a gateway every second. It registers at once, and requests wait for the
 * model that they need (shelf.h).
 *
 *     EMBED                     texts to vectors
 *     CALL "read"               {"question", "text", "model"} -> {"begin", "end"} of the answer
 *     CALL "rank"               {"question", "texts", "within_ms"} -> {"scores"}
 *     STREAM_OPEN "generate"    generation.h
 *     STREAM_NEXT, STREAM_CANCEL
 *
 * Threads: open and close from one thread. */
#ifndef SHOAL_SERVER_MODELS_ROLE_GENERATOR_H
#define SHOAL_SERVER_MODELS_ROLE_GENERATOR_H

#include "base/err.h"
#include "server/models/models.h"
#include "wire/transport.h"

#include <stdint.h>

struct role_generator;

struct role_generator_config {
    struct transport *transport;
    const char *url;       /* to listen on */
    const char *advertise; /* where the gateway reaches it; NULL: there */
    const char *join;      /* the gateway's address */
    const char *name;
    const struct models *models; /* these two outlive the role */
    const char *store;           /* shelf.h; may be NULL */
    uint32_t threads;            /* of each model; 0: one per core */
    uint64_t idle_ms;            /* shelf.h */
    const struct clock *clock;
    const struct rand_source *rand; /* from any thread */
};

/* Does not wait for the models. SHOAL_EINVAL when there is none to embed or generate with. */
SHOAL_MUST_CHECK enum shoal_err role_generator_open(const struct role_generator_config *config,
                                                    struct role_generator **out,
                                                    struct errbuf *why);
const char *role_generator_url(const struct role_generator *r);
void role_generator_close(struct role_generator *r); /* NULL is fine */

#endif
