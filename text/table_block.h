/* Table block: what is asked of a document's table by all who calculate with it.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_TABLE_BLOCK_H
#define SHOAL_TEXT_TABLE_BLOCK_H

#include "base/buf.h"
#include "text/document.h"

static inline bool table_takes_row(const struct block *b)
{
    return b->kind == BLOCK_ROW && (b->number == ROW_DATA || b->number == ROW_TOTAL);
}

/* Returns the last few hundred bytes before a table's first row, without those of other tables. */
struct slice table_caption(const struct document *d, uint32_t block);
/* Appends the text of the blocks, but for that of rows. Errors stay in out->failed. */
void table_put_prose(const struct document *d, struct block_range range, struct buf *out);
/* Returns the date_key() of the value of a CELL_DATE. */
uint32_t table_date_key(struct slice value);

#endif
