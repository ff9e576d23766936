/* Table types: what the cells of a table hold, what its columns are, and which rows are totals.
 *
 * cell_value.h reads the cells, and table_totals.h finds the totals. A long table is typed in
 * batches of rows, and a column keeps the type and the role that its first cells gave it.
 *
 * Threads: one for each struct table_types. */
#ifndef SHOAL_TEXT_TABLE_TYPES_H
#define SHOAL_TEXT_TABLE_TYPES_H

#include "base/buf.h"
#include "text/document.h"
#include "text/table_totals.h"

/* Types the table d->blocks[table] in place. Its columns need their names, and its cells their
 * columns and texts. A ROW_DATA may become a ROW_TOTAL. Values lie in the arena or in the cells'
 * texts. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_types_infer(struct document *d, uint32_t table,
                                                  struct arena *arena);

/* What is known from earlier batches. It begins zeroed, but for the arena. */
struct table_types {
    struct arena *arena; /* lasts as long as the table */
    struct column_facts *facts;
    size_t facts_len;
    struct table_totals totals;
    bool lacks_labels; /* TABLE_NO_RESULT stands in a column that cannot have unread cells. */
};

/* Types the next rows. Their values lie in `arena`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_types_batch(struct table_types *t, const struct row_batch *b,
                                                  struct arena *arena);

#endif
