/* Cited cells: where the cells of a calculation stand in their documents, so that a viewer can mark
 * all of them. The citations name only the first few passages.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_CITED_CELLS_H
#define SHOAL_RAG_COMPUTE_CITED_CELLS_H

#include "base/json/json_type.h"
#include "text/window.h"

#define CITED_RANGES_MAX 2000 /* of one calculation, beside the first of each table */

struct table_candidate;

/* The cells of one stored table. */
struct cited_cells {
    struct slice document, tenant;
    const struct slice *columns; /* none: whole rows */
    struct offset_range *ranges; /* Each is a run of rows. */
    size_t columns_len, ranges_len;
    uint64_t rows;
    bool is_truncated; /* The ranges lack some of the rows. */
};

struct cited_tables {
    struct cited_cells *list;
    size_t len;
    bool is_unconfirmed; /* See text/document.h. */
};

/* All of *out lies in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err cited_cells_find(const struct table_candidate *c,
                                                 struct arena *arena, struct cited_tables *out);

extern const struct json_type cited_cells_type;

#endif
