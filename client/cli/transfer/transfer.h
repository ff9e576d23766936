/* Transfer: what `shoal export` and `shoal import` share. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_TRANSFER_H
#define SHOAL_CLIENT_CLI_TRANSFER_H

#include "base/patience.h"
#include "client/cli/core/cli.h"

/* Bytes of one row, or of one payload: as many as a request may have. */
#define TRANSFER_LINE_MAX (32u << 20)
/* Vectors of one collection, as the server limits them. */
#define TRANSFER_VECTORS_MAX 64
/* Bytes that shoal_id_print may write. */
#define TRANSFER_ID_TEXT_MAX 37

/* The members of a point in an export. */
#define TRANSFER_ID "id"
#define TRANSFER_VECTOR "vector"
#define TRANSFER_PAYLOAD "payload"
#define TRANSFER_SHARD_KEY "shard_key"

/* The arguments of "%.*s". */
#define SLICE_ARGS(s) (int)(s).len, (s).data

enum transfer_format {
    TRANSFER_JSON,
    TRANSFER_CSV,
    TRANSFER_PARQUET,
    TRANSFER_NPY,
    TRANSFER_FVECS,
    TRANSFER_UNKNOWN
};

static inline bool transfer_is_matrix(enum transfer_format format)
{
    return format == TRANSFER_NPY || format == TRANSFER_FVECS;
}

/* Returns whether the path stands for standard input or output. */
static inline bool transfer_is_std(const char *path)
{
    return strcmp(path, "-") == 0;
}

/* Returns what follows the last dot of a file's name, before any ".gz". */
struct slice transfer_ending(const char *path);
enum transfer_format transfer_format_named(struct slice ending);
/* Takes --format, or else the ending. Standard input and output are JSON. */
enum transfer_format transfer_format_of(const struct cli *cli, const char *path);

/* As patience_again, and says on standard error why it begins to wait. */
bool transfer_again(struct patience *p, int status, const char *why);
/* Prints one line of a report to standard error. */
void transfer_say(const char *format, ...) SHOAL_PRINTF(1, 2);

#endif
