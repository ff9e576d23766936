#include "client/cli/help.h"

#include "base/scan.h"
#include "client/cli/commands.h"
#include "client/cli/core/options.h"
#include "client/cli/option_use.h"
#include "client/cli/short_options.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Of --help: where the second column begins, and how long a line may be. */
#define HELP_COLUMN 34
#define HELP_WIDTH 80
#define HELP_ENTRY_MAX 1024
/* Whoever presses a key does not wait for a server that is slow. */
#define COMPLETE_TIMEOUT_MS 500

/* Returns the form with this number among those that have a help, or NULL behind the last. */
static const struct cli_form *usage_at(size_t i)
{
    const struct cli_form *form;
    for (size_t c = 0; cli_module.commands[c] != NULL; c++) {
        for (size_t k = 0; (form = cli_form_at(cli_module.commands[c], k)) != NULL; k++) {
            if (form->help != NULL && i-- == 0) {
                return form;
            }
        }
    }
    return NULL;
}

/* --- help ----------------------------------------------------------------------------------- */

static void print_usage(FILE *to, const struct cli_form *u)
{
    const bool fits = strlen(u->words) + 4 <= HELP_COLUMN; /* two blanks before each column */
    fprintf(to, "  %s%s%*s", u->words, fits ? "" : "\n",
            (int)(fits ? HELP_COLUMN - 2 - strlen(u->words) : HELP_COLUMN), "");
    size_t column = HELP_COLUMN;
    for (const char *at = u->help; *at != '\0';) {
        const size_t len = strcspn(at, " ");
        if (column > HELP_COLUMN && column + 1 + len > HELP_WIDTH) {
            fprintf(to, "\n%*s", HELP_COLUMN, "");
            column = HELP_COLUMN;
        } else if (column > HELP_COLUMN) {
            fputc(' ', to);
            column++;
        }
        column += (size_t)fprintf(to, "%.*s", (int)len, at);
        at += len + strspn(at + len, " ");
    }
    fputc('\n', to);
}

void help_print_summary(FILE *to)
{
    fprintf(to, "Usage: shoal [OPTIONS] COMMAND\n\n%s", cli_module.summary);
    fputs("  import, export, snapshot  import and export points, and make backups\n"
          "  publish, publication      share a folder or a collection as static files\n"
          "  tenant, key, limits       manage access\n"
          "\n"
          "Options:\n"
          "  --json                    prints JSON\n"
          "  --url URL, --key KEY      name a server and its access key\n"
          "  -h, --help, -V, --version\n"
          "\n"
          "`shoal COMMAND --help` explains a command. `shoal help` prints everything.\n",
          to);
}

static void print_short_option(FILE *to, const struct short_option *o, bool names_commands)
{
    char words[HELP_COLUMN];
    char help[HELP_ENTRY_MAX] = "";
    size_t len = 0;
    (void)snprintf(words, sizeof(words), "-%c%s%s", o->letter, o->value != NULL ? " " : "",
                   o->value != NULL ? o->value : "");
    for (const char *at = names_commands ? o->commands : NULL; at != NULL && at[1] != '\0';) {
        const char *end = strchr(at + 1, ' ');
        len += (size_t)snprintf(help + len, sizeof(help) - len, "%.*s%c ", (int)(end - at - 1),
                                at + 1, end[1] != '\0' ? ',' : ':');
        at = end;
    }
    if (o->help != NULL) {
        (void)snprintf(help + len, sizeof(help) - len, "%s", o->help);
    } else {
        (void)snprintf(help + len, sizeof(help) - len, "as %.*s.", (int)strcspn(o->flag, "="),
                       o->flag);
    }
    print_usage(to, &(struct cli_form){ words, .help = help });
}

void help_print_short_options(FILE *to)
{
    fputs("\nShort options:\n", to);
    for (const struct short_option *o = short_options; o->letter != '\0'; o++) {
        print_short_option(to, o, true);
    }
}

void help_print_commands(FILE *to)
{
    fprintf(to, "Usage: shoal [OPTIONS] COMMAND\n\n%s\nCommands:\n", cli_module.about);
    for (size_t i = 0; usage_at(i) != NULL; i++) {
        print_usage(to, usage_at(i));
    }
    fputc('\n', to);
}

/* How many of the words, two at most, name a command: "key create" of "key create ada". */
static size_t topic_length(const char *const *words, size_t words_len)
{
    size_t len = 0;
    for (size_t i = 0; usage_at(i) != NULL; i++) {
        const char *at = usage_at(i)->words;
        size_t n = 0;
        for (struct slice w = cli_form_next_word(&at);
             n < words_len && n < 2 && cli_form_is_literal(w) && slice_is(w, words[n]);
             w = cli_form_next_word(&at)) {
            n++;
        }
        len = n > len ? n : len;
    }
    return len;
}

/* Whether the text, up to `end`, begins with the topic's words, as far as both have any. */
static bool is_about(const char *text, const char *end, const char *const *topic, size_t topic_len)
{
    for (size_t i = 0; i < topic_len && text < end; i++) {
        const size_t len = strcspn(text, " ,:");
        if (!slice_is(slice_make(text, len), topic[i])) {
            return false;
        }
        text += len + (text[len] == ' ');
    }
    return true;
}

static bool takes_folder(const char *const *topic, size_t topic_len)
{
    const struct cli_command *command = cli_find_command(topic[0]);
    return (command != NULL && command->takes_folder) ||
           (topic_len > 1 && strcmp(topic[0], "folders") == 0 && strcmp(topic[1], "open") == 0);
}

/* Returns the entry that names a form of the topic, or an empty one. */
static struct slice find_entry(struct slice entries, const char *const *topic, size_t topic_len)
{
    const struct cli_command *command = cli_find_command(topic[0]);
    const struct cli_form *form;
    struct slice entry = { 0 };
    for (size_t i = 0; entry.len == 0 && (form = cli_form_at(command, i)) != NULL; i++) {
        if (is_about(form->words, form->words + strlen(form->words), topic, topic_len)) {
            entry = option_use_entry(entries, form, takes_folder(topic, topic_len));
        }
    }
    return entry;
}

/* Returns the part of an option's help that is about the topic, or an empty one. It keeps its list
 * only where that tells subcommands apart. */
static struct slice find_part(const char *help, const char *const *topic, size_t topic_len)
{
    struct option_part part;
    while (option_use_next_part(&help, &part)) {
        struct slice entry = find_entry(part.entries, topic, topic_len);
        if (entry.len > 0) {
            (void)line_take(&entry, ' ');
            return topic_len == 1 && cli_form_is_literal(entry)
                       ? lines_between(part.entries, line_from(part.text, part.text.len))
                       : part.text;
        }
    }
    return (struct slice){ 0 };
}

static void print_option(FILE *to, const struct config_option *o, struct slice part,
                         const char *command)
{
    char letter[sizeof("-x, ")] = "";
    char words[HELP_WIDTH];
    char help[HELP_ENTRY_MAX];
    for (const struct short_option *s = short_options; s->letter != '\0'; s++) {
        if (s->help == NULL && short_option_is_for(s, command) &&
            slice_is(slice_make(s->flag + 2, strcspn(s->flag + 2, "=")), o->key)) {
            (void)snprintf(letter, sizeof(letter), "-%c, ", s->letter);
        }
    }
    (void)snprintf(words, sizeof(words), "%s--%s%s%s", letter, o->key, o->value != NULL ? " " : "",
                   o->value != NULL ? o->value : "");
    const bool has_default = o->fallback != NULL && o->kind != CONFIG_BOOL;
    (void)snprintf(help, sizeof(help), "%.*s%s%s", (int)part.len, part.data,
                   has_default ? " Default: " : "", has_default ? o->fallback : "");
    print_usage(to, &(struct cli_form){ words, .help = help });
}

bool help_print_topic(FILE *to, const char *const *words, size_t words_len)
{
    const size_t topic_len = topic_length(words, words_len);
    if (topic_len == 0) {
        return false;
    }
    fprintf(to, "Usage: shoal [OPTIONS] %s ...\n\n", words[0]);
    for (size_t i = 0; usage_at(i) != NULL; i++) {
        const char *u = usage_at(i)->words;
        if (is_about(u, u + strlen(u), words, topic_len)) {
            print_usage(to, usage_at(i));
        }
    }
    const char *heading = "\nOptions:\n";
    for (size_t i = 0; i < cli_options_len; i++) {
        const struct slice part = find_part(cli_options[i].help, words, topic_len);
        if (part.len > 0) {
            fputs(heading, to);
            heading = "";
            print_option(to, &cli_options[i], part, words[0]);
        }
    }
    for (const struct short_option *s = short_options; s->letter != '\0'; s++) {
        if (s->help != NULL && short_option_is_for(s, words[0])) {
            print_short_option(to, s, false);
        }
    }
    fputs("\n`shoal help` also has the options of all commands, such as --url and --json.\n", to);
    return true;
}

/* --- completion ----------------------------------------------------------------------------- */

/* What the usage has behind these words; empty when it is another one, or has ended. *rest is what
 * comes then. */
static struct slice word_behind(const struct cli_form *u, const char *const *words,
                                size_t words_len, const char **rest)
{
    *rest = u->words;
    struct slice word = cli_form_next_word(rest);
    for (size_t i = 0; i < words_len && word.len > 0; i++) {
        if (cli_form_is_literal(word) && !slice_is(word, words[i])) {
            return (struct slice){ 0 };
        }
        const bool repeats = word.data[word.len - 1] == '.';
        word = repeats ? word : cli_form_next_word(rest);
    }
    return word;
}

static void print_collections(const struct config *c)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    const char *url = config_string(c, "url");
    struct shoal *db = NULL;
    const struct shoal_options options = { .timeout_ms = COMPLETE_TIMEOUT_MS,
                                           .api_key = cli_api_key(c) };
    if (strncmp(url, "file:", 5) == 0 || shoal_open(url, &options, &db, NULL) != SHOAL_E_OK) {
        return; /* opening a data directory would keep others out of it */
    }
    if (cli_fetch(CLI_ON(db, NULL), "GET /collections", NULL, &reply, NULL) == SHOAL_OK) {
        cli_print_each(reply.result, "collections", "{name}\n");
    }
    shoal_close(db);
}

static void print_words(const struct config *c, const char *const *words, size_t words_len)
{
    struct slice last = { 0 };
    for (size_t i = 0; usage_at(i) != NULL; i++) {
        const char *rest;
        const struct slice word = word_behind(usage_at(i), words, words_len, &rest);
        if (word.len == 0 || slice_equal(word, last)) {
            continue;
        }
        last = word;
        const bool is_name = slice_is(word, "NAME") || (slice_is(word, "[NAME]") && words_len == 1);
        if (is_name && !(words_len > 0 && strcmp(words[0], "model") == 0)) {
            print_collections(c);
        } else if (cli_form_is_literal(word)) { /* of several commands the first word has no help */
            const bool is_group = *rest >= 'a' && *rest <= 'z';
            printf("%.*s%s%s\n", (int)word.len, word.data, is_group ? "" : "\t",
                   is_group ? "" : usage_at(i)->help);
        }
    }
}

bool help_allows(const struct config_option *option, const char *const *words, size_t words_len)
{
    const size_t topic_len = topic_length(words, words_len);
    return topic_len == 0 || option_use_is_general(option) ||
           find_part(option->help, words, topic_len).len > 0;
}

int help_complete(int words_len, char *const *words)
{
    SCOPED(config_free) struct config *c = NULL;
    const char *const *before = NULL;
    if (words_len > 0 && words[words_len - 1][0] == '-') {
        for (size_t i = 0; i < cli_options_len; i++) {
            if (help_allows(&cli_options[i], (const char *const *)words, (size_t)words_len - 1)) {
                printf("--%s\t%s\n", cli_options[i].key, cli_options[i].help);
            }
        }
        return CLI_OK;
    }
    /* words[-1] is the command's own name. It fails if an option waits for its value. */
    if (cli_read_options(words_len, words - 1, &c, NULL) == SHOAL_OK) {
        const size_t before_len = config_args(c, &before);
        print_words(c, before, before_len);
    }
    return CLI_OK;
}
