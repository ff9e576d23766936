/* HTTP origin: keeps the web pages of others away from a port that has no key.
 *
 * A browser reaches that port for any page that it shows. It names the page in the field Origin. A
 * page can also make its own name resolve to 127.0.0.1 (DNS rebinding), and then sends no Origin
 * with its reads; but the field Host has that name. So both fields must name this machine, or a
 * host that the operator allows. Ports and schemes do not count, and no name is resolved.
 *
 * A port on another address has names that it cannot know, such as a container's service. Programs
 * may use any of them, so there the Host of browsers alone is checked. A host that no public DNS
 * can give out passes too: an address, or a name without a dot. So does an Origin that is this
 * host.
 *
 * Threads: a guard is immutable after init. */
#ifndef SHOAL_SERVER_FRONT_HTTP_HTTP_ORIGIN_H
#define SHOAL_SERVER_FRONT_HTTP_HTTP_ORIGIN_H

#include "base/err.h"
#include "server/front/http/http_request.h"

/* The longest name in the DNS, with a dot at its end and a terminator. */
#define HTTP_HOST_MAX 256

struct http_origin_guard {
    bool is_on;                    /* not all hosts are allowed */
    bool is_loopback;              /* only this machine reaches the port */
    const char *allowed;           /* as http_origin_check_list takes it; NULL: none */
    char listening[HTTP_HOST_MAX]; /* the host that the server was told to listen on */
    char machine[HTTP_HOST_MAX];   /* this machine's name */
};

/* Checks hosts with commas between them: names, addresses, "*.NAME" for all below a name, or "*"
 * for all. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err http_origin_check_list(const char *list, struct errbuf *why);

/* `given` is the HOST:PORT that the server was told, `bound` the numeric one that it listens on.
 * `allowed` outlives the guard. */
void http_origin_init(struct http_origin_guard *g, const char *given, const char *bound,
                      const char *allowed);

/* SHOAL_EDENIED: the request has a foreign Host or Origin; `why` says how to allow it. */
SHOAL_MUST_CHECK enum shoal_err http_origin_check(const struct http_origin_guard *g,
                                                  const struct http_request *req,
                                                  struct errbuf *why);

#endif
