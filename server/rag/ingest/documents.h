/* Documents: text in, chunked, embedded and stored as points; and what is stored, to be looked at
 * and taken away.
 *
 *     payload: {"document", "title", "section", "text", "chunk", "chunks", "begin", "end",
 *               "page"?, "line"?, "source"?, "metadata"?, and in heads what documents_head.h lists}
 *
 * begin and end are places in the document's plain text. `chunks` counts those of the document; in
 * one that came in parts, up to the end of the chunk's part.
 *
 * Threads: any; each call blocks. `body` is the request's, parsed. The answer's JSON is written to
 * `out`. */
#ifndef SHOAL_SERVER_RAG_INGEST_DOCUMENTS_H
#define SHOAL_SERVER_RAG_INGEST_DOCUMENTS_H

#include "base/err.h"
#include "base/json/json.h"
#include "base/point/point_id.h"
#include "server/collection/strict_hold.h"
#include "server/gateway/gateway.h"

#include <stddef.h>
#include <stdint.h>

#define DOCUMENTS_MAX 1000   /* in one request */
#define DOCUMENT_ID_MAX 1024 /* bytes */
#define DOCUMENT_HASH_MAX 128
#define DOCUMENT_SOURCE_MAX 16384 /* a path of 4,096 bytes, each escaped */
#define DOCUMENT_PARTS_MAX 100000

/* A collection for documents, with the payload indexes by which they are listed and found. Its
 * settings name the embedder, and have one vector of its size. */
SHOAL_MUST_CHECK enum shoal_err documents_create(struct gateway *g, struct slice name,
                                                 const struct collection_settings *settings,
                                                 const struct query_context *ctx,
                                                 struct errbuf *why);

/* {"documents": [{"id", "hash"}]} -> {"unchanged": [id, ..]}: those stored with the same hash. */
SHOAL_MUST_CHECK enum shoal_err documents_check(struct gateway *g, struct strict_request r,
                                                struct json_value body, struct json_writer *out);

/* The body as documents_parse() takes it -> {"documents": [{"id", "chunks"}], "chunks", "tokens"}.
 * Checked whole before anything is embedded. An unknown key and an id that comes twice are refused.
 * With "skip_errors" a document that cannot be stored has "error" and "code" in the place of
 * "chunks", and the others are stored. A request that comes again with its `op_id` changes nothing,
 * here and in documents_delete. */
SHOAL_MUST_CHECK enum shoal_err documents_put(struct gateway *g, struct strict_request r,
                                              struct json_value body,
                                              const uint8_t op_id[OP_ID_LEN],
                                              struct json_writer *out);

/* {"documents": [id, ..]} -> {"deleted": n}: with all their chunks. */
SHOAL_MUST_CHECK enum shoal_err documents_delete(struct gateway *g, struct strict_request r,
                                                 struct json_value body,
                                                 const uint8_t op_id[OP_ID_LEN],
                                                 struct json_writer *out);

/* A page of the documents, in the order of their heads' ids. */
#define DOCUMENTS_LIST_DEFAULT 100
struct documents_page {
    uint32_t limit;                /* 1..DOCUMENTS_MAX */
    const struct point_id *offset; /* "next_offset" of the page before; NULL: from the first */
    const struct filter *filter;   /* over the payload of first chunks; NULL: none */
};
/* -> {"documents": [{"id", "title", "chunks", "whole", "pages", "hash", "size", "stored", "source",
 * "metadata"}], "next_offset"}: members that are not known are missing; next_offset is null behind
 * the last. */
SHOAL_MUST_CHECK enum shoal_err documents_list(struct strict_request r,
                                               const struct documents_page *page,
                                               struct json_writer *out);
/* -> the same of one document, with the passages of one of its parts: {.., "passages": [{"chunk",
 * "section", "text", "page", "line", "begin", "end"}], "next_offset"}: the next part, or null.
 * SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err documents_show(struct strict_request r, struct slice id,
                                               uint32_t part, struct json_writer *out);

/* Whether files are on their way into the collection, as far as those who send them tell: `done`
 * out of `total`. Forgotten after a minute of silence. Never blocks. */
bool documents_progress(struct gateway *g, const struct collection *c, uint64_t *done,
                        uint64_t *total);

#endif
