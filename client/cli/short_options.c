#include "client/cli/short_options.h"

#include "client/cli/arguments.h"
#include "client/cli/commands.h"
#include "client/cli/core/options.h"
#include "client/cli/core/terminal.h"
#include "client/cli/help.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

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

    const char **words; /* the arguments, without the words that may be short options */
    size_t words_len;
    size_t candidates; /* how many of those there are */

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

static void find_words(struct expansion *x)
{
    bool has_options = true;
    x->words_len = x->candidates = 0;
    for (char **at = x->argv + 1; *at != NULL;) {
        const size_t len = has_options ? option_len(x, at) : 0;
        has_options = has_options && strcmp(*at, "--") != 0;
        if (len == 0) {
            x->words[x->words_len++] = *at;
        }
        x->candidates += len > 0 && (*at)[1] != '-';
        at += len > 0 ? len : 1;
    }
}

/* `place` is the number of arguments before the word. */
static bool is_argument(const struct expansion *x, char *const *at, size_t place)
{
    const char *letter = skip_flags(*at, x->command);
    const bool is_known = *letter == '\0' || find(*letter, x->command) != NULL;
    const struct cli_command *command = cli_find_command(x->command);
    const bool has_path = x->words_len > 1 && folder_is_path(x->words[1]);
    if (command == NULL || place == 0 || (place == 1 && has_path) || strcmp(*at, "-h") == 0) {
        return false;
    }
    const size_t text_len = command->takes_text ? arguments_count_text(x->words, x->words_len) : 0;
    const bool is_last = place == x->words_len;
    if (x->candidates == 1 && (!is_known || (is_last && option_len(x, at) == 1)) &&
        (help_lacks_word(x->words, x->words_len) || (command->takes_text && text_len == 0))) {
        return true;
    }
    if (!command->takes_text) {
        return !is_known && access(*at, F_OK) == 0;
    }
    /* Scripts of earlier releases rely on text such as "rm -rf" without quotation marks. */
    return place > x->words_len - text_len &&
           (!terminal_is(stdout) || (text_len > 1 && (!is_known || !is_last)));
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
    size_t place = 0;
    char **at = x->argv + 1;
    x->out[x->out_len++] = x->argv[0];
    while (*at != NULL && strcmp(*at, "--") != 0) {
        const size_t len = option_len(x, at);
        const bool is_short = len > 0 && (*at)[1] != '-';
        if (is_short && !is_argument(x, at, place)) {
            CLI_TRY(expand_word(x, at));
            at += len;
            continue;
        }
        if (is_short) {
            cli_notef("%s is taken as text: put an option before the text, or -- before this", *at);
        }
        place += len == 0;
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
    x.words = (const char **)arena_array(arena, room, sizeof(*x.words));
    x.out = (char **)arena_array(arena, room, sizeof(*x.out));
    if (x.words == NULL || x.out == NULL) {
        return cli_fail(err_text(SHOAL_ENOMEM));
    }
    find_words(&x); /* An option before the command may have a value. */
    x.command = x.words_len > 0 ? x.words[0] : "";
    find_words(&x);
    const int code = expand(&x);
    *argc = (int)x.out_len;
    *argv = x.out;
    return code;
}
