#include "client/cli/arguments.h"

#include "client/cli/commands.h"
#include "client/cli/core/options.h"
#include "client/cli/help.h"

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

static int check_flag(const struct config_option *option, const char *const *words, size_t len)
{
    const struct cli_command *command = cli_find_command(words[0]);
    if (command != NULL && command->lacks != NULL) {
        return cli_lack(command->lacks);
    }
    const bool takes_folder = command != NULL && command->takes_folder;
    const bool is_on_folder = IS_ONE_OF(words[0], "folders", "forget") ||
                              (takes_folder && len > 1 && folder_is_path(words[1]));
    const bool is_allowed = help_allows(option, words, len);
    const bool is_unused = is_on_folder ? !is_allowed || IS_ONE_OF(option->key, "url", "key",
                                                                   "api-key", "tenant", "shard-key")
                                        : takes_folder &&
                                              (IS_ONE_OF(option->key, "include", "exclude") ||
                                               (!is_allowed && IS_ONE_OF(option->key, "filter")));
    /* Scripts give all their commands the same options. Only one that should restrict what is shown
     * or erased is not safe to ignore. */
    const bool is_refused = is_unused &&
                            (!takes_folder || IS_ONE_OF(option->key, "include", "exclude", "filter",
                                                        "tenant", "shard-key", "readers"));
    if (is_unused) {
        cli_notef("--%s does not apply to `shoal %s` on a %s%s; see `shoal help %s`", option->key,
                  words[0], is_on_folder ? "folder" : "collection",
                  is_refused ? "" : ", and is ignored", words[0]);
    }
    return is_refused ? CLI_USAGE : CLI_OK;
}

int arguments_check(int argc, char **argv)
{
    SCOPED(config_free) struct config *flags = NULL;
    const char *const *words = NULL;
    if (config_new(cli_options, cli_options_len, "", &flags) != SHOAL_OK ||
        config_load_args(flags, argc, argv, NULL) != SHOAL_OK) {
        return cli_fail(err_text(SHOAL_ENOMEM)); /* They were parsed before. */
    }
    const size_t len = config_args(flags, &words);
    for (size_t i = 0; len > 0 && i < cli_options_len; i++) {
        if (config_is_set(flags, cli_options[i].key)) {
            CLI_TRY(check_flag(&cli_options[i], words, len));
        }
    }
    return CLI_OK;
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

/* The last word is the text, the document or the file of questions, whatever it looks like. */
static size_t count_paths(const struct cli *cli, const struct cli_command *command)
{
    const bool needs_last = (command->takes_text && !config_is_set(cli->options, "vector")) ||
                            strcmp(command->name, "eval") == 0;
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
