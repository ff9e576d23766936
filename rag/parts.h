/* The parts of the RAG half that a gateway's requests share. The gateway carries them as the state
 * of its module (server/module.h), and rag/process/rag_engine.h owns them.
 *
 * Threads: the members are set before requests come, and the parts say which threads they take. */
#ifndef SHOAL_RAG_PARTS_H
#define SHOAL_RAG_PARTS_H

#include "server/gateway/gateway_config.h"

#include <stdatomic.h>

#define KNOWN_FIELDS_MAX 4096U

struct rag_parts {
    struct model_router *router;
    struct backlog *backlog;
    struct table_cache *tables;
    struct parser_pool *parsers;
    struct document_progress *ingests;
    _Atomic uint64_t known_fields[KNOWN_FIELDS_MAX]; /* digests; see known_fields.h */
    /* An engine in the caller's process has none of these. */
    struct source_registry *sources;
    const char *source_roots; /* as in rag/source/source_roots.h */
    struct retention *retention;
    const struct converters *converters;
    struct conversion_job *conversions;
};

static inline struct rag_parts *rag_parts(struct gateway *g)
{
    return gateway_parts(g)->module;
}

/* It may know no model. */
static inline struct model_router *gateway_model_router(struct gateway *g)
{
    return rag_parts(g)->router;
}

#endif
