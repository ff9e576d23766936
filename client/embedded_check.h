/* Embedded check: tries providers from the caller's own process, where the user's key is, and reads
 * the settings of models as a server would. It needs no server and no data directory.
 *
 * Threads: any; it blocks. */
#ifndef SHOAL_CLIENT_EMBEDDED_CHECK_H
#define SHOAL_CLIENT_EMBEDDED_CHECK_H

#include "base/clock.h"
#include "base/err.h"
#include "base/slice.h"

#include <stddef.h>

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

/* Checks only the form of that text, and contacts nobody. SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err embedded_check_specs(const char *specs, struct errbuf *why);
/* The same for a value of --converter, whose program must exist. */
SHOAL_MUST_CHECK enum shoal_err embedded_check_converter(const char *value, struct errbuf *why);

struct embedded_models_count {
    size_t listed;
    size_t missing; /* Those have still to be downloaded. */
};

/* `dir` and `model` are shoald's --models and --model, or NULL. It fails as a server's start would.
 */
SHOAL_MUST_CHECK enum shoal_err embedded_check_models(const char *dir, const char *model,
                                                      struct embedded_models_count *out,
                                                      struct errbuf *why);

/* SHOAL_EINVAL: a server with this `dir` would have no such embedder of its own. */
SHOAL_MUST_CHECK enum shoal_err embedded_check_embedder(const char *dir, const char *name,
                                                        struct errbuf *why);
/* Returns whether this is the embedder that `--document-embedder fast` prefers. */
bool embedded_is_fast_embedder(struct slice name);

#endif
