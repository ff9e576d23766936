/* Regular file: reads a file that anybody may have put into a folder, such as an ignore file. A
 * pipe or a device in its place must not block the reader.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_SYNC_REGULAR_FILE_H
#define SHOAL_SYNC_REGULAR_FILE_H

#include "base/buf.h"

/* Fills the empty `out`, whose maximum bounds the file. A file that is missing or not regular has
 * no bytes. SHOAL_ETOOBIG, SHOAL_ENOMEM, and the errors of reading. */
SHOAL_MUST_CHECK enum shoal_err regular_file_read(const char *path, struct buf *out,
                                                  struct errbuf *why);

#endif
