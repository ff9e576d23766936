/* Documents read: the outline of a stored document, and any range of it, a page at a time.
 *
 * A document whose first chunk the filter hides is refused like one that is not stored.
 *
 * Threads: any; blocks. Results lie in the request's arena. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_READ_H
#define SHOAL_RAG_INGEST_DOCUMENTS_READ_H

#include "server/collection/strict_hold.h"
#include "text/contents.h"

#define READING_BYTES_MIN 64
#define READING_BYTES_DEFAULT (16u << 10)
#define READING_BYTES_MAX (256u << 10)

enum reading_format { READING_MARKDOWN, READING_TEXT, READING_BLOCKS };

/* Members that are zero say nothing, and without any the whole document is meant. */
struct reading_query {
    struct slice document, tenant; /* as in struct passage */
    const struct filter *filter;
    struct slice offset; /* `next` of the page before */
    uint32_t limit;      /* of an outline's entries, or else of bytes; never 0 */
    /* An outline ignores the rest. Places count within the section, or else within the range. */
    struct slice section;
    struct offset_range range;
    struct place_range places;
    enum contents_unit expand;
    enum reading_format format;
    bool is_verbatim; /* Lines, if nothing else is asked for, come from the original. */
};

struct document_reading {
    struct slice document, title;
    uint32_t next_line; /* It stands for `next` behind lines of the original; 0: none is left. */
    struct slice next;  /* empty: this is the last page */
    bool is_partial;    /* The document is being written, or some chunks are gone or hidden. */
    struct contents outline;
    struct slice text;         /* in the format that was asked for; data NULL for blocks */
    struct document selection; /* Its offsets count in the window. */
    struct window window;      /* It cannot be moved any more. */
    struct offset_range range; /* of this page; for an outline, of the document */
    struct place_range places;
    uint64_t namesakes; /* how many sections fit the name */

    const struct shard_record *records; /* the points of the window's fragments */
    uint64_t version;                   /* of the document that has them */
};

/* SHOAL_ENOTFOUND: no such document, section, page or line. SHOAL_ECONFLICT: the document has
 * changed since the page before. SHOAL_EINVAL, SHOAL_ETOOBIG, and the errors of query_fetch(). */
SHOAL_MUST_CHECK enum shoal_err documents_outline(struct strict_request r,
                                                  const struct reading_query *q,
                                                  struct document_reading *out);
SHOAL_MUST_CHECK enum shoal_err documents_read(struct strict_request r,
                                               const struct reading_query *q,
                                               struct document_reading *out);

#endif
