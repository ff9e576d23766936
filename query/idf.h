/* Idf: the weights of sparse queries times how rare their indices are in the whole collection, or
 * among the points of a filter. The shards are asked first, so that scores mean the same in each of
 * them. Private to query/.
 *
 * Threads: any; memory comes from the context's arena. */
#ifndef SHOAL_QUERY_IDF_H
#define SHOAL_QUERY_IDF_H

#include "query/query.h"

struct idf {
    uint32_t space;
    const struct filter *corpus; /* NULL: all points */
};

/* Each of vectors[i], of lens[i] words, becomes a scaled copy. SHOAL_ETOOBIG (more different
 * indices than one vector may have), SHOAL_ENOMEM, and those of fanout_judge. */
SHOAL_MUST_CHECK enum shoal_err idf_scale(const struct collection *c,
                                          const struct query_context *ctx, const struct idf *idf,
                                          const float **vectors, const uint32_t *lens, size_t len,
                                          struct errbuf *why);

#endif
