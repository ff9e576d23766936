/* shoal publish, of a folder or a collection. */
#include "client/cli/admin/publication.h"
#include "client/cli/folders/refresh.h"

/* A folder cannot be the address, since commands would then take it for the publication. */
static int check_address(const struct cli *cli, const char *address)
{
    const struct folder_files *named = folder_named(cli->folder);
    char path[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    if (address[0] != '/') {
        return CLI_OK;
    }
    CLI_TRY(cli_report(folder_resolve(address, path, &why), &why));
    for (size_t i = 0; i < named->len; i++) {
        if (strcmp(named->paths[i], path) == 0) {
            return cli_fail("a folder cannot be its own publication; name another directory");
        }
    }
    return cli_report(folder_will_write(cli->folder, path), NULL);
}

/* The ids of the documents begin where the paths part. */
static int check_names(const struct folder_files *named)
{
    char home[DISK_PATH_MAX];
    if (named->len == 1 || folder_resolve("~/", home, NULL) != SHOAL_OK) {
        return CLI_OK;
    }
    for (size_t i = 0; i < named->len; i++) {
        if (folder_contains(home, named->paths[i]) && folder_base_len(named) < strlen(home)) {
            return cli_fail("the names of these files would show your home directory; publish "
                            "paths that are all within it, or all outside it");
        }
    }
    return CLI_OK;
}

/* A publication has all of an index, so the folder gets one without other files. The session's
 * handle may then do everything. */
static int publish(struct cli *cli)
{
    const struct folder_wait wait = { .needs_all = !config_bool(cli->options, "force") };
    char address[CLI_PATH_MAX];
    CLI_TRY(publication_address(cli->words[1], address));
    if (cli->folder == NULL) {
        return publication_publish(cli, address);
    }
    CLI_TRY(check_address(cli, address));
    CLI_TRY(check_names(folder_named(cli->folder)));
    folder_want_publishing(cli->folder);
    CLI_TRY(cli_refresh(cli, &wait));
    return publication_publish(cli, address);
}

static const struct cli_form forms[] = {
    { "publish FOLDER ADDRESS", "embeds a folder, and writes its index to a directory or a bucket",
      .run = publish },
    { PUBLISH_FORM, .run = publish },
    { 0 },
};

const struct cli_command cli_publish_command = {
    .name = "publish",
    .forms = { forms },
    .usage = "publish NAME ADDRESS, or shoal publish FOLDER ADDRESS",
    .timeout_ms = PUBLISH_TIMEOUT_MS,
    .name_at = 1,
    .takes_folder = true,
};
