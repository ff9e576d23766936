/* Problems: the one list of what is wrong now. Colours, the status and the metric derive from it.
 *
 * A problem is identified by its kind, its collection and its subject; the last two may be empty.
 * Whoever finds one calls problem_report, as often as it likes, and problem_clear when it is over.
 * A new kind needs a name here, and a row in problems.c and in docs/monitoring.md.
 *
 * The list is kept in memory, so it works without a disk and without the catalog. Each gateway
 * checks for itself what it can see (server/background/health.h). Kinds that only one process can
 * see are shared: they travel with its notice (directory_notices.h), and expire with that.
 *
 * Threads: any. No call blocks. */
#ifndef SHOAL_SERVER_DIRECTORY_PROBLEMS_H
#define SHOAL_SERVER_DIRECTORY_PROBLEMS_H

#include "server/directory/directory.h"

/* Causes come before their effects. */
enum problem_kind {
    PROBLEM_DISK_FULL,
    PROBLEM_DISK_LOW,
    PROBLEM_DISK_FAILING,
    PROBLEM_DISK_SLOW,
    PROBLEM_CACHE_DISK,
    PROBLEM_CLOCK,
    PROBLEM_TOO_OLD,
    PROBLEM_NODE_DOWN,
    PROBLEM_CATALOG,
    PROBLEM_UNDER_REPLICATED,
    PROBLEM_NO_MAJORITY,
    PROBLEM_READ_ONLY,
    PROBLEM_SHARD_FAILED,
    PROBLEM_SHARD_UNAVAILABLE,
    PROBLEM_SHARD_DEGRADED,
    PROBLEM_NO_LEADER,
    PROBLEM_SNAPSHOT_LOST,
    PROBLEM_UNFINISHED_COPY,
    PROBLEM_EMBEDDER,
    PROBLEM_PROVIDER,
    PROBLEM_PROVIDER_CALL,
    PROBLEM_CONVERTER,
    PROBLEM_EXTRACTOR,
    PROBLEM_LIMITS_STORE,
    PROBLEM_CERTIFICATE,
    PROBLEM_ISSUER,
    PROBLEM_SOURCE,
    PROBLEM_RULE,
    PROBLEM_BACKUP,
    PROBLEM_JOB,
    PROBLEM_REQUESTS,
    PROBLEM_OTHER,
    PROBLEM_KINDS_LEN
};

struct problem_class {
    const char *name;
    const char *remedy;
    bool is_error;    /* Requests fail. Otherwise it is a warning. */
    bool is_shared;   /* with the other processes */
    unsigned delay_s; /* It is listed only once it has lasted so long. */
};
extern const struct problem_class problem_classes[PROBLEM_KINDS_LEN];

static inline const char *problem_severity(const struct problem_class *c)
{
    return c->is_error ? "error" : "warning";
}

struct problem {
    enum problem_kind kind;
    const char *collection, *subject, *cause;
    uint64_t since_s;     /* its first report, counted from 1970 */
    uint64_t reported_ns; /* its last report, by the monotonic clock; 0: by another process */
};

/* Adds the problem, or renews its cause. The cause leaves its trust zone, so it quotes no data. A
 * problem that finds no memory is listed as PROBLEM_OTHER. Returns whether it was added. */
bool problem_report(struct directory *d, enum problem_kind kind, const char *collection,
                    const char *subject, const char *fmt, ...) SHOAL_PRINTF(5, 6);
void problem_clear(struct directory *d, enum problem_kind kind, const char *collection,
                   const char *subject);
/* Ends a periodic check: clears the problems of a kind that were last reported before it began.
 * Also clears those of deleted collections. */
void problems_sweep(struct directory *d, enum problem_kind kind, uint64_t began_ns);

/* Sorted by collection, kind and subject. */
struct problem_list {
    struct problem *items;
    size_t len;
};

/* Copies the problems of all processes into the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err problems_list(struct directory *d, struct arena *arena,
                                              struct problem_list *out);
/* Returns the part of the list that is about one collection. */
struct problem_list problems_of(struct problem_list all, const char *collection);
bool problems_have(struct problem_list all, enum problem_kind kind, const char *collection,
                   const char *subject);

#endif
