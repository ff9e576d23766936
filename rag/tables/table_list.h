/* Table list: the tables of a collection, as the heads of its documents tell them.
 *
 * The pieces that have one key, or continue each other across a document's parts, are one stored
 * table. Stored tables are one series if they have the same owner and columns, and their paths and
 * titles differ only in digits and months. A copy and a file with a version number stand alone.
 *
 * Threads: any; blocks. Results lie in ctx->arena. */
#ifndef SHOAL_RAG_TABLES_TABLE_LIST_H
#define SHOAL_RAG_TABLES_TABLE_LIST_H

#include "rag/ingest/documents_tables.h"
#include "rag/retrieve/provenance.h"
#include "text/date.h"

#define TABLE_LIST_MAX 50000

/* The tables that one caller may see. */
struct table_scope {
    const struct collection *collection;
    const struct query_context *ctx;
    const struct filter *filter; /* A document's first chunk must match, and a row's; NULL: none. */
    struct table_cache *cache;
};

struct stored_piece {
    struct table_piece piece;
    struct point_id *chunks; /* of its whole part */
    size_t chunks_len;
    struct stored_piece *next;
};

struct stored_table {
    const char *name;
    const char *path_name; /* a second one, after its whole path; may be NULL */
    const char *lost_name; /* that it would have without an earlier table; may be NULL */
    const struct collection *collection; /* the part that has its shard key */
    struct slice document, tenant, shard_key;
    struct document_stamp stamp;
    uint64_t content; /* see table_list_content() */
    int64_t
        arrival; /* Its document was first stored then. Earlier ones choose their names first. */
    struct stored_piece *pieces, *last;
    struct table_piece whole; /* their sum */
    struct date period;       /* in its path or title; the year or the month may be 0 */
    bool is_partial;          /* Its document has lost a part. */
    bool has_hidden_rows;     /* Only the operation list_tables finds this out. */
    bool has_siblings;        /* Its document has further tables. */
    const char *stem;         /* what the names in its series share; NULL: it stands alone */
    const char *path_stem;    /* the same of its path alone; never NULL */
    const char *copy_of;      /* the name of a table with the same rows; may be NULL */
    size_t place, original;   /* its own and that table's, while the list is made */
};

enum succession {
    SUCCESSION_SURE,   /* The dates of each table end before those of the next begin. */
    SUCCESSION_LIKELY, /* Their dates advance, or the months in their names do. */
    SUCCESSION_UNKNOWN /* They may be editions, or about different things. */
};

struct table_series {
    const char *name;
    struct stored_table *tables; /* by their dates */
    size_t len;                  /* 1.. */
    enum succession succession;
};

struct table_list {
    struct table_series *series;
    struct stored_table *tables; /* of all series */
    size_t len, tables_len;
    uint64_t oversized; /* heads that had no room for their tables */
};

/* Lists the tables whose columns have this hash, or all if it is 0. SHOAL_ETOOBIG: they are over
 * TABLE_LIST_MAX. Other errors are those of query_scroll(). */
SHOAL_MUST_CHECK enum shoal_err table_list_read(const struct table_scope *scope, uint64_t columns,
                                                struct table_list *out, struct errbuf *why);
/* Lists the tables of a passage's document, at a cost that does not grow with the collection. If
 * its head tells none, those around the passage are read from the chunks. SHOAL_ETOOBIG then means
 * that one is too large. */
SHOAL_MUST_CHECK enum shoal_err table_list_around(const struct table_scope *scope,
                                                  const struct passage *p, struct table_list *out,
                                                  struct errbuf *why);
/* Counts the documents that were stored without blocks, whose tables are in no list. */
SHOAL_MUST_CHECK enum shoal_err table_list_count_earlier(const struct table_scope *scope,
                                                         uint64_t *out, struct errbuf *why);

/* Returns a table that is named as if it were of a united series, but has other columns or a longer
 * name, as "export-3 final". NULL: there is none. */
const struct stored_table *table_list_left_out(const struct table_list *list,
                                               const struct table_series *series);

/* Returns a table of another document whose file would give it the series' name, or NULL. */
const struct stored_table *table_list_namesake(const struct table_list *list,
                                               const struct table_series *series);

/* Returns a digest of a document's id and content, which its metadata and readers do not change. */
uint64_t table_list_content(const struct documents_head *head);

/* Adds the documents of the tables. */
void table_list_add_provenance(const struct stored_table *tables, size_t len, struct arena *arena,
                               struct provenance *out);

/* Sorts the tables into series, and names both. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_list__unite(struct stored_table *tables, size_t len,
                                                  struct arena *arena, struct table_list *out);

#endif
