/* Sleep changes: what two maps differ in, as far as a store's list of sleeping collections
 * (sleep_index.h) depends on it.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_BACKUP_SLEEP_CHANGES_H
#define SHOAL_SERVER_BACKUP_SLEEP_CHANGES_H

#include "server/backup/sleep_index.h"

/* Returns whether they differ so, and adds the pages of the collections concerned. */
bool sleep_changes_find(const struct catalog_map *was, const struct catalog_map *is,
                        struct sleep_pages *pages);

#endif
