/* Embedded check: tries providers from the caller's own process, where the user's key is. It needs
 * no server and no data directory.
 *
 * Threads: any; it blocks. */
#ifndef SHOAL_CLIENT_EMBEDDED_CHECK_H
#define SHOAL_CLIENT_EMBEDDED_CHECK_H

#include "base/clock.h"
#include "base/err.h"

/* The texts are valid during the callback. */
struct embedded_finding {
    const char *provider;
    const char *check;
    const char *outcome; /* "works", "fails" or "skipped" */
    const char *detail;
    const char *setting; /* to add to the provider's spec; may be empty */
};

typedef void embedded_finding_fn(void *arg, const struct embedded_finding *finding);

/* `specs` is the text of shoald's --provider. SHOAL_EINVAL: it is wrong or names no provider, or a
 * key cannot be read. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err embedded_check_providers(const char *specs,
                                                         const struct clock *clock,
                                                         uint32_t timeout_ms,
                                                         embedded_finding_fn *on_finding, void *arg,
                                                         struct errbuf *why);

#endif
