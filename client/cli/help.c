#include "client/cli/help.h"

#include "client/cli/cli.h"
#include "client/cli/terminal.h"

#include <string.h>
#include <unistd.h>

/* Of --help: where the second column begins, and how long a line may be. */
#define HELP_COLUMN 34
#define HELP_WIDTH 80
#define HELP_BYTES_MAX (64u << 10)
/* Whoever presses a key does not wait for a server that is slow. */
#define COMPLETE_TIMEOUT_MS 500

/* Returns the usage with this number, counted through all commands, or NULL behind the last. */
static const struct command_usage *usage_at(size_t i)
{
    for (size_t c = 0; c < cli_commands_len; c++) {
        if (i < cli_commands[c]->usages_len) {
            return &cli_commands[c]->usages[i];
        }
        i -= cli_commands[c]->usages_len;
    }
    return NULL;
}

/* --- help ----------------------------------------------------------------------------------- */

static void print_usage(FILE *to, const struct command_usage *u)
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

void help_print_first_screen(FILE *to)
{
    static const struct command_usage examples[] = {
        { "ask ./notes \"When does the harbour open?\"", "Ask a folder, and get a cited answer" },
        { "chat ./notes", "Hold a conversation about it" },
        { "ui ./notes", "Open it in the browser" },
        { "mcp ./notes", "Let an assistant search it, as an MCP server" },
        { "ingest handbook ./notes", "Store it in a collection of a running shoald" },
    };
    fputs("Usage: shoal [OPTIONS] COMMAND\n\n"
          "Shoal answers questions from your documents, and cites them.\n",
          to);
    for (size_t i = 0; i < sizeof(examples) / sizeof(examples[0]); i++) {
        fprintf(to, "\n%s:\n  %sshoal %s%s\n", examples[i].help, terminal_style(to, STYLE_BOLD),
                examples[i].words, terminal_style(to, STYLE_PLAIN));
    }
    fputs("\n`shoal help` lists all commands, and `shoal help ask` explains one.\n", to);
}

void help_print_commands(FILE *to)
{
    fputs("Usage: shoal [OPTIONS] COMMAND\n\n"
          "The command line of Shoal, a vector database that answers questions from documents. It\n"
          "asks a running shoald, or opens a directory of data that none uses. A FOLDER has\n"
          "a slash in it, as ./notes has, and needs neither; a NAME is a collection's.\n\n"
          "Commands:\n",
          to);
    for (size_t i = 0; usage_at(i) != NULL; i++) {
        print_usage(to, usage_at(i));
    }
    fputc('\n', to);
}

/* The next word of a usage; empty at its end. */
static struct slice next_word(const char **at)
{
    const struct slice word = slice_make(*at, strcspn(*at, " "));
    *at += word.len + strspn(*at + word.len, " ");
    return word;
}

static bool is_literal(struct slice word)
{
    return word.len > 0 && ((word.data[0] >= 'a' && word.data[0] <= 'z') || word.data[0] == '-');
}

/* How many of the words, two at most, name a command: "key create" of "key create ada". */
static size_t topic_length(const char *const *words, size_t words_len)
{
    size_t len = 0;
    for (size_t i = 0; usage_at(i) != NULL; i++) {
        const char *at = usage_at(i)->words;
        size_t n = 0;
        for (struct slice w = next_word(&at);
             n < words_len && n < 2 && is_literal(w) && slice_is(w, words[n]); w = next_word(&at)) {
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
    for (size_t i = 0; i < cli_commands_len; i++) {
        if (cli_commands[i]->takes_folder && strcmp(cli_commands[i]->name, topic[0]) == 0) {
            return true;
        }
    }
    return topic_len > 1 && strcmp(topic[0], "folders") == 0 && strcmp(topic[1], "open") == 0;
}

/* The help of an option begins with the commands that take it: "search, ask: how many ..". FOLDER
 * stands for all that take one. */
static bool takes_option(const char *help, const char *const *topic, size_t topic_len)
{
    const char *colon = strchr(help, ':');
    while (colon != NULL && help < colon) {
        const size_t len = strcspn(help, ",:");
        if (slice_is(slice_make(help, len), "FOLDER")
                ? takes_folder(topic, topic_len)
                : is_about(help, help + len, topic, topic_len)) {
            return true;
        }
        help += len + strspn(help + len, ", ");
    }
    return false;
}

bool help_print_topic(FILE *to, const struct config *c, const struct config_option *options,
                      size_t options_len, const char *const *words, size_t words_len)
{
    struct buf text;
    const size_t topic_len = topic_length(words, words_len);
    if (topic_len == 0) {
        return false;
    }
    fputs("Usage: shoal [OPTIONS] COMMAND\n\nCommands:\n", to);
    for (size_t i = 0; usage_at(i) != NULL; i++) {
        const char *u = usage_at(i)->words;
        if (is_about(u, u + strlen(u), words, topic_len)) {
            print_usage(to, usage_at(i));
        }
    }
    buf_init(&text, HELP_BYTES_MAX);
    for (size_t i = 0; i < options_len; i++) {
        if (takes_option(options[i].help, words, topic_len)) {
            config_print_option(c, i, &text);
        }
    }
    if (text.len > 0) {
        fprintf(to, "\nOptions:\n%.*s", (int)text.len, text.data);
    }
    fputs("\n`shoal --help` has the options of all commands, as --url, --key and --json.\n", to);
    buf_release(&text);
    return true;
}

/* --- completion ----------------------------------------------------------------------------- */

/* What the usage has behind these words; empty when it is another one, or has ended. *rest is what
 * comes then. */
static struct slice word_behind(const struct command_usage *u, const char *const *words,
                                size_t words_len, const char **rest)
{
    *rest = u->words;
    struct slice word = next_word(rest);
    for (size_t i = 0; i < words_len && word.len > 0; i++) {
        if (is_literal(word) && !slice_is(word, words[i])) {
            return (struct slice){ 0 };
        }
        const bool repeats = word.data[word.len - 1] == '.';
        word = repeats ? word : next_word(rest);
    }
    return word;
}

static void print_collections(const struct config *c)
{
    const char *url = config_string(c, "url");
    char why[SHOAL_WHY_MAX];
    char *json = NULL;
    struct shoal *db = NULL;
    struct json_doc *doc = NULL;
    struct json_value v;
    struct json_value list;
    const struct shoal_options options = { .timeout_ms = COMPLETE_TIMEOUT_MS,
                                           .api_key = cli_api_key(c) };
    if (strncmp(url, "file:", 5) == 0 || shoal_open(url, &options, &db, why) != SHOAL_E_OK) {
        return; /* opening a data directory would keep others out of it */
    }
    if (shoal_collection_list(db, &json, why) == SHOAL_E_OK &&
        json_parse(slice_from_str(json), &doc, NULL) == SHOAL_OK &&
        json_get(json_root(doc), "result", &v) && json_get(v, "collections", &list)) {
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
            cli_put_line(cli_text(v, "name", ""));
            putchar('\n');
        }
    }
    json_free(doc);
    shoal_text_free(json);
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
        } else if (is_literal(word)) { /* of several commands the first word has no help */
            const bool is_group = *rest >= 'a' && *rest <= 'z';
            printf("%.*s%s%s\n", (int)word.len, word.data, is_group ? "" : "\t",
                   is_group ? "" : usage_at(i)->help);
        }
    }
}

/* Whether the option is of all commands, as --url is. */
static bool is_general(const char *help)
{
    for (size_t i = 0; i < cli_commands_len; i++) {
        if (takes_option(help, &cli_commands[i]->name, 1)) {
            return false;
        }
    }
    return true;
}

bool help_allows(const struct config_option *option, const char *const *words, size_t words_len)
{
    return is_general(option->help) ||
           takes_option(option->help, words, topic_length(words, words_len));
}

int help_complete(const struct config_option *options, size_t options_len, const char *env_prefix,
                  int words_len, char *const *words)
{
    struct config *c = NULL;
    const char *const *before = NULL;
    if (words_len > 0 && words[words_len - 1][0] == '-') {
        const char *const *topic = (const char *const *)words;
        const size_t topic_len = topic_length(topic, (size_t)words_len - 1);
        for (size_t i = 0; i < options_len; i++) {
            if (topic_len == 0 || takes_option(options[i].help, topic, topic_len) ||
                is_general(options[i].help)) {
                printf("--%s\t%s\n", options[i].key, options[i].help);
            }
        }
        return CLI_OK;
    }
    enum shoal_err rc = config_new(options, options_len, env_prefix, &c);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = config_load_env(c, environ, NULL);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (words_len > 0) { /* words[-1] is the command's own name */
        rc = config_load_args(c, words_len, words - 1, NULL);
        if (rc != SHOAL_OK) {
            goto done; /* an option waits for its value */
        }
    }
    const size_t before_len = config_args(c, &before);
    print_words(c, before, before_len);
done:
    config_free(c);
    return CLI_OK;
}
