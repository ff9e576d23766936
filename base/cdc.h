/* Content-defined chunking: cuts a stream of bytes into parts at places that depend only on the 64
 * bytes before them. An insertion or a deletion so changes the part that it falls into, and the
 * others stay as they were. It is the gear hash with a skipped minimum of FastCDC (Xia et al.,
 * 2016), with a multiplication for the table. Stored backups share parts only while the cuts stay
 * the same.
 *
 * Threads: any. */
#ifndef SHOAL_BASE_CDC_H
#define SHOAL_BASE_CDC_H

#include "base/err.h"
#include "base/slice.h"

struct cdc_stream {
    uint64_t begin;
    uint64_t end;
    uint64_t until; /* No part begins here or later. */
    /* Parts have about twice the least, which is 64 or more. Equal bounds give fixed cuts. */
    size_t bytes_min;
    size_t bytes_max;
    enum shoal_err (*read)(void *arg, uint64_t offset, void *buf, size_t len, struct errbuf *why);
    /* Gets the parts in their order. The bytes are borrowed. */
    enum shoal_err (*take)(void *arg, uint64_t offset, struct slice part);
    void *arg;
};

/* SHOAL_ENOMEM, and the errors of both callbacks. */
SHOAL_MUST_CHECK enum shoal_err cdc_cut(const struct cdc_stream *s, struct errbuf *why);

#endif
