/* Import files: the files that the words of `shoal import` name.
 *
 * A folder stands for all files below it that have a known ending, in the order of their names.
 * Those whose names begin with a dot or an underscore are its bookkeeping. A partitioned table has
 * folders such as "year=2024" in the place of a column, which is restored.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_IMPORT_FILES_H
#define SHOAL_CLIENT_CLI_IMPORT_FILES_H

#include "client/cli/transfer/mapping.h"

struct import_file {
    const char *path;
    enum transfer_format format; /* It may be unknown, unless the file lay in a folder. */
    struct slice partition;      /* a JSON object with the columns of its folders; may be empty */
    struct mapping mapping;
    struct input *input; /* if it stays open between the plan and the import; else NULL */
};

struct import_files {
    struct import_file *list;
    size_t len, cap;
};

/* Results lie in the arena. SHOAL_EIO; SHOAL_ENOTFOUND: a folder has no such file. */
SHOAL_MUST_CHECK enum shoal_err import_files_list(const struct cli *cli, struct arena *arena,
                                                  struct import_files *out, struct errbuf *why);

#endif
