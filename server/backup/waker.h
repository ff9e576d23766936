/* Waker: restores sleeping collections from the store, for the gateway (gateway_set_waker).
 *
 * All requests for a collection wait for one restore, which goes on when their time is over. Two
 * gateways may each begin one; the catalog takes the first that is complete. After a failure,
 * requests get the same refusal for a second, so that they do not flood the store.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_BACKUP_WAKER_H
#define SHOAL_SERVER_BACKUP_WAKER_H

#include "server/backup/backups.h"

struct waker;

/* All arguments outlive the waker. It registers with the gateway. SHOAL_ENOMEM, SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err waker_new(const struct backups_config *config,
                                          struct backup_store *store, const atomic_bool *stopping,
                                          struct waker **out, struct errbuf *why);
bool waker_is_busy(struct waker *w);
/* No request is under way, and `stopping` is true. NULL is fine. */
void waker_free(struct waker *w);

#endif
