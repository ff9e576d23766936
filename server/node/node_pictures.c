#include "server/node/node_pictures.h"

#include "base/json/json_literal.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/node/node_files.h"

#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>

struct picture {
    uint64_t id;
    struct shard_snapshot *snapshot; /* It has one of these two. */
    struct sealed_spool *spool;
    uint64_t used_ns;
    unsigned readers;
    bool ended; /* freed by the last reader */
    struct picture *next;
};

struct node_pictures {
    struct node_pictures_config config; /* its directory is not used */
    char scratch[DISK_PATH_MAX];
    _Atomic uint64_t next_path;
    atomic_bool cancel;
    struct mutex mutex; /* guards what follows */
    struct picture *list;
    size_t len;
};

static void write_member(struct json_writer *w, const void *value)
{
    const struct snapshot_member *m = value;
    JSON_ADD(w, KV_ARRAY(NULL, KV(NULL, m->segment), KV(NULL, m->bytes), KV(NULL, m->stamp)));
}

static enum shoal_err read_member(struct json_reader *r, const struct json_key *key,
                                  struct json_value v, void *value)
{
    struct snapshot_member *out = value;
    struct json_value number;
    struct json_iter it = json_iter(v);
    const bool fits = json_kind(v) == JSON_ARRAY && json_next(&it, NULL, &number) &&
                      json_u64(number, &out->segment) && json_next(&it, NULL, &number) &&
                      json_u64(number, &out->bytes);
    (void)key;
    if (!fits || !json_next(&it, NULL, &number) || !json_u64(number, &out->stamp)) {
        out->stamp = 0;
    }
    return fits ? SHOAL_OK : json_wrong(r, v, "two numbers");
}

const struct json_type node_picture_member_type = { .size = sizeof(struct snapshot_member),
                                                    .write = write_member,
                                                    .read = read_member };

static uint64_t now_ns(const struct node_pictures *ps)
{
    return clock_mono_ns(ps->config.clock);
}

static void picture_free(struct picture *p)
{
    if (p != NULL) {
        assert(p->readers == 0);
        shard_snapshot_end(p->snapshot);
        sealed_spool_free(p->spool);
        mem_free(p);
    }
}

SCOPE_POINTER(struct picture, picture_free);

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err node_pictures_new(const struct node_pictures_config *config,
                                 struct node_pictures **out, struct errbuf *why)
{
    *out = NULL;
    SCOPED(mem_free) struct node_pictures *ps = mem_calloc(1, sizeof(*ps));
    TRY_ALLOC(ps);
    ps->config = *config;
    TRY(node_path(ps->scratch, why, "%s/scratch", config->dir));
    TRY(config->disk->remove_tree(config->disk->arg, ps->scratch, why));
    mutex_init(&ps->mutex);
    *out = TAKE(ps);
    return SHOAL_OK;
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
    mem_free(ps);
}

/* --- use ------------------------------------------------------------------------------ */

static enum shoal_err find_scratch(struct node_pictures *ps, char path[DISK_PATH_MAX],
                                   struct errbuf *why)
{
    TRY(node_path(path, why, "%s/picture-%" PRIu64, ps->scratch, ps->next_path++));
    return ps->config.disk->make_dir(ps->config.disk->arg, ps->scratch, why);
}

/* Takes *p over on success. */
static enum shoal_err add_picture(struct node_pictures *ps, struct picture **p, uint64_t *id,
                                  struct errbuf *why)
{
    (*p)->id = rand_u64(ps->config.rand);
    (*p)->used_ns = now_ns(ps);
    SCOPED_LOCK(&ps->mutex);
    if (ps->len == NODE_PICTURES_MAX) {
        return err_set(why, SHOAL_EBUSY, "%d snapshots are being taken here already; repeat later",
                       NODE_PICTURES_MAX);
    }
    *id = (*p)->id;
    (*p)->next = ps->list;
    ps->list = TAKE(*p);
    ps->len++;
    return SHOAL_OK;
}

enum shoal_err node_picture_begin(struct node_pictures *ps, struct shard *shard,
                                  const struct snapshot_known *known, const atomic_bool *cancel,
                                  uint64_t *picture, struct snapshot_info *info, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    *picture = 0;
    SCOPED(picture_free) struct picture *p = mem_calloc(1, sizeof(*p));
    TRY_ALLOC(p);
    TRY(find_scratch(ps, path, why));
    TRY(shard_snapshot_begin(shard, path, known, cancel != NULL ? cancel : &ps->cancel,
                             &p->snapshot, why));
    shard_snapshot_info(p->snapshot, info);
    return add_picture(ps, &p, picture, why);
}

enum shoal_err node_picture_seal(struct node_pictures *ps, struct shard *shard,
                                 const struct seal_config *config, uint64_t *picture,
                                 struct snapshot_info *info, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    struct seal_config own = *config;
    own.cancel = &ps->cancel;
    *picture = 0;
    SCOPED(picture_free) struct picture *p = mem_calloc(1, sizeof(*p));
    TRY_ALLOC(p);
    TRY(find_scratch(ps, path, why));
    TRY(sealed_spool_new(shard, &own, path, &p->spool, why));
    sealed_spool_info(p->spool, info);
    return add_picture(ps, &p, picture, why);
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
    SCOPED_LOCK(&ps->mutex);
    struct picture *p = ps->list;
    while (p != NULL && p->id != id) {
        p = p->next;
    }
    if (p != NULL) {
        p->readers++;
    }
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
    const enum shoal_err rc = p->spool != NULL
                                  ? sealed_spool_read(p->spool, member, offset, buf, len, why)
                                  : shard_snapshot_read(p->snapshot, member, offset, buf, len, why);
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
