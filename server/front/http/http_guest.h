/* HTTP guest: another carrier of the same application. It uses the HTTP server's lanes, and counts
 * against its bounds on connections and memory, so that a limit holds for both together.
 *
 * Threads: any. None of this blocks. */
#ifndef SHOAL_SERVER_FRONT_HTTP_HTTP_GUEST_H
#define SHOAL_SERVER_FRONT_HTTP_HTTP_GUEST_H

#include "base/pool.h"
#include "base/shares.h"
#include "server/front/http/http.h"

#include <netinet/in.h>
#include <stdatomic.h>

/* The memory that one body or one answer is counted with. A zeroed one holds nothing. */
struct http_hold {
    atomic_size_t *total;
    size_t bytes;
    struct share_claim claim;
};

/* Its defaults are filled in. */
const struct http_config *http_guest_config(const struct http_server *s);
struct pool *http_guest_pool(const struct http_server *s, enum http_lane lane);
uint64_t http_guest_trace_id(struct http_server *s);

/* Counts a connection from that address. It returns false if there is no place for it. */
bool http_guest_enter(struct http_server *s, const char peer[INET6_ADDRSTRLEN]);
void http_guest_leave(struct http_server *s, const char *peer);

/* These raise a hold to `bytes`. They return false if that is beyond the server's bound or the
 * flow's share; the hold must be let go all the same. */
bool http_guest_hold_body(struct http_server *s, uint64_t flow, size_t bytes,
                          struct http_hold *hold);
bool http_guest_hold_answer(struct http_server *s, uint64_t flow, size_t bytes,
                            struct http_hold *hold);
void http_guest_let_go(struct http_hold *hold);

#endif
