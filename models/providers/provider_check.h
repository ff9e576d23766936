/* Provider check: tries each thing that Shoal and its clients ask of a provider, through the code
 * that serves their requests, and says what works and what to set. It sends only fixed texts, about
 * 6,000 tokens in all.
 *
 * Threads: any; it blocks. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_CHECK_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_CHECK_H

#include "base/clock.h"
#include "models/providers/provider_spec.h"

enum check_outcome { CHECK_WORKS, CHECK_FAILS, CHECK_SKIPPED };

/* Its texts have no secret, and are valid during the callback. */
struct check_finding {
    const char *name; /* "models", "chat", "stream", "tools", "schema", "context", ... */
    enum check_outcome outcome;
    const char *detail;
    const char *setting; /* to add to the provider's spec, such as "context=4096"; may be empty */
};

struct check_config {
    const struct provider_spec *spec;
    const struct clock *clock;
    uint32_t timeout_ms; /* of each request */
    void (*on_finding)(void *arg, const struct check_finding *finding);
    void *arg;
};

/* What fails at the provider is a finding. SHOAL_EINVAL: the key cannot be read. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err provider_check(const struct check_config *config,
                                               struct errbuf *why);

#endif
