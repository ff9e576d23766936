/* Commands: those of the database, and the descriptor that adds the others at link time. module.c
 * defines it for the whole product, and no_module.c for the core. No other file outside display/,
 * folders/, models/, documents/ and answers/ may use these directories.
 *
 * Threads: the main one. */
#ifndef SHOAL_CLIENT_CLI_COMMANDS_H
#define SHOAL_CLIENT_CLI_COMMANDS_H

#include "client/cli/core/command.h"

#include <stdio.h>

/* All commands, in the order of `shoal help`. Each is the struct cli_NAME_command. The core has the
 * BOTH, with its own forms of search and erase, and only knows the names of the WHOLE. */
/* clang-format off */
#define CLI_COMMANDS(BOTH, WHOLE)                                                             \
    WHOLE(ask) WHOLE(chat) WHOLE(ui) WHOLE(mcp) BOTH(search) WHOLE(context) WHOLE(grep)       \
    WHOLE(outline) WHOLE(read) WHOLE(tables) WHOLE(sql) WHOLE(folders) WHOLE(forget)          \
    WHOLE(ingest) WHOLE(mirror) WHOLE(documents) WHOLE(eval) WHOLE(examples)                  \
    BOTH(collection) BOTH(export) BOTH(import) BOTH(snapshot) WHOLE(model)                    \
    BOTH(publish) BOTH(publication)                                                           \
    BOTH(status) BOTH(cluster) BOTH(limits) BOTH(tenant) BOTH(key)                            \
    WHOLE(embedder) WHOLE(provider) BOTH(erase) WHOLE(source) WHOLE(config)
/* clang-format on */

#define CLI_DECLARE(word) extern const struct cli_command cli_##word##_command;
CLI_COMMANDS(CLI_DECLARE, CLI_DECLARE)
#undef CLI_DECLARE

/* An element of cli_module.commands. */
#define CLI_LISTED(word) &cli_##word##_command,

struct cli_module {
    const struct cli_command *const *commands; /* in the order of `shoal help`, ended by NULL */
    const char *about;                         /* the first paragraph of `shoal help` */
    const char *summary;                       /* the beginning of `shoal --help` */
    /* Prints what `shoal` without words says. */
    void (*print_first_screen)(FILE *to);
    /* The others may be NULL. This one runs before each command, and gives an exit code. */
    int (*prepare)(const struct cli *cli);
    /* Runs before a command reads a publication, with models of its own; gives an exit code. */
    int (*prepare_models)(void);
    /* Returns whether the command needs no server of --url. */
    bool (*is_local)(const struct cli *cli);
    /* Runs a command on the folder of these paths, and gives its exit code. */
    int (*run_on_paths)(const struct cli *cli, const char *const *paths, size_t len,
                        int (*run)(struct cli *cli));
};
extern const struct cli_module cli_module;

/* Returns NULL if there is none of this name. */
static inline const struct cli_command *cli_find_command(const char *name)
{
    const struct cli_command *const *at = cli_module.commands;
    while (*at != NULL && strcmp(name, (*at)->name) != 0) {
        at++;
    }
    return *at;
}

#endif
