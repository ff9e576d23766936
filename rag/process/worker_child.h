/* Worker child: the model worker that a server runs as a child process, with the server's options.
 *
 * Threads: as child.h. */
#ifndef SHOAL_RAG_PROCESS_WORKER_CHILD_H
#define SHOAL_RAG_PROCESS_WORKER_CHILD_H

#include "server/process/child.h"
#include "server/process/options.h"
#include "wire/peer_proof.h"

struct worker_child_config {
    const struct options *options;
    const char *program; /* argv[0] */
    const char *name;
    const char *join; /* the address at which the worker reaches its server */
    const struct peer_secrets *secrets;
    const struct clock *clock;
};

/* Fails as child_start does. The strings are copied. */
SHOAL_MUST_CHECK enum shoal_err worker_child_start(const struct worker_child_config *config,
                                                   struct child **out, struct errbuf *why);

#endif
