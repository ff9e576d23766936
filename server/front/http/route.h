/* Routes: which operation a method and a path name, and how the HTTP API speaks of it.
 *
 * A part in braces of an operation's path stands for any one segment that is not empty:
 * "/collections/{c}/points/{id}". The table is searched from its beginning. If no path fits, the id
 * of a document or file is all that follows, with its slashes.
 *
 * Threads: tables are constant. */
#ifndef SHOAL_SERVER_FRONT_HTTP_ROUTE_H
#define SHOAL_SERVER_FRONT_HTTP_ROUTE_H

#include "server/front/http/http_request.h"
#include "server/service/call.h"

/* A GET or DELETE has no body. If its handler has a request, the arguments of the query are its
 * members. */
static inline bool route_reads_query(const struct operation *op, const struct handler *h)
{
    return h != NULL && h->request != NULL &&
           (strcmp(op->method, "GET") == 0 || strcmp(op->method, "DELETE") == 0);
}

struct route_match {
    const struct operation *operation;  /* NULL: none */
    struct slice names[CALL_NAMES_MAX]; /* the segments in the place of its braces */
    unsigned methods;                   /* bit 1 << method: the other methods of this path */
};

void route_find(struct operation_list table, const struct http_request *req,
                struct route_match *out);
/* For a path that names no operation: returns the one that it would name with "/v1" put before it
 * or taken away, or NULL. Clients are given a base address, and people forget which kind each
 * wants. */
const struct operation *route_suggest(const struct http_request *req);
/* For a path that names no operation: returns whether this build is the database alone, and the
 * path lies below one of the roots at which the whole product adds its own. */
bool route_may_be_absent(const struct http_request *req);
/* Prints the value of Allow, as "GET, HEAD, PUT". */
#define ROUTE_ALLOW_MAX 64
void route_print_methods(unsigned methods, char out[ROUTE_ALLOW_MAX]);

#endif
