/* Routes: which handler serves a method and a path.
 *
 * A pattern is a path whose parts in braces stand for any one non-empty segment:
 * "/collections/{c}/points/{id}". The table is searched from its beginning, so a literal segment
 * that also fits a pattern stands before it.
 *
 * Threads: tables are static and constant. */
#ifndef SHOAL_SERVER_FRONT_HTTP_ROUTE_H
#define SHOAL_SERVER_FRONT_HTTP_ROUTE_H

#include "base/err.h"
#include "server/auth/caller.h"
#include "server/front/http/args.h"
#include "server/front/http/http_request.h"

#include <stdbool.h>
#include <stddef.h>

struct rest_call;
typedef enum shoal_err route_fn(struct rest_call *call);

enum route_flag {
    ROUTE_INLINE = 1,   /* answered at once, whatever the load: never blocks, is never limited */
    ROUTE_SLOW = 2,     /* may take seconds: models, and writes that are held back */
    ROUTE_FREE = 4,     /* not counted against anybody's limits */
    ROUTE_LISTS = 8,    /* It tells what the map has, and is refused while there is none. */
    ROUTE_READ = 16,    /* changes nothing, though its method and arguments do not show it */
    ROUTE_UPLOAD = 32,  /* its body is a file in a form, which goes to disk (upload.h) */
    ROUTE_WAITS = 64,   /* for the catalog or for every shard, which may be away: kept from holding
                           up searches, as ROUTE_SLOW is, but by the usual deadline */
    ROUTE_CLUSTER = 128 /* refused with 405 where there is but one node */
};

/* How an answer and an error of the route look. */
enum route_form {
    ROUTE_RESULT, /* {"result": <value>, "status": "ok", "time": s}; errors as rest_error.h says */
    ROUTE_BARE,   /* the value alone; errors as above */
    ROUTE_OPENAI  /* the value alone; errors as {"error": {"message", "type", "param", "code"}} */
};

struct route {
    enum http_method method;
    const char *pattern;
    route_fn *handle; /* NULL: not built, and then `feature` names what it would be */
    enum caller_need need;
    unsigned args;  /* enum rest_arg, or-ed: query arguments that it knows */
    unsigned flags; /* enum route_flag, or-ed */
    enum route_form form;
    const char *feature;
};

struct route_match {
    const struct route *route; /* NULL: none */
    unsigned methods;          /* bit 1 << method: other methods of this path */
};

void route_find(const struct route *table, size_t len, const struct http_request *req,
                struct route_match *out);
/* Whether the route changes nothing: GET, routes that take "consistency", and ROUTE_READ. */
bool route_reads(const struct route *route);
/* The n-th part in braces of a request that fits the route; a missing one is a bug and asserts. */
struct slice route_param(const struct route *route, const struct http_request *req, size_t n);
/* The collection that the request's path names; false: it names none. */
bool route_collection(const struct route *route, const struct http_request *req, struct slice *out);
/* "GET, HEAD, PUT" in `out` (room for ROUTE_ALLOW_MAX): the value of Allow. */
#define ROUTE_ALLOW_MAX 64
void route_print_methods(unsigned methods, char out[ROUTE_ALLOW_MAX]);

#endif
