#include "server/node/replica_copy.h"

#include "base/job.h"
#include "base/json/json_codec.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/node/node_files.h"
#include "server/node/node_private.h"
#include "server/node/replica_delta.h"
#include "shard/segment/segment.h"
#include "shard/upkeep/build_budget.h"

#include <assert.h>
#include <inttypes.h>
#include <unistd.h>

#define DESCRIPTION_MAX (8u << 20)

/* Where a picture is, and what it has. */
struct description {
    uint64_t node;
    uint64_t picture;
    const struct snapshot_member *members;
    size_t members_len;
};

static const struct json_key description_keys[] = {
    { JSON_FIELD("node", struct description, node), .required = true },
    { JSON_FIELD("picture", struct description, picture), .required = true },
    { NODE_PICTURE_MEMBERS(struct description, members, members_len) },
};
static const struct json_type description_type = { JSON_OBJECT_TYPE(struct description,
                                                                    description_keys) };

struct state_describe {
    struct job job;
    struct shard *shard;
    uint64_t first;
    rlog_described *done;
    void *done_arg;
    /* What was described last, for a follower that is asked again while it still reads it. */
    uint64_t picture, index;
    struct buf text;
};

struct state_fetch {
    struct job job;
    uint64_t index;
    char *text;
    rlog_fetched *done;
    void *done_arg;
    /* What one try leaves to the next: */
    struct replica_delta delta;
    bool fetches_all;
};

struct replica_copy {
    const struct node *node;
    struct shard_config shard; /* its directory is `place` */
    char place[DISK_PATH_MAX];
    char incoming[DISK_PATH_MAX];
    atomic_bool cancel;
    _Atomic uint64_t waits;   /* index of the state that is to take the shard's place; 0: none */
    _Atomic uint64_t offered; /* the picture that was described last; 0: none */
    struct shard *_Atomic own;
    struct state_describe describing;
    struct state_fetch fetching;
};

enum shoal_err replica_copy_new(const struct node *n, const struct shard_config *shard,
                                struct replica_copy **out)
{
    *out = NULL;
    SCOPED(mem_free) struct replica_copy *r = mem_calloc(1, sizeof(*r));
    TRY_ALLOC(r);
    r->node = n;
    r->shard = *shard;
    r->shard.dir = r->place;
    r->shard.collection = NULL; /* it may have another name by then */
    r->describing.text = buf_make(DESCRIPTION_MAX);
    TRY(node_path(r->place, NULL, "%s", shard->dir));
    TRY(node_path(r->incoming, NULL, "%s/incoming/%" PRIu64, n->config.dir, shard->id));
    *out = TAKE(r);
    return SHOAL_OK;
}

enum shoal_err replica_copy_remove(const struct disk *disk, const char *data_dir, uint64_t shard,
                                   struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    TRY(node_path(dir, why, "%s/incoming/%" PRIu64, data_dir, shard));
    return disk->remove_tree(disk->arg, dir, why);
}

void replica_copy_set_shard(struct replica_copy *r, struct shard *shard)
{
    atomic_store(&r->own, shard);
}

void replica_copy_stop(struct replica_copy *r)
{
    atomic_store(&r->cancel, true);
}

void replica_copy_free(struct replica_copy *r)
{
    if (r == NULL) {
        return;
    }
    replica_copy_stop(r);
    job_stop(&r->describing.job);
    job_stop(&r->fetching.job);
    if (r->describing.picture != 0) {
        node_picture_end(r->node->pictures, r->describing.picture);
    }
    replica_delta_release(&r->fetching.delta);
    buf_release(&r->describing.text);
    mem_free(r);
}

/* --- describing ------------------------------------------------------------------------------- */

/* Keeps the shard as it is now, and describes it in a text that another replica can follow. */
static enum shoal_err take_picture(struct replica_copy *r, struct errbuf *why)
{
    struct state_describe *d = &r->describing;
    struct snapshot_info info;
    node_picture_end(r->node->pictures, d->picture);
    TRY(node_picture_begin(r->node->pictures, d->shard, NULL, &r->cancel, &d->picture, &info, why));
    const struct description text = { r->node->id, d->picture, info.members, info.members_len };
    d->index = info.applied;
    buf_reset(&d->text);
    const enum shoal_err rc = json_encode(&description_type, &text, &d->text);
    atomic_store(&r->offered, d->picture); /* not earlier: `info` ends with the picture */
    return rc;
}

void replica_copy_settle(struct replica_copy *r)
{
    const uint64_t picture = atomic_exchange(&r->offered, 0);
    if (picture != 0) {
        node_picture_end(r->node->pictures, picture);
    }
}

/* Whoever reads it keeps it alive. */
static bool is_there(const struct replica_copy *r)
{
    char none;
    return r->describing.picture != 0 && r->describing.index >= r->describing.first &&
           node_picture_read(r->node->pictures, r->describing.picture, 0, 0, &none, 0, NULL) ==
               SHOAL_OK;
}

static enum shoal_err describe(void *arg, struct errbuf *why)
{
    struct replica_copy *r = arg;
    struct state_describe *d = &r->describing;
    const enum shoal_err rc = is_there(r) ? SHOAL_OK : take_picture(r, why);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
        log_warn("a replica that was away cannot be given the shard yet",
                 LOG_U64("shard", r->shard.id), LOG_ERR(rc, why));
    }
    d->done(d->done_arg, rc, d->index, buf_slice(&d->text));
    return rc;
}

void replica_copy_describe(void *arg, struct shard *shard, uint64_t first, rlog_described *done,
                           void *done_arg)
{
    struct replica_copy *r = arg;
    struct state_describe *d = &r->describing;
    job_stop(&d->job); /* it has called back, and ends */
    d->shard = shard;
    d->first = first;
    d->done = done;
    d->done_arg = done_arg;
    d->job = (struct job){ .name = "describe", .run = describe, .arg = r, .is_low_priority = true };
    if (job_start(&d->job, NULL) != SHOAL_OK) {
        done(done_arg, SHOAL_EBUSY, 0, slice_make(NULL, 0));
    }
}

/* --- fetching --------------------------------------------------------------------------------- */

/* Without its own parts the replica fetches all, so a failure here stops nothing. */
static void index_own(struct replica_copy *r, const char *scratch)
{
    struct state_fetch *f = &r->fetching;
    struct shard *own = atomic_load(&r->own);
    struct errbuf why = { 0 };
    if (f->fetches_all || f->delta.own != NULL || own == NULL || shard_applied(own) == 0) {
        return;
    }
    const enum shoal_err rc = replica_delta_index(&f->delta, own, scratch, &r->cancel, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
        log_warn("a replica cannot use its own files, and fetches the whole shard",
                 LOG_U64("shard", r->shard.id), LOG_ERR(rc, &why));
    }
}

static enum shoal_err install(struct replica_copy *r, const struct catalog_collection *of,
                              struct piece_reader *pieces, struct errbuf *why)
{
    const struct disk *disk = r->shard.disk;
    struct shard_config config = r->shard;
    struct snapshot_info info;
    char dir[DISK_PATH_MAX];
    TRY(node_path(dir, why, "%s/%" PRIu64, r->incoming, r->fetching.index));
    TRY(disk->remove_tree(disk->arg, r->incoming, why)); /* of an earlier time */
    TRY(disk->make_dir(disk->arg, r->incoming, why));
    if (of == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "the shard was deleted meanwhile");
    }
    config.dir = dir;
    config.group = NULL;
    config.schema = of->schema; /* as it is now */
    config.options = of->options;
    index_own(r, dir); /* The scratch file has lost this name when it returns. */
    TRY(replica_delta_install(&r->fetching.delta, pieces, &config, &info, why));
    if (info.applied != r->fetching.index) {
        return err_set(why, SHOAL_ECORRUPT, "it is of another index than it was said to be");
    }
    return disk->sync_dir(disk->arg, r->incoming, why);
}

/* Finds the node that the description names, and installs what it says. */
static enum shoal_err fetch_described(struct replica_copy *r, struct errbuf *why)
{
    const struct node_config *c = &r->node->config;
    SCOPED(arena_release) struct arena arena = arena_make(DESCRIPTION_MAX);
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(c->directory);
    struct description text = { 0 };
    TRY(json_decode_text(&description_type, slice_from_str(r->fetching.text), &arena, &text, why));
    const struct catalog_node *from = catalog_map_node(m, text.node);
    if (from == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "the node has left");
    }
    struct piece_reader_config reading = { .picture = text.picture,
                                           .members = text.members,
                                           .members_len = text.members_len,
                                           .clock = c->clock,
                                           .cancel = &r->cancel,
                                           .bytes_per_s = c->copy_bytes_per_s };
    TRY(transport_dial(c->transport, catalog_node_address(from).text, &reading.peer, why));
    struct piece_reader pieces;
    piece_reader_init(&pieces, &reading);
    const enum shoal_err rc = install(r, node__collection_of(m, r->shard.id), &pieces, why);
    piece_reader_release(&pieces);
    return rc;
}

static enum shoal_err fetch(void *arg, struct errbuf *why)
{
    struct replica_copy *r = arg;
    struct state_fetch *f = &r->fetching;
    const uint64_t begun_ns = clock_mono_ns(r->shard.clock);
    const enum shoal_err rc = fetch_described(r, why);
    mem_free(f->text);
    const uint64_t ms = (clock_mono_ns(r->shard.clock) - begun_ns) / 1000000;
    if (rc == SHOAL_OK) {
        log_info("the shard was fetched from another replica", LOG_U64("shard", r->shard.id),
                 LOG_U64("ms", ms), LOG_U64("fetched_bytes", f->delta.fetched_bytes),
                 LOG_U64("reused_bytes", f->delta.reused_bytes));
    } else if (rc != SHOAL_ECANCELED) {
        log_warn("the shard could not be fetched from another replica; it is tried again",
                 LOG_U64("shard", r->shard.id), LOG_ERR(rc, why));
    }
    /* The own snapshot takes room, and may be what is damaged. */
    f->fetches_all = f->fetches_all || rc == SHOAL_EFULL || rc == SHOAL_ECORRUPT;
    /* Cutting a large shard may take longer than the other node keeps a picture that is not read.
     */
    if (rc != SHOAL_ENOTFOUND) {
        replica_delta_release(&f->delta);
    }
    f->done(f->done_arg, rc);
    return rc;
}

void replica_copy_fetch(void *arg, uint64_t index, struct slice data, rlog_fetched *done,
                        void *done_arg)
{
    struct replica_copy *r = arg;
    struct state_fetch *f = &r->fetching;
    job_stop(&f->job); /* it has called back, and ends */
    f->index = index;
    f->done = done;
    f->done_arg = done_arg;
    f->text = mem_strndup(data.data, data.len);
    f->job = (struct job){ .name = "fetch", .run = fetch, .arg = r, .is_low_priority = true };
    if (f->text == NULL || job_start(&f->job, NULL) != SHOAL_OK) {
        mem_free(f->text);
        done(done_arg, SHOAL_EBUSY);
    }
}

/* --- taking the shard's place ----------------------------------------------------------------- */

enum shoal_err replica_copy_restore(void *arg, uint64_t index, struct errbuf *why)
{
    struct replica_copy *r = arg;
    char mark[DISK_PATH_MAX];
    if (node_path(mark, NULL, "%s/%" PRIu64 "/" SNAPSHOT_MARK, r->incoming, index) != SHOAL_OK ||
        access(mark, F_OK) != 0) {
        return err_set(why, SHOAL_ENOTFOUND, "no state of entry %" PRIu64 " was fetched", index);
    }
    atomic_store(&r->waits, index);
    return SHOAL_ECANCELED;
}

bool replica_copy_waits(const struct replica_copy *r)
{
    return r != NULL && atomic_load(&r->waits) != 0;
}

/* The old files go aside first, so that a crash leaves the new ones where they are found again. */
enum shoal_err replica_copy_adopt(struct replica_copy *r, struct errbuf *why)
{
    const struct disk *disk = r->shard.disk;
    char from[DISK_PATH_MAX];
    char old[DISK_PATH_MAX];
    char shards[DISK_PATH_MAX];
    assert(replica_copy_waits(r));
    TRY(node_path(from, why, "%s/%" PRIu64, r->incoming, atomic_load(&r->waits)));
    TRY(node_path(old, why, "%s/old", r->incoming));
    TRY(node_path(shards, why, "%s/shards", r->node->config.dir));
    TRY(disk->remove_tree(disk->arg, old, why));
    TRY(disk->rename(disk->arg, r->place, old, why));
    TRY(disk->rename(disk->arg, from, r->place, why));
    TRY(disk->sync_dir(disk->arg, shards, why));
    TRY(disk->sync_dir(disk->arg, r->incoming, why));
    atomic_store(&r->waits, 0);
    (void)disk->remove_tree(disk->arg, r->incoming, NULL); /* else the next fetch does it */
    return SHOAL_OK;
}
