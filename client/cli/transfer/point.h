/* Point: one row on its way into a collection. It borrows all that it points to. */
#ifndef SHOAL_CLIENT_CLI_POINT_H
#define SHOAL_CLIENT_CLI_POINT_H

#include "client/cli/transfer/transfer.h"

struct point_vector {
    struct slice name;
    size_t place; /* among the collection's vectors; target_admit() sets it */
    enum shoal_vector_kind kind;
    uint32_t dim;        /* 0 for a sparse vector */
    size_t len;          /* of the values, and of a sparse vector's indices */
    const void *values;  /* floats, which need not be aligned */
    const void *indices; /* uint32_t, likewise */
};

/* Where a point comes from. */
struct point_origin {
    const char *file;  /* NULL: the command has only one */
    const char *unit;  /* "line", "row" */
    uint64_t number;   /* in the file, from 1 */
    uint64_t position; /* in all files together, as --skip counts */
};

struct row_point {
    struct point_origin origin;
    struct shoal_id id;
    bool must_be_new;       /* Its id is a number that was taken for free. */
    struct slice payload;   /* a JSON object */
    struct slice shard_key; /* JSON; empty: none */
    size_t vectors_len;
    struct point_vector vectors[TRANSFER_VECTORS_MAX];
};

/* Puts "FILE: line 3: " before the error's text, and returns `rc`. */
enum shoal_err point_origin_prefix(const struct point_origin *origin, enum shoal_err rc,
                                   struct errbuf *why);
/* Orders ids as collections do. */
int point_compare_ids(const struct shoal_id *a, const struct shoal_id *b);

#endif
