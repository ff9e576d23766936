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
#include "models/routing/model_router.h"
#include "server/engine.h"
#include "server/front/nng/front_nng.h"

struct embedded_models;

struct embedded_models_config {
    const char *dir;       /* copied */
    const char *generator; /* for --model; copied, and may be NULL */
    const struct shoal_models
        *models; /* It is read only by embedded_models_new, and may be NULL. */
    /* All outlive it. */
    struct transport *transport;
    struct engine *engine;
    struct model_router *model_router; /* is told to start it when it needs one */
    const struct front_routes *routes;
    const struct clock *clock;
};

/* Gives the router its providers. SHOAL_EINVAL: their text is wrong. */
SHOAL_MUST_CHECK enum shoal_err embedded_models_new(const struct embedded_models_config *config,
                                                    struct embedded_models **out,
                                                    struct errbuf *why);
/* The engine as a server that is reached over its socket; opened by the first call. Borrowed.
 * SHOAL_EUNAVAILABLE: the program shoald is missing. */
SHOAL_MUST_CHECK enum shoal_err embedded_models_backend(struct embedded_models *m,
                                                        struct backend **out, struct errbuf *why);
/* Ends the generator's process; what waited for it fails. No call is under way. NULL is fine. */
void embedded_models_free(struct embedded_models *m);

#endif
