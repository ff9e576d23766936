/* Conversion job: tries files again that have missed their converter
 * (rag/ingest/pending_conversion.h).
 *
 * Each try is a call of the service for the payer of the file's ticket, so it has that one's
 * limits, zones and turn, and is audited. Tickets take turns. A start makes all files due, since
 * the operator may have repaired a converter.
 *
 * Threads: start and stop from one; wake from any. */
#ifndef SHOAL_RAG_INGEST_CONVERSION_JOB_H
#define SHOAL_RAG_INGEST_CONVERSION_JOB_H

#include "server/directory/cluster_lock.h"

struct service;

/* It begins zeroed. All members are private. */
struct conversion_job {
    struct job job;
    struct service *service;
    struct cluster_lock lock;   /* It only saves double work. */
    uint64_t started_ms;        /* since 1970 */
    _Atomic uint64_t active_ns; /* of the last miss or try; pauses grow from then on */
};

/* Errors as job_start. */
SHOAL_MUST_CHECK enum shoal_err conversion_job_start(struct conversion_job *j,
                                                     struct service *service, struct errbuf *why);
/* Waits for the job, whose converters are stopping. Does nothing if it was not started. */
void conversion_job_stop(struct conversion_job *j);

/* Tells that a file has missed its converter. Never blocks. It is inline, so that an embedded
 * engine does not link the job. */
static inline void conversion_job_wake(struct conversion_job *j, uint64_t now_ns)
{
    j->active_ns = now_ns;
    job_wake_in(&j->job, NS_PER_S / NS_PER_MS);
}

#endif
