/* Import record: says that passages have come into a collection through the routes of points.
 *
 * An import brings a document's points in any order. Until all have come, some look like orphans,
 * and a head seems to lack its parts. So such a collection is not repaired for up to a day. The
 * catalog has a record of the kind IMPORT_RECORD_KIND under the collection's name:
 *
 *     {"until": seconds since 1970}
 *
 * Threads: any. */
#ifndef SHOAL_RAG_MIGRATE_IMPORT_RECORD_H
#define SHOAL_RAG_MIGRATE_IMPORT_RECORD_H

#include "server/gateway/gateway.h"

#define IMPORT_RECORD_KIND "documents_imported"

/* Call it before such passages are written. It blocks, and changes the catalog, at most twice a
 * day. Errors are those of record_put. */
SHOAL_MUST_CHECK enum shoal_err import_record_renew(struct gateway *g, const char *collection,
                                                    uint64_t deadline_ns, struct errbuf *why);
/* Gives the seconds for which an import may still go on, by this process's map. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err import_record_left(struct gateway *g, const char *collection,
                                                   uint64_t *left_s);
/* Gives the time at which the last import could no longer go on, or 0. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err import_record_ended(struct gateway *g, const char *collection,
                                                    uint64_t *end_s);

#endif
