/* Table writer: makes sealed tables (table_page.h) from entries that come in order.
 *
 * A leaf ends with a block, so that a lookup fetches one. Objects end after entries that their keys
 * choose, so a change in a table changes the objects around it and no others.
 *
 * Threads: one at a time. Errors are SHOAL_ENOMEM, SHOAL_ETOOBIG and those of the pack writer;
 * after one it can only be freed. */
#ifndef SHOAL_SHARD_STORE_TABLE_WRITER_H
#define SHOAL_SHARD_STORE_TABLE_WRITER_H

#include "shard/blocks/pack_writer.h"

struct tables_writer;

/* Nobody else uses `blocks` between a table's first entry and its end. */
SHOAL_MUST_CHECK enum shoal_err table_writer_new(struct pack_writer *blocks,
                                                 struct tables_writer **out);
void table_writer_free(struct tables_writer *w);
SCOPE_POINTER(struct tables_writer, table_writer_free);

/* A resident entry is read without a request. So are all those of a table with one small leaf. */
SHOAL_MUST_CHECK enum shoal_err table_writer_add(struct tables_writer *w, struct slice key,
                                                 struct slice value, bool is_resident,
                                                 struct errbuf *why);
/* Ends the table of the entries that were added since the last call. An empty one is left out. */
SHOAL_MUST_CHECK enum shoal_err table_writer_end(struct tables_writer *w, const char *name,
                                                 struct errbuf *why);
/* Appends what tables_open reads. */
SHOAL_MUST_CHECK enum shoal_err table_writer_finish(struct tables_writer *w, struct buf *out);

#endif
