/* A directory as a store of backups: an object is a file, written aside and renamed. */
#include "base/mem.h"
#include "server/backup/backup_store.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct dir_store {
    struct backup_store base;
    const struct disk *disk;
    char *dir;
};

static enum shoal_err path_of(const struct dir_store *s, const char *name, char out[DISK_PATH_MAX],
                              struct errbuf *why)
{
    const enum shoal_err rc = disk_join(out, DISK_PATH_MAX, s->dir, name);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "the path of the backups is too long");
}

/* Asks the nearest folder that exists, and cuts the path back to it. */
static bool is_mounted_read_only(char *folder)
{
    while (access(folder, W_OK) != 0) {
        char *slash = strrchr(folder, '/');
        if (errno != ENOENT || strcmp(folder, "/") == 0) {
            return errno == EROFS;
        }
        slash[slash == folder ? 1 : 0] = '\0';
    }
    return false;
}

static enum shoal_err dir_put(struct backup_store *base, const char *name, struct slice bytes,
                              struct errbuf *why)
{
    struct dir_store *s = (struct dir_store *)base;
    char path[DISK_PATH_MAX];
    char folder[DISK_PATH_MAX];
    TRY(path_of(s, name, path, why));
    memcpy(folder, path, sizeof(folder));
    *strrchr(folder, '/') = '\0';
    enum shoal_err rc = s->disk->make_dir(s->disk->arg, folder, why);
    if (rc == SHOAL_OK) {
        rc = s->disk->write_whole(s->disk->arg, path, bytes.data, bytes.len, why);
    }
    if (rc == SHOAL_EIO && is_mounted_read_only(folder)) {
        return err_set(why, rc, "%s; under systemd the unit needs ReadWritePaths=%s",
                       err_why(why, rc), s->dir);
    }
    return rc;
}

static enum shoal_err dir_look(struct backup_store *base, const char *name,
                               struct stored_object *out, struct errbuf *why)
{
    struct dir_store *s = (struct dir_store *)base;
    char path[DISK_PATH_MAX];
    struct stat file;
    TRY(path_of(s, name, path, why));
    if (stat(path, &file) == 0) {
        if (out != NULL) {
            *out = (struct stored_object){ .bytes = (uint64_t)file.st_size };
        }
        return SHOAL_OK;
    }
    return errno == ENOENT || errno == ENOTDIR ? SHOAL_ENOTFOUND
                                               : err_errno(why, errno, "%s", path);
}

static enum shoal_err dir_get(struct backup_store *base, const char *name, struct buf *out,
                              struct errbuf *why)
{
    struct dir_store *s = (struct dir_store *)base;
    char path[DISK_PATH_MAX];
    TRY(dir_look(base, name, NULL, why));
    TRY(path_of(s, name, path, why));
    return s->disk->read_whole(s->disk->arg, path, out, why);
}

/* The new name is a hard link in a folder that exists. */
static enum shoal_err dir_copy(struct backup_store *base, const char *from, const char *to,
                               bool may_share, struct errbuf *why)
{
    struct dir_store *s = (struct dir_store *)base;
    char source[DISK_PATH_MAX];
    char path[DISK_PATH_MAX];
    TRY(may_share ? path_of(s, from, source, why) : SHOAL_EUNSUPPORTED);
    TRY(path_of(s, to, path, why));
    if (link(source, path) != 0 && errno != EEXIST) {
        return err_errno(why, errno, "cannot link %s", path);
    }
    *strrchr(path, '/') = '\0';
    return s->disk->sync_dir(s->disk->arg, path, why);
}

static enum shoal_err dir_remove(struct backup_store *base, const char *name, struct errbuf *why)
{
    struct dir_store *s = (struct dir_store *)base;
    char path[DISK_PATH_MAX];
    const enum shoal_err rc = dir_look(base, name, NULL, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    TRY(path_of(s, name, path, why));
    return s->disk->remove_file(s->disk->arg, path, why);
}

static void dir_free(struct backup_store *base)
{
    struct dir_store *s = (struct dir_store *)base;
    range_source_free(base->ranges);
    mem_free(s->dir);
    mem_free(s);
}

static const struct backup_store_ops ops = {
    .put = dir_put,
    .get = dir_get,
    .look = dir_look,
    .copy = dir_copy,
    .remove = dir_remove,
    .free = dir_free,
};

enum shoal_err backup_store_dir(const char *place, const struct disk *disk,
                                struct backup_store **out, struct errbuf *why)
{
    if (place[0] != '/') {
        return err_set(why, SHOAL_EINVAL, "file://%s: give the whole path, file:///DIR", place);
    }
    struct dir_store *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    disk_restrict(place); /* earlier versions left it open to all */
    s->base.ops = &ops;
    s->disk = disk;
    s->dir = mem_strdup(place);
    const enum shoal_err rc = s->dir == NULL ? SHOAL_ENOMEM
                                             : range_source_directory(place, &s->base.ranges);
    if (rc != SHOAL_OK) {
        dir_free(&s->base);
        return rc;
    }
    *out = &s->base;
    return SHOAL_OK;
}
