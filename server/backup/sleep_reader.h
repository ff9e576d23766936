/* Sleep reader: opens sleeping collections from their sealed copies, for the gateway
 * (gateway_set_reader), and drops what that has cached of copies that are not current any more.
 *
 * A gateway whose map is too old does not know which copies those are. It reads none, and drops
 * all. That happens before its notice expires, so a gateway that no other one hears has no cache.
 * Each notice tells up to which map its gateway has dropped them (store_sharing.h).
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_BACKUP_SLEEP_READER_H
#define SHOAL_SERVER_BACKUP_SLEEP_READER_H

#include "server/backup/backup_target.h"

struct sleep_reader;

/* The targets outlive the reader. It registers with the gateway. SHOAL_ENOMEM, SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err sleep_reader_new(struct backup_targets *targets,
                                                 struct sleep_reader **out, struct errbuf *why);
/* No request is under way, and the targets were stopped. NULL is fine. */
void sleep_reader_free(struct sleep_reader *r);

/* Returns whether the catalog still names this copy, or does not answer. It blocks. */
bool sleep_reader_is_current(const struct backups_config *config, const char *name,
                             uint64_t object);
/* As backups_await_caches. */
SHOAL_MUST_CHECK enum shoal_err sleep_reader_await(struct sleep_reader *r, uint64_t epoch,
                                                   uint64_t deadline_ns, stale_cache_fn *each,
                                                   void *arg);

#endif
