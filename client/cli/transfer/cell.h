/* Cell: finds a value in a row by its path, and reads a vector from it.
 *
 * A path has dots between its steps, and a step into a list is a number: "data.0.embedding". The
 * path FIRST..LAST stands for neighbouring columns with one number each.
 *
 *     dense vector    a list of numbers
 *     multivector     a list of such lists
 *     sparse vector   {"indices": [..], "values": [..]}
 *
 * Each may also be written as a text. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_CELL_H
#define SHOAL_CLIENT_CLI_CELL_H

#include "client/cli/transfer/point.h"
#include "client/cli/transfer/rows.h"

#define CELL_INDICES "indices"
#define CELL_VALUES "values"
#define CELL_RANGE ".."

/* Where a row has a vector. */
struct cell_source {
    struct slice path;
    /* The cell has bytes, as a list, a blob or base64, which together are numbers of this type. */
    bool has_bytes;
    enum number_type type;
};

struct cell_vector {
    struct point_vector vector; /* without its name */
    bool has_floats;            /* They are not written or declared as integers. */
    bool is_bytes;              /* Its column is declared to have bytes. */
};

/* Returns whether the path leads through this step, and gives the steps behind it. */
bool cell_path_enters(struct slice path, struct slice step, struct slice *rest);
/* Returns the step to the i-th member of an object or a list. `key` is that of json_next. */
struct slice cell_step(struct json_value container, struct slice key, size_t i,
                       char room[SLICE_DECIMAL_MAX]);
bool cell_find(struct json_value v, struct slice path, struct json_value *out);
/* Returns false unless the path has the form FIRST..LAST. */
bool cell_split_range(struct slice path, struct slice *first, struct slice *last);
bool cell_is_sparse(struct json_value v);
/* Returns whether a list has a number that is not written as an integer. */
bool cell_has_float(struct json_value list);

/* The vector lies in the arena or in the row. SHOAL_ENOTFOUND: the cell is missing, null or empty.
 * SHOAL_EVALIDATION: it is no vector. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err cell_read_vector(const struct row_reader *r,
                                                 const struct cell_source *source,
                                                 struct arena *arena, struct cell_vector *out,
                                                 struct errbuf *why);
/* The same for a value that is found already. */
SHOAL_MUST_CHECK enum shoal_err cell_read_value(struct json_value v, struct arena *arena,
                                                struct cell_vector *out, struct errbuf *why);

#endif
