#include "server/node/node_restores.h"

#include "base/disk.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A shard that is being made now. */
struct making {
    uint64_t shard;
    struct making *next;
};

struct node_restores {
    struct node_restores_config config; /* dir is ours */
    char *aside;                        /* <data>/restores */
    atomic_bool cancel;
    struct mutex mutex; /* guards what follows */
    struct making *makings;
};

static const struct disk *disk_of(const struct node_restores *r)
{
    return r->config.base.disk;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err node_restores_new(const struct node_restores_config *config,
                                 struct node_restores **out)
{
    char path[DISK_PATH_MAX];
    *out = NULL;
    struct node_restores *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    r->config = *config;
    r->config.dir = mem_strdup(config->dir);
    mutex_init(&r->mutex);
    enum shoal_err rc = disk_join(path, sizeof(path), config->dir, "restores");
    if (rc != SHOAL_OK) {
        goto fail;
    }
    r->aside = mem_strdup(path);
    if (r->config.dir == NULL || r->aside == NULL) {
        rc = SHOAL_ENOMEM;
        goto fail;
    }
    *out = r;
    return SHOAL_OK;
fail:
    node_restores_free(r);
    return rc;
}

void node_restores_stop(struct node_restores *r)
{
    atomic_store(&r->cancel, true);
}

void node_restores_free(struct node_restores *r)
{
    if (r == NULL) {
        return;
    }
    assert(r->makings == NULL);
    mutex_release(&r->mutex);
    mem_free((char *)(uintptr_t)r->config.dir);
    mem_free(r->aside);
    mem_free(r);
}

/* --- what a map says of a shard --------------------------------------------------------------- */

enum standing { SHARD_UNKNOWN, SHARD_PENDING, SHARD_PLACED };

/* *config gets what the collection says, when it is not NULL. */
static enum standing standing_of(const struct catalog_map *m, uint64_t shard,
                                 struct shard_config *config)
{
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        for (size_t s = 0; s < c->shards_len; s++) {
            if (c->shards[s].id != shard) {
                continue;
            }
            if (config != NULL) {
                config->schema = c->schema;
                config->options = c->options;
            }
            return catalog_is_pending(c) ? SHARD_PENDING : SHARD_PLACED;
        }
    }
    return SHARD_UNKNOWN;
}

/* Whoever asks may have seen a newer map than this process. */
static enum shoal_err await_pending(struct node_restores *r, uint64_t shard, uint64_t deadline_ns,
                                    struct shard_config *config, struct errbuf *why)
{
    for (;;) {
        struct catalog_map *m = directory_map(r->config.directory);
        const enum standing is = standing_of(m, shard, config);
        const uint64_t epoch = m->epoch;
        catalog_map_unref(m);
        if (is == SHARD_PENDING) {
            return SHOAL_OK;
        }
        if (is == SHARD_PLACED) {
            return err_set(why, SHOAL_ECONFLICT, "shard %" PRIu64 " is in use", shard);
        }
        const enum shoal_err rc = directory_wait(r->config.directory, epoch, deadline_ns);
        if (rc != SHOAL_OK) {
            return err_set(why, rc == SHOAL_ETIMEOUT ? SHOAL_ENOTFOUND : rc,
                           "no restore makes shard %" PRIu64, shard);
        }
    }
}

/* --- pieces ----------------------------------------------------------------------------------- */

static enum shoal_err restore_path(const struct node_restores *r, uint64_t shard,
                                   const char *ending, char out[DISK_PATH_MAX], struct errbuf *why)
{
    const int len = snprintf(out, DISK_PATH_MAX, "%s/%" PRIu64 "%s", r->aside, shard, ending);
    return len > 0 && len < DISK_PATH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", r->aside);
}

static enum shoal_err piece_path(const struct node_restores *r, uint64_t shard, size_t member,
                                 char out[DISK_PATH_MAX], struct errbuf *why)
{
    char ending[48];
    (void)snprintf(ending, sizeof(ending), ".in/%zu", member);
    return restore_path(r, shard, ending, out, why);
}

static enum shoal_err write_piece(const char *path, uint64_t offset, struct slice bytes,
                                  struct errbuf *why)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, DISK_FILE_MODE);
    if (fd < 0) {
        return err_errno(why, errno, "cannot open %s", path);
    }
    enum shoal_err rc = SHOAL_OK;
    while (bytes.len > 0) {
        const ssize_t n = pwrite(fd, bytes.data, bytes.len, (off_t)offset);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            rc = err_errno(why, n == 0 ? ENOSPC : errno, "cannot write %s", path);
            break;
        }
        bytes = slice_make(bytes.data + n, bytes.len - (size_t)n);
        offset += (uint64_t)n;
    }
    if (close(fd) != 0 && rc == SHOAL_OK) {
        rc = err_errno(why, errno, "cannot write %s", path);
    }
    return rc;
}

enum shoal_err node_restore_put(struct node_restores *r, uint64_t shard, size_t member,
                                uint64_t offset, struct slice bytes, uint64_t deadline_ns,
                                struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    char path[DISK_PATH_MAX];
    if (member >= SNAPSHOT_MEMBERS_MAX || offset > INT64_MAX - bytes.len) {
        return err_set(why, SHOAL_EINVAL, "a snapshot has no such member or place");
    }
    enum shoal_err rc = await_pending(r, shard, deadline_ns, NULL, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = restore_path(r, shard, ".in", dir, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = piece_path(r, shard, member, path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk_of(r)->make_dir(disk_of(r)->arg, dir, why);
    return rc == SHOAL_OK ? write_piece(path, offset, bytes, why) : rc;
}

/* --- making ----------------------------------------------------------------------------------- */

struct piece_source {
    const struct node_restores *r;
    uint64_t shard;
    size_t member; /* whose file is open */
    int fd;        /* -1: none */
};

static enum shoal_err read_piece(void *arg, size_t member, uint64_t offset, void *buf, size_t len,
                                 struct errbuf *why)
{
    struct piece_source *s = arg;
    char path[DISK_PATH_MAX];
    char *at = buf;
    const enum shoal_err rc = piece_path(s->r, s->shard, member, path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (s->fd < 0 || s->member != member) {
        if (s->fd >= 0) {
            close(s->fd);
        }
        s->member = member;
        s->fd = open(path, O_RDONLY | O_CLOEXEC);
        if (s->fd < 0) {
            return err_errno(why, errno, "cannot open %s", path);
        }
    }
    while (len > 0) {
        const ssize_t n = pread(s->fd, at, len, (off_t)offset);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            return n < 0 ? err_errno(why, errno, "cannot read %s", path)
                         : err_set(why, SHOAL_ECORRUPT, "not all of a member has come");
        }
        at += n;
        len -= (size_t)n;
        offset += (uint64_t)n;
    }
    return SHOAL_OK;
}

static bool making_begin(struct node_restores *r, struct making *k)
{
    bool is_new = true;
    mutex_lock(&r->mutex);
    for (const struct making *o = r->makings; o != NULL; o = o->next) {
        is_new = is_new && o->shard != k->shard;
    }
    if (is_new) {
        k->next = r->makings;
        r->makings = k;
    }
    mutex_unlock(&r->mutex);
    return is_new;
}

static void making_end(struct node_restores *r, const struct making *k)
{
    mutex_lock(&r->mutex);
    for (struct making **at = &r->makings; *at != NULL; at = &(*at)->next) {
        if (*at == k) {
            *at = k->next;
            break;
        }
    }
    mutex_unlock(&r->mutex);
}

static enum shoal_err make(struct node_restores *r, const struct shard_config *config,
                           const struct snapshot_source *source, struct snapshot_info *out,
                           struct errbuf *why)
{
    const struct disk *disk = disk_of(r);
    struct piece_source pieces = { .r = r, .shard = config->id, .fd = -1 };
    struct snapshot_source from = *source;
    from.is_new_shard = true;
    if (from.read == NULL) {
        from.read = read_piece;
        from.arg = &pieces;
    }
    enum shoal_err rc = disk->make_dir(disk->arg, r->aside, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk->remove_tree(disk->arg, config->dir, why); /* of an attempt that was cut short */
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = shard_snapshot_install(config, &from, &r->cancel, out, why);
    if (pieces.fd >= 0) {
        close(pieces.fd);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk->sync_dir(disk->arg, r->aside, why);
    return rc == SHOAL_OK ? disk->sync_dir(disk->arg, r->config.dir, why) : rc;
}

enum shoal_err node_restore(struct node_restores *r, uint64_t shard,
                            const struct snapshot_source *source, uint64_t deadline_ns,
                            struct snapshot_info *out, struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    char pieces[DISK_PATH_MAX];
    struct shard_config config = r->config.base;
    struct making k = { .shard = shard };
    *out = (struct snapshot_info){ 0 };
    enum shoal_err rc = await_pending(r, shard, deadline_ns, &config, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = restore_path(r, shard, "", dir, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = restore_path(r, shard, ".in", pieces, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!making_begin(r, &k)) {
        return err_set(why, SHOAL_EBUSY, "shard %" PRIu64 " is being made already", shard);
    }
    config.id = shard;
    config.dir = dir;
    rc = make(r, &config, source, out, why);
    making_end(r, &k);
    if (source->read == NULL) {
        (void)disk_of(r)->remove_tree(disk_of(r)->arg, pieces, NULL);
    }
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "restoring shard %" PRIu64, shard);
}

/* --- coming to its place ---------------------------------------------------------------------- */

static bool has(const char *dir, const char *name)
{
    char path[DISK_PATH_MAX];
    return disk_join(path, sizeof(path), dir, name) == SHOAL_OK && access(path, F_OK) == 0;
}

enum shoal_err node_restore_adopt(struct node_restores *r, uint64_t shard, struct errbuf *why)
{
    char aside[DISK_PATH_MAX];
    char shards[DISK_PATH_MAX];
    char place[DISK_PATH_MAX];
    const struct disk *disk = disk_of(r);
    enum shoal_err rc = restore_path(r, shard, "", aside, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (snprintf(shards, sizeof(shards), "%.900s/shards", r->config.dir) < 0 ||
        snprintf(place, sizeof(place), "%.950s/%" PRIu64, shards, shard) < 0) {
        return SHOAL_ETOOBIG;
    }
    if (!has(aside, SNAPSHOT_MARK)) {
        return has(place, "state.mdb")
                   ? SHOAL_OK
                   : err_set(why, SHOAL_ECORRUPT,
                             "the files that a restore made of it are gone: restore it again");
    }
    rc = disk->make_dir(disk->arg, shards, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk->rename(disk->arg, aside, place, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk->sync_dir(disk->arg, shards, why);
    return rc == SHOAL_OK ? disk->sync_dir(disk->arg, r->aside, why) : rc;
}

/* --- sweeping --------------------------------------------------------------------------------- */

#define NAMES_MAX 64

struct names {
    uint64_t ids[NAMES_MAX];
    bool pieces[NAMES_MAX];
    size_t len;
};

/* "17" or "17.in"; whatever else lies there is somebody's. */
static bool take_name(void *arg, const char *name)
{
    struct names *n = arg;
    char *end = NULL;
    const unsigned long long id = strtoull(name, &end, 10);
    if (end == name || (*end != '\0' && strcmp(end, ".in") != 0)) {
        return true;
    }
    n->ids[n->len] = id;
    n->pieces[n->len] = *end != '\0';
    return ++n->len < NAMES_MAX;
}

static bool is_wanted(struct node_restores *r, const struct catalog_map *m, uint64_t shard,
                      bool pieces)
{
    const enum standing is = standing_of(m, shard, NULL);
    bool making = false;
    mutex_lock(&r->mutex);
    for (const struct making *k = r->makings; k != NULL; k = k->next) {
        making = making || k->shard == shard;
    }
    mutex_unlock(&r->mutex);
    return making || is == SHARD_PENDING || (is == SHARD_PLACED && !pieces);
}

/* The map is taken after the list: what was begun meanwhile was begun because a map names it. */
void node_restores_sweep(struct node_restores *r)
{
    const struct disk *disk = disk_of(r);
    struct names names = { .len = 0 };
    if (disk->list_dir(disk->arg, r->aside, take_name, &names, NULL) != SHOAL_OK) {
        return; /* there is none */
    }
    struct catalog_map *m = directory_map(r->config.directory);
    for (size_t i = 0; i < names.len && m->epoch > 0; i++) {
        char path[DISK_PATH_MAX];
        if (!is_wanted(r, m, names.ids[i], names.pieces[i]) &&
            restore_path(r, names.ids[i], names.pieces[i] ? ".in" : "", path, NULL) == SHOAL_OK &&
            disk->remove_tree(disk->arg, path, NULL) == SHOAL_OK) {
            log_info("removed what a restore left that was given up", LOG_STR("path", path));
        }
    }
    catalog_map_unref(m);
}
