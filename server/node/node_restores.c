#include "server/node/node_restores.h"

#include "base/disk.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/node/node_files.h"
#include "server/node/node_private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A shard that is being made now. */
struct making {
    uint64_t shard;
    struct making *next;
};

struct node_restores {
    const struct node_config *config;
    char aside[DISK_PATH_MAX]; /* <data>/restores */
    atomic_bool cancel;
    struct mutex mutex; /* guards what follows */
    struct making *makings;
};

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err node_restores_new(const struct node_config *config, struct node_restores **out)
{
    *out = NULL;
    SCOPED(mem_free) struct node_restores *r = mem_calloc(1, sizeof(*r));
    TRY_ALLOC(r);
    r->config = config;
    TRY(node_path(r->aside, NULL, "%s/restores", config->dir));
    mutex_init(&r->mutex);
    *out = TAKE(r);
    return SHOAL_OK;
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
    mem_free(r);
}

/* --- pieces ----------------------------------------------------------------------------------- */

/* Whoever asks may have seen a newer map than this process. *config gets what the collection says,
 * unless it is NULL. */
static enum shoal_err await_pending(struct node_restores *r, uint64_t shard, uint64_t deadline_ns,
                                    struct shard_config *config, struct errbuf *why)
{
    for (;;) {
        SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(r->config->directory);
        const struct catalog_collection *c = node__collection_of(m, shard);
        if (c != NULL && config != NULL) {
            config->schema = c->schema;
            config->options = c->options;
        }
        if (c != NULL) {
            return catalog_is_pending(c)
                       ? SHOAL_OK
                       : err_set(why, SHOAL_ECONFLICT, "shard %" PRIu64 " is in use", shard);
        }
        const enum shoal_err rc = directory_wait(r->config->directory, m->epoch, deadline_ns);
        if (rc != SHOAL_OK) {
            return err_set(why, rc == SHOAL_ETIMEOUT ? SHOAL_ENOTFOUND : rc,
                           "no restore makes shard %" PRIu64, shard);
        }
    }
}

static enum shoal_err restore_path(const struct node_restores *r, uint64_t shard,
                                   const char *ending, char out[DISK_PATH_MAX], struct errbuf *why)
{
    return node_path(out, why, "%s/%" PRIu64 "%s", r->aside, shard, ending);
}

static enum shoal_err piece_path(const struct node_restores *r, uint64_t shard, size_t member,
                                 char out[DISK_PATH_MAX], struct errbuf *why)
{
    return node_path(out, why, "%s/%" PRIu64 ".in/%zu", r->aside, shard, member);
}

static enum shoal_err write_piece(const char *path, uint64_t offset, struct slice bytes,
                                  struct errbuf *why)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, DISK_FILE_MODE);
    if (fd < 0) {
        return err_errno(why, errno, "cannot open %s", path);
    }
    const int error = disk_write_all(fd, bytes, offset);
    enum shoal_err rc = error == 0 ? SHOAL_OK : err_errno(why, error, "cannot write %s", path);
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
    TRY(await_pending(r, shard, deadline_ns, NULL, why));
    TRY(restore_path(r, shard, ".in", dir, why));
    TRY(piece_path(r, shard, member, path, why));
    TRY(r->config->disk->make_dir(r->config->disk->arg, dir, why));
    return write_piece(path, offset, bytes, why);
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
    TRY(piece_path(s->r, s->shard, member, path, why));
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
    const int error = disk_read_all(s->fd, buf, len, &offset);
    if (error < 0) {
        return err_set(why, SHOAL_ECORRUPT, "not all of a member has come");
    }
    return error == 0 ? SHOAL_OK : err_errno(why, error, "cannot read %s", path);
}

static bool is_being_made(const struct node_restores *r, uint64_t shard)
{
    assert(mutex_is_held(&r->mutex));
    const struct making *k = r->makings;
    while (k != NULL && k->shard != shard) {
        k = k->next;
    }
    return k != NULL;
}

static bool making_begin(struct node_restores *r, struct making *k)
{
    mutex_lock(&r->mutex);
    const bool is_new = !is_being_made(r, k->shard);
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

static enum shoal_err install(const struct shard_config *config, const struct shard_material *from,
                              const atomic_bool *cancel, struct snapshot_info *out,
                              struct errbuf *why)
{
    if (from->sealed != NULL) {
        return sealed_install(config, from->sealed, true, cancel, out, why);
    }
    return from->is_spool
               ? sealed_spool_install(config, &from->members, &from->key, cancel, out, why)
               : shard_snapshot_install(config, &from->members, cancel, out, why);
}

static enum shoal_err make(struct node_restores *r, const struct shard_config *config,
                           const struct shard_material *source, struct snapshot_info *out,
                           struct errbuf *why)
{
    const struct disk *disk = r->config->disk;
    struct piece_source pieces = { .r = r, .shard = config->id, .fd = -1 };
    struct shard_material from = *source;
    from.members.is_new_shard = true;
    if (from.members.read == NULL) {
        from.members.read = read_piece;
        from.members.arg = &pieces;
    }
    TRY(disk->make_dir(disk->arg, r->aside, why));
    TRY(disk->remove_tree(disk->arg, config->dir, why)); /* of an attempt that was cut short */
    const enum shoal_err rc = install(config, &from, &r->cancel, out, why);
    if (pieces.fd >= 0) {
        close(pieces.fd);
    }
    TRY(rc);
    TRY(disk->sync_dir(disk->arg, r->aside, why));
    return disk->sync_dir(disk->arg, r->config->dir, why);
}

enum shoal_err node_restore(struct node_restores *r, uint64_t shard,
                            const struct shard_material *source, uint64_t deadline_ns,
                            struct snapshot_info *out, struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    char pieces[DISK_PATH_MAX];
    struct shard_config config = { .id = shard,
                                   .dir = dir,
                                   .log = r->config->log,
                                   .builders = r->config->builders,
                                   .budget = r->config->budget,
                                   .disk = r->config->disk,
                                   .clock = r->config->clock,
                                   .rand = r->config->rand };
    struct making k = { .shard = shard };
    *out = (struct snapshot_info){ 0 };
    TRY(await_pending(r, shard, deadline_ns, &config, why));
    TRY(restore_path(r, shard, "", dir, why));
    TRY(restore_path(r, shard, ".in", pieces, why));
    if (!making_begin(r, &k)) {
        return err_set(why, SHOAL_EBUSY, "shard %" PRIu64 " is being made already", shard);
    }
    const enum shoal_err rc = make(r, &config, source, out, why);
    making_end(r, &k);
    if (source->members.read == NULL) {
        (void)r->config->disk->remove_tree(r->config->disk->arg, pieces, NULL);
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
    const struct disk *disk = r->config->disk;
    TRY(restore_path(r, shard, "", aside, why));
    TRY(node_path(shards, why, "%s/shards", r->config->dir));
    TRY(node_path(place, why, "%s/%" PRIu64, shards, shard));
    if (!has(aside, SNAPSHOT_MARK)) {
        return has(place, "state.mdb")
                   ? SHOAL_OK
                   : err_set(why, SHOAL_ECORRUPT,
                             "the files that a restore made of it are gone: restore it again");
    }
    TRY(disk->make_dir(disk->arg, shards, why));
    TRY(disk->rename(disk->arg, aside, place, why));
    TRY(disk->sync_dir(disk->arg, shards, why));
    return disk->sync_dir(disk->arg, r->aside, why);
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
    const struct catalog_collection *c = node__collection_of(m, shard);
    SCOPED_LOCK(&r->mutex);
    return is_being_made(r, shard) || (c != NULL && (catalog_is_pending(c) || !pieces));
}

/* The map is taken after the list: what was begun meanwhile was begun because a map names it. */
void node_restores_sweep(struct node_restores *r)
{
    const struct disk *disk = r->config->disk;
    struct names names = { .len = 0 };
    if (disk->list_dir(disk->arg, r->aside, take_name, &names, NULL) != SHOAL_OK) {
        return; /* there is none */
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(r->config->directory);
    for (size_t i = 0; i < names.len && m->epoch > 0; i++) {
        char path[DISK_PATH_MAX];
        if (!is_wanted(r, m, names.ids[i], names.pieces[i]) &&
            restore_path(r, names.ids[i], names.pieces[i] ? ".in" : "", path, NULL) == SHOAL_OK &&
            disk->remove_tree(disk->arg, path, NULL) == SHOAL_OK) {
            log_info("removed what a restore left that was given up", LOG_STR("path", path));
        }
    }
}
