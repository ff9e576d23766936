/* Folder size: how much text a folder will give to its embedder, before it has an index.
 *
 * The size of a file says little: slides with photos have almost no text. So a few files of each
 * ending are read, and stand for the others (sync/estimate.h). Scans count as empty.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_SIZE_H
#define SHOAL_CLIENT_CLI_FOLDER_SIZE_H

#include "client/cli/folders/folder_index.h"

/* Estimates the bytes of text. Files of up to `enough_bytes` together are not read, and count with
 * their sizes. A file that cannot be read has no text. The errors are those of ingest_pass. */
SHOAL_MUST_CHECK enum shoal_err folder_size_estimate(const struct folder_files *files,
                                                     uint64_t enough_bytes,
                                                     const struct clock *clock, uint64_t *out,
                                                     struct errbuf *why);

#endif
