/* What the writer and the reader of archives share. Private to archive*.c. */
#ifndef SHOAL_SERVER_ARCHIVE_FORMAT_H
#define SHOAL_SERVER_ARCHIVE_FORMAT_H

#include "base/tar.h"

#include <stddef.h>

#define ARCHIVE_FORMAT "shoal-snapshot"
#define ARCHIVE_VERSION 4u
/* The same, where shards were split: earlier versions would look for points in the wrong ones. */
#define ARCHIVE_SPLIT_VERSION 5u
/* The file has one shard of several, which earlier versions would take for the whole collection. */
#define ARCHIVE_SHARD_VERSION 6u
/* Version 4 with settings of the earlier form (server/catalog/settings_member.h). */
#define ARCHIVE_EARLIER_VERSION 3u
#define ARCHIVE_MANIFEST "manifest.json"

/* "c0/s1/state", "c0/s1/segment-7". */
void archive_member_name(size_t collection, size_t shard, uint64_t segment, char out[TAR_NAME_MAX]);

#endif
