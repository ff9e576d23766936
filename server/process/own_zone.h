/* Own zone: the trust zone of this process, by its certificate or by --zone.
 *
 * Threads: the one that opens and reloads the process. */
#ifndef SHOAL_SERVER_PROCESS_OWN_ZONE_H
#define SHOAL_SERVER_PROCESS_OWN_ZONE_H

#include "server/process/options.h"
#include "wire/transport.h"

/* Gives the transport its zone, before it dials or listens. SHOAL_EINVAL: the name is malformed,
 * the certificate names several zones, or it and the option differ. */
SHOAL_MUST_CHECK enum shoal_err own_zone_set(const struct options *o, struct transport *t,
                                             struct errbuf *why);
/* Reads the certificate again. SHOAL_EINVAL: it would give the process another zone. */
SHOAL_MUST_CHECK enum shoal_err own_zone_check(const struct options *o, const struct transport *t,
                                               struct errbuf *why);

#endif
