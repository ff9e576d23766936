#include "client/cli/folder.h"

#include "base/mem.h"
#include "client/cli/folder_private.h"
#include "client/cli/model_check.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* An index's directory is named by so much of the folder's name, and of its path's digest. */
#define NAME_SHOWN_MAX 32
#define DIGEST_SHOWN 16

/* --- paths ------------------------------------------------------------------------------------ */

bool folder_is_path(const char *word)
{
    return strchr(word, '/') != NULL || strcmp(word, ".") == 0 || strcmp(word, "..") == 0;
}

enum shoal_err folder_data_path(const char *name, char out[DISK_PATH_MAX], struct errbuf *why)
{
    const char *data = getenv("XDG_DATA_HOME");
    const char *home = getenv("HOME");
    int len = DISK_PATH_MAX;
    if (data != NULL && data[0] == '/') {
        len = snprintf(out, DISK_PATH_MAX, "%s/shoal/%s", data, name);
    } else if (home != NULL && home[0] == '/') {
        len = snprintf(out, DISK_PATH_MAX, "%s/.local/share/shoal/%s", home, name);
    }
    return len < DISK_PATH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ENOTFOUND,
                         "there is no place for %s: set HOME or XDG_DATA_HOME", name);
}

/* A client of MCP starts the command without a shell, which would have replaced "~". */
static enum shoal_err resolve(const char *given, char out[PATH_MAX], struct errbuf *why)
{
    char path[PATH_MAX];
    struct stat st;
    const char *home = getenv("HOME");
    const bool is_in_home = home != NULL && strncmp(given, "~/", 2) == 0;
    if (snprintf(path, sizeof(path), "%s%s", is_in_home ? home : "", given + is_in_home) >=
        PATH_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the path is too long");
    }
    if (realpath(path, out) == NULL || stat(out, &st) != 0 || access(out, R_OK) != 0) {
        return err_errno(why, errno, "%s", given);
    }
    return S_ISDIR(st.st_mode) || S_ISREG(st.st_mode)
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "%s is neither a folder nor a file", given);
}

static void mix_in(char digest[DIGEST_HEX_LEN + 1], const char *patterns)
{
    char both[2 * DIGEST_HEX_LEN + 1];
    const struct slice text = slice_from_str(patterns == NULL ? "" : patterns);
    memcpy(both, digest, DIGEST_HEX_LEN);
    digest_of(text.data, text.len, both + DIGEST_HEX_LEN);
    digest_of(both, sizeof(both) - 1, digest);
}

/* Each choice of files has its own index, so that no command finds what it excludes, whatever other
 * commands read meanwhile. */
static enum shoal_err choose_index_dir(struct folder *f, struct errbuf *why)
{
    char digest[DIGEST_HEX_LEN + 1];
    char shown[NAME_SHOWN_MAX + 1];
    char name[sizeof(shown) + DIGEST_SHOWN + 16];
    digest_of(f->path, strlen(f->path), digest);
    mix_in(digest, config_string(f->options, "include"));
    mix_in(digest, config_string(f->options, "exclude"));
    (void)snprintf(shown, sizeof(shown), "%s", f->name);
    for (char *c = shown; *c != '\0'; c++) {
        *c = isascii(*c) && isalnum((unsigned char)*c) ? *c : '_';
    }
    (void)snprintf(name, sizeof(name), "folders/%s-%.*s", shown, DIGEST_SHOWN, digest);
    return folder_data_path(name, f->index_dir, why);
}

static enum shoal_err enter_parent(struct folder *f, struct errbuf *why)
{
    char parent[PATH_MAX];
    const char *last = strrchr(f->path, '/') + 1;
    (void)snprintf(parent, sizeof(parent), "%.*s", (int)(last - f->path), f->path);
    f->name = *last == '\0' ? "." : last;
    f->cwd_fd = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    return chdir(parent) == 0 ? SHOAL_OK : err_errno(why, errno, "%s", parent);
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err folder_new(const char *path, const struct config *options, const struct clock *clock,
                          struct folder **out, struct errbuf *why)
{
    struct folder *f = mem_calloc(1, sizeof(*f));
    *out = NULL;
    if (f == NULL) {
        return SHOAL_ENOMEM;
    }
    f->options = options;
    f->clock = clock;
    f->cwd_fd = -1;
    mutex_init(&f->mutex);
    cond_init(&f->changed);
    enum shoal_err rc = resolve(path, f->path, why);
    rc = rc == SHOAL_OK ? enter_parent(f, why) : rc;
    rc = rc == SHOAL_OK ? choose_index_dir(f, why) : rc;
    if (rc != SHOAL_OK) {
        folder_free(f);
        return rc;
    }
    *out = f;
    return SHOAL_OK;
}

void folder_free(struct folder *f)
{
    if (f == NULL) {
        return;
    }
    mutex_lock(&f->mutex);
    f->is_closing = true;
    cond_broadcast(&f->changed);
    mutex_unlock(&f->mutex);
    thread_join(&f->finisher);
    shoal_close(f->db);
    if (f->is_open) {
        folder_server_close(&f->server);
    }
    if (f->cwd_fd >= 0) {
        (void)close(f->cwd_fd);
    }
    cond_release(&f->changed);
    mutex_release(&f->mutex);
    mem_free(f);
}

const char *folder_index_dir(const struct folder *f)
{
    return f->index_dir;
}

const char *folder_file(const struct folder *f, const char *word, char room[DISK_PATH_MAX])
{
    struct stat st;
    const size_t len = strlen(f->name);
    if (word == NULL) {
        return stat(f->path, &st) == 0 && S_ISREG(st.st_mode) ? f->name : NULL;
    }
    const bool is_id = strncmp(word, f->name, len) == 0 && word[len] == '/' && stat(word, &st) == 0;
    const bool is_within = disk_join(room, DISK_PATH_MAX, f->name, word) == SHOAL_OK &&
                           stat(room, &st) == 0;
    return is_within && !is_id ? room : word;
}

/* --- the server ------------------------------------------------------------------------------- */

static enum shoal_err join(struct folder *f, struct errbuf *why)
{
    struct folder_address now;
    enum shoal_err rc = SHOAL_OK;
    if (!f->is_open) {
        rc = folder_server_open(&f->server, f->index_dir, f->cwd_fd, f->clock, why);
        f->is_open = rc == SHOAL_OK;
        if (!f->is_open) {
            folder_server_close(&f->server);
        }
    }
    rc = rc == SHOAL_OK ? folder_server_join(&f->server, &now, why) : rc;
    if (rc != SHOAL_OK || (f->db != NULL && strcmp(now.key, f->address.key) == 0)) {
        return rc;
    }
    shoal_close(f->db);
    f->address = now;
    if (f->server.child == 0 && config_is_set(f->options, "model")) {
        cli_note("another command has started this folder's server, so its --model counts");
    }
    rc = folder_address_open(&now, &f->db, why);
    return rc == SHOAL_OK ? model_check_give_to_folder(f->db, why) : rc;
}

enum shoal_err folder_connect(struct folder *f, uint32_t timeout_ms, struct shoal **out,
                              struct folder_address *address, struct errbuf *why)
{
    *out = NULL;
    mutex_lock(&f->mutex);
    enum shoal_err rc = join(f, why);
    if (rc == SHOAL_OK && shoal_share(f->db, timeout_ms, out, NULL) != SHOAL_E_OK) {
        rc = SHOAL_ENOMEM;
    }
    if (address != NULL) {
        *address = f->address;
    }
    mutex_unlock(&f->mutex);
    return rc;
}
