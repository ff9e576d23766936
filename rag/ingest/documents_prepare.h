/* Documents prepare: the documents of a request are checked and cut into chunks, all of them before
 * the first is embedded.
 *
 * Threads: any. Everything lies in the arena or in the request. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_PREPARE_H
#define SHOAL_RAG_INGEST_DOCUMENTS_PREPARE_H

#include "extract/parser/pool.h"
#include "query/query.h"
#include "rag/given_vectors.h"
#include "text/chunk/chunk.h"

#define DOCUMENTS_MAX 1000   /* in one request */
#define DOCUMENT_ID_MAX 1024 /* bytes */
#define DOCUMENT_HASH_MAX 128
#define DOCUMENT_SOURCE_MAX 16384 /* a path of 4,096 bytes, each escaped */
#define DOCUMENT_PARTS_MAX 100000
#define DOCUMENT_SET_MAX 1024 /* bytes of a set's name */
/* In the place of a time of expiry, this removes it. */
#define DOCUMENT_NEVER UINT64_MAX
/* In the place of a list of readers, this JSON removes the list. */
#define DOCUMENT_EVERYBODY "\"everybody\""

/* A request reuses from at most so many other collections. */
#define DOCUMENTS_OTHERS_MAX 4

/* The members "boxes" and "spans" of a stored chunk, as JSON; empty: it has none. */
struct chunk_places {
    struct slice boxes, spans;
};

struct documents_head;

/* One document of a request, or one part of a large document. */
/* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): the members are grouped by use. */
struct document_in {
    /* The caller sets these. Only the id and one of `text` and `data` are required. A hash with
     * `reuses_ocr` or with `file` stands for them. */
    struct slice id;
    struct slice hash; /* empty: that of the text is taken */
    struct slice title;
    struct slice type;
    struct slice text;
    struct slice data;       /* a file of any format, in the place of a text */
    struct slice name;       /* of that file */
    struct slice file;       /* the bytes to keep, beside a text that was read from them */
    struct slice metadata;   /* a JSON object; empty: none */
    struct slice readers;    /* a JSON list, or DOCUMENT_EVERYBODY; empty: the stored ones stay */
    struct slice original;   /* a JSON object that the head keeps for the client; empty: none */
    struct slice source;     /* the file's address; empty: none */
    struct slice moved_from; /* see documents_moved.h; empty: it was not moved */
    struct slice ocr;        /* the setting of OCR for `data`; empty: the server's */
    struct slice encoding;   /* of `data`, as in struct extract_source; may be empty */
    struct slice set;        /* the name of the mirror that it belongs to; empty: none */
    struct given_vector vector; /* of the whole text, for each of its chunks */
    uint64_t expires_at;        /* seconds since 1970, or DOCUMENT_NEVER; 0: not given */
    uint64_t if_version;        /* that the stored document must have; 0: none may be stored */
    bool has_if_version;
    bool is_update;    /* It must be stored, and keeps what this does not name. */
    bool may_be_empty; /* Without any text it loses its passages, and keeps its record. */
    struct chunk_config chunking; /* zeros: the collection's */
    bool drops_file_metadata;     /* What the file says of itself is not added to `metadata`. */
    /* These three count in the last part. With `data` the server sets them. */
    struct slice reader;   /* how the file was read (extract/reader.h); empty: not known */
    struct slice warnings; /* a JSON array of what was not read; empty: none */
    uint32_t pages;        /* of the file, if `has_pages` */
    bool has_pages;        /* Otherwise the page of the last chunk is taken. */
    uint64_t size;         /* the file's bytes; 0: those of the text are taken */
    uint64_t modified;     /* seconds since 1970; 0: not known */
    uint32_t line;         /* the line of the file with which the text begins; 0: not known */
    bool file_follows;     /* Its sender will add the original later. */
    bool reuses_ocr;       /* It gets the text of a stored scan with the same hash. */
    bool drops_original;   /* `data` is not kept. */
    bool is_blank_file;    /* Its text is only its name. With `data` the server sets it. */
    const struct converter *converter; /* A copy must be by this one; NULL: it is a scan. */
    bool has_missed_converter;         /* With `data` the server sets it. */
    bool is_retry;                     /* `data` is converted or refused (pending_conversion.h). */
    bool is_part;
    uint32_t part; /* from 0 */
    bool is_last;  /* No further part follows. It becomes true for a document in one piece. */
    const struct errbuf *problem; /* why the document could not be decoded; NULL: it could */

    /* rag/ingest/ sets these in its own copy. */
    size_t place;           /* in the request, from 0 */
    bool has_hash;          /* The caller gave one. */
    bool is_original_only;  /* It only brings the file of the version that is stored. */
    struct slice file_hash; /* of its bytes; empty: not known */
    struct slice heading;   /* as in struct parser_job */
    struct slice file_title, file_metadata; /* what it says of itself */
    struct slice given_fields;              /* as in struct document_metadata */
    struct slice metadata_change;           /* of an update, in the place of `metadata` */
    bool keeps_metadata; /* The given fields and the expiry of the stored version stay. */
    bool keeps_title;    /* `title` is that of the stored version. */
    struct slice tenant; /* whose stored point it is, if all are seen */
    struct text_chunk *chunks;
    struct chunk_places *places; /* of chunks that are copies; else NULL */
    uint64_t *digests;           /* of the chunks (documents_reuse.h); NULL: they have none */
    size_t chunks_len;
    size_t chunks_truncated; /* The embedder has cut so many. */
    uint64_t chunks_waiting; /* If they are stored already: so many are in the backlog. */
    uint64_t tail_rows;      /* of large tables (text/chunk/condense.h) */
    size_t text_len;         /* of the plain text that the chunks lie in */
    struct slice key;        /* see documents_head.h */
    struct point_id *points; /* of the chunks; documents_cut makes them without the collection */
    bool is_placed;          /* `points` have been through documents_place_ids. */
    const float **vectors;   /* of the chunks */
    const float **standby_vectors;          /* by the standby embedder; NULL: there is none */
    struct documents_head *former;          /* as it was stored before anything was embedded */
    size_t chunk_facts_bytes, record_bytes; /* see documents_payload.h */
    char part_hash[17], reading_hash[17];   /* see documents_facts.h */
    bool is_stored;       /* Its chunks are stored or staged already, so it gets no vectors. */
    bool is_unchanged;    /* The whole document is stored already, just as it is. */
    bool needs_draft;     /* It is not written together with others. */
    bool was_there;       /* A former version existed. */
    uint64_t version;     /* that it has afterwards; 0: it is only staged */
    uint64_t first_chunk; /* the number and the offset with which a part begins */
    uint64_t first_begin;
    struct slice pending_conversion; /* the head's member (JSON); empty: it has none */
    struct slice kept_file; /* what the head says of the original (JSON); empty: it is not kept */
};

static inline bool documents_is_one_of_parts(const struct document_in *d)
{
    return d->part > 0 || !d->is_last;
}

struct caller;
struct gateway;
struct vector_cache;

struct documents_request {
    const struct document_in *list;
    size_t len;       /* at most DOCUMENTS_MAX */
    bool skip_errors; /* A document that cannot be stored does not fail the others. */
    uint64_t files_done, files_total; /* the sender's progress; a total of 0 tells none */
    bool defers;                      /* Chunks without a vector go to the backlog. */
    struct slice reuse_from;          /* names a second collection to reuse from; may be empty */
    struct slice readers;             /* for documents_change, as in struct document_in */
    struct slice metadata;            /* for it too, in their place: a JSON object */
    bool replaces;                    /* The fields that `metadata` lacks are removed. */
    const struct filter *filter;      /* It selects the documents to delete, instead of `list`. */
    struct given_vectors given;
    /* The service sets these. */
    const struct caller *caller;
    const struct converters *converters; /* likewise; may be NULL */
    struct gateway *gateway;             /* reports on them and the extractor; may be NULL */
    struct vector_cache *cache;          /* keeps and lends replaced vectors; NULL: none are kept */
    const struct collection *others[DOCUMENTS_OTHERS_MAX]; /* of `reuse_from`; NULL: none */
};

/* A document that was skipped. */
struct document_refused {
    size_t place;
    struct slice id; /* empty: it has none */
    enum shoal_err code;
    unsigned cause;
    const char *why;
};

struct documents_in {
    struct document_in *list;
    size_t len;
    size_t chunks_len; /* of all */
    struct document_refused *refused;
    size_t refused_len;
};

/* Checks the lengths of the id, the source, the hash and the reader. SHOAL_EVALIDATION. */
SHOAL_MUST_CHECK enum shoal_err document_check_lengths(const struct document_in *d,
                                                       struct errbuf *why);
/* Prepares documents to be stored. SHOAL_EINVAL (members that do not fit together, an id twice),
 * SHOAL_EVALIDATION (a length), and the errors of documents_cut(). With skip_errors, those of
 * single documents go to out->refused instead. It blocks while files are read, up to the deadline.
 * Stored scans are looked for in the 1 + DOCUMENTS_OTHERS_MAX sources, which may be NULL. */
SHOAL_MUST_CHECK enum shoal_err documents_prepare(const struct documents_request *request,
                                                  struct parser_pool *parsers,
                                                  const struct collection *c,
                                                  const struct collection *const *sources,
                                                  const struct query_context *ctx,
                                                  struct documents_in *out, struct errbuf *why);
/* Moves the documents that have got a `problem` to the refused ones. */
void documents_move_refused(struct documents_in *in);
/* Prepares documents to be deleted: each id is there once, without chunks. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_prepare_delete(const struct documents_request *request,
                                                         struct arena *arena,
                                                         struct documents_in *out);

#endif
