/* Documents: texts and files are chunked, embedded and stored as points. Stored documents can be
 * listed, shown and deleted.
 *
 * A payload has the members of server/documents/payload.h, "text_digest" (documents_reuse.h), and
 * where they apply "boxes", "metadata", "table_tail" (text/chunk/condense.h),
 * "pending_vector" (rag/backlog.h) and "_readers"
 * (query/readers.h). A head also has those of documents_head.h.
 *
 * Threads: any; each call blocks. Results lie in the request's arena, or point into the request. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_H
#define SHOAL_RAG_INGEST_DOCUMENTS_H

#include "rag/ingest/document_progress.h"
#include "rag/ingest/documents_prepare.h"
#include "server/collection/strict_hold.h"
#include "server/gateway/gateway.h"

/* Gives a new collection the payload indexes by which documents are listed and found. */
SHOAL_MUST_CHECK enum shoal_err documents_index(struct gateway *g, struct slice name,
                                                const struct query_context *ctx,
                                                struct errbuf *why);
/* Creates a collection with them. The settings name the embedder, and have one vector of its
 * dimension. */
SHOAL_MUST_CHECK enum shoal_err documents_create(struct gateway *g, struct slice name,
                                                 const struct collection_settings *settings,
                                                 const struct query_context *ctx,
                                                 struct errbuf *why);

/* --- writing ---------------------------------------------------------------------------------- */

enum document_change { DOCUMENT_ADDED, DOCUMENT_REPLACED, DOCUMENT_UNCHANGED, DOCUMENT_STAGED };

struct document_outcome {
    struct slice id; /* empty: a skipped document had none */
    enum document_change change;
    uint64_t version; /* 0: it is skipped, or only a part is staged */
    uint64_t chunks;
    uint64_t truncated;       /* chunks whose end the embedder has not read */
    uint64_t tail_rows;       /* as in struct document_in */
    struct slice warnings;    /* a JSON array; empty: none */
    struct slice file;        /* a JSON object; empty: the original is not kept */
    const char *error, *code; /* why it was skipped; NULL: it is stored */
    unsigned cause;           /* of that error, as in struct err_detail */
};

struct documents_stored {
    struct document_outcome *list; /* in the order of the request */
    size_t len;
    uint64_t chunks;
    uint64_t tokens;       /* that were embedded */
    uint64_t pending;      /* chunks that were left to the backlog */
    struct slice *missing; /* texts that lack the caller's vectors; nothing is stored if any */
    size_t missing_len;
};

/* Stores the documents in the place of their former versions. Errors as documents_prepare(). A
 * request that comes again with its `op_id` changes nothing, here and in documents_delete().
 * `progress` may be NULL if the request tells none. */
SHOAL_MUST_CHECK enum shoal_err documents_put(struct gateway *g, struct document_progress *progress,
                                              struct strict_request r,
                                              const struct documents_request *request,
                                              const uint8_t op_id[OP_ID_LEN],
                                              struct documents_stored *out);

/* Stores nothing, and lists in out->missing all texts that lack the caller's vectors. It reads
 * nothing of the collection, which need not exist. Errors as documents_prepare(). */
SHOAL_MUST_CHECK enum shoal_err documents_list_passages(struct gateway *g, struct strict_request r,
                                                        const struct documents_request *request,
                                                        struct documents_stored *out);

/* Reads a file and stores it as `shoal ingest` does, and keeps its original. The id's ending helps
 * to tell its kind. SHOAL_EVALIDATION: it cannot be read. Else the errors are those of
 * documents_put() and extract_file(). */
SHOAL_MUST_CHECK enum shoal_err documents_put_file(struct gateway *g, const struct caller *caller,
                                                   struct strict_request r, struct slice id,
                                                   struct slice bytes,
                                                   const uint8_t op_id[OP_ID_LEN],
                                                   struct document_outcome *out);
/* Turns the errors by which extract/ refuses a file into SHOAL_EVALIDATION. They would look like a
 * wrong key, a missing feature or bad JSON. */
enum shoal_err documents_refuse_file(enum shoal_err rc, struct errbuf *why);

/* Deletes the documents of the request's ids with all their chunks, and counts those that existed.
 */
SHOAL_MUST_CHECK enum shoal_err documents_delete(struct gateway *g, struct strict_request r,
                                                 const struct documents_request *request,
                                                 const uint8_t op_id[OP_ID_LEN], uint64_t *deleted);

/* Returns whether files are on their way into the collection, as far as their senders tell: `done`
 * out of `total`. That is forgotten after a minute of silence. It never blocks. */
bool documents_progress(struct document_progress *progress, const struct collection *c,
                        uint64_t now_ns, uint64_t *done, uint64_t *total);

/* --- reading ---------------------------------------------------------------------------------- */

struct document_ids {
    struct slice *list;
    size_t len;
};

/* Finds the documents that are stored with the id and the hash that the request gives, and were cut
 * as the collection would cut them now. */
SHOAL_MUST_CHECK enum shoal_err documents_check(struct strict_request r,
                                                const struct documents_request *request,
                                                struct document_ids *unchanged);

/* Clients may change a payload, so what is shown of one is kept as JSON text, whatever its kind. A
 * member that the payload lacks is empty. */
struct document_info {
    struct slice id; /* the text itself, not JSON */
    struct slice title, pages, size, stored, hash, source, metadata, chunks, reader, warnings, file;
    struct slice readers;
    struct slice tenant; /* that has stored it; set only for a caller who sees all points */
    bool has_other_chunking;
    bool is_whole;         /* All its parts have come. */
    struct slice original; /* only documents_show() sets it */
    struct slice set;
    struct slice text; /* the text itself (documents_text.h); data NULL: it was not asked for */
    uint64_t version;
    int64_t created_us, updated_us; /* since 1970; 0: not known */
    uint64_t expires_at;            /* seconds since 1970; 0: never */
};

struct document_chunk {
    struct slice chunk, section, text, page, line, boxes, ocr, begin, end;
};

#define DOCUMENTS_LIST_DEFAULT 100
/* A page ends early once its texts have so many bytes. */
#define DOCUMENTS_PAGE_TEXT_MAX (8u << 20)

struct documents_query {
    uint32_t limit; /* 1..DOCUMENTS_MAX */
    bool has_offset;
    struct point_id offset;      /* `next` of the page before */
    const struct filter *filter; /* over the payloads of first chunks; NULL: none */
    struct document_ids ids;     /* only these, in their order; `list` NULL: any */
    struct slice order_by;       /* see documents_order.h; empty: by the ids of the heads */
    struct slice cursor;         /* With an order, this stands for the offset. */
    bool descends;
    bool with_text;
    bool with_traces; /* see STORE_TRACE in sync/store.h */
};

struct documents_page {
    struct document_info *list;
    size_t len;
    bool has_next;
    struct point_id next;
    struct slice cursor; /* With an order, this stands for `next`. */
    bool wants_index;    /* as in struct ordered_heads */
};

SHOAL_MUST_CHECK enum shoal_err documents_list(struct strict_request r,
                                               const struct documents_query *query,
                                               struct documents_page *out);
/* Counts the documents whose heads match. `filter` may be NULL. */
SHOAL_MUST_CHECK enum shoal_err documents_count(struct strict_request r,
                                                const struct filter *filter, uint64_t *out);

struct document_view {
    const struct document_info *info; /* NULL: the head names no document */
    struct document_chunk *chunks;
    size_t chunks_len;
    uint64_t chunks_left; /* of this part, behind those that are shown */
    uint32_t next_part;   /* 0: there is none */
};

/* Reads one document with the chunks of one of its parts. `with_text` counts only if it has no
 * other part, since a text in parts may have any size. SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err documents_show(struct strict_request r, struct slice id,
                                               uint32_t part, bool with_text,
                                               struct document_view *out);

/* Reads the bytes of the document's file. SHOAL_ENOTFOUND: it is not stored, or they are not kept.
 */
SHOAL_MUST_CHECK enum shoal_err documents_get_original(struct strict_request r, struct slice id,
                                                       struct slice *out);
bool documents_is_pdf(struct slice id, struct slice file);

#endif
