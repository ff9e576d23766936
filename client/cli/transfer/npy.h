/* Npy: the header of NumPy's files, for a list or a matrix of numbers. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_NPY_H
#define SHOAL_CLIENT_CLI_NPY_H

#include "client/cli/transfer/input.h"
#include "client/cli/transfer/numbers.h"

/* A header that is written has room for any number of rows, so that it can be written again. */
#define NPY_HEAD_BYTES 128u

struct npy_head {
    enum number_type type;
    uint64_t rows, columns; /* A list has one column. */
    bool is_list;
    bool is_by_columns; /* Fortran's order */
};

/* Reads up to the numbers. SHOAL_EPARSE, and the errors of the input. */
SHOAL_MUST_CHECK enum shoal_err npy_read_head(struct input *in, struct npy_head *out,
                                              struct errbuf *why);
void npy_print_head(const struct npy_head *head, char out[NPY_HEAD_BYTES]);

#endif
