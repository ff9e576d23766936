/* shoal publication ...: those that a server serves, and those that it has written. */
#include "client/cli/admin/publication.h"

#include "base/disk.h"
#include "base/publication_address.h"
#include "base/scan.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The directory need not exist yet. */
static enum shoal_err make_absolute(const char *path, char out[CLI_PATH_MAX], struct errbuf *why)
{
    char dir[PATH_MAX] = "";
    char real[PATH_MAX];
    const char *home = getenv("HOME");
    if (home != NULL && strncmp(path, "~/", 2) == 0) {
        (void)slice_put(dir, sizeof(dir), 0, slice_from_str(home));
        path += 2;
    } else if (path[0] != '/' && getcwd(dir, sizeof(dir)) == NULL) {
        return err_errno(why, errno, "the working directory");
    }
    for (struct slice rest = slice_from_str(path); rest.len > 0;) {
        const struct slice part = line_take(&rest, '/');
        const size_t len = slice_put(dir, sizeof(dir), strlen(dir), SLICE_LIT("/"));
        (void)slice_put(dir, sizeof(dir), len, part);
        if ((slice_is(part, "..") || slice_is(part, ".")) && realpath(dir, real) != NULL) {
            memcpy(dir, real, sizeof(dir));
        } else if (part.len == 0) {
            dir[len - 1] = '\0';
        }
    }
    return snprintf(out, CLI_PATH_MAX, "%s", dir) < CLI_PATH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "the path is too long");
}

/* RFC 3986, section 3.1 */
static bool begins_with_scheme(const char *word)
{
    const char *end = word;
    while (isalnum((unsigned char)*end) || *end == '+' || *end == '-' || *end == '.') {
        end++;
    }
    return isalpha((unsigned char)word[0]) && *end == ':';
}

int publication_address(const char *word, char out[CLI_PATH_MAX])
{
    struct errbuf why = { 0 };
    if (strstr(word, "://") != NULL) {
        return snprintf(out, CLI_PATH_MAX, "%s", word) < CLI_PATH_MAX
                   ? CLI_OK
                   : cli_fail("the address is too long");
    }
    if (begins_with_scheme(word)) {
        cli_notef("\"%s\" is no address; write s3://BUCKET/PREFIX, or for a directory ./%s", word,
                  word);
        return CLI_USAGE;
    }
    if (!folder_is_path(word)) {
        cli_notef("\"%s\" is no address; for a directory write ./%s", word, word);
        return CLI_USAGE;
    }
    return cli_report(make_absolute(word, out, &why), &why);
}

bool publication_is_named(const char *word)
{
    char address[CLI_PATH_MAX];
    char head[DISK_PATH_MAX];
    return strstr(word, "://") != NULL ||
           (folder_is_path(word) && make_absolute(word, address, NULL) == SHOAL_OK &&
            disk_join(head, sizeof(head), address, PUBLICATION_HEAD) == SHOAL_OK &&
            access(head, F_OK) == 0);
}

int publication_keys(const struct cli *cli, char out[MASTER_KEYS_TEXT_MAX])
{
    const struct key_source source = { .file = config_string(cli->options, "key-file"),
                                       .command = config_string(cli->options, "key-command") };
    SCOPED(master_keys_wipe) struct master_keys keys = {};
    struct errbuf why = { 0 };
    CLI_TRY(cli_report(master_keys_load(&source, &keys, &why), &why));
    master_keys_print(&keys, out);
    return CLI_OK;
}

/* --- publishing ------------------------------------------------------------------------------- */

/* The server of folders may have been started by a command with other variables. The first entry
 * makes it forget those even if this command has none, and a later one of its name counts. */
static void put_environment(struct json_writer *w, const void *arg)
{
    (void)arg;
    json_begin_array(w);
    json_put_str(w, "AWS_PROFILE=");
    for (char **variable = environ; *variable != NULL; variable++) {
        if (slice_begins(slice_from_str(*variable), "AWS_")) {
            json_put_str(w, *variable);
        }
    }
    json_end_array(w);
}

static struct json_kv environment_of(const struct cli *cli, const char *address)
{
    return KV_IF(cli->folder != NULL && slice_begins(slice_from_str(address), "s3://"),
                 KV_BY("environment", put_environment, NULL));
}

int publication_publish(const struct cli *cli, const char *address)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    char keys[MASTER_KEYS_TEXT_MAX];
    CLI_TRY(publication_keys(cli, keys));
    CLI_TRY(cli_call(cli, CLI_POST("/publish"),
                     JSON_KVS(KV("address", address), cli_option(cli, "force", "force"),
                              cli_option(cli, "encrypt", "encrypt"),
                              KV_IF(keys[0] != '\0', KV("keys", keys)),
                              cli_option(cli, "grace_s", "grace"), environment_of(cli, address)),
                     &reply));
    if (cli_wants_json(cli)) {
        return cli_print_json(reply.result);
    }
    cli_print(reply.result,
              "published {points:n} point{points:s} ({bytes:size}[{encrypted}, encrypted])");
    printf(" to %s", address);
    cli_print(reply.result,
              "; sent {sent_objects:n} of "
              "{objects:n} object{objects:s} ({sent_bytes:size})"
              "[, and removed {removed_objects:n}]\n"
              "[replaced objects that stay, with what was deleted, until a later publish: "
              "{kept_objects:n}\n]");
    return CLI_OK;
}

static int withdraw(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    char address[CLI_PATH_MAX];
    CLI_TRY(publication_address(cli->words[1], address));
    CLI_TRY(
        cli_call(cli, "POST /v1/publications/withdraw", JSON_KVS(KV("address", address)), &reply));
    if (cli_wants_json(cli)) {
        return cli_print_json(reply.result);
    }
    cli_print(reply.result, "withdrawn; removed {removed_objects:n} object{removed_objects:s}\n");
    return CLI_OK;
}

/* --- the command ------------------------------------------------------------------------------ */

static int attach(struct cli *cli)
{
    char address[CLI_PATH_MAX];
    CLI_TRY(publication_address(cli->words[2], address));
    CLI_TRY(cli_call(cli, "PUT /v1/publications/{collection}",
                     JSON_KVS(KV("address", address), cli_option(cli, "every_s", "every"),
                              cli_option(cli, "max_age_s", "max-age")),
                     NULL));
    if (cli_wants_json(cli)) {
        return cli_print_object(JSON_KVS(KV("attached", cli->subject)));
    }
    printf("attached %s\n", cli->subject);
    return CLI_OK;
}

static int print_list(struct json_value result)
{
    cli_print_each(result, "attached",
                   "{name} is attached from {address}[: {points:n} point{points:s}]"
                   "[, published {published_at}][; {problem}]\n");
    cli_print_each(result, "published",
                   "{collection} was published to {address}[ at {published_at}]\n");
    if (cli_len(result, "attached") + cli_len(result, "published") == 0) {
        puts("no publications");
    }
    return CLI_OK;
}

static const struct cli_form forms[] = {
    { "publication attach NAME ADDRESS", "serves a publication as a read-only collection",
      .run = attach },
    { "publication detach NAME", "stops serving it",
      .route = "DELETE /v1/publications/{collection}", .done = "detached %s" },
    { "publication list", "lists what is attached, and what was published",
      .route = "GET /v1/publications", .print = print_list },
    { "publication withdraw ADDRESS", "removes a publication from its directory or bucket",
      .run = withdraw },
    { 0 },
};

const struct cli_command cli_publication_command = {
    .name = "publication",
    .forms = { forms },
    .usage = "publication attach NAME ADDRESS | detach NAME | list | withdraw ADDRESS",
    .timeout_ms = PUBLISH_TIMEOUT_MS,
};
