/* Stored settings: those of an existing collection, as a client would name them to create it.
 *
 * Threads: the call's. */
#ifndef SHOAL_RAG_FRONT_V1_STORED_SETTINGS_H
#define SHOAL_RAG_FRONT_V1_STORED_SETTINGS_H

#include "server/catalog/settings.h"
#include "server/service/call.h"

/* Reads them into the call's arena, with the defaults of those that concern documents. */
SHOAL_MUST_CHECK enum shoal_err stored_settings_read(struct call *call,
                                                     const struct catalog_collection *c,
                                                     struct collection_settings *out);
/* Checks that the collection has every setting that `asked` names. SHOAL_EEXISTS names one that
 * differs. */
SHOAL_MUST_CHECK enum shoal_err stored_settings_check(struct call *call,
                                                      const struct catalog_collection *c,
                                                      const struct collection_settings *asked);

#endif
