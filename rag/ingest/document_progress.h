/* Document progress: which collections files are on their way into, and how far that has come, so
 * that an answer can say that there is more to come.
 *
 * A client that stores many files tells with each request how many are done. That is known
 * while such a request is under way and for a minute after it, or until all are done. Each gateway
 * knows of the requests that came to it.
 *
 * Threads: any. */
#ifndef SHOAL_RAG_INGEST_DOCUMENT_PROGRESS_H
#define SHOAL_RAG_INGEST_DOCUMENT_PROGRESS_H

#include "base/slice.h"
#include "base/thread.h"

#include <stdbool.h>
#include <stdint.h>

#define DOCUMENT_PROGRESS_NS 60000000000u
/* Collections that are being filled at the same time; of more, the latest are known. */
#define DOCUMENT_PROGRESS_MAX 64

struct document_progress {
    struct mutex mutex;
    struct {
        uint64_t collection; /* hash of its name */
        uint64_t done, total;
        uint64_t seen_ns;   /* 0: the place is free */
        uint32_t under_way; /* requests */
    } list[DOCUMENT_PROGRESS_MAX];
};

void document_progress_init(struct document_progress *p);
void document_progress_release(struct document_progress *p);

/* Around a request that stores files, on the gateway's monotonic clock. *done counts those that are
 * stored by now; NULL: as many as before, since it failed. */
void document_progress_begin(struct document_progress *p, struct slice collection, uint64_t total,
                             uint64_t now_ns);
void document_progress_end(struct document_progress *p, struct slice collection,
                           const uint64_t *done, uint64_t now_ns);
/* False: nothing is known to be on its way, and *done and *total are 0. */
bool document_progress_get(struct document_progress *p, struct slice collection, uint64_t now_ns,
                           uint64_t *done, uint64_t *total);

#endif
