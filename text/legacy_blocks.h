/* Legacy blocks: guesses the blocks of passages that have none, such as a client's own points, and
 * of those whose text a client has changed. Nothing else guesses structure back from a passage's
 * text.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_LEGACY_BLOCKS_H
#define SHOAL_TEXT_LEGACY_BLOCKS_H

#include "text/document.h"

/* Makes a document whose text is `text` itself, without pages and lines. SHOAL_ENOMEM,
 * SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err legacy_blocks(struct slice text, struct arena *arena,
                                              struct document *out);

#endif
