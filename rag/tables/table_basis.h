/* Table basis: a digest of all that a calculation depends on. A citation has only a few of its
 * rows, but any other row changes a sum too, and so does the next file of a series.
 *
 * It covers the whole content of the tables' documents, since a caption or a unit counts as much as
 * a value. It ignores the question's filter, which a later check does not know.
 *
 * Threads: any; table_basis_make blocks. */
#ifndef SHOAL_RAG_TABLES_TABLE_BASIS_H
#define SHOAL_RAG_TABLES_TABLE_BASIS_H

#include "rag/tables/table_list.h"

/* Makes the basis of a calculation over `used`. It has at least the given reach, and a wider one if
 * that lacks some of the tables. `listed` is the list that they were chosen from. It is read again
 * if it is empty, as it must be if a filter has narrowed it. Errors are those of query_scroll(). */
SHOAL_MUST_CHECK enum shoal_err table_basis_make(const struct table_scope *scope,
                                                 const struct table_series *used,
                                                 struct table_list listed, enum table_reach reach,
                                                 struct table_basis *out, struct errbuf *why);
/* Returns the `content` that a basis of REACH_FAMILY or REACH_ALL_TABLES has by this list. */
uint64_t table_basis_content(const struct table_basis *basis, const struct table_list *list);

#endif
