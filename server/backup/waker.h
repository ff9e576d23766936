/* Waker: restores sleeping collections from the store, for the gateway (gateway_set_waker).
 *
 * All requests for a collection wait for one restore, which goes on when their time is over. Two
 * gateways may each begin one; the catalog takes the first that is complete. After a failure,
 * requests get the same refusal for a second, so that they do not flood the store. Each store has
 * threads of its own, and while one stalls only a few requests wait for it (backup_target.h).
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_BACKUP_WAKER_H
#define SHOAL_SERVER_BACKUP_WAKER_H

#include "server/backup/backup_target.h"

struct waker;

/* The targets outlive the waker. It registers with the gateway. SHOAL_ENOMEM, SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err waker_new(struct backup_targets *targets, struct waker **out,
                                          struct errbuf *why);
bool waker_is_busy(struct waker *w);
/* No request is under way, and the targets were stopped. NULL is fine. */
void waker_free(struct waker *w);

#endif
