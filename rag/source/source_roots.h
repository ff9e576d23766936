/* Source roots: the places that --source-roots allows sources to read, one a line.
 *
 * A root is an address. That of a bucket may be followed by the options of s3_config.h, which the
 * address of a source cannot have. So no request decides where credentials are sent.
 *
 * Threads: any. The calls block on the file system. Their errors quote no remote address, since a
 * wrong one may hold a password. */
#ifndef SHOAL_RAG_SOURCE_SOURCE_ROOTS_H
#define SHOAL_RAG_SOURCE_SOURCE_ROOTS_H

#include "base/err.h"
#include "base/slice.h"

#include <limits.h>

#define SOURCE_S3 "s3://"
#define SOURCE_RCLONE "rclone:"

struct source_place {
    enum { PLACE_FOLDER, PLACE_S3, PLACE_RCLONE } kind;
    char address[PATH_MAX]; /* without links, "..", or a slash at its end */
    bool is_missing;        /* The folder is not there, so its address stands as it was given. */
    struct slice options;   /* of its root, from the first comma on */
};

/* `roots` may be NULL in both calls. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err source_roots_check(const char *roots, struct errbuf *why);
/* Resolves an address, or a `path` below it unless that is NULL. SHOAL_EINVAL. SHOAL_EDENIED: it
 * lies in no root. */
SHOAL_MUST_CHECK enum shoal_err source_roots_resolve(const char *roots, const char *address,
                                                     const char *path, struct source_place *out,
                                                     struct errbuf *why);

#endif
