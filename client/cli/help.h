/* Help and completion, both from the forms of the commands (core/command.h). The manual page is
 * made from `shoal help`.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_HELP_H
#define SHOAL_CLIENT_CLI_HELP_H

#include "base/config.h"

#include <stdio.h>

/* What --help shows: one screen with the commands, by task. */
void help_print_summary(FILE *to);
/* What the program does, and every form of each command: the part of `shoal help` above the
 * options.
 */
void help_print_commands(FILE *to);
/* The part below them. */
void help_print_short_options(FILE *to);

/* The help of one command, which the first words name: "key", or "key create". What stands behind
 * them does not matter. false: there is no such command, and nothing was printed. */
bool help_print_topic(FILE *to, const char *const *words, size_t words_len);

/* `shoal complete WORD...`: prints what may stand in the place of the last word, which may be empty
 * or begun: one candidate a line, with a tab and its help where it has one. Nothing where a file's
 * name is wanted, or anything. The shells' own scripts (packaging/completion) call it. */
int help_complete(int words_len, char *const *words);

/* Returns whether the option is for any form of the command that the words begin with. */
bool help_allows(const struct config_option *option, const char *const *words, size_t words_len);

#endif
