/* Remotes: a bucket and a remote of rclone, as origins (sync/origin.h).
 *
 * Threads: as sync/origin.h. */
#ifndef SHOAL_RAG_SOURCE_ORIGIN_REMOTE_H
#define SHOAL_RAG_SOURCE_ORIGIN_REMOTE_H

#include "base/clock.h"
#include "base/scope.h"
#include "rag/source/source_roots.h"
#include "sync/origin.h"

#include <stdatomic.h>

/* A larger file is not fetched. */
#define REMOTE_FILE_BYTES_MAX (256U << 20)

/* Its owner sets the members up to `scratch_dir`, and zeroes the others. */
struct remote_origin {
    struct origin origin;
    struct source_place place;
    const struct clock *clock;
    const atomic_bool *cancel; /* Once it is true, calls end with SHOAL_ECANCELED. */
    const char *scratch_dir;   /* The owner makes and removes it. */

    struct backup_store *bucket;
    _Atomic uint64_t deadline_ns;
    char program[PATH_MAX];
    bool has_gaps; /* The last listing of rclone was not whole. */
};

/* Both set `origin`, and ask nobody yet. SHOAL_EINVAL: credentials or the program are missing. */
SHOAL_MUST_CHECK enum shoal_err remote_open_s3(struct remote_origin *r, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err remote_open_rclone(struct remote_origin *r, struct errbuf *why);
/* A remote that was not opened is fine. */
void remote_close(struct remote_origin *r);
SCOPE_VALUE(struct remote_origin, remote_close);
/* Returns the seconds since 1970 of a time in RFC 3339, or 0. */
int64_t remote_seconds(struct slice time);

#endif
