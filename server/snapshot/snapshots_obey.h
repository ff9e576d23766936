/* What a restore obeys: the protections (server/directory/protections.h) of the catalog and of the
 * stores of backups.
 *
 * Threads: any. The calls block. */
#ifndef SHOAL_SERVER_SNAPSHOT_SNAPSHOTS_OBEY_H
#define SHOAL_SERVER_SNAPSHOT_SNAPSHOTS_OBEY_H

#include "base/warning.h"
#include "server/directory/protections.h"

struct snapshots;

/* Adds what the stores know to the set. `cluster` has made the snapshot; 0: that is not known. */
typedef enum shoal_err stored_protections_fn(void *arg, uint64_t cluster, struct protections *p,
                                             struct warning *warning, uint64_t deadline_ns,
                                             struct errbuf *why);
/* NULL takes it away, and waits for a call under way. */
void snapshots_set_stores(struct snapshots *s, stored_protections_fn *read, void *arg);
/* Adds all that is known to the set, which the caller then indexes. `warning` may be NULL. */
SHOAL_MUST_CHECK enum shoal_err snapshots_read_protections(struct snapshots *s, uint64_t cluster,
                                                           struct protections *p,
                                                           struct warning *warning,
                                                           uint64_t deadline_ns,
                                                           struct errbuf *why);
/* Returns whether an indexed set has anything later than that time for a collection's copy. */
bool snapshots_must_obey(const struct protections *p, struct slice collection, uint64_t taken_us);
/* Returns whether the collection is a vector store of a tenant that was erased after that time. */
bool snapshots_is_erased_store(const struct protections *p, const char *collection,
                               uint64_t taken_us);

#endif
