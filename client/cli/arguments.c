#include "client/cli/arguments.h"

#include "base/scan.h"
#include "client/cli/commands.h"
#include "client/cli/core/options.h"
#include "client/cli/help.h"
#include "client/cli/option_use.h"

#include <string.h>
#include <unistd.h>

#define TEXT_BYTES_MAX (1U << 20)

bool arguments_is_one_of(const char *word, const char *const *list)
{
    while (*list != NULL && strcmp(word, *list) != 0) {
        list++;
    }
    return *list != NULL;
}

/* A word of a text may have a slash too, as "TCP/IP" has. */
static bool is_further_path(const char *word)
{
    return folder_is_path(word) && (strchr("./~", word[0]) != NULL || access(word, F_OK) == 0);
}

/* Returns how many words stand before the files and folders at the end. */
static size_t count_before_paths(const struct cli *cli)
{
    size_t len = cli->words_len;
    while (len > 1 && access(cli->words[len - 1], F_OK) == 0) {
        len--;
    }
    return len;
}

/* In "grep notes docs" with two folders of these names, the first has only lost its slash. */
bool arguments_have_paths_last(const struct cli *cli, const struct cli_command *command)
{
    return command->takes_folder && command->takes_text &&
           count_before_paths(cli) < cli->words_len &&
           (folder_is_path(cli->words[cli->words_len - 1]) || access(cli->words[0], F_OK) != 0);
}

static void append_quoted(struct buf *out, const char *word)
{
    const bool is_plain = word[0] != '\0' && strpbrk(word, " \t\n!\"#$&'()*;<>?[\\]^`{|}~") == NULL;
    (void)buf_append_str(out, is_plain ? "" : "'");
    for (const char *c = word; *c != '\0'; c++) {
        (void)(*c == '\'' ? buf_append_str(out, "'\\''") : buf_append_char(out, *c));
    }
    (void)buf_append_str(out, is_plain ? "" : "'");
}

int arguments_refuse_order(const struct cli *cli, const struct cli_command *command,
                           const char *cause)
{
    const size_t text_len = count_before_paths(cli);
    struct buf line;
    buf_init(&line, TEXT_BYTES_MAX);
    for (size_t i = text_len; i < cli->words_len; i++) {
        (void)buf_append_str(&line, folder_is_path(cli->words[i]) ? " " : " ./");
        append_quoted(&line, cli->words[i]);
    }
    for (size_t i = 0; i < text_len; i++) {
        (void)buf_append_str(&line, i == 0 && cli->words[0][0] == '-' ? " -- " : " ");
        append_quoted(&line, cli->words[i]);
    }
    cli_notef("\"%s\" was taken as a collection, but %s. To search files, name them first: "
              "shoal %s%s",
              cli->words[0], cause, command->name,
              buf_cstr(&line) != NULL ? line.data : " PATH TEXT");
    buf_release(&line);
    return CLI_FAILED;
}

/* The last word is the text, the file of questions or the address, whatever it looks like. */
static size_t count_paths(const struct cli *cli, const struct cli_command *command)
{
    const bool needs_last = (command->takes_text && !config_is_set(cli->options, "vector")) ||
                            IS_ONE_OF(command->name, "eval", "publish");
    size_t len = 1;
    while (len + needs_last < cli->words_len && is_further_path(cli->words[len])) {
        len++;
    }
    return len;
}

/* Returns a path that would become a part of a question, or NULL. */
static const char *find_stray_path(const struct cli *cli, const struct cli_command *command,
                                   size_t paths_len)
{
    const bool is_question = IS_ONE_OF(command->name, "ask", "search");
    const bool is_quoted = cli->words_len == paths_len + 1;
    for (size_t i = paths_len; command->takes_text && i < cli->words_len; i++) {
        const char *word = cli->words[i];
        const bool is_like_paths = strncmp(word, cli->words[0], 2) == 0;
        if ((!is_quoted || (is_question && is_like_paths)) && strchr(word, '/') != NULL &&
            word[1] != '\0' && access(word, F_OK) == 0) {
            return word;
        }
    }
    return NULL;
}

/* "ask notes When does it open" is the same as with quotation marks. */
int arguments_run(struct cli *cli, const struct cli_command *command, bool has_paths)
{
    const size_t paths_len = has_paths ? count_paths(cli, command) : 1;
    const char *stray = has_paths ? find_stray_path(cli, command, paths_len) : NULL;
    if (stray != NULL) {
        cli_notef("%s is a path: give all paths first, and then the text in quotation marks",
                  stray);
        return CLI_USAGE;
    }
    struct cli own = *cli;
    const char *words[2];
    SCOPED(buf_release) struct buf text = buf_make(TEXT_BYTES_MAX);
    own.words += paths_len - 1;
    own.words_len -= paths_len - 1;
    if (command->takes_text && own.words_len > 2) {
        for (size_t i = 1; i < own.words_len; i++) {
            (void)buf_printf(&text, "%s%s", i > 1 ? " " : "", own.words[i]);
        }
        words[0] = own.words[0];
        words[1] = buf_cstr(&text);
        own.words = words;
        own.words_len = 2;
    }
    CLI_TRY(cli_report(text.failed, NULL));
    return has_paths ? cli_module.run_on_paths(&own, cli->words, paths_len, cli_run)
                     : cli_run(&own);
}

/* --- options ---------------------------------------------------------------------------------- */

/* What decides which options a command line may have. */
struct option_scope {
    const struct cli *cli;
    const struct cli_form *form; /* NULL: the words fit none */
    bool is_on_folder;
};

static struct option_scope scope_of(const struct cli *cli)
{
    const struct cli_command *command = cli->command;
    const bool has_paths = command->takes_folder && cli->words_len > 0 &&
                           folder_is_path(cli->words[0]);
    const size_t further_paths = has_paths ? count_paths(cli, command) - 1 : 0;
    struct cli own = *cli;
    own.words += further_paths;
    own.words_len -= further_paths;
    own.words_len = command->takes_text && own.words_len > 2 ? 2 : own.words_len;
    const struct cli_form *form = cli_form_find(&own);
    const bool opens_paths = form != NULL &&
                             line_begins(slice_from_str(form->words), "folders open");
    return (struct option_scope){ cli, form, has_paths || opens_paths };
}

/* Without a form, the command prints its usage, unless it takes more than its forms say. */
static bool is_used(const struct option_scope *s, const struct config_option *option)
{
    const struct cli *cli = s->cli;
    const char *const topic[] = { cli->command->name, cli->words_len > 0 ? cli->words[0] : "" };
    return s->form != NULL ? option_use_by_form(option, s->form, s->is_on_folder)
                           : help_allows(option, topic, 2);
}

/* Appends the command with its subcommands, and the options that choose its form. */
static void append_name(struct buf *out, const struct option_scope *s)
{
    const char *rest = s->form != NULL ? s->form->words : s->cli->command->name;
    (void)buf_append_str(out, "`shoal");
    for (struct slice word; (word = cli_form_next_word(&rest)).len > 0;) {
        if (cli_form_is_literal(word)) {
            (void)buf_printf(out, " %.*s", (int)word.len, word.data);
        }
    }
    (void)buf_append_char(out, '`');
}

static int refuse_unused(const struct option_scope *s, const struct config_option *option)
{
    SCOPED(buf_release) struct buf text = buf_make(TEXT_BYTES_MAX);
    struct option_part part;
    append_name(&text, s);
    (void)buf_printf(&text, " does not use --%s", option->key);
    const char *separator = ", which is for: ";
    for (const char *help = option->help; option_use_next_part(&help, &part); separator = ", ") {
        (void)buf_printf(&text, "%s%.*s", separator, (int)part.entries.len, part.entries.data);
    }
    cli_note(buf_cstr(&text) != NULL ? text.data : err_text(text.failed));
    return CLI_USAGE;
}

static int refuse_here(const struct option_scope *s, const struct config_option *option)
{
    SCOPED(buf_release) struct buf name = buf_make(TEXT_BYTES_MAX);
    append_name(&name, s);
    cli_notef("%.*s does not use --%s%s", (int)name.len, name.data, option->key,
              s->is_on_folder ? " on a folder" : ", since it asks no server");
    return CLI_USAGE;
}

int arguments_check_option(const struct cli *cli, const char *name)
{
    const struct option_scope scope = scope_of(cli);
    const struct config_option *option = cli_find_option(name);
    return !config_is_set(cli->options, name) || is_used(&scope, option)
               ? CLI_OK
               : refuse_unused(&scope, option);
}

int arguments_check(const struct cli *cli)
{
    const struct option_scope scope = scope_of(cli);
    const bool has_no_server = scope.is_on_folder ||
                               (cli_module.is_local != NULL && cli_module.is_local(cli));
    for (const struct config_option *o = cli_options; o < cli_options + cli_options_len; o++) {
        if (!config_is_set(cli->flags, o->key)) {
            continue;
        }
        CLI_TRY(arguments_check_option(cli, o->key));
        if (has_no_server && IS_ONE_OF(o->key, "url", "key", "api-key", "tenant", "shard-key")) {
            return refuse_here(&scope, o);
        }
    }
    return CLI_OK;
}
