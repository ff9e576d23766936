/* shoal ui: opens the console in a browser. For a folder it stays, to keep the server running. */
#include "base/old_glibc.h"
#include "client/cli/core/command.h"
#include "client/cli/core/hints.h"
#include "client/cli/core/options.h"
#include "client/cli/core/progress.h"
#include "client/cli/core/terminal.h"
#include "client/cli/folders/folder_port.h"
#include "client/cli/folders/refresh.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define URL_MAX 2048
#define LOOK_NS UINT64_C(1000000000)
#define DEFAULT_NNG_PORT ":6334"
#define DEFAULT_HTTP_PORT ":6333"

/* --- the browser ------------------------------------------------------------------------------ */

static bool is_set(const char *variable)
{
    const char *value = getenv(variable);
    return value != NULL && value[0] != '\0';
}

/* Without a display, xdg-open would start a browser for terminals, which cannot show the console.
 * The browser gets a session of its own, so that Ctrl-C here does not close it. */
static void open_browser(const char *target)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    pid_t pid;
    char *browser = getenv("BROWSER");
    const bool is_chosen = browser != NULL && browser[0] != '\0';
    if (!is_chosen && !is_set("DISPLAY") && !is_set("WAYLAND_DISPLAY")) {
        return;
    }
    char *const argv[] = { is_chosen ? browser : "xdg-open", (char *)target, NULL };
    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawnattr_init(&attributes);
    (void)sigemptyset(&none);
    (void)posix_spawnattr_setsigmask(&attributes, &none);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
    int error = posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO && error == 0; fd++) {
        error = posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
    }
    error = error == 0 ? posix_spawnp(&pid, argv[0], &actions, &attributes, argv, environ) : error;
    if (error != 0) {
        struct errbuf why = { 0 };
        cli_note(err_why(&why, err_errno(&why, error, "open the address yourself: %s", argv[0])));
    }
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&actions);
}

static void print_url(const char *url)
{
    progress_erase();
    printf("%s%s%s\n", terminal_style(stdout, STYLE_LINK), url,
           terminal_style(stdout, STYLE_PLAIN));
    (void)fflush(stdout);
}

/* --- a folder --------------------------------------------------------------------------------- */

/* Every user can read a browser's command line. So that names a private file, which leads on to the
 * address with the key. */
static enum shoal_err open_by_file(const char *dir, const char *url, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    char page[2 * (URL_MAX + FOLDER_TOKEN_MAX) + 256];
    const int len = snprintf(page, sizeof(page),
                             "<!doctype html>\n<title>Shoal</title>\n"
                             "<meta http-equiv=\"refresh\" content=\"0;url=%s\">\n"
                             "<a href=\"%s\">Open the console</a>\n",
                             url, url);
    TRY(disk_join(path, sizeof(path), dir, "console.html"));
    TRY(disk->write_whole(disk->arg, path, page, (size_t)len, why));
    open_browser(path);
    return SHOAL_OK;
}

/* Its key only reads, since the index follows the files. */
static enum shoal_err show_console(struct folder_port *port, const struct folder_session *s,
                                   struct errbuf *why)
{
    char name[CLI_PATH_MAX] = "";
    char url[URL_MAX + FOLDER_TOKEN_MAX];
    TRY(folder_port_serve(port, s, true, why));
    (void)cli_escape(name, sizeof(name), s->collection);
    (void)snprintf(url, sizeof(url), "%s/dashboard?collection=%s#key=%s", port->url, name,
                   s->token);
    cli_note("the console is at this address, and follows the folder until Ctrl-C:");
    print_url(url);
    return open_by_file(s->dir, url, why);
}

/* Opens the console once for each server, and tells what that reads. It tells a failure once. */
static int follow_folder(struct cli *cli)
{
    struct folder_wait wait = { .limit_ns = LOOK_NS };
    struct folder_address shown = { .key = "" };
    SCOPED(folder_port_close) struct folder_port port = { .url = "" };
    struct errbuf told = { 0 };
    for (;;) {
        struct errbuf why = { 0 };
        enum shoal_err rc = folder_await(cli, cli->session, &wait, &why);
        if (rc == SHOAL_OK && strcmp(shown.key, cli->session->address.key) != 0) {
            shown = cli->session->address;
            wait.limit_ns = 0;
            rc = show_console(&port, cli->session, &why);
        }
        if (rc != SHOAL_OK && port.url[0] == '\0') {
            return cli_fail(err_why(&why, rc));
        }
        if (rc != SHOAL_OK && strcmp(why.text, told.text) != 0) {
            (void)cli_fail(err_why(&why, rc));
        }
        told = why;
        clock_pause_until(cli->clock, clock_mono_ns(cli->clock) + LOOK_NS);
    }
}

/* --- a server --------------------------------------------------------------------------------- */

/* The address of the binary port tells that of the HTTP port only if it is the default. */
static bool find_http(const char *url, char out[URL_MAX])
{
    const size_t port_len = strlen(DEFAULT_NNG_PORT);
    size_t len = strcspn(url, "?");
    while (len > 0 && url[len - 1] == '/') {
        len--;
    }
    if (strncmp(url, "http", 4) == 0) {
        return snprintf(out, URL_MAX, "%.*s", (int)len, url) < URL_MAX;
    }
    const size_t scheme_len = strlen("shoal");
    return strncmp(url, "shoal://", scheme_len + 3) == 0 &&
           strncmp(url + len - port_len, DEFAULT_NNG_PORT, port_len) == 0 &&
           snprintf(out, URL_MAX, "%s%.*s" DEFAULT_HTTP_PORT,
                    strchr(url, '?') != NULL ? "https" : "http", (int)(len - scheme_len - port_len),
                    url + scheme_len) < URL_MAX;
}

/* A server that wants a key will do if none was given, since the console asks for one. */
static int check_server(struct cli *cli)
{
    char why[SHOAL_WHY_MAX];
    char *json = NULL;
    const int status = shoal_call(cli->db, "GET", "/collections", NULL, &json, why);
    shoal_text_free(json);
    if (status == SHOAL_E_DENIED && cli_api_key(cli->options) == NULL) {
        cli_note("the server wants a key, which the console asks for");
        return CLI_OK;
    }
    if (status == SHOAL_E_OK) {
        return cli->words_len == 1 ? cli_check_collection(cli) : CLI_OK;
    }
    (void)cli_fail(why);
    if (status == SHOAL_E_UNAVAILABLE && cli->words_len == 0) {
        cli_note("a folder needs no server: shoal ui ./notes");
    }
    return CLI_FAILED;
}

static int open_server(struct cli *cli)
{
    char server[URL_MAX];
    char name[CLI_PATH_MAX] = "";
    char url[URL_MAX + CLI_PATH_MAX + 32];
    if (!find_http(config_string(cli->options, "url"), server)) {
        return cli_fail("the console is on a server's HTTP port: give --url http://HOST:PORT, or "
                        "a folder such as ./notes");
    }
    if (cli->words_len == 1 && !cli_escape(name, sizeof(name), cli->words[0])) {
        return cli_fail("the collection's name is too long");
    }
    const int code = check_server(cli);
    if (code == CLI_OK) {
        (void)snprintf(url, sizeof(url), "%s/dashboard%s%s", server,
                       name[0] == '\0' ? "" : "?collection=", name);
        print_url(url);
        open_browser(url);
    }
    return code;
}

static int run_ui(struct cli *cli)
{
    return cli->folder != NULL ? follow_folder(cli) : open_server(cli);
}

static const struct cli_form forms[] = {
    { "ui FOLDER", "opens the console on a folder, and watches it until Ctrl-C", .run = run_ui },
    { "ui [NAME]", "opens the server's console", .run = run_ui },
    { 0 },
};

const struct cli_command cli_ui_command = {
    .name = "ui",
    .forms = { forms },
    .usage = "ui [NAME], or shoal ui FOLDER",
    .name_at = 1,
    .takes_folder = true,
};
