/* Passage metadata: a passage has the metadata of its document, and a model may read some fields.
 *
 * Threads: pure functions. The only error is SHOAL_ENOMEM. */
#ifndef SHOAL_RAG_RETRIEVE_PASSAGE_METADATA_H
#define SHOAL_RAG_RETRIEVE_PASSAGE_METADATA_H

#include "rag/retrieve/passages.h"

/* Each passage of a reply repeats them, so larger metadata are left out. */
#define PASSAGE_METADATA_MAX (64U << 10)

/* Sets p->metadata by the payload of a chunk. */
SHOAL_MUST_CHECK enum shoal_err passage_keep_metadata(struct json_value payload,
                                                      struct arena *arena, struct passage *p);
/* Sets p->shown to "author: Ann; year: 1999". `fields` is a JSON array of names, or empty. */
SHOAL_MUST_CHECK enum shoal_err passage_show_metadata(struct slice fields, struct arena *arena,
                                                      struct passage *p);

#endif
