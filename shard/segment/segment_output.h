/* Segment output: writes a segment's file part by part, in either version of the format
 * (docs/internals/segment-format.md). A part is filled where it will lie. That is LMDB's memory
 * or map in version 5, and a mapping of the file in version 6.
 *
 * Threads: an output belongs to one thread. Calls block. Private to segment*.c. */
#ifndef SHOAL_SHARD_SEGMENT_OUTPUT_H
#define SHOAL_SHARD_SEGMENT_OUTPUT_H

#include "base/scope.h"
#include "shard/segment/segment_file.h"

/* Starts zeroed. */
struct segment_output {
    const char *path;
    struct store *store; /* version 5 */
    store_table table;
    int fd;           /* version 6 */
    uint64_t next_at; /* version 6: the offset of the next part; 0: the file is not open */
};

/* Fills the `len` bytes of a part. It may be called again for the same part. */
typedef enum shoal_err segment_fill_fn(void *arg, char *room, size_t len, struct errbuf *why);

/* Creates the file for a manifest whose version and number of spaces are final. Version 6 uses only
 * the path of the config. The path outlives the output, which is closed after a failure, too. All
 * calls may fail with SHOAL_EFULL, SHOAL_EIO or SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err segment_output_open(struct segment_output *o,
                                                    const struct segment_manifest *m,
                                                    const struct store_config *config,
                                                    struct errbuf *why);
/* Adds a part, unless it is empty. In version 6 the parts must come in the manifest's order. */
SHOAL_MUST_CHECK enum shoal_err segment_output_put(struct segment_output *o, const char *name,
                                                   size_t len, segment_fill_fn *fill, void *arg,
                                                   struct errbuf *why);
/* Adds the manifest, and syncs the file. */
SHOAL_MUST_CHECK enum shoal_err segment_output_finish(struct segment_output *o,
                                                      const struct segment_manifest *m,
                                                      struct errbuf *why);
void segment_output_close(struct segment_output *o);
SCOPE_VALUE(struct segment_output, segment_output_close);

#endif
