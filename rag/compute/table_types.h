/* Table types: what the planner must know of a table beyond the types of its cells.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_TABLE_TYPES_H
#define SHOAL_RAG_COMPUTE_TABLE_TYPES_H

#include "rag/tables/table.h"

/* Sets the members that table.h leaves to it. It writes only to *t and to the array t->columns. */
void table_infer_types(struct table *t);

#endif
