/* Embedder: the caller's embedder of a handle (shoal_with_embedder). Private to the client.
 *
 * It completes the requests of the routes that make a collection, write texts or search by one. So
 * it serves every call of the library that is made of those. A write first asks the server which
 * passages lack their vectors. If there are any, it is sent again with them.
 *
 * Threads: any. The callback runs on the thread that makes the request, and no lock is held. */
#ifndef SHOAL_CLIENT_EMBEDDER_H
#define SHOAL_CLIENT_EMBEDDER_H

#include "client/handle.h"

/* Copies what is given, and returns it with one reference. SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err embedder__new(const struct shoal_embedder *given,
                                              struct handle_embedder **out, struct errbuf *why);
/* Both take NULL. */
struct handle_embedder *embedder__ref(struct handle_embedder *e);
void embedder__unref(struct handle_embedder *e);

/* As the backend's `call`, with what the handle's embedder adds, if it has one. SHOAL_ECANCELED:
 * the callback has failed. */
SHOAL_MUST_CHECK enum shoal_err embedder__call(struct shoal *db, const char *method,
                                               const char *path, struct slice body, char **json,
                                               struct errbuf *why);
/* Appends the body of a search, a context or a question to `out`, with what the embedder adds. */
SHOAL_MUST_CHECK enum shoal_err embedder__complete_query(struct shoal *db, struct slice body,
                                                         struct buf *out, struct errbuf *why);

/* Returns the member "vector", or none if `values` is NULL. */
struct json_kv embedder__vector_member(const float *values, uint32_t dim);

#endif
