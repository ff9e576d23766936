/* Commands: those of the database, and the descriptor that adds the others at link time. module.c
 * defines it for the whole product, and no_module.c for the core. No other file outside display/,
 * folders/, models/, documents/ and answers/ may use these directories.
 *
 * Threads: the main one. */
#ifndef SHOAL_CLIENT_CLI_COMMANDS_H
#define SHOAL_CLIENT_CLI_COMMANDS_H

#include "client/cli/core/command.h"

#include <stdio.h>

extern const struct cli_command cli_cluster_command, cli_collection_command, cli_export_command,
    cli_import_command, cli_key_command, cli_limits_command, cli_snapshot_command,
    cli_status_command, cli_tenant_command;

#define CLI_DATA_COMMANDS \
    &cli_collection_command, &cli_export_command, &cli_import_command, &cli_snapshot_command
#define CLI_ADMIN_COMMANDS                                                               \
    &cli_status_command, &cli_cluster_command, &cli_limits_command, &cli_tenant_command, \
        &cli_key_command

struct cli_module {
    const struct cli_command *const *commands; /* in the order of `shoal help`, ended by NULL */
    const char *about;                         /* the first paragraph of `shoal help` */
    const char *summary;                       /* the beginning of `shoal --help` */
    /* Prints what `shoal` without words says. */
    void (*print_first_screen)(FILE *to);
    /* The others may be NULL. This one runs before each command, and gives an exit code. */
    int (*prepare)(const struct cli *cli);
    /* Returns whether the command needs no server of --url. */
    bool (*is_local)(const struct cli *cli);
    /* Runs a command on the folder of these paths, and gives its exit code. */
    int (*run_on_paths)(const struct cli *cli, const char *const *paths, size_t len,
                        int (*run)(struct cli *cli));
    /* Runs before the engine of a data directory is closed. */
    void (*finish)(const struct cli *cli);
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
