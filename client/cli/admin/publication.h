/* Publication: what the commands share that write one or read one (docs/publish.md).
 *
 * Threads: the main one. Calls that return an int give the exit code. */
#ifndef SHOAL_CLIENT_CLI_PUBLICATION_H
#define SHOAL_CLIENT_CLI_PUBLICATION_H

#include "base/master_keys.h"
#include "client/cli/core/command.h"

#define PUBLISH_TIMEOUT_MS 3600000

/* The form of `shoal publish` that both builds have. */
#define PUBLISH_FORM "publish NAME ADDRESS", "writes a collection to a directory or a bucket"

/* Gives the address that a word means, with a whole path. */
int publication_address(const char *word, char out[CLI_PATH_MAX]);
/* Returns whether the word is a URL, or a directory that has a publication. */
bool publication_is_named(const char *word);
/* Gives the keys of --key-file or --key-command as a text, which is empty without these. */
int publication_keys(const struct cli *cli, char out[MASTER_KEYS_TEXT_MAX]);

/* Publishes the command's subject, and prints the result. */
int publication_publish(const struct cli *cli, const char *address);

#endif
