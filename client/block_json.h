/* Blocks of points through the JSON routes, for a server's HTTP port and for gateways that do not
 * know the binary messages. Private to the client.
 *
 * Threads: as backend.h. */
#ifndef SHOAL_CLIENT_BLOCK_JSON_H
#define SHOAL_CLIENT_BLOCK_JSON_H

#include "client/handle.h"

/* Implements the operation `read` of a backend by its `call`. */
SHOAL_MUST_CHECK enum shoal_err block_json_read(struct backend *b, const struct wire_read *read,
                                                struct backend_terms terms,
                                                struct shoal_result **out, struct errbuf *why);

/* Prints the request for an upsert. */
SHOAL_MUST_CHECK enum shoal_err block_json_upsert(const struct wire_upsert *upsert,
                                                  const char **method, char path[HANDLE_PATH_MAX],
                                                  struct buf *body, struct errbuf *why);

#endif
