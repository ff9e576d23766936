/* Shown readers: a point that is read by id or by scrolling shows its document's rule
 * (query/access_rules.h) as `_readers`, or in `_rule_readers` beside another list. So an export, or
 * a client that copies points to another collection, leaves them closed (query/readers.h).
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_SERVICE_POINTS_SHOWN_READERS_H
#define SHOAL_SERVER_SERVICE_POINTS_SHOWN_READERS_H

#include "query/query.h"

/* Replaces payloads by longer ones in the arena. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err shown_readers_add(const struct collection *c, struct arena *arena,
                                                  struct query_records *points);

#endif
