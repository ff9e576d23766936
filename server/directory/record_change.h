/* Record change: sets and deletes the catalog's records (server/catalog/catalog_records.h).
 *
 * `revision` is the one that the caller has read, 0 if there was no record, or RECORD_ANY. Both
 * calls return what catalog_command_record and directory_propose do.
 *
 * Threads: any. The calls block until the map here shows the change. */
#ifndef SHOAL_SERVER_DIRECTORY_RECORD_CHANGE_H
#define SHOAL_SERVER_DIRECTORY_RECORD_CHANGE_H

#include "server/catalog/catalog_records.h"
#include "server/directory/directory.h"

SHOAL_MUST_CHECK enum shoal_err record_put(struct directory *d, const char *kind, struct slice name,
                                           struct slice json, uint64_t revision,
                                           uint64_t deadline_ns, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err record_delete(struct directory *d, const char *kind,
                                              struct slice name, uint64_t revision,
                                              uint64_t deadline_ns, struct errbuf *why);

#endif
