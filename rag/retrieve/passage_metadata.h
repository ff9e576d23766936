/* Passage metadata: a passage has the metadata of its document, and a model may read some fields.
 *
 * Of long metadata a chunk has only a part (base/point/shared_member.h). A passage gets the rest
 * from the head once it is to be shown.
 *
 * Threads: any. Only a call with a context blocks; the others fail only with SHOAL_ENOMEM. */
#ifndef SHOAL_RAG_RETRIEVE_PASSAGE_METADATA_H
#define SHOAL_RAG_RETRIEVE_PASSAGE_METADATA_H

#include "rag/retrieve/passages.h"

/* Each passage of a reply repeats them, so larger metadata are left out. */
#define PASSAGE_METADATA_MAX (64U << 10)

/* Sets p->metadata by the payload of a chunk. */
SHOAL_MUST_CHECK enum shoal_err passage_keep_metadata(struct json_value payload,
                                                      struct arena *arena, struct passage *p);
/* Gives whole metadata to the passages that have a part. Each document's are fetched once, unless
 * one of the `known` passages has them; that may be NULL. Those of a document that has gone
 * meanwhile are left out. Errors as query_fetch. */
SHOAL_MUST_CHECK enum shoal_err passages_complete_metadata(const struct collection *c,
                                                           const struct query_context *ctx,
                                                           const struct passages *known,
                                                           struct passage *list, size_t len,
                                                           struct errbuf *why);
/* Gives a passage that has a part the metadata of another one of the same document. */
void passage_borrow_metadata(struct passage *p, const struct passage *from);
/* Sets p->shown to "author: Ann; year: 1999". `fields` is a JSON array of names, or empty. The time
 * that recency has found comes first, so that a model can tell which passage is newer. */
SHOAL_MUST_CHECK enum shoal_err passage_show_metadata(struct slice fields, struct arena *arena,
                                                      struct passage *p);

#endif
