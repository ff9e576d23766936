/* The cluster version as features see it: the oldest release among nodes, gateways and workers.
 *
 * The catalog's version (server/catalog/cluster_version.h) stands for all nodes. Gateways and
 * workers are not listed in the catalog, and may come at any time. One of an earlier release counts
 * while some process hears from it, which gossip spreads, and for up to 20 seconds more.
 *
 * No process below CLUSTER_VERSION_FLOOR takes part, so features never see a lower version. Its
 * calls are refused. While the catalog has a lower version and such a process answers, this one
 * changes nothing, and so cannot join. Silent nodes are not waited for: they cannot join either.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_DIRECTORY_DIRECTORY_VERSION_H
#define SHOAL_SERVER_DIRECTORY_DIRECTORY_VERSION_H

#include "server/catalog/cluster_version.h"
#include "server/directory/directory.h"

uint32_t directory_version(struct directory *d);
/* Refuses a feature below this version with SHOAL_EUNAVAILABLE. The text begins with `what`, and
 * names a process that holds the version back. */
SHOAL_MUST_CHECK enum shoal_err directory_require(struct directory *d, uint32_t version,
                                                  const char *what, struct errbuf *why);

/* Refuses a process below the floor with SHOAL_EVALIDATION, and reports that as a problem unless
 * `d` is NULL. Both call it `who`. Never blocks. */
SHOAL_MUST_CHECK enum shoal_err directory_check_release(struct directory *d, uint32_t release,
                                                        const char *who, struct errbuf *why);
/* Notes a message from a process of this release. Never blocks. */
void directory_note_release(struct directory *d, uint32_t release, const char *who);
/* Has the catalog record the floor at least, and this release too if the caller's copy leads it and
 * all processes have that. It blocks only if a change may be due. SHOAL_EVALIDATION names a process
 * below the floor. Other errors are those of directory_propose. */
SHOAL_MUST_CHECK enum shoal_err directory_raise_version(struct directory *d, bool leads,
                                                        uint64_t deadline_ns, struct errbuf *why);

#endif
