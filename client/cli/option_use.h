/* Option use: which forms of which commands use an option. Help, completion and the refusal of an
 * unused option all read it from the option's help, so they cannot disagree.
 *
 * Each part of that help begins with a list of entries: "search TEXT, key create: how many ..". An
 * entry names the forms that have its words in this order, with only placeholders between them. If
 * it ends with a placeholder, it names only the forms that end with that one. FOLDER names all
 * commands while they run on a folder. An option without a list is one of all commands.
 *
 * Threads: pure functions. */
#ifndef SHOAL_CLIENT_CLI_OPTION_USE_H
#define SHOAL_CLIENT_CLI_OPTION_USE_H

#include "client/cli/core/command.h"

struct option_part {
    struct slice entries; /* with commas between them */
    struct slice text;
};

/* Takes the next part off an option's help. False: there is none. */
bool option_use_next_part(const char **help, struct option_part *out);
bool option_use_is_general(const struct config_option *option);
/* Returns the first of the entries that names the form, or an empty one. */
struct slice option_use_entry(struct slice entries, const struct cli_form *form, bool is_on_folder);
bool option_use_by_form(const struct config_option *option, const struct cli_form *form,
                        bool is_on_folder);

#endif
