/* Folder mounts: which files a path means. Containers that share the directory of the indexes may
 * each have another folder at one path, or none. Their tables of mounts tell that.
 *
 * Without /proc a table is empty, and all such processes count as seeing the same files.
 *
 * Threads: any. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_MOUNTS_H
#define SHOAL_CLIENT_CLI_FOLDER_MOUNTS_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

#define FOLDER_MOUNTS_BYTES_MAX (64U << 20)

/* Appends this process's table: a line that names its namespace, and its mountinfo (proc(5)).
 * Returns out->failed. */
enum shoal_err folder_mounts_read(struct buf *out);
/* Returns whether the process of another table sees the same files at and below these paths, which
 * are absolute and have no links. */
bool folder_mounts_agree(struct slice other, const char *const *paths, size_t len);
/* Returns a hash of where the paths lie within their file systems, or 0 if that is not known. It
 * stays the same after a reboot, and for every container that mounts these folders there. */
uint64_t folder_mounts_origin(const char *const *paths, size_t len);

#endif
