/* Lease Redis: the owner of all budgets (limit/lease.h) is a Redis server, for those who run one
 * anyway. So processes that share nothing else keep one limit together, and it outlives them.
 *
 * A budget is a key of the server, and the owner's step is one script (lease_redis.c), so that it
 * happens whole or not at all. The only clock is the server's. Keys of one name lie in one slot. A
 * key is gone when its bucket is full again. A sorted set for each tenant bounds its guests.
 *
 * The bound is as strong as the server's memory: one that begins without its data, or fails over to
 * a replica that is behind, grants up to `burst` again.
 *
 * Threads: one at a time. A call waits for the server, for LEASE_ASK_MS at most in each step. */
#ifndef SHOAL_LIMIT_LEASE_REDIS_H
#define SHOAL_LIMIT_LEASE_REDIS_H

#include "base/clock.h"
#include "limit/lease.h"

struct lease_redis;

/* url: redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]. Connects when it is asked first.
 * SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err lease_redis_new(const char *url, const struct clock *clock,
                                                struct lease_redis **out, struct errbuf *why);
void lease_redis_free(struct lease_redis *r); /* NULL is fine */

/* Asks for all of it in one round trip. is_answered[i]: replies[i] is the answer to asks[i]. A
 * closed connection and lost scripts are made anew at once. After any other
 * failure calls return at once until the server is back. They find that out, also those with
 * len 0, so call it a few times a second. */
void lease_redis_answer(struct lease_redis *r, const struct lease_ask *asks, size_t len,
                        struct lease_reply *replies, bool *is_answered);
/* Returns why the server has last failed, or "" if it has answered since. */
const char *lease_redis_failure(const struct lease_redis *r);

#endif
