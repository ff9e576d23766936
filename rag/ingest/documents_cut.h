/* Documents cut: what is given of a document, to chunks with their points.
 *
 * A file of any kind is read by extract/extract.h, in a process of its own. Its parts, each a
 * document that can be read alone, become the chunks of one. Texts and parts are parsed and chunked
 * by a worker of extract/parser/pool.h, so this process parses nothing that is foreign.
 *
 * Private to documents*.c, but for documents_cut_pass_on. Threads: any; blocks while a file is
 * read. Everything lies in the arena.
 */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_CUT_H
#define SHOAL_RAG_INGEST_DOCUMENTS_CUT_H

#include "extract/extract.h"
#include "extract/parser/pool.h"
#include "rag/ingest/documents_prepare.h"

/* Holds the parsed texts of one request. The caller sets all but `owner` and `jobs`. */
struct documents_cutter {
    struct gateway *gateway;
    struct parser_pool *parsers;
    const char *owner;
    const struct collection *collection;
    const struct query_context *ctx;
    struct parser_job *jobs;                 /* by the place of the document */
    const struct collection *const *sources; /* as documents_prepare() has them */
    const struct converters *converters;
};

/* Parses the texts of all documents at once; list[i].place is i, and a document that is all zeros
 * costs nothing. Only the errors of extractor_parse() are returned: documents_cut() tells those of
 * single documents. */
SHOAL_MUST_CHECK enum shoal_err documents_cut_begin(struct documents_cutter *out,
                                                    const struct document_in *list, size_t len,
                                                    struct errbuf *why);

/* Fills in the chunks, their points and text_len, and what the document says of itself: its title,
 * unless one is given, and metadata beside those that are given. SHOAL_EUNSUPPORTED, SHOAL_ETOOBIG,
 * SHOAL_ENOMEM, and those of extract_file(). */
SHOAL_MUST_CHECK enum shoal_err documents_cut(const struct documents_cutter *c,
                                              struct document_in *d, struct errbuf *why);

/* Such a file may still have a chunk, since an empty note has its name as its text. */
bool documents_is_blank_file(struct slice bytes);
/* Returns SHOAL_EVALIDATION with the cause `no_text`. */
SHOAL_MUST_CHECK enum shoal_err documents_refuse_blank(const struct document_in *d,
                                                       struct errbuf *why);

/* Lets the requests to `to` use the parser worker of those to `from`, as parser_pool_pass_on()
 * does. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_cut_pass_on(struct parser_pool *parsers,
                                                      const struct query_context *ctx,
                                                      const struct collection *from,
                                                      const struct collection *to);

/* Gives the document what the last part says of its file. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_keep_reading(struct document_in *d,
                                                       const struct extract_part *last,
                                                       struct arena *arena);

/* Appends to a JSON array as we print it, which may be empty. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_add_warning(struct slice *warnings, struct slice text,
                                                      struct arena *arena);

#endif
