/* What `shoal documents` shares with `shoal erase`, `outline` and `read`. */
#ifndef SHOAL_CLIENT_CLI_DOCUMENTS_H
#define SHOAL_CLIENT_CLI_DOCUMENTS_H

#include "client/cli/core/cli.h"

/* Finds the document that an id or a path means, in the collection that is the command's first
 * word. Returns the exit code, and has told of a failure. The caller frees *id with mem_free. */
int documents_find_id(struct cli *cli, const char *word, char **id);
/* Refuses --metadata unless it is a JSON object. Gives the exit code. */
int documents_check_metadata(const struct cli *cli);

#endif
