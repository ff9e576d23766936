/* Rows: turns JSON Lines into the records of a mirror, as struct shoal_rows describes.
 *
 * Threads: pure functions. */
#ifndef SHOAL_CLIENT_INGEST_ROWS_H
#define SHOAL_CLIENT_INGEST_ROWS_H

#include "base/arena.h"
#include "base/err.h"
#include "client/shoal.h"

/* Sets `records` and `len` from `rows`. They lie in the arena. SHOAL_EINVAL, SHOAL_EPARSE: a row
 * makes no record, and the message has its number. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rows_read(struct shoal_mirror *what, struct arena *arena,
                                          struct errbuf *why);

#endif
