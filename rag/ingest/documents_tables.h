/* Documents tables: what a head says of the tables in its part of a document, so that they can be
 * listed without reading them. It has no cells, which must go when their chunk is deleted.
 *
 *     "tables"  an array with an object for each piece; false: they are too many or too large
 *
 * A document's head also has marks behind its digests (documents_reuse.h). The index of those then
 * finds the documents with tables.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_TABLES_H
#define SHOAL_RAG_INGEST_DOCUMENTS_TABLES_H

#include "base/json/json_type.h"
#include "rag/ingest/documents_excerpt.h"
#include "rag/ingest/documents_prepare.h"

#define DOCUMENTS_MARK_BLOCKS "blocks" /* The document's chunks have their blocks. */
#define DOCUMENTS_MARK_TABLES "tables" /* One of its parts may have a table. */

/* A table block with those that continue it in one part, as on the next page. */
struct table_piece {
    struct slice title;     /* its name, or else the heading above it */
    uint64_t columns;       /* a hash of their names; 0: they have none */
    uint64_t digest;        /* of its values */
    uint64_t begin, end;    /* of its rows, in the document's text */
    uint64_t chunk, chunks; /* the first of those in the part that have it, and their number */
    uint64_t rows, totals;
    uint64_t page, line;
    uint64_t number;                /* of its blocks; see table_key() */
    uint64_t first_date, last_date; /* the range of its first column of dates; 0: it has none */
    bool is_first, is_last;         /* The part has nothing new before it, or nothing behind it. */
};

/* Appends the excerpt's pieces as structs, which borrow from it. Errors stay in out->failed. */
void documents_find_tables(const struct excerpt *e, struct buf *out);
/* Writes the head's member and returns true if the part has tables. Errors stay in w->out. */
bool documents_put_tables(struct json_writer *w, const struct document_in *d);
bool documents_may_have_tables(const struct document_in *d);
/* Writes the digests and marks of the payload `head` as they must be if a later part has tables. */
void documents_mark_tables(struct json_writer *w, struct slice head);
/* Describes one of the array's objects. */
extern const struct json_type table_piece_type;

/* Returns the offset in the whole document of a byte of the excerpt's text. */
static inline uint64_t excerpt_offset(const struct excerpt *e, size_t at)
{
    const struct fragment *f = &e->fragments[excerpt_chunk_at(e, at)];
    return f->begin + at - f->at;
}

#endif
