/* Extractor: a gateway's calls of shoal-extract, each behind its guard
 * (server/service/dependency.h). Texts have places of their own, so they wait for no scan.
 *
 * Threads: any; each call blocks. Without a gateway nothing is reported. */
#ifndef SHOAL_RAG_INGEST_EXTRACTOR_H
#define SHOAL_RAG_INGEST_EXTRACTOR_H

#include "extract/parser/pool.h"
#include "extract/session.h"
#include "server/gateway/gateway.h"
#include "server/service/dependency.h"

/* Describes a dependency whose outcomes the gateway reports. */
struct dependency extractor__dependency(struct gateway *g, enum dependency_kind kind,
                                        const char *name, unsigned calls_max);

/* These three are extract_file(), extract_page() and parser_pool_parse(), and also have the errors
 * of dependency_enter(). `take` runs outside the guard, and `source` has no callbacks. */
SHOAL_MUST_CHECK enum shoal_err extractor_read(struct gateway *g, const struct query_context *ctx,
                                               const struct extract_source *source,
                                               extract_take_fn *take, void *arg,
                                               struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err extractor_render(struct gateway *g, const struct query_context *ctx,
                                                 struct slice pdf, uint32_t page, struct buf *png,
                                                 struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err extractor_parse(struct gateway *g, const struct query_context *ctx,
                                                struct parser_pool *pool, const char *owner,
                                                struct parser_job *jobs, size_t len,
                                                struct errbuf *why);

#endif
