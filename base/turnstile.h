/* Turnstile: bounds the requests that wait for one thing, such as a model or a collection's log.
 *
 * Further ones queue without a slot (base/pool_wait.h), and their flows take turns. A flow that has
 * nothing queued may pass the others, up to an eighth beyond the bound. Only jobs of pools that
 * lend slots are counted, since all others are bounded by their threads.
 *
 * Threads: any; a place is left by the thread that has entered. */
#ifndef SHOAL_BASE_TURNSTILE_H
#define SHOAL_BASE_TURNSTILE_H

#include "base/clock.h"
#include "base/err.h"
#include "base/scope.h"

/* inside and queued together: half of the places of a pool with a `waiting_max` of 96 */
#define TURNSTILE_WAITERS_MAX 384

struct turnstile;

/* Waits for one of `max` places at the thing with this key and name. *out may be NULL after a
 * success. SHOAL_EBUSY: the queue is full. SHOAL_ETIMEOUT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err turnstile_enter(uint64_t key, unsigned max, const char *name,
                                                const struct clock *clock, uint64_t deadline_ns,
                                                struct turnstile **out, struct errbuf *why);
/* As turnstile_enter, but counts any thread, as one of this flow. */
SHOAL_MUST_CHECK enum shoal_err turnstile_enter_for(uint64_t flow, uint64_t key, unsigned max,
                                                    const char *name, const struct clock *clock,
                                                    uint64_t deadline_ns, struct turnstile **out,
                                                    struct errbuf *why);
void turnstile_leave(struct turnstile *t); /* NULL is fine */
SCOPE_POINTER(struct turnstile, turnstile_leave);

#endif
