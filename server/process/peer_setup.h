/* Chooses what this process and the others of its cluster know each other by (wire/peer_proof.h):
 *
 *     --cluster-secret, or else --api-key    and also --previous-api-key
 *     --tls-ca without those                 no secret, since the certificate is the proof
 *     a read-only key or an issuer alone     a random secret, which only its own worker gets
 *     no credential                          no secret
 *
 * A model worker that a server has started takes that server's secrets instead.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SERVER_PROCESS_PEER_SETUP_H
#define SHOAL_SERVER_PROCESS_PEER_SETUP_H

#include "server/process/process_private.h"

/* SHOAL_EINVAL: the process is to join a cluster, and has only a random secret. */
SHOAL_MUST_CHECK enum shoal_err peer_setup_start(struct process *p, struct errbuf *why);
/* Takes the keys of options that were read again, and passes them on to the child. */
void peer_setup_reload(struct process *p, const struct options *keys);

#endif
