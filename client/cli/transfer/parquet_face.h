/* Parquet face: files in the columnar format of data frames, by the Rust crate `parquet` behind C
 * functions. The code is in deps/parquet/src.
 *
 * A file is decoded column by column. A row's lists of numbers come as arrays, and its other
 * columns as one JSON object, by their logical types: times as RFC 3339, UUIDs as text, JSON as it
 * is, and bytes that are no text as base64.
 *
 * Threads: a file belongs to one thread at a time. All calls block on the disk. */
#ifndef SHOAL_CLIENT_CLI_PARQUET_FACE_H
#define SHOAL_CLIENT_CLI_PARQUET_FACE_H

#include "client/cli/transfer/numbers.h"
#include "client/shoal.h"

struct parquet_reader;
struct parquet_writer;

/* Where a call that fails writes the reason, with a terminator. */
struct parquet_why {
    char *text;
    size_t len;
};

/* --- reading ---------------------------------------------------------------------------------- */

/* It lives as long as its reader. */
struct parquet_file {
    uint64_t rows;
    const struct array_column *arrays;
    size_t arrays_len;
};

/* Borrows the file's bytes. The columns in `arrays` become arrays if they have numbers or bytes.
 * If it is NULL, all lists of numbers do that lie in no list of objects. NULL on failure. */
struct parquet_reader *parquet_open(struct slice bytes, const struct slice *arrays,
                                    size_t arrays_len, struct parquet_file *out,
                                    const struct parquet_why *why);
/* Returns the value of a key of the file's metadata, or an empty text. */
struct slice parquet_metadata(const struct parquet_reader *r, const char *key);
/* Returns 1 and the next row, which is valid until the next call; 0 at the end; -1 on failure. */
int parquet_next(struct parquet_reader *r, struct slice *fields, const struct array_cell **cells,
                 const struct parquet_why *why);
/* Accepts NULL. */
void parquet_close(struct parquet_reader *r);

/* --- writing ---------------------------------------------------------------------------------- */

/* A dense vector is a list of floats, a multivector a list of such lists, and a sparse vector a
 * struct of the lists `indices` and `values`. */
struct parquet_vector {
    struct slice column;
    enum shoal_vector_kind kind;
};

/* The columns are `id`, the vectors, `shard_key` if there are keys, and `payload`. */
struct parquet_layout {
    const struct parquet_vector *vectors;
    size_t vectors_len;
    bool has_numbers; /* The ids are integers, and otherwise texts. */
    bool has_shard_keys;
    struct slice metadata_key, metadata;
};

struct parquet_rows {
    size_t len;
    const uint64_t *numbers;                    /* the ids, where they are numbers */
    const char *const *texts;                   /* the ids, where they are texts */
    const struct shoal_vectors *const *vectors; /* of each column; NULL: no row has this one */
    const char *const *shard_keys;              /* JSON */
    const char *const *payloads;                /* JSON */
};

/* NULL on failure. */
struct parquet_writer *parquet_create(const char *path, const struct parquet_layout *layout,
                                      const struct parquet_why *why);
/* Writes one row group. */
bool parquet_write(struct parquet_writer *w, const struct parquet_rows *rows,
                   const struct parquet_why *why);
/* Ends and syncs the file, and frees the writer, also on failure. */
bool parquet_finish(struct parquet_writer *w, const struct parquet_why *why);

#endif
