/* The `shoal` program: options, then one command. */
#include "base/init.h"
#include "base/mem.h"
#include "base/publication_address.h"
#include "base/typo.h"
#include "client/cli/admin/publication.h"
#include "client/cli/arguments.h"
#include "client/cli/commands.h"
#include "client/cli/core/options.h"
#include "client/cli/help.h"
#include "client/cli/short_options.h"

#include <errno.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ARGUMENTS_BYTES_MAX (256u << 20)

static int refuse_command(const char *name)
{
    const char *nearest = NULL;
    size_t best = TYPO_NONE;
    const struct cli_command *known = cli_find_command(name);
    if (known != NULL && known->lacks != NULL) {
        return cli_lack(known->lacks);
    }
    for (const struct cli_command *const *at = cli_module.commands; *at != NULL; at++) {
        const char *const words[] = { (*at)->name, (*at)->synonym };
        for (size_t i = 0; i < 2 && words[i] != NULL; i++) {
            const size_t distance = typo_distance(slice_from_str(name), words[i]);
            if (distance < best) {
                best = distance;
                nearest = (*at)->name;
            }
        }
    }
    if (nearest == NULL) {
        fprintf(stderr, "shoal: unknown command \"%s\"; see --help\n", name);
    } else {
        fprintf(stderr, "shoal: unknown command \"%s\"; did you mean \"%s\"?\n", name, nearest);
    }
    return CLI_USAGE;
}

/* What reads would find an empty database in any directory whose name is mistyped. */
static bool begins_database(const struct cli *cli, const struct cli_command *command)
{
    return IS_ONE_OF(command->name, "import", "ingest") ||
           (command == &cli_collection_command && cli->words_len > 0 &&
            strcmp(cli->words[0], "create") == 0);
}

/* Whether it is a server's address, or a directory in which an engine has once begun. */
static bool has_database(const char *url)
{
    char path[DISK_PATH_MAX];
    return strncmp(url, "file:///", strlen("file:///")) != 0 ||
           disk_join(path, sizeof(path), url + strlen("file://"), "identity") != SHOAL_OK ||
           access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

static bool take_consistency(struct cli *cli)
{
    const char *name = config_string(cli->options, "consistency");
    cli->latest = strcmp(name, "majority") == 0 || strcmp(name, "leader") == 0;
    return cli->latest || strcmp(name, "one") == 0;
}

static int open_handle(struct cli *cli, const char *url, const struct shoal_options *settings,
                       char *why)
{
    struct shoal_options own = *settings;
    char keys[MASTER_KEYS_TEXT_MAX];
    if (slice_begins(slice_from_str(url), PUBLICATION_SCHEME)) {
        if (publication_keys(cli, keys) != CLI_OK) {
            (void)snprintf(why, SHOAL_WHY_MAX, "the publication was not opened");
            return SHOAL_E_INVALID;
        }
        own.api_key = keys[0] == '\0' ? NULL : keys;
    }
    int status = shoal_open(url, &own, &cli->db, why);
    if (status == SHOAL_E_OK && config_bool(cli->options, "partial")) {
        struct shoal *whole = cli->db;
        status = shoal_partial(whole, &cli->db, why);
        shoal_close(whole);
    }
    return status;
}

static int run_on_url(struct cli *cli, const struct cli_command *command)
{
    const char *url = config_string(cli->options, "url");
    const struct shoal_options settings = { .timeout_ms = cli->timeout_ms,
                                            .api_key = cli_api_key(cli->options) };
    char why[SHOAL_WHY_MAX];
    if (config_is_set(cli->options, "model") && strncmp(url, "file:", strlen("file:")) != 0 &&
        strcmp(command->name, "eval") != 0) {
        return cli_fail("a server has its own models: give --model to shoald");
    }
    if (!begins_database(cli, command) && !has_database(url)) {
        (void)snprintf(
            why, sizeof(why),
            "%s: no database is there; `collection create`, `ingest` and `import` make one", url);
        return cli_fail(why);
    }
    if (open_handle(cli, url, &settings, why) != SHOAL_E_OK) {
        return cli_fail(why);
    }
    shoal_read_latest(cli->db, cli->latest);
    const int code = arguments_run(cli, command, false);
    shoal_close(cli->db);
    return code;
}

/* Returns why the first word is no collection that can be searched, or NULL. */
static const char *find_no_collection(const struct cli *cli)
{
    const char *url = config_string(cli->options, "url");
    const struct shoal_options settings = { .timeout_ms = cli->timeout_ms,
                                            .api_key = cli_api_key(cli->options) };
    struct shoal *db = NULL;
    char *json = NULL;
    if (!has_database(url)) {
        return "there is none";
    }
    int status = shoal_open(url, &settings, &db, NULL);
    status = status == SHOAL_E_OK ? shoal_collection_info(db, cli->words[0], &json, NULL) : status;
    shoal_text_free(json);
    shoal_close(db);
    if (status == SHOAL_E_NOT_FOUND || status == SHOAL_E_INVALID) {
        return "there is none";
    }
    return status == SHOAL_E_UNAVAILABLE ? "no server answers" : NULL;
}

static void hint_at_folder(const char *name)
{
    struct stat st;
    char hint[2 * CLI_PATH_MAX];
    if (stat(name, &st) == 0) {
        (void)snprintf(hint, sizeof(hint), "%s was taken as a collection; for the %s write ./%s",
                       name, S_ISDIR(st.st_mode) ? "folder" : "file", name);
        cli_note(hint);
    }
}

/* The command runs as on the only collection of a server, which lives in this process. */
static int run_on_publication(const struct cli *cli, const struct cli_command *command)
{
    const struct shoal_options settings = { .timeout_ms = cli->timeout_ms };
    SCOPED(mem_free) const char **words = mem_array(cli->words_len, sizeof(*words));
    char url[sizeof(PUBLICATION_SCHEME) + CLI_PATH_MAX] = PUBLICATION_SCHEME;
    char why[SHOAL_WHY_MAX];
    struct cli own = *cli;
    if (words == NULL) {
        return cli_fail(err_text(SHOAL_ENOMEM));
    }
    if (IS_ONE_OF(command->name, "publish", "ui")) {
        return cli_fail("a publication can only be read; for the console, attach it to a server");
    }
    CLI_TRY(publication_address(cli->words[0], url + strlen(url)));
    CLI_TRY(cli_module.prepare_models != NULL ? cli_module.prepare_models() : CLI_OK);
    if (open_handle(&own, url, &settings, why) != SHOAL_E_OK) {
        (void)cli_fail(why);
        if (slice_begins(slice_from_str(cli->words[0]), "http")) {
            cli_note("for a server of Shoal, give its address to --url, and name a collection");
        }
        return CLI_FAILED;
    }
    memcpy((void *)words, cli->words, cli->words_len * sizeof(*words));
    words[0] = PUBLICATION_COLLECTION;
    own.words = words;
    shoal_read_latest(own.db, own.latest);
    const int code = arguments_run(&own, command, false);
    (void)fflush(stdout);
    shoal_close(own.db);
    return code;
}

/* Runs a command on a publication, a folder or a collection. */
static int run_on_source(struct cli *cli, const struct cli_command *command)
{
    const bool may_be_folder = command->takes_folder && cli->words_len > 0;
    if (may_be_folder && publication_is_named(cli->words[0])) {
        return run_on_publication(cli, command);
    }
    if (may_be_folder && folder_is_path(cli->words[0])) {
        return cli_module.run_on_paths != NULL ? arguments_run(cli, command, true)
                                               : cli_lack("folders");
    }
    const char *cause = arguments_have_paths_last(cli, command) ? find_no_collection(cli) : NULL;
    if (cause != NULL) {
        return arguments_refuse_order(cli, command, cause);
    }
    const int code = run_on_url(cli, command);
    if (code == CLI_FAILED && may_be_folder && (cli->words_len == 1 || command->takes_text)) {
        hint_at_folder(cli->words[0]);
    }
    return code;
}

static int run_command(const struct config *options, const struct config *flags)
{
    const char *const *words = NULL;
    size_t n = config_args(options, &words);
    if (n == 0) {
        cli_module.print_first_screen(stderr);
        return CLI_USAGE;
    }
    const struct cli_command *command = cli_find_command(words[0]);
    if (command == NULL || command->lacks != NULL) {
        return refuse_command(words[0]);
    }
    if (command->name_at > 0 && n > command->name_at && words[command->name_at][0] == '\0') {
        fputs("shoal: the collection's name is empty\n", stderr);
        return CLI_USAGE;
    }
    struct cli cli = { .clock = clock_real(),
                       .options = options,
                       .flags = flags,
                       .command = command,
                       .timeout_ms = (uint32_t)config_u64(options, "timeout"),
                       .words = words + 1,
                       .words_len = n - 1 };
    CLI_TRY(arguments_check(&cli));
    const char *model = config_string(options, "model");
    if (model != NULL &&
        setenv("SHOALD_MODEL", model, 1) != 0) { /* for the shoald that it starts */
        return cli_fail("out of memory");
    }
    if (command->timeout_ms != 0 && !config_is_set(options, "timeout")) {
        cli.timeout_ms = command->timeout_ms;
    }
    if (cli_module.prepare != NULL && cli_module.prepare(&cli) != CLI_OK) {
        return CLI_FAILED;
    }
    if (cli_module.is_local != NULL && cli_module.is_local(&cli)) {
        return cli_run(&cli);
    }
    if (!take_consistency(&cli)) {
        return cli_fail("--consistency: one, majority or leader");
    }
    if (IS_ONE_OF(command->name, "import", "ingest") &&
        (config_bool(options, "local-only") || config_is_set(options, "embedder"))) {
        return cli_fail("give --local-only and --embedder to `shoal collection create` first");
    }
    /* Unused, these would let data go, or a command act, where its user believes it cannot. */
    CLI_TRY(arguments_check_option(&cli, "zones"));
    CLI_TRY(arguments_check_option(&cli, "tenant"));
    return run_on_source(&cli, command);
}

static int print_help(const struct config *options)
{
    const char *const *words = NULL;
    size_t n = config_args(options, &words);
    if (n == 0) {
        help_print_summary(stdout);
        return CLI_OK;
    }
    if (strcmp(words[0], "help") == 0) {
        words++;
        n--;
    }
    if (n > 0) {
        return help_print_topic(stdout, words, n) ? CLI_OK : refuse_command(words[0]);
    }
    SCOPED(buf_release) struct buf text = buf_make(64U << 10);
    CLI_TRY(cli_report(config_print_help(options, &text), NULL));
    help_print_commands(stdout);
    fwrite(text.data, 1, text.len, stdout);
    help_print_short_options(stdout);
    return CLI_OK;
}

/* "shoal help", or "shoal help key". */
static bool asks_for_help(const struct config *options)
{
    const char *const *words = NULL;
    return config_args(options, &words) > 0 && strcmp(words[0], "help") == 0;
}

static int run(int argc, char **argv)
{
    SCOPED(config_free) struct config *options = NULL;
    struct errbuf why = { 0 };
    if (cli_report(cli_read_options(argc, argv, &options, &why), &why) != CLI_OK) {
        return CLI_USAGE;
    }
    if (config_bool(options, "help") || asks_for_help(options)) {
        return print_help(options);
    }
    if (config_bool(options, "version")) {
        puts(shoal_version());
        return CLI_OK;
    }
    SCOPED(config_free) struct config *flags = NULL;
    CLI_TRY(cli_report(config_new(cli_options, cli_options_len, "", &flags), NULL));
    CLI_TRY(cli_report(config_load_args(flags, argc, argv, &why), &why));
    return run_command(options, flags);
}

int main(int argc, char **argv)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARGUMENTS_BYTES_MAX);
    struct errbuf why = { 0 };
    CLI_TRY(cli_report(init_if_first(&why), &why));
    (void)setlocale(LC_CTYPE, "C.UTF-8"); /* for the widths of characters in tables */
    if (argc > 1 && strcmp(argv[1], "complete") == 0) {
        return help_complete(argc - 2, argv + 2);
    }
    CLI_TRY(short_options_expand(&arena, &argc, &argv));
    return run(argc, argv);
}
