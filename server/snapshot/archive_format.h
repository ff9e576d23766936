/* What the writer and the reader of archives share. Private to archive*.c. */
#ifndef SHOAL_SERVER_ARCHIVE_FORMAT_H
#define SHOAL_SERVER_ARCHIVE_FORMAT_H

#include "base/tar.h"

#include <stddef.h>

#define ARCHIVE_FORMAT "shoal-snapshot"
#define ARCHIVE_VERSION 6u
/* Older manifests only lack members, or have settings that settings_member_get converts. */
#define ARCHIVE_VERSION_MIN 3u
#define ARCHIVE_MANIFEST "manifest.json"

/* "c0/s1/state", "c0/s1/segment-7". */
void archive_member_name(size_t collection, size_t shard, uint64_t segment, char out[TAR_NAME_MAX]);

#endif
