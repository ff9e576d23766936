/* The descriptor of the whole product: the commands for folders, documents, answers and models. */
#include "client/cli/arguments.h"
#include "client/cli/commands.h"
#include "client/cli/core/terminal.h"
#include "client/cli/display/download_line.h"
#include "client/cli/folders/refresh.h"
#include "client/cli/folders/settings_file.h"
#include "client/cli/models/model.h"

static const struct cli_command *const commands[] = { CLI_COMMANDS(CLI_LISTED, CLI_LISTED) NULL };

static const char about[] =
    "The command line of Shoal, a vector database that answers questions from documents. It\n"
    "talks to a running shoald, or opens a data directory that no server uses. A FOLDER\n"
    "has a slash, as in ./notes, and needs neither. A NAME names a collection.\n";

static const char summary[] =
    "Shoal answers questions from your documents, and cites them. A FOLDER is a path\n"
    "with a slash, such as ./notes; a word without one names a server's collection.\n"
    "\n"
    "Ask and search:\n"
    "  ask FOLDER QUESTION       answers with citations\n"
    "  search FOLDER TEXT        finds the best passages\n"
    "  context FOLDER TEXT       prints them for your own model's prompt\n"
    "  grep FOLDER PATTERN       prints the lines that contain a text\n"
    "  chat FOLDER               holds a conversation\n"
    "  ui FOLDER                 opens the console in a browser\n"
    "  mcp FOLDER                serves an assistant\n"
    "\n"
    "Inspect documents:\n"
    "  documents FOLDER          lists them\n"
    "  outline, read             show a document's headings, and print a part\n"
    "  tables, sql               list their tables, and query them\n"
    "\n"
    "Set up:\n"
    "  config                    shows and changes your model, provider and threads\n"
    "  folders, forget           list and erase the indexes of your folders\n"
    "  model, provider           manage models, and test a model provider\n"
    "  eval, examples            measure and compare; export training data\n"
    "\n"
    "Work with a server:\n"
    "  status, cluster           show its status, and move its shards\n"
    "  collection, embedder      manage collections, and change their embedders\n"
    "  ingest, mirror            store files, and mirror records\n"
    "  source, erase             sync and erase documents\n";

/* The five things that most people want, with examples. */
static void print_first_screen(FILE *to)
{
    static const struct {
        const char *words, *help;
    } examples[] = {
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
    fputs("\n`shoal --help` lists the commands, and `shoal ask --help` explains one.\n", to);
}

/* A command on a folder reads the settings file at each request, and reports its faults then. */
static int export_settings(const struct cli *cli)
{
    const struct cli_command *command = cli->command;
    struct errbuf why = { 0 };
    const bool is_local = (command == &cli_provider_command && cli->words_len == 1) ||
                          (command == &cli_model_command && !cli_model_asks_server(cli) &&
                           !config_bool(cli->options, "folders"));
    const enum shoal_err rc = command == &cli_config_command
                                  ? SHOAL_OK
                                  : settings_file_export(is_local ? "" : "XDG_DATA_HOME", &why);
    if (rc != SHOAL_OK && (command == &cli_folders_command || command == &cli_forget_command)) {
        cli_note(err_why(&why, rc));
    }
    return rc != SHOAL_OK && is_local ? cli_fail(err_why(&why, rc)) : CLI_OK;
}

static int prepare(const struct cli *cli)
{
    shoal_on_download(download_line_show, NULL);
    return export_settings(cli);
}

static int prepare_models(void)
{
    struct errbuf why = { 0 };
    return cli_report(settings_file_export("", &why), &why);
}

static bool is_local(const struct cli *cli)
{
    return (cli->command == &cli_model_command && !cli_model_asks_server(cli)) ||
           IS_ONE_OF(cli->command->name, "provider", "folders", "forget", "config");
}

const struct cli_module cli_module = {
    .commands = commands,
    .about = about,
    .summary = summary,
    .print_first_screen = print_first_screen,
    .prepare = prepare,
    .prepare_models = prepare_models,
    .is_local = is_local,
    .run_on_paths = cli_run_on_paths,
};
