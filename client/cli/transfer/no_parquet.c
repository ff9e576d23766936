/* Stands for the Parquet face in a build without it (SHOAL_PARQUET): no file can be opened, and the
 * reason says what to do. */
#include "client/cli/transfer/parquet_face.h"

#include <assert.h>
#include <stdio.h>

static void tell(const struct parquet_why *why)
{
    (void)snprintf(why->text, why->len,
                   "this build of Shoal is without Parquet: `make` adds it, and .jsonl needs none");
}

struct parquet_reader *parquet_open(struct slice bytes, const struct slice *arrays,
                                    size_t arrays_len, struct parquet_file *out,
                                    const struct parquet_why *why)
{
    (void)bytes;
    (void)arrays;
    (void)arrays_len;
    *out = (struct parquet_file){ .rows = 0 };
    tell(why);
    return NULL;
}

struct parquet_writer *parquet_create(const char *path, const struct parquet_layout *layout,
                                      const struct parquet_why *why)
{
    (void)path;
    (void)layout;
    tell(why);
    return NULL;
}

/* Nothing is open, so nobody has what the others ask for. */

struct slice parquet_metadata(const struct parquet_reader *r, const char *key)
{
    (void)key;
    assert(r == NULL);
    (void)r;
    return SLICE_LIT("");
}

int parquet_next(struct parquet_reader *r, struct slice *fields, const struct array_cell **cells,
                 const struct parquet_why *why)
{
    (void)fields;
    (void)cells;
    assert(r == NULL);
    tell(why);
    return -1;
}

void parquet_close(struct parquet_reader *r)
{
    assert(r == NULL);
    (void)r;
}

bool parquet_write(struct parquet_writer *w, const struct parquet_rows *rows,
                   const struct parquet_why *why)
{
    (void)rows;
    assert(w == NULL);
    tell(why);
    return false;
}

bool parquet_finish(struct parquet_writer *w, const struct parquet_why *why)
{
    assert(w == NULL);
    tell(why);
    return false;
}
