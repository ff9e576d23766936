/* Former tables: those that were read from a page before readers checked their tables, and so have
 * no key. Only the file could confirm them, so they are not converted. The readers of fragment.h
 * pass each document through here.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_MIGRATE_FORMER_TABLES_H
#define SHOAL_TEXT_MIGRATE_FORMER_TABLES_H

#include "text/document.h"

/* Makes a table without a key unconfirmed if it was inferred from a page, which the boxes of its
 * rows show. Passages without blocks have no boxes, so there a page is enough. The advice stands
 * where a differing total would; see table_mismatch(). */
void former_tables_doubt(struct document *d, bool has_boxes);

#endif
