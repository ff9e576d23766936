/* Range HTTP: a web server or a bucket as a range source (base/range_source.h). The code is in the
 * library shoal_http.
 *
 * A read makes its requests side by side on the calling thread, and keeps their connections. A
 * request that falls silent for much longer than is usual is sent a second time, and the first
 * reply counts. One that fails for a passing reason is repeated. A dead server is given up after
 * about ten seconds.
 *
 * Redirects are followed only within the scheme, host and port of the URL. A server that ignores
 * Range works, but the bytes before each range count for the budget (base/fetch_budget.h).
 *
 * Threads: any. */
#ifndef SHOAL_BASE_RANGE_HTTP_H
#define SHOAL_BASE_RANGE_HTTP_H

#include "base/range_source.h"

#include <stdatomic.h>

/* Objects are below the http:// or https:// URL, which has no query. It makes no request.
 * SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err range_source_http(const char *url, struct range_source **out,
                                                  struct errbuf *why);

struct range_refusal {
    const char *name;
    long status;
    const char *said; /* the beginning of the reply's body */
};

/* For a server that wants requests to be signed. None of its redirects is followed. */
struct range_signer {
    /* Writes the fields of a GET, one on each line. What it leaves in *keys, also after a failure,
     * is given to the other two. SHOAL_EUNAVAILABLE: another try may succeed. */
    enum shoal_err (*sign)(void *arg, const char *url, struct buf *fields, void **keys,
                           struct errbuf *why);
    /* Returns SHOAL_ENOTFOUND, or describes another error. SHOAL_EUNAVAILABLE as above. */
    enum shoal_err (*judge)(void *arg, const struct range_refusal *refusal, const void *keys,
                            struct errbuf *why);
    void (*free_keys)(void *keys);
};

/* The URL is copied. All else may be left out, and outlives the source. */
struct range_http_config {
    const char *url;
    const char *ca_file;
    const atomic_bool *cancel; /* Once it is true, reads end with SHOAL_ECANCELED. */
    const struct range_signer *signer;
    void *arg;
    uint64_t silence_ms; /* A try without a byte fails after this; 0: five seconds. */
};

SHOAL_MUST_CHECK enum shoal_err range_source_http_with(const struct range_http_config *config,
                                                       struct range_source **out,
                                                       struct errbuf *why);

#endif
