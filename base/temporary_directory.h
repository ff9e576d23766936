/* Temporary directory: a place in $TMPDIR, or /tmp, for data that ends with its process.
 *
 * Nobody opens such data again after a crash. So whoever would sync a file, or set disk space aside
 * for a recovery, asks temporary_directory_holds first.
 *
 * The maker holds a lock on the directory, which the kernel drops when the process is killed. The
 * first directory that a process makes in a place removes the user's unlocked ones there.
 *
 * Threads: any. */
#ifndef SHOAL_BASE_TEMPORARY_DIRECTORY_H
#define SHOAL_BASE_TEMPORARY_DIRECTORY_H

#include "base/err.h"

#include <stdbool.h>

struct temporary_directory;

/* Makes an empty directory that only its owner can use. Blocks. The errors of err_errno(), and
 * SHOAL_EINVAL if $TMPDIR is too long. */
SHOAL_MUST_CHECK enum shoal_err temporary_directory_new(struct temporary_directory **out,
                                                        struct errbuf *why);
/* Removes the directory with all in it, as the exit of the process does too. A forked process
 * leaves its parent's directories alone. Blocks; takes NULL. */
void temporary_directory_free(struct temporary_directory *d);

/* Returns the absolute path, which is borrowed. */
const char *temporary_directory_path(const struct temporary_directory *d);
/* Returns whether `path` is that of one of this process's temporary directories, or begins so. */
bool temporary_directory_holds(const char *path);

#endif
