/* Numbering lock: imports that number their rows behind a collection's highest id take turns.
 * Otherwise two would find the same free number, and one would have to stop.
 *
 * A collection has one byte of a file in the user's data directory, chosen by its name and the
 * server's address. The kernel drops the lock with its holder. Imports that do not share that file
 * or that address do not wait, and number_claim.h keeps them apart.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_NUMBERING_LOCK_H
#define SHOAL_CLIENT_CLI_NUMBERING_LOCK_H

#include "client/cli/transfer/transfer.h"

/* Blocks until it has the lock of the command's subject, and says so if it must wait. Returns a
 * descriptor, which holds the lock until it is closed, or -1 if the file cannot be had. */
int numbering_lock_take(const struct cli *cli);

#endif
