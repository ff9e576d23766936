#include "client/cli/short_options.h"

#include "client/cli/commands.h"
#include "client/cli/core/options.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

const struct short_option short_options[] = {
    { 'h', NULL, NULL, "--help", NULL },
    { 'V', NULL, NULL, "--version", NULL },
    { 'i', " grep ", NULL, "--ignore-case", NULL },
    { 'l', " grep ", NULL, "--files", NULL },
    { 'E', " grep ", NULL, "--regex", NULL },
    { 'm', " grep search ", "N", "--limit=", NULL },
    { 'g', " grep search ", "PATTERN", "--include=", "as --include, or after ! as --exclude." },
    { 'e', " grep ", "PATTERN", NULL, "gives the pattern, which may then come anywhere." },
    { 's', " grep ", NULL, "--ignore-case=false", "matches case, as by default." },
    { 'F', " grep ", NULL, "--regex=false", "the pattern is plain text, as by default." },
    { 'i', " search ", NULL, NULL, "ignores case, as always." },
    { 'n', " grep search ", NULL, NULL, "prints line numbers, as always." },
    { 'H', " grep search ", NULL, NULL, "prints file names, as always." },
    { 'r', " grep search ", NULL, NULL, "reads subfolders, as always." },
    { '\0', NULL, NULL, NULL, NULL },
};

struct expansion {
    struct arena *arena;
    char **argv; /* ends with NULL */
    const char *command;

    char **out;
    size_t out_len;
    char *pattern; /* of -e */
};

bool short_option_is_for(const struct short_option *option, const char *command)
{
    const size_t len = strlen(command);
    for (const char *at = option->commands; at != NULL && at[1] != '\0'; at = strchr(at + 1, ' ')) {
        if (strncmp(at + 1, command, len) == 0 && at[1 + len] == ' ') {
            return true;
        }
    }
    return option->commands == NULL;
}

/* Without a command it finds the letter for any. */
static const struct short_option *find(char letter, const char *command)
{
    const struct short_option *o = short_options;
    while (o->letter != '\0' &&
           (o->letter != letter || (command != NULL && !short_option_is_for(o, command)))) {
        o++;
    }
    return o->letter != '\0' ? o : NULL;
}

/* Returns the first letter that is unknown or takes a value, or else the word's end. */
static const char *skip_flags(const char *word, const char *command)
{
    const char *at = word + 1;
    while (find(*at, command) != NULL && find(*at, command)->value == NULL) {
        at++;
    }
    return at;
}

/* A value may be attached, as in -g*.md. A text with a blank is never an option. */
static bool is_candidate(const char *word, const char *command)
{
    if (word[0] != '-' || !isalpha((unsigned char)word[1]) || strpbrk(word, " \t\n") != NULL) {
        return false;
    }
    const char *at = word + 1;
    while (isalnum((unsigned char)*at)) {
        at++;
    }
    return *at == '\0' || find(*skip_flags(word, command), command) != NULL;
}

/* Returns how many words the option at `at` has, or 0 if it is none. */
static size_t option_len(const struct expansion *x, char *const *at)
{
    if (is_candidate(*at, x->command)) {
        const char *last = skip_flags(*at, x->command);
        return find(*last, x->command) != NULL && last[1] == '\0' && at[1] != NULL ? 2 : 1;
    }
    if (strncmp(*at, "--", 2) != 0) {
        return 0;
    }
    const struct config_option *option = cli_find_option(*at + 2);
    return at[1] != NULL && option != NULL && option->kind != CONFIG_BOOL ? 2 : 1;
}

/* Returns the first word that is neither an option nor the value of one, or "". */
static const char *find_command(const struct expansion *x)
{
    char **at = x->argv + 1;
    while (*at != NULL && strcmp(*at, "--") != 0 && option_len(x, at) > 0) {
        at += option_len(x, at);
    }
    at += *at != NULL && strcmp(*at, "--") == 0;
    return *at != NULL ? *at : "";
}

static int refuse(const struct expansion *x, const char *word, char letter)
{
    const bool is_command = cli_find_command(x->command) != NULL;
    const char *blank = is_command ? " " : "";
    const char *name = is_command ? x->command : "";
    cli_notef("`shoal%s%s` has no option -%c (see `shoal%s%s --help`); if %s is text, write -- "
              "before it",
              blank, name, letter, blank, name, word);
    return CLI_USAGE;
}

static int add_flag(struct expansion *x, const struct short_option *o, char *value)
{
    const bool excludes = o->letter == 'g' && value[0] == '!';
    if (o->letter == 'e' && x->pattern != NULL) {
        cli_note("give one -e; with -E the pattern 'a|b' finds either");
        return CLI_USAGE;
    }
    x->pattern = o->letter == 'e' ? value : x->pattern;
    if (o->flag == NULL) {
        return CLI_OK;
    }
    const size_t size = strlen(o->flag) + strlen(value) + 1;
    char *flag = x->out[x->out_len++] = arena_alloc(x->arena, size);
    if (flag == NULL) {
        return cli_fail(err_text(SHOAL_ENOMEM));
    }
    (void)snprintf(flag, size, "%s%s", excludes ? "--exclude=" : o->flag, value + excludes);
    return CLI_OK;
}

static int expand_word(struct expansion *x, char *const *at)
{
    int code = CLI_OK;
    for (char *letter = *at + 1; code == CLI_OK && *letter != '\0'; letter++) {
        const struct short_option *o = find(*letter, x->command);
        if (o == NULL) {
            return refuse(x, *at, *letter);
        }
        if (o->value != NULL && letter[1] == '\0' && at[1] == NULL) {
            cli_notef("-%c wants a value", *letter);
            return CLI_USAGE;
        }
        if (o->value != NULL) {
            return add_flag(x, o, letter[1] != '\0' ? letter + 1 : at[1]);
        }
        code = add_flag(x, o, "");
    }
    return code;
}

static int expand(struct expansion *x)
{
    char **at = x->argv + 1;
    x->out[x->out_len++] = x->argv[0];
    while (*at != NULL && strcmp(*at, "--") != 0) {
        const size_t len = option_len(x, at);
        if (len > 0 && (*at)[1] != '-') {
            CLI_TRY(expand_word(x, at));
            at += len;
            continue;
        }
        x->out[x->out_len++] = *at++;
        if (len == 2) {
            x->out[x->out_len++] = *at++;
        }
    }
    if (*at == NULL && x->pattern != NULL) {
        x->out[x->out_len++] = "--";
    }
    while (*at != NULL) {
        x->out[x->out_len++] = *at++;
    }
    if (x->pattern != NULL) {
        x->out[x->out_len++] = x->pattern;
    }
    return CLI_OK;
}

int short_options_expand(struct arena *arena, int *argc, char ***argv)
{
    struct expansion x = { .arena = arena, .argv = *argv };
    size_t room = 3; /* "--", the pattern and NULL */
    for (int i = 0; i < *argc; i++) {
        room += 1 + (is_candidate(x.argv[i], NULL) ? strlen(x.argv[i]) : 0);
    }
    x.out = (char **)arena_array(arena, room, sizeof(*x.out));
    if (x.out == NULL) {
        return cli_fail(err_text(SHOAL_ENOMEM));
    }
    x.command = find_command(&x);
    const int code = expand(&x);
    *argc = (int)x.out_len;
    *argv = x.out;
    return code;
}
