/* Opens the backups of a process, and with them its sleeping collections, as its options say.
 *
 * Threads: the one that opens the process. */
#ifndef SHOAL_SERVER_PROCESS_BACKUPS_SETUP_H
#define SHOAL_SERVER_PROCESS_BACKUPS_SETUP_H

#include "server/backup/backups.h"
#include "server/engine.h"
#include "server/process/options.h"

/* Leaves *out alone in a process without a gateway. Fails as backups_new does. */
SHOAL_MUST_CHECK enum shoal_err backups_setup(const struct options *o, const char *name,
                                              const char *own_zone, struct engine *engine,
                                              const struct clock *clock, struct metrics *metrics,
                                              struct backups **out, struct errbuf *why);

#endif
