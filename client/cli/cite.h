/* Cite: where a passage stands, as people read it and as a program opens it. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_CITE_H
#define SHOAL_CLIENT_CLI_CITE_H

#include "client/cli/cli.h"
#include "client/cli/table.h"

/* "notes/rules.pdf, page 3". On a terminal it is a link (OSC 8) that leads to the page or the line;
 * elsewhere the address comes behind it, where the passage has one. */
void cite_put(struct json_value passage);
/* Appends two blanks and the address, for the end of a row; nothing on a terminal, or when there is
 * none. */
void cite_append_address(struct json_value passage, struct buf *out);
/* The same as a cell of a table, without the address. */
void cite_cell(struct json_value passage, struct cli_table *t);

#endif
