/* Documents parse: bodies of the documents' routes, checked whole: their form, their sizes, and
 * that every text can be read and cut. Private to documents*.c.
 *
 * Threads: any; everything lies in the arena or in the body. */
#ifndef SHOAL_SERVER_RAG_INGEST_DOCUMENTS_PARSE_H
#define SHOAL_SERVER_RAG_INGEST_DOCUMENTS_PARSE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/point/point_id.h"
#include "extract/parser/pool.h"
#include "query/query.h"
#include "text/chunk/chunk.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* One document of a request, or one part of a large one. */
struct document_in {
    size_t place; /* in the request, from 0 */
    struct slice id;
    struct slice hash; /* of the text when none is given */
    bool has_hash;     /* one is given */
    struct slice title;
    struct slice type;
    struct slice text;
    struct slice data;     /* in the place of a text: a file of any kind */
    struct slice name;     /* of that file */
    struct slice metadata; /* JSON object; empty: none */
    struct slice original; /* JSON object that the head keeps for the client; empty: none */
    struct slice source;   /* address of the file; empty: none */
    uint64_t size;         /* bytes of the file; the text's when it is not given */
    uint32_t line;         /* of the file, with which the text begins; 0: not known */
    bool is_part;
    uint32_t part; /* from 0 */
    bool is_last;  /* there is no further part; of a document in one piece, too */
    struct text_chunk *chunks;
    size_t chunks_len;
    size_t text_len; /* of the plain text that the chunks lie in */

    /* documents*.c's own */
    struct slice key;        /* documents_head.h */
    struct point_id *points; /* of the chunks; documents_cut makes them without the collection */
    const struct point_id *former_points; /* as earlier versions made them */
    const float **vectors;                /* of the chunks */
    char part_hash[17];                   /* of a part */
    bool is_stored;                       /* a part, as it is */
    bool lacks_vectors;                   /* it was stored when the others were embedded */
    uint64_t first_chunk;                 /* number and offset with which a part begins */
    uint64_t first_begin;
    bool was_there; /* a former version */
};

/* One that cannot be stored, when the others are to be stored all the same. */
struct document_refused {
    size_t place;
    struct slice id; /* empty: it has none */
    enum shoal_err code;
    const char *why;
};

struct documents_in {
    struct document_in *list;
    size_t len;
    size_t chunks_len; /* of all */
    bool skip_errors;
    struct document_refused *refused;
    size_t refused_len;
    uint64_t files_done, files_total; /* total 0: not told */
};

/* {"documents": [{"id", "text", "type"?, "title"?, "hash"?, "metadata"?, "source"?, "size"?,
 * "line"?, "part"?, "last"?, "original"?}], "skip_errors"?, "files_done"?, "files_total"?}; in the
 * place of "text" there may be "data" (base64) with a "name". SHOAL_EINVAL (the form, an unknown
 * key, an id twice), SHOAL_EVALIDATION (a length), and what documents_cut() gives. With
 * "skip_errors" those of single documents are in `refused` instead. Blocks while files are read, up
 * to the context's deadline. */
SHOAL_MUST_CHECK enum shoal_err documents_parse(struct json_value body, struct parser_pool *parsers,
                                                const struct collection *c,
                                                const struct query_context *ctx,
                                                struct documents_in *out, struct errbuf *why);
/* {"documents": [{"id", "hash"}, ..]}, or with `bare` {"documents": [id, ..]}: then there are no
 * hashes. */
SHOAL_MUST_CHECK enum shoal_err documents_parse_ids(struct json_value body, bool bare,
                                                    struct arena *arena, struct documents_in *out,
                                                    struct errbuf *why);

#endif
