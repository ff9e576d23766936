/* The notes of a sealed segment: what the head has of it, so that it can be searched in its store
 * (segment/segment_remote.h says what each means).
 *
 *     a section with the rows; then for each space of the manifest a section with the rows that are
 *     present, and for a dense one the stream of its entries, and three sections: guide, curve and
 *     contrast
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SEALED_SEALED_NOTES_H
#define SHOAL_SHARD_SEALED_SEALED_NOTES_H

#include "shard/blocks/pack_writer.h"
#include "shard/segment/segment_remote.h"

/* Writes the entries of an intact local segment, measures its curves, and appends its notes.
 * `cancel` may be NULL. SHOAL_ECANCELED, SHOAL_ENOMEM, and the writer's errors. */
SHOAL_MUST_CHECK enum shoal_err sealed_notes_write(const struct segment *s, struct pack_writer *w,
                                                   struct buf *notes, const atomic_bool *cancel,
                                                   struct errbuf *why);
/* Cuts them into the members of *out that they have. Returns false if they are malformed. */
bool sealed_notes_take(struct slice notes, const struct segment_manifest *m,
                       struct remote_notes *out);

#endif
