#include "slm/hub/store.h"

#include "base/folder_lock.h"
#include "base/json/json_literal.h"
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

enum shoal_err store_load(const char *dir, bool with_shipped, struct models **out,
                          struct errbuf *why)
{
    *out = mem_calloc(1, sizeof(**out));
    TRY_ALLOC(*out);
    TRY(with_shipped ? store_read_beside_program(*out, why) : SHOAL_OK);
    const enum shoal_err rc = store_read(dir, *out, why);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err store_path(const char *dir, const char *name, const char *end,
                          char out[DISK_PATH_MAX], struct errbuf *why)
{
    const int n = snprintf(out, DISK_PATH_MAX, "%s/%s%s", dir, name, end);
    return n > 0 && n < DISK_PATH_MAX ? SHOAL_OK
                                      : err_set(why, SHOAL_ETOOBIG, "the store's path is too long");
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

static void put_model(struct json_writer *w, const struct listed_model *m)
{
    const bool is_here = m->path[0] != '\0';
    JSON_PUT(
        w, KV("name", m->name), KV("kind", model_kind_word(m->kind)),
        KV_IF(is_here, KV("file", strrchr(m->path, '/') + 1)),
        KV_IF(is_here, KV("sha256", m->sha256)),
        KV_IF(!is_here && m->weights_sha256[0] != '\0', KV("weights_sha256", m->weights_sha256)),
        KV_IF(m->is_on_demand, KV_BOOL("on_demand", true)), KV("dims", m->dim),
        KV("context", m->context), KV("source", m->source),
        KV_IF(m->signature[0] != '\0', KV("signature", m->signature)));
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

/* Puts `model` in the place of the one of this name, or takes that one off if `model` is NULL. The
 * file that is no longer listed is removed. The caller holds the lock. */
static enum shoal_err change_list(const char *dir, const char *name,
                                  const struct listed_model *model, struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    char path[DISK_PATH_MAX];
    SCOPED(buf_release) struct buf text = buf_make(STORE_LIST_MAX);
    SCOPED(mem_free) struct models *list = NULL;
    TRY(store_load(dir, false, &list, why));
    const size_t place = place_of(list, name); /* The first of a kind stays the first. */
    const struct listed_model old = place < list->len ? list->files[place]
                                                      : (struct listed_model){ .dim = 0 };
    if (model == NULL && old.path[0] == '\0') {
        return err_set(why, SHOAL_ENOTFOUND, "%s has no model \"%s\"", dir, name);
    }
    if (place == MODELS_MAX) {
        return err_set(why, SHOAL_EFULL, "%s has %d models already: remove one", dir, MODELS_MAX);
    }
    if (model != NULL) {
        list->files[place] = *model;
        list->len += place == list->len;
    } else {
        list->len--;
        memmove(&list->files[place], &list->files[place + 1], (list->len - place) * sizeof(old));
    }
    TRY(disk_join(path, sizeof(path), dir, STORE_LIST_NAME));
    TRY(store_print(list, &text));
    TRY(disk->write_whole(disk->arg, path, text.data, text.len, why));
    if (model == NULL) {
        const enum shoal_err rc = disk->remove_file(disk->arg, old.path, why);
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    if (old.path[0] != '\0' && strcmp(old.path, model->path) != 0) {
        (void)disk->remove_file(disk->arg, old.path, NULL);
    }
    return SHOAL_OK;
}

/* One process at a time reads the list, changes and writes it: it holds the directory locked. */
static enum shoal_err change(const char *dir, const char *name, const struct listed_model *model,
                             struct errbuf *why)
{
    const struct disk *disk = disk_shared();
    TRY(disk->make_dir(disk->arg, dir, why));
    const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(why, errno, "%s", dir);
    }
    int locked = flock(fd, LOCK_EX);
    while (locked != 0 && errno == EINTR) {
        locked = flock(fd, LOCK_EX);
    }
    const enum shoal_err rc = locked == 0 ? change_list(dir, name, model, why)
                                          : err_errno(why, errno, "%s", dir);
    close(fd); /* gives the lock back */
    return rc;
}

enum shoal_err store_add(const char *dir, const struct listed_model *model, struct errbuf *why)
{
    return change(dir, model->name, model, why);
}

enum shoal_err store_remove(const char *dir, const char *name, struct errbuf *why)
{
    return change(dir, name, NULL, why);
}

/* --- downloads -------------------------------------------------------------------------------- */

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
    if (opened >= 0 && flock(opened, LOCK_EX | LOCK_NB) == 0 && folder_lock_is_at(opened, path)) {
        *fd = opened;
        return SHOAL_OK;
    }
    if (opened >= 0) {
        close(opened);
    }
    return err_set(why, SHOAL_EBUSY, "another process is fetching it now");
}
