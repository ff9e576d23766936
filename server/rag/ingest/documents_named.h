/* Documents named: which stored document a person means by "the house guide" or "notes.md".
 *
 * A name is looked for in the ids, which are paths of files mostly, and in the titles. All its
 * words have to be there; of several documents the one with the fewest other words is meant.
 *
 * Threads: any; blocks. Everything lies in ctx->arena. */
#ifndef SHOAL_SERVER_RAG_INGEST_DOCUMENTS_NAMED_H
#define SHOAL_SERVER_RAG_INGEST_DOCUMENTS_NAMED_H

#include "base/err.h"
#include "query/query.h"

#include <stddef.h>

/* Documents that are compared; with more of a name it says too little. */
#define DOCUMENTS_NAMED_MAX 64

struct document_name {
    struct slice id;
    struct slice title;  /* may be empty */
    struct slice tenant; /* as in struct passage */
};

/* The id without the folders that it may begin with. */
struct slice document_file(struct slice id);

/* Those that the name fits, best first: the first `equal` of them equally well. An empty name fits
 * all. `filter` is a condition on payloads, NULL: none. Every shard has to answer. Errors
 * as query_scroll's. */
SHOAL_MUST_CHECK enum shoal_err documents_named(const struct collection *c,
                                                const struct query_context *ctx, struct slice name,
                                                const struct filter *filter,
                                                struct document_name *out, size_t *len,
                                                size_t *equal, struct errbuf *why);

/* Passages that are the first of their document and match `filter`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_beginnings(const struct filter *filter,
                                                     struct arena *arena,
                                                     const struct filter **out);

/* Passages of this document that match `filter`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_only(struct slice document, const struct filter *filter,
                                               struct arena *arena, const struct filter **out);

/* Passages that match `filter`, and whose document has this id or fits it as a glob. Unlike those
 * of base/glob.h, the glob may begin in any folder, has "{a,b}", and is inverted by a leading "!".
 * SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_glob(struct slice glob, const struct filter *filter,
                                               struct arena *arena, const struct filter **out,
                                               struct errbuf *why);

/* Unless *name is an id, replaces it by that of the document which has it as its source, or as the
 * end of its path. It stays if there is none. SHOAL_EINVAL: there are several. */
SHOAL_MUST_CHECK enum shoal_err documents_resolve(const struct collection *c,
                                                  const struct query_context *ctx,
                                                  const struct filter *filter, struct slice *name,
                                                  struct errbuf *why);

/* The points of a document, at most `max`, spread evenly over it from the first on. Of a document
 * in many parts some parts are looked at, so that no document takes longer than another. */
SHOAL_MUST_CHECK enum shoal_err documents_sample(const struct collection *c,
                                                 const struct query_context *ctx,
                                                 const struct document_name *document, size_t max,
                                                 struct point_id *out, size_t *len,
                                                 struct errbuf *why);

#endif
