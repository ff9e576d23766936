/* Request log: who asked for what, and how it went, a line of JSON for each request in files of the
 * operator's.
 *
 *     audit      calls that change what only operators and managers of collections may change, and
 *                all that was refused for its key or for a limit, and all about data with zones
 *     requests   all requests, or one of so many; but those that need no key, as probes
 *
 *     {"time": "2026-12-24T08:00:00Z", "who": "ada/3f9a1c2b", "from": "10.0.0.7",
 *      "method": "POST", "path": "/v1/embeddings", "status": 200, "ms": 12.5, "embedded_tokens": 9}
 *
 * No key, body or query string gets into it. A line that cannot be written is lost, and the log
 * says so once.
 *
 * Threads: new, reopen and free from one thread; add from any. */
#ifndef SHOAL_SERVER_SERVICE_REQUEST_LOG_H
#define SHOAL_SERVER_SERVICE_REQUEST_LOG_H

#include "base/clock.h"
#include "base/err.h"
#include "base/rand.h"
#include "base/slice.h"
#include "limit/limit.h"

#include <stdbool.h>
#include <stdint.h>

/* Refused requests that are written down in a second; then one line tells how many more there were.
 * Anybody can send them, and fill the disk. */
#define REQUEST_LOG_REFUSED_MAX 100

struct model_trail;
struct request_log;
struct zone_set;

struct request_log_config {
    const char *audit;    /* a file; NULL: none */
    const char *requests; /* the same */
    uint64_t every;       /* 1..: one request of so many is written there */
    const struct clock *clock;
    const struct rand_source *rand;
};

struct request_note {
    const char *who;  /* a caller's name; empty: nobody that is known */
    const char *from; /* an address */
    const char *method;
    struct slice target; /* what follows a '?' is left out */
    bool rules;          /* it changes what the audit is about */
    bool is_probe;
    unsigned status;
    uint64_t took_ns;
    const struct limit_cost *used; /* tokens; NULL: none */
    /* A request about data with zones is audited, with the places that its data went to. */
    const struct zone_set *zones; /* NULL: it is about none */
    const struct model_trail *trail;
};

/* The strings are borrowed. SHOAL_EIO: a file cannot be opened. */
SHOAL_MUST_CHECK enum shoal_err request_log_new(const struct request_log_config *config,
                                                struct request_log **out, struct errbuf *why);
/* Goes on in new files, if the old ones were renamed. */
void request_log_reopen(struct request_log *l);
/* NULL is fine, also below. */
void request_log_free(struct request_log *l);
bool request_log_audits(const struct request_log *l);
void request_log_add(struct request_log *l, const struct request_note *note);

#endif
