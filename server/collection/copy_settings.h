/* Copy settings: what a collection must have in common with the one whose points it begins with.
 *
 * Settings that give the points their meaning are inherited: the sharding method, and the embedder
 * with its vectors. So is keep_originals. The zones and local_only must be repeated, or be
 * narrower.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_COLLECTION_COPY_SETTINGS_H
#define SHOAL_SERVER_COLLECTION_COPY_SETTINGS_H

#include "server/catalog/settings.h"

/* Completes `copy` from the settings of the collection `name`, whose memory it then shares.
 * SHOAL_EINVAL: `copy` contradicts them. SHOAL_ECONFLICT: the source is changing its embedder.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err copy_settings_inherit(struct collection_settings *copy,
                                                      const struct collection_settings *source,
                                                      const char *name, struct arena *arena,
                                                      struct errbuf *why);

#endif
