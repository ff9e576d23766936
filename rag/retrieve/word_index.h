/* Word index: finds passages of documents by their words, beside their vectors.
 *
 * A name, a code or a number has next to no meaning for an embedder. So the text, the section, the
 * title and the words of the path of every chunk are in payload indexes that rank by BM25, made
 * with the collection. They have variants: stems, and the parts of identifiers. A collection that
 * lacks the indexes, or their variants, gets them when it is first asked. Until then,
 * or where they cannot be, passages are found without them.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_RETRIEVE_WORD_INDEX_H
#define SHOAL_RAG_RETRIEVE_WORD_INDEX_H

#include "base/err.h"
#include "query/query.h"
#include "server/documents/layout.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway.h"

/* The fields that are searched; each has an index. The last one is that of the path. */
#define WORD_INDEX_FIELDS 4
#define WORD_INDEX_PATH PAYLOAD_PATH_WORDS
#define WORD_INDEX_PATH_MAX 200
extern const struct slice word_index_fields[WORD_INDEX_FIELDS];

/* Returns a search of one field by BM25. */
struct query_node word_index_query(struct slice field, struct slice text, uint32_t limit);

/* Writes the words of a document's id, "contracts Lakeside terms" for contracts/Lakeside/terms.md,
 * and returns them. A longer id than the room gives its last words. */
struct slice word_index_path(struct slice document, char room[WORD_INDEX_PATH_MAX]);
/* Returns "notes/plan" of "notes/plan.md". */
struct slice word_index_without_extension(struct slice id);

/* Returns true about once a minute for each collection: word_index_add() is due. Never blocks. */
bool word_index_is_due(struct gateway *g, const struct collection *c);
/* Has the indexes made that the collection of this name lacks, in all its parts, and replaces those
 * without variants. Returns when the order is durable; the shards follow.
 * An index that a user made on one of the fields stays as it is. SHOAL_EINVAL: strict mode lets the
 * collection have no more indexes; errors as query_write's. */
SHOAL_MUST_CHECK enum shoal_err word_index_add(struct gateway *g, struct slice collection,
                                               const struct query_context *ctx, struct errbuf *why);
/* Does the same for other fields. Those without an index get one of this definition. */
SHOAL_MUST_CHECK enum shoal_err word_index_add_others(struct gateway *g, struct slice collection,
                                                      const struct slice *fields, size_t len,
                                                      const char *definition,
                                                      const struct query_context *ctx,
                                                      struct errbuf *why);

#endif
