/* Source reads: what a read of a collection has to do with its sources. It waits until the local
 * folders that this gateway follows have caught up, and says what its result may lack.
 *
 * A follower writes on threads of its own, so a read that waits holds nothing that it needs. No
 * caller is told a path. One that may not read all files of a source is told only whether the
 * source as a whole is away, since its progress and its failures may be those of hidden files.
 *
 * Threads: as call.h. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_SOURCE_READS_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_SOURCE_READS_H

#include "rag/source/source_status.h"
#include "server/service/call.h"

struct source_summary {
    enum source_health state; /* the worst of the sources */
    const char *note;         /* in the call's arena; NULL: there is nothing to say */
    uint64_t files, unread, scans, failed;
};
extern const struct json_type source_summary_type;

/* Catches up, and gives the call the summary's note as a warning. The module does it for the
 * collection of the path. SHOAL_EUNAVAILABLE: the result could be stale. SHOAL_EBUSY as for
 * call_may_wait; the errors of call_other_collection. */
SHOAL_MUST_CHECK enum shoal_err source_reads_prepare(struct call *call, struct slice collection);
/* Tells of the collection of the call's path, without waiting. */
SHOAL_MUST_CHECK enum shoal_err source_reads_summary(struct call *call, struct source_summary *out);
/* Returns whether the caller may read all files of a source. `c` is its part of the collection. */
bool source_reads_sees_all(const struct call *call, struct slice name, const struct collection *c,
                           const struct catalog_record *source);

#endif
