/* Resolve: from the settings of a collection to its vectors and to what its shards do with them.
 *
 * A vector's own settings come before those for all vectors, and the default takes the place of
 * what nobody said. Codes that do not fit a distance are replaced by what does.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_RESOLVE_H
#define SHOAL_SERVER_RESOLVE_H

#include "base/warning.h"
#include "server/catalog/catalog.h"
#include "server/catalog/settings.h"

/* Fills all of *out but `name` and `settings`. What was asked for and is not so becomes a warning,
 * which may be NULL. SHOAL_EVALIDATION: a codec was asked for by name that has not the distance. */
SHOAL_MUST_CHECK enum shoal_err settings_resolve(const struct collection_settings *s,
                                                 struct catalog_create *out,
                                                 struct warning *warning, struct errbuf *why);
/* Returns the build effort that the JSON of a level stands for, or 0 if it is no level. */
uint32_t settings_level_effort(struct slice level);

#endif
