#include "sync/files.h"

#include "base/disk.h"
#include "base/hash.h"
#include "base/mem.h"
#include "sync/address.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 64
/* A file is read before it is stored, and the clocks of two machines differ. */
#define STORED_SLACK_S 60
/* Read from a pipe at once. */
#define BLOCK_BYTES (256u << 10)

static bool add_path(struct ingest_files *f, const char *path, bool is_named);

/* --- one file ------------------------------------------------------------------------------- */

static const char *without_dots(const char *path)
{
    while (strncmp(path, "./", 2) == 0 && path[2 + strspn(path + 2, "/")] != '\0') {
        path += 2 + strspn(path + 2, "/");
    }
    return path;
}

static void free_file(struct ingest_file *file)
{
    mem_free(file->path);
    mem_free(file->address);
    mem_free(file->id);
    mem_free(file->readers);
    if (file->copy != NULL) {
        (void)fclose(file->copy);
    }
}

/* Takes the file over, also when there is no room for it. */
static bool keep_file(struct ingest_files *f, struct ingest_file file)
{
    bool ok = file.path != NULL && file.address != NULL;
    if (ok && f->len == f->cap) {
        const size_t cap = f->cap == 0 ? 64 : 2 * f->cap;
        struct ingest_file *list = mem_realloc(f->list, cap * sizeof(*list));
        ok = list != NULL;
        f->list = ok ? list : f->list;
        f->cap = ok ? cap : f->cap;
    }
    if (!ok) {
        free_file(&file);
        return false;
    }
    f->list[f->len++] = file;
    return true;
}

int64_t files_changed_ns(const struct stat *st)
{
    return (int64_t)st->st_ctim.tv_sec * 1000000000 + st->st_ctim.tv_nsec;
}

uint64_t files_version(const struct stat *st)
{
    const int64_t parts[] = { files_changed_ns(st), st->st_mtime, st->st_size,
                              (int64_t)st->st_ino };
    return hash64(parts, sizeof(parts));
}

static bool add_file(struct ingest_files *f, const char *path, const struct stat *st, bool is_named)
{
    char *address = address_of(path);
    if (address == NULL && errno != ENOMEM) {
        report_errno(f->report, path, errno); /* it went just now */
        return true;
    }
    return keep_file(f, (struct ingest_file){
                            .path = mem_strdup(without_dots(path)),
                            .address = address,
                            .bytes = (uint64_t)st->st_size,
                            .changed_ns = files_changed_ns(st),
                            .is_named = is_named,
                        });
}

/* --- pipes ---------------------------------------------------------------------------------- */

/* On disk, since nobody knows how much will come. */
static bool add_pipe(struct ingest_files *f, FILE *from, const char *name)
{
    char *block = mem_alloc(BLOCK_BYTES);
    FILE *copy = block == NULL ? NULL : tmpfile();
    uint64_t bytes = 0;
    size_t n = 0;
    while (copy != NULL && (n = fread(block, 1, BLOCK_BYTES, from)) > 0 &&
           fwrite(block, 1, n, copy) == n) {
        bytes += n;
    }
    const bool failed = copy == NULL || n > 0 || ferror(from) != 0 || fflush(copy) != 0;
    const int problem = block == NULL ? ENOMEM : errno;
    mem_free(block);
    if (failed) {
        report_errno(f->report, name, problem);
        if (copy != NULL) {
            (void)fclose(copy);
        }
        return true;
    }
    return keep_file(f, (struct ingest_file){ .path = mem_strdup(name),
                                              .address = mem_strdup(name),
                                              .copy = copy,
                                              .bytes = bytes,
                                              .is_named = true });
}

bool files_add_input(struct ingest_files *f, const char *name)
{
    return add_pipe(f, stdin, name);
}

static bool open_pipe(struct ingest_files *f, const char *path)
{
    FILE *from = fopen(path, "rb");
    if (from == NULL) {
        report_errno(f->report, path, errno);
        return true;
    }
    const bool ok = add_pipe(f, from, path);
    (void)fclose(from);
    return ok;
}

/* --- folders -------------------------------------------------------------------------------- */

static bool on_any_name(void *is_empty, const char *name)
{
    (void)name;
    *(bool *)is_empty = false;
    return false;
}

bool files_is_unmounted(const char *folder, int64_t stored_s)
{
    const struct disk *disk = disk_real();
    struct statx st;
    bool is_empty = true;
    if (statx(AT_FDCWD, folder, 0, STATX_BASIC_STATS | STATX_BTIME, &st) != 0) {
        return false;
    }
    const bool is_unused = (st.stx_mask & STATX_BTIME) != 0 &&
                           st.stx_mtime.tv_sec == st.stx_btime.tv_sec &&
                           st.stx_mtime.tv_nsec == st.stx_btime.tv_nsec;
    return (is_unused || st.stx_ctime.tv_sec + STORED_SLACK_S < stored_s) &&
           disk->list_dir(disk->arg, folder, on_any_name, &is_empty, NULL) == SHOAL_OK && is_empty;
}

struct file_listing {
    struct ingest_files *files;
    const char *dir;
    bool ok;
};

/* In a folder, what is neither a file nor a folder is nothing to read: a link that leads nowhere, a
 * socket. */
static bool on_name(void *arg, const char *name)
{
    struct file_listing *l = arg;
    struct ingest_files *f = l->files;
    char path[DISK_PATH_MAX];
    struct stat st;
    if (disk_join(path, sizeof(path), l->dir, name) != SHOAL_OK) {
        report_failed(f->report, name, "its path is too long");
        return true;
    }
    if (lstat(path, &st) != 0) {
        return true; /* it went just now */
    }
    if (!selection_takes(f->selection, without_dots(path), S_ISDIR(st.st_mode))) {
        return true;
    }
    if (S_ISLNK(st.st_mode)) {
        if (stat(path, &st) != 0) {
            return true;
        }
        if (S_ISDIR(st.st_mode)) {
            report_note(f->report, path, FILES_LINK_TO_FOLDER);
            return true;
        }
    }
    l->ok = (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode)) || add_path(f, path, false);
    return l->ok;
}

static bool add_dir(struct ingest_files *f, const char *path)
{
    const struct disk *disk = disk_real();
    struct file_listing l = { .files = f, .dir = path, .ok = true };
    struct errbuf why = { 0 };
    if (f->depth == DEPTH_MAX) {
        report_failed(f->report, path, "too many folders in one another");
        return true;
    }
    if (f->on_folder != NULL) {
        f->on_folder(f->on_folder_arg, path);
    }
    if (!selection_enter(f->selection, path)) {
        return true;
    }
    f->depth++;
    enum shoal_err rc = disk->list_dir(disk->arg, path, on_name, &l, &why);
    f->depth--;
    selection_leave(f->selection);
    if (rc != SHOAL_OK) {
        report_failed(f->report, path, err_why(&why, rc));
    }
    return l.ok;
}

static bool keep_folder(struct ingest_files *f, const char *path)
{
    struct ingest_folder *folders = mem_realloc(f->folders,
                                                (f->folders_len + 1) * sizeof(*folders));
    if (folders == NULL) {
        return false;
    }
    f->folders = folders;
    struct ingest_folder *folder = &folders[f->folders_len];
    *folder = (struct ingest_folder){ .path = mem_strdup(without_dots(path)),
                                      .address = address_of(path) };
    f->folders_len++;
    return folder->path != NULL && folder->address != NULL;
}

/* --- all ------------------------------------------------------------------------------------ */

/* A file that is named by itself may be replaced by another, which shows in its folder. */
static void tell_parent(const struct ingest_files *f, const char *path)
{
    char parent[DISK_PATH_MAX];
    const char *slash = strrchr(path, '/');
    const size_t len = slash == NULL ? 0 : slash == path ? 1 : (size_t)(slash - path);
    if (f->on_folder != NULL) {
        memcpy(parent, len == 0 ? "." : path, len == 0 ? 1 : len);
        parent[len == 0 ? 1 : len] = '\0';
        f->on_folder(f->on_folder_arg, parent);
    }
}

static bool add_path(struct ingest_files *f, const char *path, bool is_named)
{
    struct stat st;
    if (stat(path, &st) != 0) {
        report_errno(f->report, path, errno);
        return true;
    }
    if (S_ISDIR(st.st_mode)) {
        return (!is_named || keep_folder(f, path)) && add_dir(f, path);
    }
    if (S_ISREG(st.st_mode)) {
        if (is_named) {
            tell_parent(f, path);
        }
        return add_file(f, path, &st, is_named);
    }
    if (is_named && S_ISFIFO(st.st_mode)) {
        return open_pipe(f, path);
    }
    report_failed(f->report, path, "neither a file nor a folder");
    return true;
}

bool files_add(struct ingest_files *f, const char *given)
{
    char path[DISK_PATH_MAX];
    size_t len = strlen(given);
    while (len > 1 && given[len - 1] == '/') {
        len--; /* notes/ is notes */
    }
    if (len >= sizeof(path)) {
        report_failed(f->report, given, "its path is too long");
        return true;
    }
    memcpy(path, given, len);
    path[len] = '\0';
    return add_path(f, path, true);
}

static int compare_addresses(const void *a, const void *b)
{
    const struct ingest_file *x = a;
    const struct ingest_file *y = b;
    const int order = strcmp(x->address, y->address);
    return order != 0 ? order : strcmp(x->path, y->path);
}

void files_settle(struct ingest_files *f)
{
    size_t kept = 0;
    if (f->len > 0) {
        qsort(f->list, f->len, sizeof(*f->list), compare_addresses);
    }
    for (size_t i = 0; i < f->len; i++) {
        if (kept > 0 && strcmp(f->list[kept - 1].address, f->list[i].address) == 0) {
            f->list[kept - 1].is_named |= f->list[i].is_named;
            free_file(&f->list[i]);
        } else {
            f->list[kept++] = f->list[i];
        }
    }
    f->len = kept;
}

struct ingest_file *files_find(const struct ingest_files *f, const char *address)
{
    size_t from = 0;
    size_t to = f->len;
    while (from < to) {
        const size_t middle = from + (to - from) / 2;
        const int order = strcmp(f->list[middle].address, address);
        if (order == 0) {
            return &f->list[middle];
        }
        from = order < 0 ? middle + 1 : from;
        to = order < 0 ? to : middle;
    }
    return NULL;
}

void files_release(struct ingest_files *f)
{
    for (size_t i = 0; i < f->len; i++) {
        free_file(&f->list[i]);
    }
    for (size_t i = 0; i < f->folders_len; i++) {
        mem_free(f->folders[i].path);
        mem_free(f->folders[i].address);
    }
    mem_free(f->list);
    mem_free(f->folders);
    f->list = NULL;
    f->folders = NULL;
    f->len = f->cap = f->folders_len = 0;
}
