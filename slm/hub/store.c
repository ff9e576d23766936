#include "slm/hub/store.h"

#include "base/json/json.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* --- reading ---------------------------------------------------------------------------------- */

static bool take_model(struct json_value v, const char *dir, struct listed_model *out, char *kind,
                       size_t kind_len)
{
    char file[256];
    struct json_value any;
    *out = (struct listed_model){ .dim = json_u32_or(v, "dims", 0),
                                  .context = json_u32_or(v, "context", 0),
                                  .is_on_demand = json_is_true(v, "on_demand") };
    (void)json_copy_string(v, "source", out->source, sizeof(out->source));
    if (!json_copy_string(v, "name", out->name, sizeof(out->name)) ||
        !json_copy_string(v, "kind", kind, kind_len) ||
        (json_get(v, "signature", &any) &&
         !json_copy_string(v, "signature", out->signature, sizeof(out->signature)))) {
        return false;
    }
    if (!json_get(v, "file", &any)) {
        (void)json_copy_string(v, "weights_sha256", out->weights_sha256,
                               sizeof(out->weights_sha256));
        return out->source[0] != '\0';
    }
    return json_copy_string(v, "file", file, sizeof(file)) && strchr(file, '/') == NULL &&
           json_copy_string(v, "sha256", out->sha256, sizeof(out->sha256)) &&
           disk_join(out->path, sizeof(out->path), dir, file) == SHOAL_OK;
}

/* Where a model of this name is, or would be. */
static size_t place_of(const struct models *m, const char *name)
{
    size_t i = 0;
    while (i < m->len && strcmp(m->files[i].name, name) != 0) {
        i++;
    }
    return i;
}

static enum shoal_err take_list(struct json_value list, const char *dir, struct models *out,
                                struct errbuf *why)
{
    struct json_value v;
    size_t entry = 0;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        char kind[32];
        struct listed_model model;
        entry++;
        if (!take_model(v, dir, &model, kind, sizeof(kind))) {
            return err_set(why, SHOAL_EINVAL, "%s/" STORE_LIST_NAME ": entry %zu is malformed", dir,
                           entry);
        }
        if (!model_kind_of(slice_from_str(kind), &model.kind)) {
            log_warn("a model is of a kind that is not known here", LOG_STR("model", model.name),
                     LOG_STR("kind", kind));
            continue;
        }
        const size_t place = place_of(out, model.name);
        if (place == MODELS_MAX) {
            return err_set(why, SHOAL_EFULL, "%s/" STORE_LIST_NAME ": over %d models", dir,
                           MODELS_MAX);
        }
        out->files[place] = model;
        out->len += place == out->len;
    }
    return SHOAL_OK;
}

enum shoal_err store_parse(struct slice text, const char *dir, struct models *out,
                           struct errbuf *why)
{
    struct json_doc *doc = NULL;
    enum shoal_err rc = json_parse(text, &doc, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "%s/" STORE_LIST_NAME, dir);
    }
    rc = take_list(json_root(doc), dir, out, why);
    json_free(doc);
    return rc;
}

enum shoal_err store_read(const char *dir, struct models *out, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char path[DISK_PATH_MAX];
    struct buf text;
    enum shoal_err rc = disk_join(path, sizeof(path), dir, STORE_LIST_NAME);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "the model directory's path is too long");
    }
    buf_init(&text, STORE_LIST_MAX);
    rc = disk->read_whole(disk->arg, path, &text, why);
    rc = rc == SHOAL_OK ? store_parse(buf_slice(&text), dir, out, why) : rc;
    buf_release(&text);
    return rc;
}

enum shoal_err store_own_dir(char out[DISK_PATH_MAX], struct errbuf *why)
{
    return disk_data_path("models", out, why);
}

/* Where a build and an installation keep theirs, seen from the program. */
enum shoal_err store_read_beside_program(struct models *out, struct errbuf *why)
{
    static const char *const places[] = { "/../models", "/../share/shoal/models" };
    char program[DISK_PATH_MAX];
    const ssize_t n = readlink("/proc/self/exe", program, sizeof(program) - 1);
    if (n <= 0) {
        return SHOAL_OK;
    }
    program[n] = '\0';
    char *slash = strrchr(program, '/');
    if (slash != NULL) {
        *slash = '\0';
    }
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        char dir[DISK_PATH_MAX];
        const int len = snprintf(dir, sizeof(dir), "%s%s", program, places[i]);
        if (len < 0 || (size_t)len >= sizeof(dir)) {
            continue;
        }
        const enum shoal_err rc = store_read(dir, out, why);
        if (rc != SHOAL_ENOTFOUND) {
            return rc;
        }
    }
    err_clear(why);
    return SHOAL_OK;
}

const struct listed_model *store_find(const struct models *m, enum model_kind kind,
                                      struct slice name)
{
    for (size_t i = 0; i < m->len; i++) {
        const struct listed_model *f = &m->files[i];
        const char *const names[] = { f->name, f->source };
        for (size_t k = 0; f->kind == kind && k < 2; k++) {
            if (name.len == 0 ||
                (strlen(names[k]) == name.len && strncasecmp(names[k], name.data, name.len) == 0)) {
                return f;
            }
        }
    }
    return NULL;
}

const struct listed_model *store_find_name(const struct models *m, const char *name)
{
    const size_t place = place_of(m, name);
    return place < m->len ? &m->files[place] : NULL;
}

/* --- changing --------------------------------------------------------------------------------- */

/* One process at a time reads the list, changes and writes it: it holds the directory locked, until
 * it closes *fd. */
static enum shoal_err lock(const char *dir, int *fd, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    enum shoal_err rc = disk->make_dir(disk->arg, dir, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*fd < 0) {
        return err_errno(why, errno, "%s", dir);
    }
    while (flock(*fd, LOCK_EX) != 0) {
        if (errno != EINTR) {
            rc = err_errno(why, errno, "%s", dir);
            close(*fd);
            return rc;
        }
    }
    return SHOAL_OK;
}

static void put_model(struct json_writer *w, const struct listed_model *m)
{
    json_begin_object(w);
    json_member_str(w, "name", m->name);
    json_member_str(w, "kind", model_kind_word(m->kind));
    if (m->path[0] != '\0') {
        json_member_str(w, "file", strrchr(m->path, '/') + 1);
        json_member_str(w, "sha256", m->sha256);
    } else if (m->weights_sha256[0] != '\0') {
        json_member_str(w, "weights_sha256", m->weights_sha256);
    }
    if (m->is_on_demand) {
        json_member_bool(w, "on_demand", true);
    }
    json_member_u64(w, "dims", m->dim);
    json_member_u64(w, "context", m->context);
    json_member_str(w, "source", m->source);
    if (m->signature[0] != '\0') {
        json_member_str(w, "signature", m->signature);
    }
    json_end_object(w);
}

enum shoal_err store_print(const struct models *m, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    json_begin_array(&w);
    for (size_t i = 0; i < m->len; i++) {
        put_model(&w, &m->files[i]);
    }
    json_end_array(&w);
    return out->failed;
}

static enum shoal_err write_list(const char *dir, const struct models *m, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char path[DISK_PATH_MAX];
    struct buf text;
    enum shoal_err rc = disk_join(path, sizeof(path), dir, STORE_LIST_NAME);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&text, STORE_LIST_MAX);
    rc = store_print(m, &text);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = disk->write_whole(disk->arg, path, text.data, text.len, why);
done:
    buf_release(&text);
    return rc;
}

/* The list without the model of this name; *old is where its file is, or "". */
static enum shoal_err read_without(const char *dir, const char *name, struct models *out, char *old,
                                   struct errbuf *why)
{
    old[0] = '\0';
    out->len = 0;
    const enum shoal_err rc = store_read(dir, out, why);
    for (size_t i = 0; i < out->len; i++) {
        if (strcmp(out->files[i].name, name) == 0) {
            memcpy(old, out->files[i].path, DISK_PATH_MAX);
            out->len--;
            memmove(&out->files[i], &out->files[i + 1], (out->len - i) * sizeof(out->files[0]));
            break;
        }
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err store_add(const char *dir, const struct listed_model *model, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char old[DISK_PATH_MAX];
    int fd = -1;
    struct models *list = mem_calloc(1, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = lock(dir, &fd, why);
    if (rc != SHOAL_OK) {
        mem_free(list);
        return rc;
    }
    rc = store_read(dir, list, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        goto done;
    }
    const size_t place = place_of(list, model->name); /* The first of a kind stays the first. */
    if (place == MODELS_MAX) {
        rc = err_set(why, SHOAL_EFULL, "%s has %d models already: remove one", dir, MODELS_MAX);
        goto done;
    }
    memcpy(old, list->files[place].path, sizeof(old));
    list->files[place] = *model;
    list->len += place == list->len;
    rc = write_list(dir, list, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (old[0] != '\0' && strcmp(old, model->path) != 0) {
        (void)disk->remove_file(disk->arg, old, NULL);
    }
done:
    close(fd); /* gives the lock back */
    mem_free(list);
    return rc;
}

enum shoal_err store_remove(const char *dir, const char *name, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char old[DISK_PATH_MAX];
    int fd = -1;
    struct models *list = mem_calloc(1, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = lock(dir, &fd, why);
    if (rc != SHOAL_OK) {
        mem_free(list);
        return rc;
    }
    rc = read_without(dir, name, list, old, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (old[0] == '\0') {
        rc = err_set(why, SHOAL_ENOTFOUND, "%s has no model \"%s\"", dir, name);
        goto done;
    }
    rc = write_list(dir, list, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = disk->remove_file(disk->arg, old, why);
    rc = rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
done:
    close(fd);
    mem_free(list);
    return rc;
}

/* --- downloads -------------------------------------------------------------------------------- */

static bool is_file_at(int fd, const char *path)
{
    struct stat opened;
    struct stat named;
    return fstat(fd, &opened) == 0 && stat(path, &named) == 0 && opened.st_dev == named.st_dev &&
           opened.st_ino == named.st_ino;
}

enum shoal_err store_lock_folder(const char *path, int *fd, struct errbuf *why)
{
    *fd = -1;
    if (mkdir(path, 0755) != 0 && errno != EEXIST) {
        return err_errno(why, errno, "%s", path);
    }
    /* Between any two of these steps the last holder may remove the folder. */
    const int opened = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (opened < 0 && errno != ENOENT) {
        return err_errno(why, errno, "%s", path);
    }
    if (opened >= 0 && flock(opened, LOCK_EX | LOCK_NB) == 0 && is_file_at(opened, path)) {
        *fd = opened;
        return SHOAL_OK;
    }
    if (opened >= 0) {
        close(opened);
    }
    return err_set(why, SHOAL_EBUSY, "another process is fetching it now");
}
