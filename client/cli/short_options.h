/* Short options: those of grep and ripgrep that `shoal` has long ones for.
 *
 * A word that is a dash, a letter and further letters or digits is obeyed or refused. It is
 * an argument only behind `--`, or as the value of an option.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_SHORT_OPTIONS_H
#define SHOAL_CLIENT_CLI_SHORT_OPTIONS_H

#include "base/arena.h"
#include "base/config.h"

struct short_option {
    char letter;
    const char *commands; /* each between blanks; NULL: all */
    const char *value;    /* the name of its value; NULL: it has none */
    const char *flag;     /* what it stands for, before its value; NULL: no flag */
    const char *help;     /* NULL: it is shown beside its flag */
};

/* The list ends with the letter NUL. */
extern const struct short_option short_options[];

bool short_option_is_for(const struct short_option *option, const char *command);
/* Replaces the command line by one without short options, which lives in the arena. Gives the exit
 * code. */
int short_options_expand(struct arena *arena, int *argc, char ***argv);

#endif
