/* Git index: which paths a work tree tracks, read from its index file (gitformat-index(5)).
 *
 * The git program is never run: it may be missing, and a repository's configuration can make it run
 * other programs. Index versions 2 to 4 are read, with SHA-1 or SHA-256, also split and sparse
 * ones. Symbolic links do not count as tracked, since they may lead anywhere.
 *
 * Threads: a git_index is immutable. */
#ifndef SHOAL_SYNC_GIT_INDEX_H
#define SHOAL_SYNC_GIT_INDEX_H

#include "base/buf.h"

struct git_index {
    struct arena arena;
    struct slice *paths; /* sorted; that of a submodule ends with a slash */
    size_t len;
};

/* Reads the file "index" in a repository's own directory. A missing one has no paths. Release *out
 * also after a failure. Blocks. SHOAL_ECORRUPT, SHOAL_ETOOBIG, and the errors of reading. */
SHOAL_MUST_CHECK enum shoal_err git_index_read(const char *git_dir, struct git_index *out,
                                               struct errbuf *why);
void git_index_release(struct git_index *index);

/* Returns whether the path is tracked or, if it ends with a slash, any path below it. */
bool git_index_has(const struct git_index *index, struct slice path);
bool git_index_equal(const struct git_index *a, const struct git_index *b);

#endif
