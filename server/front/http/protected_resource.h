/* Protected resource metadata (RFC 9728): tells clients at which issuer they get a token. A 401
 * names the metadata, and the metadata names the issuer. /mcp is a resource of its own, since its
 * clients compare the resource with the address that they were given.
 *
 * Threads: as server/front/http/call.h says. */
#ifndef SHOAL_SERVER_FRONT_HTTP_PROTECTED_RESOURCE_H
#define SHOAL_SERVER_FRONT_HTTP_PROTECTED_RESOURCE_H

#include "server/front/http/call.h"

/* Adds WWW-Authenticate to the response of a call that gets 401. */
void protected_resource_challenge(struct rest_call *call);

#endif
