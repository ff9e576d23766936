/* Scratch: a large block of working memory that is backed by a file. The system may write its pages
 * out and drop them, so the block can be larger than memory, on a machine without swap too.
 *
 * The file has its name only for a moment, and its room on the disk from the start.
 *
 * Threads: any; the calls block. */
#ifndef SHOAL_BASE_SCRATCH_H
#define SHOAL_BASE_SCRATCH_H

#include "base/err.h"

#include <stddef.h>

struct scratch {
    void *bytes; /* aligned to a page; NULL: there are none */
    size_t len;
};

/* Maps `len` bytes, 1 or more, of a new file at `path`. On failure *out is zero. SHOAL_EFULL,
 * SHOAL_EIO, SHOAL_ENOMEM, SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err scratch_open(const char *path, size_t len, struct scratch *out,
                                             struct errbuf *why);
/* The same without a file, for when the disk fails. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err scratch_open_memory(size_t len, struct scratch *out,
                                                    struct errbuf *why);
/* Tells the system that the block is only read from its start to its end. The system then reads
 * ahead, and drops these pages before others. */
void scratch_expect_passes(const struct scratch *s);
/* Gives the memory and the disk back. A zero scratch is fine. */
void scratch_close(struct scratch *s);

#endif
