/* Folder collection: makes the collection of a new index. A folder that the default embedder would
 * need over half an hour for asks for the fast one. The user is told if it does not get the
 * default.
 *
 * Threads: one, which holds LOCK_INDEXES. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_COLLECTION_H
#define SHOAL_CLIENT_CLI_FOLDER_COLLECTION_H

#include "client/cli/folders/folder_index.h"

/* A collection that exists already is no error. */
SHOAL_MUST_CHECK enum shoal_err folder_collection_create(struct shoal *admin,
                                                         const struct folder_index *index,
                                                         const struct clock *clock,
                                                         struct errbuf *why);

#endif
