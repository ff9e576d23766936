/* Documents head: the points of a document, and the one that knows all others.
 *
 * A document's chunks are points of its collection. The first chunk's point has an id made from the
 * document's own id. It is the document's head and its record (docs/internals/records.md), and its
 * payload has more than that of the others:
 *
 *     "version", "updated"  of the last change of any kind
 *     "created"    when the id was first stored
 *     "stored"     when this text was stored
 *     "set"        the mirror that it belongs to
 *     "request"    names the request that has written it under `if_version`
 *     "hash"       of the file. A head without it is not whole
 *     "size"       bytes of the file
 *     "modified"   when the file was last changed, in seconds since 1970
 *     "pages"      of the file, where it has pages
 *     "type"       of a text that was given with one
 *     "reader"     how the file was read (extract/reader.h)
 *     "warnings"   what was not read of it
 *     "chunk_words"  the size of its chunks, unless that is the default
 *     "original"   the object that the client gave under this name, if any
 *     "reading_hash"  of these members from "hash" on
 *     "given_fields", "file_metadata"  where its metadata come from (documents_metadata.h)
 *     "file"       {"size", "type"}: the file's bytes are this point's attachment
 *                  (documents_original.h)
 *     "file_follows"  true: "file" was to come later, unless it is there by now
 *     "pending_conversion"  the file has missed its converter (pending_conversion.h)
 *     "scan"       what a copy of the file needs to do without OCR (documents_scan.h)
 *     "parts", "revisions"  of a large document: their number, and the revision of each
 *
 * A small document is one part. The first point of each part says this of it:
 *
 *     "chunk_ids"  its points, the first among them
 *     "part_hash"  of its chunks (documents_facts.h)
 *     "embedder"   the collection's embedder when it was stored
 *     "deferred"   true: it was stored without some vectors, which may have come since
 *     "tables"     where its tables lie (documents_tables.h)
 *     "next"       [number, offset]: of the chunk, and in the text, with which the next part begins
 *
 * Private to documents*.c. Threads: pure functions. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_HEAD_H
#define SHOAL_RAG_INGEST_DOCUMENTS_HEAD_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/point/point_id.h"
#include "query/query.h"
#include "rag/document_keys.h"
#include "rag/ingest/documents_metadata.h"
#include "server/gateway/gateway.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Members of a head. The times are texts of RFC 3339, with microseconds. */
#define DOCUMENT_VERSION_MEMBER "version"
#define DOCUMENT_CREATED_MEMBER "created"
#define DOCUMENT_UPDATED_MEMBER "updated"
#define DOCUMENT_SET_MEMBER "set"
#define DOCUMENT_REVISIONS_MEMBER "revisions"

struct point_id documents_head_id(const struct collection *c, struct slice key);
/* Of another chunk than the first; `id` as struct text_chunk has it. */
struct point_id documents_chunk_id(const uint64_t id[2]);

struct documents_head {
    struct point_id id;   /* where it lies, or would lie */
    uint64_t version;     /* 0: it is not there */
    struct slice payload; /* borrowed */
    struct slice document, tenant;
    struct slice own_revision; /* of the points that it names; empty: they have none */
    struct slice request;
    struct slice hash; /* empty: not whole */
    struct slice part_hash, reading_hash;
    struct slice type;
    uint32_t chunk_words;
    bool was_deferred;
    struct slice embedder; /* empty: not known */
    struct slice title, source, set;
    uint64_t record_version;        /* what clients call the version; 1 if the head tells none */
    int64_t created_us, updated_us; /* since 1970; 0: not known */
    int64_t stored_us;              /* when its text was stored; likewise */
    uint64_t expires_at;            /* seconds since 1970; 0: never */
    struct slice *revisions;        /* of the parts; see documents_part_id */
    size_t revisions_len;
    struct document_metadata metadata;
    struct slice readers; /* JSON list; empty: everybody */
    bool is_there;
    bool has_file;
    bool awaits_file; /* Its sender has announced one, which has not come yet. */
    uint32_t parts;   /* 1.. */
    uint64_t next_chunk, next_begin;
    struct point_id *points;
    size_t points_len;
};

/* The version of a document with which a read of several steps has begun. */
struct document_stamp {
    struct point_id head;
    uint64_t point_version; /* 0: nothing is confirmed */
    uint64_t record_version;
};

static inline struct document_stamp documents_stamp(const struct documents_head *head)
{
    return (struct document_stamp){ head->id, head->version, head->record_version };
}

/* Makes sure that the points which a later step has found, out of `wanted` ones, are of that
 * version. It asks the shard only if some are missing or the head has changed. SHOAL_EUNAVAILABLE:
 * the document was replaced or deleted, and the request is run again. */
SHOAL_MUST_CHECK enum shoal_err documents_confirm(const struct collection *c,
                                                  const struct query_context *ctx,
                                                  struct document_stamp stamp,
                                                  const struct query_records *found, size_t wanted,
                                                  struct errbuf *why);

/* Makes the ids of a document or part from those that were made without the collection (`c` NULL);
 * `len` is at least 1. Owners who share a collection get ids of their own (query/own_id.h). The
 * first becomes `head`. The others get its slot, so that one shard has them, and its first bytes,
 * so that they share pages there. A chunk that is `stored` under an id without these bytes
 * keeps it. Reorders stored->points. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_place_ids(const struct collection *c,
                                                    struct point_id head,
                                                    struct documents_head *stored,
                                                    struct arena *arena, struct point_id *ids,
                                                    size_t len);
/* Sets the members that a head's payload has. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_head_read(struct slice payload, struct arena *arena,
                                                    struct documents_head *out);
/* Returns the version that follows the head's, at this time since 1970. */
uint64_t documents_next_version(const struct documents_head *head, uint64_t now_ns);
/* Writes a member with a time in microseconds since 1970, or without a key only that time. */
void documents_put_time(struct json_writer *w, const char *key, uint64_t us);
/* Writes the members "version" and "updated". */
void documents_put_version(struct json_writer *w, uint64_t version);
/* Checks the `if_version` of `d`. SHOAL_ECONFLICT, with ERR_CAUSE_VERSION. */
SHOAL_MUST_CHECK enum shoal_err documents_check_version(const struct document_in *d,
                                                        const struct documents_head *head,
                                                        struct errbuf *why);
/* Those of the keys, in their order. Everything lies in the context's arena. */
SHOAL_MUST_CHECK enum shoal_err documents_head_fetch(const struct collection *c,
                                                     const struct query_context *ctx,
                                                     const struct slice *keys, size_t len,
                                                     struct documents_head *out,
                                                     struct errbuf *why);
/* The same for a request that changes them. Only here is it certain that a head has the id of
 * documents_head_id, and that its chunks have its slot (rag/migrate/unit_move.h). */
SHOAL_MUST_CHECK enum shoal_err documents_head_fetch_to_write(
    struct gateway *g, const struct collection *c, const struct query_context *ctx,
    const struct slice *keys, size_t len, struct documents_head *out, struct errbuf *why);
/* Fetches the heads of a tenant's documents for a caller who sees all points. Without a tenant it
 * is documents_head_fetch. */
SHOAL_MUST_CHECK enum shoal_err documents_head_fetch_of(
    const struct collection *c, struct slice tenant, const struct query_context *ctx,
    const struct slice *keys, size_t len, struct documents_head *out, struct errbuf *why);
/* Fetches the heads that have these ids, which all differ. */
SHOAL_MUST_CHECK enum shoal_err documents_head_fetch_ids(const struct collection *c,
                                                         const struct query_context *ctx,
                                                         const struct point_id *ids, size_t len,
                                                         struct documents_head *out,
                                                         struct errbuf *why);
/* Fetches the first point of one part of the document whose head is `first`, which `out` may be.
 * Errors as documents_confirm. */
SHOAL_MUST_CHECK enum shoal_err documents_head_fetch_part(const struct collection *c,
                                                          const struct query_context *ctx,
                                                          const struct documents_head *first,
                                                          uint32_t part, struct documents_head *out,
                                                          struct errbuf *why);

#endif
