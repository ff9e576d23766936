#include "server/node/node_pictures.h"

#include "base/mem.h"
#include "base/thread.h"

#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>

struct picture {
    uint64_t id;
    struct shard_snapshot *snapshot;
    uint64_t used_ns;
    unsigned readers;
    bool ended; /* freed by the last reader */
    struct picture *next;
};

struct node_pictures {
    struct node_pictures_config config; /* dir is ours */
    atomic_bool cancel;
    struct mutex mutex; /* guards what follows */
    struct picture *list;
    size_t len;
    uint64_t next_path;
};

static uint64_t now_ns(const struct node_pictures *ps)
{
    return clock_mono_ns(ps->config.clock);
}

static void picture_free(struct picture *p)
{
    if (p != NULL) {
        assert(p->readers == 0);
        shard_snapshot_end(p->snapshot);
        mem_free(p);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err node_pictures_new(const struct node_pictures_config *config,
                                 struct node_pictures **out, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    *out = NULL;
    struct node_pictures *ps = mem_calloc(1, sizeof(*ps));
    if (ps == NULL) {
        return SHOAL_ENOMEM;
    }
    ps->config = *config;
    ps->config.dir = NULL;
    mutex_init(&ps->mutex);
    enum shoal_err rc = disk_join(path, sizeof(path), config->dir, "scratch");
    if (rc != SHOAL_OK) {
        goto fail;
    }
    ps->config.dir = mem_strdup(path);
    if (ps->config.dir == NULL) {
        rc = SHOAL_ENOMEM;
        goto fail;
    }
    rc = config->disk->remove_tree(config->disk->arg, ps->config.dir, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = ps;
    return SHOAL_OK;
fail:
    node_pictures_free(ps);
    return rc;
}

void node_pictures_stop(struct node_pictures *ps)
{
    atomic_store(&ps->cancel, true);
}

void node_pictures_free(struct node_pictures *ps)
{
    if (ps == NULL) {
        return;
    }
    while (ps->list != NULL) {
        struct picture *p = ps->list;
        ps->list = p->next;
        picture_free(p);
    }
    mutex_release(&ps->mutex);
    mem_free((char *)(uintptr_t)ps->config.dir);
    mem_free(ps);
}

/* --- use ------------------------------------------------------------------------------ */

static enum shoal_err new_path(struct node_pictures *ps, char out[DISK_PATH_MAX],
                               struct errbuf *why)
{
    mutex_lock(&ps->mutex);
    const uint64_t n = ps->next_path++;
    mutex_unlock(&ps->mutex);
    const int len = snprintf(out, DISK_PATH_MAX, "%s/picture-%" PRIu64, ps->config.dir, n);
    if (len < 0 || len >= DISK_PATH_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", ps->config.dir);
    }
    return ps->config.disk->make_dir(ps->config.disk->arg, ps->config.dir, why);
}

static enum shoal_err add_picture(struct node_pictures *ps, struct shard_snapshot *snapshot,
                                  uint64_t *id, struct errbuf *why)
{
    struct picture *p = mem_calloc(1, sizeof(*p));
    if (p == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot");
    }
    *p = (struct picture){ .id = rand_u64(ps->config.rand),
                           .snapshot = snapshot,
                           .used_ns = now_ns(ps) };
    enum shoal_err rc = SHOAL_OK;
    mutex_lock(&ps->mutex);
    if (ps->len == NODE_PICTURES_MAX) {
        rc = SHOAL_EBUSY;
    } else {
        p->next = ps->list;
        ps->list = p;
        ps->len++;
        *id = p->id;
    }
    mutex_unlock(&ps->mutex);
    if (rc != SHOAL_OK) {
        mem_free(p);
        return err_set(why, rc, "%d snapshots are being taken here already; repeat later",
                       NODE_PICTURES_MAX);
    }
    return SHOAL_OK;
}

enum shoal_err node_picture_begin(struct node_pictures *ps, struct shard *shard,
                                  const atomic_bool *cancel, uint64_t *picture,
                                  struct snapshot_info *info, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    struct shard_snapshot *snapshot = NULL;
    *picture = 0;
    enum shoal_err rc = new_path(ps, path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = shard_snapshot_begin(shard, path, cancel != NULL ? cancel : &ps->cancel, &snapshot, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = add_picture(ps, snapshot, picture, why);
    if (rc != SHOAL_OK) {
        shard_snapshot_end(snapshot);
        return rc;
    }
    shard_snapshot_info(snapshot, info);
    return SHOAL_OK;
}

/* Mutex held. Takes it off the list; the caller frees it when nobody reads it. */
static struct picture *unlink_picture(struct node_pictures *ps, struct picture **at)
{
    assert(mutex_is_held(&ps->mutex));
    struct picture *p = *at;
    *at = p->next;
    ps->len--;
    p->ended = true;
    return p->readers == 0 ? p : NULL;
}

static struct picture *acquire(struct node_pictures *ps, uint64_t id)
{
    mutex_lock(&ps->mutex);
    struct picture *p = ps->list;
    while (p != NULL && p->id != id) {
        p = p->next;
    }
    if (p != NULL) {
        p->readers++;
    }
    mutex_unlock(&ps->mutex);
    return p;
}

static void release(struct node_pictures *ps, struct picture *p)
{
    mutex_lock(&ps->mutex);
    p->used_ns = now_ns(ps);
    assert(p->readers > 0);
    const bool last = --p->readers == 0 && p->ended;
    mutex_unlock(&ps->mutex);
    if (last) {
        picture_free(p);
    }
}

enum shoal_err node_picture_read(struct node_pictures *ps, uint64_t picture, size_t member,
                                 uint64_t offset, void *buf, size_t len, struct errbuf *why)
{
    struct picture *p = acquire(ps, picture);
    if (p == NULL) {
        return err_set(why, SHOAL_ENOTFOUND,
                       "this snapshot of a shard has ended; nobody read it for long, or the node "
                       "was restarted: repeat the request");
    }
    const enum shoal_err rc = shard_snapshot_read(p->snapshot, member, offset, buf, len, why);
    release(ps, p);
    return rc;
}

void node_picture_end(struct node_pictures *ps, uint64_t picture)
{
    struct picture *ended = NULL;
    mutex_lock(&ps->mutex);
    for (struct picture **at = &ps->list; *at != NULL; at = &(*at)->next) {
        if ((*at)->id == picture) {
            ended = unlink_picture(ps, at);
            break;
        }
    }
    mutex_unlock(&ps->mutex);
    picture_free(ended);
}

void node_pictures_sweep(struct node_pictures *ps)
{
    struct picture *idle = NULL;
    mutex_lock(&ps->mutex);
    const uint64_t now = now_ns(ps);
    for (struct picture **at = &ps->list; *at != NULL;) {
        if ((*at)->readers == 0 && now - (*at)->used_ns > NODE_PICTURE_IDLE_MS * 1000000ull) {
            struct picture *p = unlink_picture(ps, at);
            p->next = idle;
            idle = p;
        } else {
            at = &(*at)->next;
        }
    }
    mutex_unlock(&ps->mutex);
    while (idle != NULL) {
        struct picture *p = idle;
        idle = p->next;
        picture_free(p);
    }
}
