/* Rows: a file of any format as a table of typed columns. A reader knows nothing of points;
 * mapping.h makes those.
 *
 * A row has its lists of numbers as arrays, where the format stores them so, and all other columns
 * as the members of one JSON object.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_ROWS_H
#define SHOAL_CLIENT_CLI_ROWS_H

#include "client/cli/transfer/input.h"
#include "client/cli/transfer/numbers.h"
#include "client/cli/transfer/transfer.h"

#define ROWS_NOTE_MAX 512

struct rows_source {
    enum transfer_format format;
    struct input *input;  /* at its beginning */
    struct input *ids;    /* a .npy list for the rows of a matrix, or NULL */
    const char *encoding; /* of text, or NULL */
    /* The columns that are wanted as arrays. NULL: all lists of numbers. */
    const struct slice *arrays;
    size_t arrays_len;
};

struct row_reader {
    /* Reads the next row. SHOAL_ENOTFOUND: there is none. SHOAL_EVALIDATION: this row is wrong, but
     * the next can be read. After any other error it cannot. */
    enum shoal_err (*next)(struct row_reader *r, struct errbuf *why);
    void (*release)(struct row_reader *r);

    const char *unit; /* what `number` counts: "line", "row" */
    uint64_t total;   /* rows, if the file says so; else 0 */
    const struct array_column *arrays;
    size_t arrays_len;
    struct slice description; /* of an export, if the format has a place for it */
    bool has_json_in_texts;   /* Its writers put JSON into columns of text. */
    char note[ROWS_NOTE_MAX]; /* what the reader has decided, for the user; may be empty */

    /* The current row. It is valid until the next call. */
    uint64_t number; /* from 1 */
    struct json_value fields;
    const struct array_cell *cells; /* of each array */
    struct json_doc *doc;
};

/* The source's inputs must outlive the reader. *out is to be closed also after a failure. */
SHOAL_MUST_CHECK enum shoal_err rows_open(const struct rows_source *source, struct row_reader **out,
                                          struct errbuf *why);
void rows_close(struct row_reader *r);
SCOPE_POINTER(struct row_reader, rows_close);

/* Returns how to convert a file that is not read, by its first bytes, or NULL. */
const char *rows_find_conversion(struct slice beginning);
/* So many bytes tell that. */
#define ROWS_BEGINNING_BYTES 16

/* Finds the member of a row that has a usual name for ids, and one value. */
bool rows_find_id(struct json_value row, struct slice *name, struct json_value *id);

/* --- for the readers -------------------------------------------------------------------------- */

/* Each allocates a struct that begins with `struct row_reader`, as rows_open describes. */
typedef enum shoal_err rows_open_fn(const struct rows_source *source, struct row_reader **out,
                                    struct errbuf *why);
rows_open_fn rows_open_json, rows_open_csv, rows_open_parquet, rows_open_matrix;

/* Makes the text the row's fields. SHOAL_EVALIDATION, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rows_parse(struct row_reader *r, struct slice json,
                                           struct errbuf *why);
/* Appends a member to the text of an object. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err rows_add_field(struct buf *object, struct json_kv member);

#endif
