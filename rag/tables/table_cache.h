/* Table cache: reads the rows of stored tables, and keeps those that were used last.
 *
 * An entry's key has the shard, id and version of every chunk that it was made of. Each use fetches
 * those anew, with the caller's rights and filter but without payloads. So nothing needs to tell
 * the cache of a write, and a caller gets only rows that it could have read itself.
 *
 * Threads: any; loading blocks. A loaded table never changes. */
#ifndef SHOAL_RAG_TABLES_TABLE_CACHE_H
#define SHOAL_RAG_TABLES_TABLE_CACHE_H

#include "base/metrics.h"
#include "base/thread.h"
#include "rag/tables/table.h"
#include "rag/tables/table_list.h"

#define TABLE_CACHE_MIB 256

struct table_chunk {
    struct point_id id;
    size_t table; /* its place in the series */
};

struct loaded_table {
    struct table table;               /* It may have no rows. */
    const struct table_chunk *chunks; /* by row_source.chunk */
    struct slice prose;               /* that stands around its first piece */
    bool is_partial;                  /* Rows are gone, or the filter hides them. */
    struct arena arena;
    /* The rest is private. */
    struct slice key;
    atomic_uint refs;
    struct loaded_table *next;
};

struct table_cache {
    struct mutex lock;
    struct loaded_table *first; /* the one that was used last */
    size_t bytes_max;
    struct metric_counter *chunks_read;
};

/* `metrics` may be NULL. */
void table_cache_init(struct table_cache *c, size_t bytes_max, struct metrics *metrics);
void table_cache_release(struct table_cache *c);
void table_cache_clear(struct table_cache *c);

/* Gives a reference to the rows of the series. Without scope->cache they are not kept.
 * SHOAL_ETOOBIG: they are over a limit. Other errors are those of query_fetch(). */
SHOAL_MUST_CHECK enum shoal_err table_load(const struct table_scope *scope,
                                           const struct table_series *series,
                                           struct loaded_table **out, struct errbuf *why);
/* NULL is fine. */
void table_unref(struct loaded_table *t);

#endif
