#include "server/node/node_use.h"

#include "base/log.h"
#include "server/node/node_private.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#define MS_PER_S 1000u

static uint64_t wall_ms(const struct node *n)
{
    return clock_wall_ns(n->config.clock) / NS_PER_MS;
}

/* Stores only a new value, so that threads which search at once keep their cache lines. */
static void store_time(_Atomic uint64_t *place, uint64_t ms)
{
    if (atomic_load_explicit(place, memory_order_relaxed) != ms) {
        atomic_store_explicit(place, ms, memory_order_relaxed);
    }
}

void node_use_note(void *handle)
{
    struct node_shard *h = handle;
    store_time(&h->used_ms, wall_ms(h->node));
    store_time(&h->node->used_ms, clock_mono_ms(h->node->config.clock));
}

static void save(const struct node *n, struct node_shard *h)
{
    char dir[DISK_PATH_MAX];
    const uint64_t ms = atomic_load(&h->used_ms);
    const struct timespec times[2] = {
        { .tv_nsec = UTIME_OMIT },
        { .tv_sec = (time_t)(ms / MS_PER_S), .tv_nsec = (long)(ms % MS_PER_S * NS_PER_MS) },
    };
    if (ms <= h->saved_ms || node__shard_dir(n, h->id, dir, NULL) != SHOAL_OK) {
        return;
    }
    h->saved_ms = ms;
    if (utimensat(AT_FDCWD, dir, times, 0) != 0) {
        log_debug("the last use of a shard was not written down", LOG_U64("shard", h->id),
                  LOG_I64("errno", errno));
    }
}

void node_use_save(struct node *n)
{
    for (size_t i = 0; i < n->shards.len; i++) {
        save(n, n->shards.list[i]);
    }
}

/* A shard without a directory is about to be made, and counts as used now. */
static uint64_t last_use_ms(const struct node *n, struct node_shard *h)
{
    char dir[DISK_PATH_MAX];
    struct stat st;
    save(n, h);
    if (h->saved_ms == 0 && node__shard_dir(n, h->id, dir, NULL) == SHOAL_OK &&
        stat(dir, &st) == 0) {
        h->saved_ms = (uint64_t)st.st_mtim.tv_sec * MS_PER_S +
                      (uint64_t)st.st_mtim.tv_nsec / NS_PER_MS;
    }
    return h->saved_ms != 0 ? h->saved_ms : wall_ms(n);
}

/* The mutex is held, and given away meanwhile. */
static bool has_work(struct node *n, struct node_shard *h)
{
    struct shard_info info;
    if (h->busy || h->leaving || h->split_ns != 0 || h->is_part) {
        return true;
    }
    if (h->shard == NULL) {
        return false;
    }
    struct shard *shard = h->shard;
    h->refs++;
    mutex_unlock(&n->mutex);
    shard_info(shard, &info);
    mutex_lock(&n->mutex);
    h->refs--;
    return info.status == SHARD_YELLOW;
}

static enum shoal_err answer_used(void *node, struct rpc_call *call, struct errbuf *why)
{
    struct node *n = node;
    const uint64_t *within_ms = call->request;
    struct used_shards *used = call->reply;
    const uint64_t now_ms = wall_ms(n);
    SCOPED(buf_release) struct buf ids = buf_make(WIRE_MESSAGE_MAX);
    SCOPED_LOCK(&n->mutex);
    (void)why;
    for (struct node_shard *h = node_shards__after(&n->shards, 0); h != NULL;
         h = node_shards__after(&n->shards, h->id)) {
        const uint64_t used_ms = last_use_ms(n, h);
        if (used_ms > wall_ms(n)) { /* A wrong date would keep it awake until then. */
            h->saved_ms = 0;
            store_time(&h->used_ms, now_ms);
        }
        if (used_ms >= now_ms || now_ms - used_ms < *within_ms || has_work(n, h)) {
            TRY(buf_append(&ids, &h->id, sizeof(h->id)));
        }
    }
    used->len = ids.len / sizeof(*used->ids);
    used->ids = rpc_keep(call, &ids);
    TRY_ALLOC(used->ids);
    return SHOAL_OK;
}

static const struct json_key used_keys[] = {
    { JSON_FIELD_LIST("shards", struct used_shards, ids, len, json_u64_type), .required = true },
};
static const struct json_type used_type = { JSON_OBJECT_TYPE(struct used_shards, used_keys) };
const struct rpc node_used_rpc = { .name = "shard.used",
                                   .request = RPC_ONE("within_ms", uint64_t, json_u64_type),
                                   .reply = &used_type,
                                   .handler = answer_used };

bool node_is_busy(struct node *n, uint64_t within_ms)
{
    const uint64_t used_ms = atomic_load(&n->used_ms);
    bool is_busy = used_ms != 0 && clock_mono_ms(n->config.clock) - used_ms < within_ms;
    SCOPED_LOCK(&n->mutex);
    for (struct node_shard *h = node_shards__after(&n->shards, 0); h != NULL && !is_busy;
         h = node_shards__after(&n->shards, h->id)) {
        is_busy = has_work(n, h);
    }
    return is_busy;
}
