#include "client/cli/folder.h"

#include "base/mem.h"
#include "base/thread.h"
#include "client/cli/cli.h"
#include "client/cli/folder_stamps.h"
#include "client/cli/progress.h"
#include "client/cli/terminal.h"
#include "client/ingest/collection_store.h"
#include "slm/hub/pull.h"
#include "sync/ingest.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define INGEST_TIMEOUT_MS 3600000
#define PASS_LOOK_NS UINT64_C(50000000)
/* An index's directory is named by so much of the folder's name, and of its path's digest. */
#define NAME_SHOWN_MAX 32
#define DIGEST_SHOWN 16
/* A folder may have thousands of photos. */
#define LEFT_OUT_NAMED 3
#define NOTES_BYTES_MAX (64U << 10)
/* The user of a folder need not hear of its collection. */
#define CREATED_NOTE "created the collection " FOLDER_COLLECTION

struct folder {
    const struct config *options;
    const struct clock *clock;
    char path[PATH_MAX]; /* absolute, without links */
    const char *name;    /* how it is reached from the working directory */
    char index_dir[DISK_PATH_MAX];
    int cwd_fd;

    struct mutex mutex; /* guards all below */
    bool is_open;
    struct folder_server server;
    struct folder_address address;
    struct shoal *db; /* of that address; NULL: none yet */
};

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
    shoal_close(f->db);
    if (f->is_open) {
        folder_server_close(&f->server);
    }
    if (f->cwd_fd >= 0) {
        (void)close(f->cwd_fd);
    }
    mutex_release(&f->mutex);
    mem_free(f);
}

const char *folder_index_dir(const struct folder *f)
{
    return f->index_dir;
}

/* --- the server ------------------------------------------------------------------------------- */

/* The index may lie inside the folder, and must not become a part of itself. */
static enum shoal_err mark_index(const struct folder *f, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    char note[PATH_MAX + DISK_PATH_MAX + 64];
    const enum shoal_err rc = disk_join(path, sizeof(path), f->index_dir, ".shoalignore");
    if (rc != SHOAL_OK || access(path, F_OK) == 0) {
        return rc;
    }
    (void)snprintf(note, sizeof(note), "the index of %s is kept in %s", f->path, f->index_dir);
    cli_note(note);
    return disk->write_whole(disk->arg, path, "*\n", 2, why);
}

static enum shoal_err join(struct folder *f, struct errbuf *why)
{
    struct folder_address now;
    char url[FOLDER_ADDRESS_MAX + 16];
    char text[SHOAL_WHY_MAX];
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
    (void)snprintf(url, sizeof(url), "shoal://%s", now.nng);
    const int status = shoal_open(url, &(struct shoal_options){ .api_key = now.key }, &f->db, text);
    return status == SHOAL_E_OK ? SHOAL_OK : err_set(why, (enum shoal_err)status, "%s", text);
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

/* --- a pass ----------------------------------------------------------------------------------- */

struct folder_pass {
    const struct folder *folder;
    const struct folder_listener *listener;
    struct progress progress;
    bool is_reading; /* Some file has changed. */
    bool has_stored;
    struct buf held; /* notes on what is ignored, with terminators; told if a file has changed */
    uint64_t left_out;
};

static bool is_canceled(const struct folder_listener *l)
{
    return l->is_canceled != NULL && l->is_canceled(l->arg);
}

static void tell_of_file(const char *path, const char *text, size_t len)
{
    char line[PATH_MAX + 1024];
    (void)snprintf(line, sizeof(line), "%s%s%.*s", path == NULL ? "" : path,
                   path == NULL ? "" : ": ", (int)len, text);
    cli_note(line);
}

static void show_progress(struct folder_pass *p, const struct ingest_event *e)
{
    if (!p->is_reading) {
        p->is_reading = true;
        for (size_t at = 0; at < p->held.len; at += strlen(p->held.data + at) + 1) {
            cli_note(p->held.data + at);
        }
        progress_begin(&p->progress, p->folder->clock);
    }
    if (!p->has_stored && e->so_far.stored > 0 && p->listener->on_stored != NULL) {
        p->has_stored = true;
        p->listener->on_stored(p->listener->arg);
    }
    char scan[48] = "";
    if (e->page > 0) {
        (void)snprintf(scan, sizeof(scan), ", OCR of page %" PRIu32 " of %" PRIu32, e->page,
                       e->pages);
    }
    progress_show(&p->progress, e->text_done, e->text_done + e->text_left, false,
                  "%" PRIu64 " of %" PRIu64 " file%s read%s", e->files_done, e->files_total,
                  plural((double)e->files_total), scan);
}

static bool on_event(void *arg, const struct ingest_event *e)
{
    struct folder_pass *p = arg;
    if (e->kind == INGEST_PROGRESS) {
        show_progress(p, e);
    } else if (e->kind == INGEST_NOTE && !p->is_reading) {
        (void)buf_append(&p->held, e->text, strlen(e->text) + 1);
    } else if (e->kind == INGEST_NOTE && strcmp(e->text, CREATED_NOTE) == 0) {
        return true;
    } else if (e->kind == INGEST_NOTE && e->path == NULL &&
               strstr(e->text, PULL_UNDER_WAY) != NULL) {
        progress_show(&p->progress, 0, 0, false, "%s", e->text);
    } else if (e->kind == INGEST_NOTE || e->kind == INGEST_FAILED) {
        tell_of_file(e->path, e->text, strlen(e->text));
    } else if (e->kind == INGEST_LEFT_OUT && p->left_out++ < LEFT_OUT_NAMED) {
        tell_of_file(e->path, e->text, strcspn(e->text, ";"));
    }
    return !is_canceled(p->listener);
}

static void tell_sums(const struct ingest_sums *sums)
{
    const struct {
        uint64_t n;
        const char *what;
    } parts[] = { { sums->stored, "read" },
                  { sums->removed, "removed" },
                  { sums->empty, "without text" },
                  { sums->left_out, "of other kinds left out" },
                  { sums->failed, "failed" } };
    char line[256] = "";
    size_t len = 0;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        const char *noun = parts[i].n == 1 ? " file" : " files";
        if (parts[i].n > 0) {
            len += (size_t)snprintf(line + len, sizeof(line) - len, "%s%" PRIu64 "%s %s",
                                    len == 0 ? "" : ", ", parts[i].n, len == 0 ? noun : "",
                                    parts[i].what);
        }
    }
    if (len > 0) {
        cli_note(line);
    }
}

static enum shoal_err run_pass(struct folder *f, const struct document_store *store,
                               const struct folder_listener *listener, struct errbuf *why)
{
    const struct ingest_paths what = { .paths = &f->name,
                                       .paths_len = 1,
                                       .sync = true,
                                       .mirror = true,
                                       .keep_originals = true, /* for the console's pages */
                                       .include = config_string(f->options, "include"),
                                       .exclude = config_string(f->options, "exclude") };
    struct folder_pass p = { .folder = f, .listener = listener };
    struct folder_stamps stamps;
    struct ingest in;
    bool has_collection = false;
    buf_init(&p.held, NOTES_BYTES_MAX);
    ingest_init(&in, store, &what, on_event, &p);
    in.ocr = config_string(f->options, "ocr");
    in.files.on_folder = listener->on_folder;
    in.files.on_folder_arg = listener->arg;
    enum shoal_err rc = folder_stamps_init(&stamps, f->index_dir, in.ocr, f->clock);
    rc = rc == SHOAL_OK ? store->find(store, &has_collection, why) : rc;
    if (rc == SHOAL_OK && has_collection) {
        folder_stamps_load(&stamps, &in.before);
    }
    rc = rc == SHOAL_OK ? ingest_pass(&in, why) : rc;
    const struct ingest_sums sums = report_sums(&in.report);
    tell_sums(&sums);
    if (rc == SHOAL_OK && (p.is_reading || sums.unchanged + sums.removed > 0)) {
        rc = folder_stamps_save(&stamps, &in.files, why);
    }
    if (rc == SHOAL_OK && !has_collection && sums.stored == 0) {
        rc = err_set(why, SHOAL_ENOTFOUND, "%s has no %stext that can be read", f->path,
                     in.files.folders_len > 0 ? "file with " : "");
    }
    ingest_release(&in);
    buf_release(&p.held);
    return rc;
}

static enum shoal_err await_turn(struct folder *f, const struct folder_listener *listener,
                                 struct errbuf *why)
{
    struct progress progress;
    enum shoal_err rc;
    progress_begin(&progress, f->clock);
    while ((rc = folder_server_begin_pass(&f->server, why)) == SHOAL_EBUSY) {
        if (is_canceled(listener)) {
            return SHOAL_ECANCELED;
        }
        progress_show(&progress, 0, 0, false, "%s", "another command is reading the folder");
        clock_pause_until(f->clock, clock_mono_ns(f->clock) + PASS_LOOK_NS);
    }
    progress_erase();
    return rc;
}

enum shoal_err folder_sync(struct folder *f, const struct folder_listener *listener,
                           struct errbuf *why)
{
    struct shoal *db = NULL;
    enum shoal_err rc = folder_connect(f, INGEST_TIMEOUT_MS, &db, NULL, why);
    rc = rc == SHOAL_OK ? await_turn(f, listener, why) : rc;
    if (rc == SHOAL_OK) {
        const struct collection_store to = collection_store_of(db, FOLDER_COLLECTION, NULL, 1);
        rc = mark_index(f, why);
        rc = rc == SHOAL_OK ? run_pass(f, &to.store, listener, why) : rc;
        progress_erase();
        folder_server_end_pass(&f->server);
    }
    shoal_close(db);
    return rc;
}
