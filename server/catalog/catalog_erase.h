/* Erases what a copy of the catalog has of dropped collections and deleted tenants.
 *
 * Threads: any. The call blocks. */
#ifndef SHOAL_SERVER_CATALOG_ERASE_H
#define SHOAL_SERVER_CATALOG_ERASE_H

#include "shard/store/store_wipe.h"

struct catalog;

/* Wipes catalog.mdb and cuts the copy's log, if anything was dropped since the last time, or
 * `always`. Errors are those of store_wipe and rlog_erase. */
SHOAL_MUST_CHECK enum shoal_err catalog_erase(struct catalog *c, bool always,
                                              const struct wipe_wait *wait, struct errbuf *why);

#endif
