/* Import: what the readers of the different files share. Private to `shoal import`.
 *
 * Calls give exit codes and tell what failed. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_IMPORT_H
#define SHOAL_CLIENT_CLI_IMPORT_H

#include "client/cli/core/progress.h"
#include "client/cli/transfer/batch.h"
#include "client/cli/transfer/spaces.h"

#include <stdio.h>

struct import {
    struct cli *cli;
    const char *path;
    FILE *file; /* NULL for Parquet */
    struct cli_spaces spaces;
    bool exists;    /* the collection */
    uint64_t skip;  /* lines or rows */
    uint64_t total; /* rows, where the file says so */
    struct point_batch batch;
    struct progress progress;
    char unused[1024]; /* the names of the fields that it has warned of */
};

/* Tells how far it is. */
void import_show(struct import *in, bool last);
/* Makes the collection when it is not there, with `spaces`. */
int import_ensure_collection(struct import *in);

/* `ids` may be NULL: a vector's id is its row's number, from 0. */
int import_vectors(struct import *in, bool npy, FILE *ids);
int import_parquet(struct import *in);

#endif
