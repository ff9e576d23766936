/* Keyless requests: where the operator has set no credential, they are the operator's. A tenant
 * could then drop its key to get more rights. So while any tenant has a key, other machines need
 * one too.
 *
 * Threads: any. Nothing blocks. */
#ifndef SHOAL_SERVER_SERVICE_KEYLESS_H
#define SHOAL_SERVER_SERVICE_KEYLESS_H

#include "server/service/service.h"

/* Returns whether other machines need a key only because tenants have keys. */
bool keyless_is_local_only(struct service *s);
/* Checks the credential of another machine then, before service_admit does. SHOAL_ENOKEY: it would
 * count as none. */
SHOAL_MUST_CHECK enum shoal_err keyless_check_credential(struct slice credential,
                                                         struct errbuf *why);

#endif
