/* Layout: how documents lie in a collection, as far as the database's own requests need to know.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_DOCUMENTS_LAYOUT_H
#define SHOAL_SERVER_DOCUMENTS_LAYOUT_H

#include "query/query.h"

/* The catalog's records of this kind say which shards are converted (rag/migrate/migration.h). A
 * restore makes new shards, and so leaves them out. */
#define DOCUMENTS_MIGRATED_KIND "documents_migrated"

/* The space in which a collection's documents have their vectors. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err passages_space(const struct collection *c, uint32_t *space,
                                               struct errbuf *why);
/* Passages that are the first of their document and match `filter`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_beginnings(const struct filter *filter,
                                                     struct arena *arena,
                                                     const struct filter **out);

/* The payload index of a passage's words. It names no language, since a collection may be in
 * several. It is spelled as shards keep it. */
#define WORD_INDEX_COMMON_DEFINITION                                                               \
    "{\"type\":\"text\",\"tokenizer\":\"multilingual\",\"lowercase\":true,\"ascii_folding\":true," \
    "\"scoring\":true"
#define WORD_INDEX_EARLIER_DEFINITION WORD_INDEX_COMMON_DEFINITION "}"
#define WORD_INDEX_DEFINITION WORD_INDEX_COMMON_DEFINITION ",\"variants\":true}"
/* Returns a definition as Qdrant's API shows it. Its clients refuse a member that they do not know,
 * so that of these indexes lacks "variants". */
struct slice word_index_shown(struct slice definition);

#endif
