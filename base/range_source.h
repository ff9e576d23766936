/* Range source: a place that has objects with names, and gives many ranges of them in one round. It
 * is a directory, a web server (base/range_http.h) or a bucket (server/backup/backup_store.h).
 *
 * Threads: any. Reads block, and lend the slot of their pool meanwhile. */
#ifndef SHOAL_BASE_RANGE_SOURCE_H
#define SHOAL_BASE_RANGE_SOURCE_H

#include "base/buf.h"
#include "base/err.h"

#include <stdint.h>

/* With their terminators. */
#define RANGE_NAME_MAX 256
#define RANGE_ETAG_MAX 128

struct range_get {
    /* Letters, digits, '.', '_', '-' and '/'. No part is empty or begins with a dot. */
    const char *name;
    uint64_t offset;
    uint64_t len;     /* 0: the whole object, up to bytes.max */
    struct buf bytes; /* The caller makes it empty, and releases it. */
    /* For a whole object. In: the version that the caller has, or empty. Out: the one that the
     * source has, or empty if it names none. */
    char etag[RANGE_ETAG_MAX];
    bool is_unchanged; /* The caller has the present version, and no bytes have come. */
};

struct range_source {
    /* Call it through range_source_read. */
    enum shoal_err (*read)(struct range_source *s, struct range_get *gets, size_t len,
                           struct errbuf *why);
    void (*free)(struct range_source *s);
};

/* Makes all requests at once, and ends with the first failure, which names its object. It gives up
 * when the thread's work is stopped (base/work.h). A range that passes the end of its object comes
 * short, or empty. SHOAL_ENOTFOUND; SHOAL_ETOOBIG: more than bytes.max; SHOAL_EINVAL: a bad name;
 * SHOAL_EUNAVAILABLE: the source is down or refuses. */
SHOAL_MUST_CHECK enum shoal_err range_source_read(struct range_source *s, struct range_get *gets,
                                                  size_t len, struct errbuf *why);
/* NULL is fine. */
void range_source_free(struct range_source *s);
SCOPE_POINTER(struct range_source, range_source_free);

/* Opens a directory, which need not exist yet, and changes nothing in it. */
SHOAL_MUST_CHECK enum shoal_err range_source_directory(const char *path, struct range_source **out);

#endif
