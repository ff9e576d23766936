/* The descriptor of the core: the database alone. The other commands keep their names, so that each
 * can say what it lacks. */
#include "client/cli/admin/erasure.h"
#include "client/cli/admin/nearest.h"
#include "client/cli/admin/publication.h"
#include "client/cli/commands.h"
#include "client/cli/help.h"

static int run_search(struct cli *cli)
{
    if (cli->words_len > 1) {
        return cli_lack("documents");
    }
    return cli->words_len == 1 && config_is_set(cli->options, "vector")
               ? nearest_search(cli)
               : cli_usage("search NAME --vector JSON");
}

const struct cli_command cli_search_command = {
    .name = "search",
    .run = run_search,
    .forms = { (const struct cli_form[]){ { NEAREST_FORM }, { 0 } } },
    .name_at = 1,
    .takes_folder = true,
};

static int run_erase(struct cli *cli)
{
    const bool has_tenant = config_is_set(cli->options, "tenant");
    if (cli->words_len > 1) {
        return cli_lack("documents");
    }
    if (config_is_set(cli->options, "points")) {
        return erasure_of_points(cli);
    }
    if (has_tenant == (cli->words_len == 1)) {
        return cli_usage("erase NAME, or shoal erase --tenant TENANT");
    }
    return has_tenant ? erasure_of_tenant(cli)
                      : erasure_request(cli, CLI_POST("/documents/erase"),
                                        JSON_KVS(KV_RAW("documents", SLICE_LIT("[]"))));
}

const struct cli_command cli_erase_command = {
    .name = "erase",
    .run = run_erase,
    .forms = { (const struct cli_form[]){
        { ERASURE_POINTS_FORM }, { ERASURE_AGAIN_FORM }, { ERASURE_FORM }, { 0 } } },
    .timeout_ms = ERASURE_TIMEOUT_MS,
    .name_at = 1,
};

static int run_publish(struct cli *cli)
{
    char address[CLI_PATH_MAX];
    CLI_TRY(publication_address(cli->words[1], address));
    return publication_publish(cli, address);
}

const struct cli_command cli_publish_command = {
    .name = "publish",
    .forms = { (const struct cli_form[]){ { PUBLISH_FORM, .run = run_publish }, { 0 } } },
    .usage = "publish NAME ADDRESS",
    .timeout_ms = PUBLISH_TIMEOUT_MS,
    .name_at = 1,
    .takes_folder = true,
};

#define ABSENT(word) &(const struct cli_command){ .name = #word, .lacks = "the command " #word },
static const struct cli_command *const commands[] = { CLI_COMMANDS(CLI_LISTED, ABSENT) NULL };

const struct cli_module cli_module = {
    .commands = commands,
    .about =
        "The command line of Shoal's core, a vector database. It talks to a running shoald, or\n"
        "opens a data directory that no server uses. A NAME names a collection.\n",
    .summary = "This build of Shoal is the database alone, without documents or models.\n"
               "\n"
               "Work with a server:\n"
               "  status, cluster           show its status, and move its shards\n"
               "  collection, search        manage collections, and find the nearest points\n",
    .print_first_screen = help_print_summary,
};
