/* Collection change: from the settings that a collection has to those that it is to have, by way of
 * the catalog.
 *
 * A change is made from the state that is seen here and proposed together with that state's
 * revision. When somebody else's change came first the catalog refuses, and it is made again from
 * the new state: so two changes of different settings both come to hold, in some order.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_COLLECTION_CHANGE_H
#define SHOAL_SERVER_COLLECTION_CHANGE_H

#include "server/catalog/settings.h"
#include "server/directory/directory.h"

/* Makes the present settings the new ones. What it adds lives in the arena. May be called more than
 * once, each time with the settings of that moment. If it changes standby->is_former, the vectors
 * without a name and those of the standby embedder trade names. */
typedef enum shoal_err collection_change_fn(void *arg, struct collection_settings *s,
                                            struct arena *arena, struct errbuf *why);

/* Returns when the catalog has the change and the map here shows it; the nodes take it up as they
 * see it. SHOAL_ENOTFOUND, SHOAL_EVALIDATION, SHOAL_ETIMEOUT, and what `change` returns. */
SHOAL_MUST_CHECK enum shoal_err collection_change(struct directory *d, struct slice name,
                                                  collection_change_fn *change, void *arg,
                                                  uint64_t deadline_ns, struct errbuf *why);

/* Gives the vectors of `wanted`, whose settings were read in the order in which they name them, the
 * numbers that they have in `now`. Vectors that `wanted` has not are gone from then on, and those
 * that are new get numbers of their own. SHOAL_EVALIDATION when one cannot become what it is to be
 * (space_change); SHOAL_EUNSUPPORTED when there are no numbers left. */
SHOAL_MUST_CHECK enum shoal_err collection_number_spaces(const struct schema *now,
                                                         struct catalog_create *wanted,
                                                         struct errbuf *why);

#endif
