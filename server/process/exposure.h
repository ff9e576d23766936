/* Exposure: says at the start which ports are open to whoever reaches this machine. */
#ifndef SHOAL_SERVER_EXPOSURE_H
#define SHOAL_SERVER_EXPOSURE_H

#include "server/process/options.h"

/* Whether only this machine reaches it: HOST:PORT, or a URL of the transport. */
bool exposure_is_local(const char *address);
/* Returns whether only processes of the cluster can send what counts as theirs. That takes the
 * secret, since clients have certificates too, and TLS wherever the secret would cross a network.
 */
bool exposure_has_authenticated_links(const struct options *o);
/* Warns. `has_secret`: as peer_setup.h has chosen. `http` is "off" without an HTTP API. */
void exposure_tell(const struct options *o, bool has_secret, const char *http, const char *nng);

#endif
