/* reStructuredText's tables that are written as a list of lists or as CSV. For rst.c. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_TABLE_DIRECTIVE_H
#define SHOAL_EXTRACT_MARKUP_RST_TABLE_DIRECTIVE_H

#include "base/scan.h"
#include "extract/markup/rst_rows.h"

/* Writes the table of the directive `name`, which is "list-table" or "csv-table". `body` has the
 * options and the content, and the number of the directive's own line. A table in another file, or
 * CSV that cannot be parsed, gives a warning. */
void rst_table_directive__put(struct slice name, struct slice caption, struct text_lines body,
                              struct rst_writer writer);

#endif
