/* Embedded models: what an engine in the caller's process needs to embed and answer: a generator,
 * `shoald --roles generator`, in a process of its own. It is started when the first request needs a
 * model, and goes with the handle or the caller's process.
 *
 * The two talk over a socket in the data directory. Answers that come in pieces take the same way:
 * from the engine to the caller, who is its own client then.
 *
 * Threads: any, but new and free. */
#ifndef SHOAL_CLIENT_EMBEDDED_MODELS_H
#define SHOAL_CLIENT_EMBEDDED_MODELS_H

#include "client/backend.h"
#include "server/engine.h"
#include "server/front/nng/front_nng.h"

struct embedded_models;

struct embedded_models_config {
    const char *dir;                     /* copied */
    const struct shoal_options *options; /* It is read only by embedded_models_start. */
    /* All outlive it. */
    struct transport *transport;
    struct engine *engine;
    const struct front_routes *routes;
    const struct clock *clock;
};

/* *out is the engine's module (server/module.h). Free it after a failure, too. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err embedded_models_new(struct peers *peers, const struct clock *clock,
                                                    struct metrics *metrics,
                                                    struct embedded_models **out);
/* Gives the router its providers, and starts the jobs. SHOAL_EINVAL: their text is wrong. */
SHOAL_MUST_CHECK enum shoal_err embedded_models_start(struct embedded_models *m,
                                                      const struct embedded_models_config *config,
                                                      struct errbuf *why);
/* The engine as a server that is reached over its socket; opened by the first call. Borrowed.
 * SHOAL_EUNAVAILABLE: the program shoald is missing. */
SHOAL_MUST_CHECK enum shoal_err embedded_models_backend(struct embedded_models *m,
                                                        struct backend **out, struct errbuf *why);
/* These three are called in this order, and take NULL. The first ends the waits for models, and the
 * second the generator's process. At the third no call is under way, and the engine is stopped. */
void embedded_models_stop(struct embedded_models *m);
void embedded_models_end_generator(struct embedded_models *m);
void embedded_models_free(struct embedded_models *m);

#endif
