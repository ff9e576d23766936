/* Table types: what the cells, columns and rows of a table are, judged by their text.
 *
 * Private to table.c. Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_COMPUTE_TABLE_TYPES_H
#define SHOAL_SERVER_RAG_COMPUTE_TABLE_TYPES_H

#include "server/rag/compute/table.h"

/* Takes a table that has names and texts alone, and fills in all else. */
void table__infer_types(struct table *t);

#endif
