/* Earlier index: in release 0.3.0 each folder had a server's directory of its own, beside the
 * files of today's server. It was named by the folder, and by a digest of its path and the
 * patterns. The patterns cannot be read from that, so an index is converted when a command names
 * its files. Until then it can only be listed and erased.
 *
 * A conversion restores the collection from a snapshot, which is one atomic step, and only then
 * removes the directory. So it can be repeated after a kill or a failure at any point.
 *
 * Threads: one, which holds LOCK_INDEXES. */
#ifndef SHOAL_CLIENT_CLI_EARLIER_INDEX_H
#define SHOAL_CLIENT_CLI_EARLIER_INDEX_H

#include "client/cli/folders/folder_index.h"

struct earlier_index {
    struct earlier_index *next;
    struct folder_files files; /* The one path is `dir` if the folder cannot be found out. */
    char dir[DISK_PATH_MAX];
    bool is_partial; /* It was made with patterns that are not known. */
};

/* Converts those that may have the named files, and adds them to `all`, which has been read. */
SHOAL_MUST_CHECK enum shoal_err earlier_indexes_convert(struct folder_indexes *all,
                                                        struct errbuf *why);
/* Lists those that are not converted yet, in all->arena. */
SHOAL_MUST_CHECK enum shoal_err earlier_indexes_list(const struct folder_indexes *all,
                                                     struct earlier_index **out,
                                                     struct errbuf *why);
/* Returns whether a server runs in its directory. */
bool earlier_index_is_used(const struct earlier_index *index);

#endif
