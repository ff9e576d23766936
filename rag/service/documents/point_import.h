/* Point import: what an upsert needs if it brings passages of documents, as `shoal import` does.
 *
 * Threads: as call.h; blocks. All that is made lies in the context's arena. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_POINT_IMPORT_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_POINT_IMPORT_H

#include "server/service/call.h"

struct point_guards {
    struct shard_guard *list;
    size_t len, cap;
};

/* One try of an upsert under one shard key. */
struct point_import {
    struct call *call;
    const struct collection *collection;
    const struct query_context *ctx;
    struct errbuf *why;
    struct op *op;
    struct point_guards *guards;
    bool has_new_points;
    bool has_pending; /* The op puts passages into the backlog, which is to be woken afterwards. */
    /* Points without vectors that point_import_finish() appends to the op. */
    struct point_id *ids;
    struct slice *payloads;
    size_t len, ids_cap, payloads_cap;
};

/* Changes the op's payloads and adds guards:
 *
 * - New passages are noted as an import (rag/migrate/import_record.h). One that names no readers
 *   gets those of its document's stored head. So an export of an open version does not open a
 *   document that was closed since.
 * - A passage that waits for its vector, with the ticket of another collection, gets one that makes
 *   the caller pay (rag/backlog.h).
 * - The passages of a large document stay hidden until its head comes (point_stage.h).
 *
 * Errors are those of query_fetch, import_record_renew, backlog_open and point_stage_prepare. */
SHOAL_MUST_CHECK enum shoal_err point_import_prepare(struct point_import *import);

/* Returns how many points can be added. A conditional upsert takes none. */
size_t point_import_room(const struct point_import *import);
/* SHOAL_ETOOBIG: there is no room. These three also give SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err point_import_add(struct point_import *import, struct point_id id,
                                                 struct slice payload);
SHOAL_MUST_CHECK enum shoal_err point_import_guard(struct point_import *import,
                                                   const struct shard_record *stored);
/* Puts the added points before the op's own, which so win over one with the same id. */
SHOAL_MUST_CHECK enum shoal_err point_import_finish(struct point_import *import);

#endif
