/* Checks the options of single sign-on, and opens the issuer that they name. */
#ifndef SHOAL_SERVER_PROCESS_OIDC_SETUP_H
#define SHOAL_SERVER_PROCESS_OIDC_SETUP_H

#include "server/auth/oidc.h"
#include "server/process/options.h"

/* *out stays NULL without --oidc-issuer or the role gateway. The options outlive the issuer. The
 * errors are those of oidc_new. */
SHOAL_MUST_CHECK enum shoal_err oidc_setup(const struct options *o, const struct clock *clock,
                                           struct metrics *metrics, struct oidc **out,
                                           struct errbuf *why);

#endif
