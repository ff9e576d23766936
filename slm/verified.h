/* Verified files: this user's record of the model files whose SHA-256 was found right.
 *
 * Hashing the default models takes seconds, which each start of a process would spend again. An
 * entry holds while the file system says that the file has not changed, and until the machine is
 * started again, so that damage on the disk is still found.
 *
 * The record is the file shoal/verified-models in $XDG_CACHE_HOME or ~/.cache. It does not lie
 * beside the models, because whoever could change a signed model there could then vouch for it.
 * A record that others may write is ignored. Without a record, files are hashed each time.
 *
 * Threads: any, in any number of processes. */
#ifndef SHOAL_SLM_VERIFIED_H
#define SHOAL_SLM_VERIFIED_H

#include "slm/inference.h"

#include <stdbool.h>
#include <stdint.h>

/* A file that changed so shortly before it was read may change again without a new time stamp. */
#define VERIFIED_AGE_S_MIN 2

/* Returns whether the file in this state was found to have this checksum. */
bool verified__has(const struct model_seal *seal, const char *sha256);

/* Records that the file had this checksum, in a reading that began at `read_at_s` (Unix time). A
 * file that was younger than VERIFIED_AGE_S_MIN then is not recorded. */
void verified__add(const struct model_seal *seal, const char *sha256, int64_t read_at_s);

#endif
