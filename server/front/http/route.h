/* Routes: which operation a method and a path name, and how the HTTP API speaks of it.
 *
 * A part in braces of an operation's path stands for any one segment that is not empty:
 * "/collections/{c}/points/{id}". The table is searched from its beginning.
 *
 * Threads: tables are constant. */
#ifndef SHOAL_SERVER_FRONT_HTTP_ROUTE_H
#define SHOAL_SERVER_FRONT_HTTP_ROUTE_H

#include "server/front/http/http_request.h"
#include "server/service/call.h"

struct rest_call;
typedef enum shoal_err route_fn(struct rest_call *call);

/* How a reply and an error look. */
enum route_form {
    ROUTE_RESULT, /* {"result": <value>, "status": "ok", "time": s}; errors as error.h says */
    ROUTE_BARE,   /* the value alone; errors as above */
    ROUTE_OPENAI, /* the value alone; errors as {"error": {"message", "type", "param", "code"}} */
    ROUTE_OLLAMA  /* the value alone; errors as {"error": "<text>"}; a stream is lines of JSON */
};

struct route {
    route_fn *handle;
    enum route_form form;
    const struct handler *handler; /* the dialect's, or else the operation's own; may be NULL */
};

/* A GET has no body. If its handler has a request, the arguments of the query are its members. */
static inline bool route_reads_query(const struct operation *op, const struct handler *h)
{
    return h != NULL && h->request != NULL && strcmp(op->method, "GET") == 0;
}

struct route_match {
    const struct operation *operation;  /* NULL: none */
    struct slice names[CALL_NAMES_MAX]; /* the segments in the place of its braces */
    unsigned methods;                   /* bit 1 << method: the other methods of this path */
};

void route_find(const struct operation *table, size_t len, const struct http_request *req,
                struct route_match *out);
/* For a path that names no operation: returns the one that it would name with "/v1" put before it
 * or taken away, or NULL. Clients are given a base address, and people forget which kind each
 * wants. */
const struct operation *route_suggest(const struct operation *table, size_t len,
                                      const struct http_request *req);
/* Prints the value of Allow, as "GET, HEAD, PUT". */
#define ROUTE_ALLOW_MAX 64
void route_print_methods(unsigned methods, char out[ROUTE_ALLOW_MAX]);

#endif
