/* Zip: the files in a zip archive that lies in memory, which most documents of today are.
 *
 * Names are looked up without regard to case, as these formats want. All that is unpacked counts
 * towards one bound in proportion to the archive, so that a bomb ends soon.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_ZIP_H
#define SHOAL_EXTRACT_ZIP_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define ZIP_FILES_MAX 65535u
/* Large tables, which are much the same in each row, pack to a fiftieth. */
#define ZIP_UNPACKED_BYTES (128ull << 20)
#define ZIP_UNPACKED_PER_BYTE 200

struct zip;

/* Is this an archive with a file whose name begins so? */
bool zip__holds(struct slice bytes, const char *name);

/* The bytes are borrowed until zip__close(). SHOAL_EPARSE, SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err zip__open(struct slice bytes, struct zip **out, struct errbuf *why);
void zip__close(struct zip *zip);

/* Returns the name of a file, in the order of the names; NULL behind the last. It is borrowed until
 * zip__close(). */
const char *zip__name(const struct zip *zip, size_t number);
/* Returns the bytes that a file says it unpacks to. */
uint64_t zip__size(const struct zip *zip, size_t number);

bool zip__has(const struct zip *zip, const char *name);
/* Appends the file to `out`. SHOAL_ENOTFOUND; SHOAL_EDENIED it has a password; SHOAL_EPARSE
 * damaged; SHOAL_EUNSUPPORTED another method than Deflate packed it; SHOAL_ETOOBIG,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err zip__read(struct zip *zip, const char *name, struct buf *out,
                                          struct errbuf *why);
/* The same by its number, since two files may have one name. */
SHOAL_MUST_CHECK enum shoal_err zip__read_at(struct zip *zip, size_t number, struct buf *out,
                                             struct errbuf *why);
/* Hands out the file piece by piece; the last one may be empty. What `take` returns other than
 * SHOAL_OK ends it and is returned. The errors of zip__read(). */
SHOAL_MUST_CHECK enum shoal_err zip__stream(struct zip *zip, const char *name,
                                            enum shoal_err (*take)(void *arg, struct slice piece,
                                                                   bool is_last,
                                                                   struct errbuf *why),
                                            void *arg, struct errbuf *why);

#endif
