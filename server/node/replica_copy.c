#include "server/node/replica_copy.h"

#include "base/json/json.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/node/node_wire.h"
#include "server/node/replica_delta.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#define DESCRIPTION_MAX (8u << 20)

/* What goes on in a thread. */
struct state_describe {
    struct thread thread;
    struct shard *shard;
    uint64_t first;
    rlog_described *done;
    void *done_arg;
    /* What was described last, for a follower that is asked again while it still reads it. */
    uint64_t picture, index;
    struct buf text;
};

struct state_fetch {
    struct thread thread;
    uint64_t index;
    char *text;
    rlog_fetched *done;
    void *done_arg;
    /* What one try leaves to the next: */
    struct replica_delta delta;
    bool fetches_all;
};

struct replica_copy {
    struct replica_copy_config config; /* place is ours */
    char *place;
    char incoming[DISK_PATH_MAX];
    atomic_bool cancel;
    _Atomic uint64_t waits;   /* index of the state that is to take the shard's place; 0: none */
    _Atomic uint64_t offered; /* the picture that was described last; 0: none */
    struct shard *_Atomic own;
    struct state_describe describing;
    struct state_fetch fetching;
};

static const struct disk *disk_of(const struct replica_copy *r)
{
    return r->config.shard.disk;
}

enum shoal_err replica_copy_new(const struct replica_copy_config *config, struct replica_copy **out)
{
    *out = NULL;
    struct replica_copy *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    r->config = *config;
    r->config.shard.collection = NULL; /* it may have another name by then */
    r->place = mem_strdup(config->place);
    buf_init(&r->describing.text, DESCRIPTION_MAX);
    const int len = snprintf(r->incoming, sizeof(r->incoming), "%s/incoming/%" PRIu64, config->dir,
                             config->shard.id);
    if (r->place == NULL || len < 0 || (size_t)len >= sizeof(r->incoming)) {
        replica_copy_free(r);
        return r->place == NULL ? SHOAL_ENOMEM : SHOAL_ETOOBIG;
    }
    *out = r;
    return SHOAL_OK;
}

enum shoal_err replica_copy_remove(const struct disk *disk, const char *data_dir, uint64_t shard,
                                   struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    const int len = snprintf(dir, sizeof(dir), "%s/incoming/%" PRIu64, data_dir, shard);
    return len > 0 && (size_t)len < sizeof(dir) ? disk->remove_tree(disk->arg, dir, why)
                                                : SHOAL_ETOOBIG;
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
    thread_join(&r->describing.thread);
    thread_join(&r->fetching.thread);
    if (r->describing.picture != 0) {
        node_picture_end(r->config.pictures, r->describing.picture);
    }
    replica_delta_release(&r->fetching.delta);
    buf_release(&r->describing.text);
    mem_free(r->place);
    mem_free(r);
}

/* --- describing ------------------------------------------------------------------------------- */

/* Keeps the shard as it is now, and describes it in a text that another replica can follow. */
static enum shoal_err take_picture(struct replica_copy *r, struct errbuf *why)
{
    struct state_describe *d = &r->describing;
    struct snapshot_info info;
    struct json_writer w;
    node_picture_end(r->config.pictures, d->picture);
    const enum shoal_err rc = node_picture_begin(r->config.pictures, d->shard, &r->cancel,
                                                 &d->picture, &info, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    d->index = info.applied;
    buf_reset(&d->text);
    json_writer_init(&w, &d->text);
    json_begin_object(&w);
    json_member_u64(&w, "node", r->config.node);
    json_member_u64(&w, "picture", d->picture);
    node_print_members(&w, info.members, info.members_len);
    json_end_object(&w);
    atomic_store(&r->offered, d->picture); /* not earlier: `info` ends with the picture */
    return d->text.failed;
}

void replica_copy_settle(struct replica_copy *r)
{
    const uint64_t picture = atomic_exchange(&r->offered, 0);
    if (picture != 0) {
        node_picture_end(r->config.pictures, picture);
    }
}

/* Whoever reads it keeps it alive. */
static bool is_there(const struct replica_copy *r)
{
    char none;
    return r->describing.picture != 0 && r->describing.index >= r->describing.first &&
           node_picture_read(r->config.pictures, r->describing.picture, 0, 0, &none, 0, NULL) ==
               SHOAL_OK;
}

static void describe(void *arg)
{
    struct replica_copy *r = arg;
    struct state_describe *d = &r->describing;
    struct errbuf why = { 0 };
    thread_lower_priority();
    const enum shoal_err rc = is_there(r) ? SHOAL_OK : take_picture(r, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
        log_warn("a replica that was away cannot be given the shard yet",
                 LOG_U64("shard", r->config.shard.id), LOG_ERR(rc, &why));
    }
    d->done(d->done_arg, rc, d->index, buf_slice(&d->text));
}

void replica_copy_describe(void *arg, struct shard *shard, uint64_t first, rlog_described *done,
                           void *done_arg)
{
    struct replica_copy *r = arg;
    struct state_describe *d = &r->describing;
    thread_join(&d->thread); /* it has called back, and ends */
    d->shard = shard;
    d->first = first;
    d->done = done;
    d->done_arg = done_arg;
    if (thread_start(&d->thread, "describe", describe, r, NULL) != SHOAL_OK) {
        done(done_arg, SHOAL_EBUSY, 0, slice_make(NULL, 0));
    }
}

/* --- fetching --------------------------------------------------------------------------------- */

/* The collection's vectors as they are now. */
static enum shoal_err find_schema(const struct replica_copy *r, struct shard_config *out,
                                  struct errbuf *why)
{
    struct catalog_map *m = directory_map(r->config.directory);
    bool found = false;
    for (size_t i = 0; i < m->collections_len && !found; i++) {
        const struct catalog_collection *c = m->collections[i];
        for (size_t s = 0; s < c->shards_len && !found; s++) {
            found = c->shards[s].id == out->id;
        }
        if (found) {
            out->schema = c->schema;
            out->options = c->options;
        }
    }
    catalog_map_unref(m);
    return found ? SHOAL_OK : err_set(why, SHOAL_ENOTFOUND, "the shard was deleted meanwhile");
}

static enum shoal_err find_peer(const struct replica_copy *r, uint64_t node,
                                struct transport_peer **out, struct errbuf *why)
{
    struct catalog_map *m = directory_map(r->config.directory);
    const struct catalog_node *n = catalog_map_node(m, node);
    const enum shoal_err rc = n == NULL ? err_set(why, SHOAL_ENOTFOUND, "the node has left")
                                        : transport_dial(r->config.transport,
                                                         catalog_node_address(n).text, out, why);
    catalog_map_unref(m);
    return rc;
}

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
                 LOG_U64("shard", r->config.shard.id), LOG_ERR(rc, &why));
    }
}

static enum shoal_err install(struct replica_copy *r, struct piece_reader *pieces,
                              struct errbuf *why)
{
    const struct disk *disk = disk_of(r);
    struct shard_config config = r->config.shard;
    struct snapshot_info info;
    char dir[DISK_PATH_MAX];
    const int len = snprintf(dir, sizeof(dir), "%s/%" PRIu64, r->incoming, r->fetching.index);
    if (len < 0 || (size_t)len >= sizeof(dir)) {
        return SHOAL_ETOOBIG;
    }
    config.dir = dir;
    config.group = NULL;
    enum shoal_err rc = disk->remove_tree(disk->arg, r->incoming, why); /* of an earlier time */
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk->make_dir(disk->arg, r->incoming, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_schema(r, &config, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    index_own(r, dir); /* The scratch file has lost this name when it returns. */
    rc = replica_delta_install(&r->fetching.delta, pieces, &config, &info, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (info.applied != r->fetching.index) {
        return err_set(why, SHOAL_ECORRUPT, "it is of another index than it was said to be");
    }
    return disk->sync_dir(disk->arg, r->incoming, why);
}

/* Finds the node that the description names, and installs what it says. */
static enum shoal_err fetch_described(struct replica_copy *r, struct errbuf *why)
{
    struct piece_reader pieces;
    struct transport_peer *peer = NULL;
    struct snapshot_member *members = NULL;
    size_t members_len = 0;
    struct json_doc *doc = NULL;
    struct json_value member;
    struct arena arena;
    uint64_t node = 0;
    uint64_t picture = 0;
    enum shoal_err rc = json_parse(slice_from_str(r->fetching.text), &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct json_value root = json_root(doc);
    arena_init(&arena, DESCRIPTION_MAX);
    if (!json_get(root, "node", &member) || !json_u64(member, &node) ||
        !json_get(root, "picture", &member) || !json_u64(member, &picture)) {
        rc = err_set(why, SHOAL_EPROTO, "the description of a state lacks where it is");
        goto done;
    }
    rc = node_parse_members(root, &arena, &members, &members_len, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = find_peer(r, node, &peer, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    const struct piece_reader_config reading = { .peer = peer,
                                                 .picture = picture,
                                                 .members = members,
                                                 .members_len = members_len,
                                                 .clock = r->config.shard.clock,
                                                 .cancel = &r->cancel,
                                                 .bytes_per_s = r->config.bytes_per_s };
    piece_reader_init(&pieces, &reading);
    rc = install(r, &pieces, why);
    piece_reader_release(&pieces);
done:
    arena_release(&arena);
    json_free(doc);
    return rc;
}

static void fetch(void *arg)
{
    struct replica_copy *r = arg;
    struct state_fetch *f = &r->fetching;
    struct errbuf why = { 0 };
    thread_lower_priority();
    const uint64_t begun_ns = clock_mono_ns(r->config.shard.clock);
    const enum shoal_err rc = fetch_described(r, &why);
    mem_free(f->text);
    const uint64_t ms = (clock_mono_ns(r->config.shard.clock) - begun_ns) / 1000000;
    if (rc == SHOAL_OK) {
        log_info("the shard was fetched from another replica", LOG_U64("shard", r->config.shard.id),
                 LOG_U64("ms", ms), LOG_U64("fetched_bytes", f->delta.fetched_bytes),
                 LOG_U64("reused_bytes", f->delta.reused_bytes));
    } else if (rc != SHOAL_ECANCELED) {
        log_warn("the shard could not be fetched from another replica; it is tried again",
                 LOG_U64("shard", r->config.shard.id), LOG_ERR(rc, &why));
    }
    /* The own snapshot takes room, and may be what is damaged. */
    f->fetches_all = f->fetches_all || rc == SHOAL_EFULL || rc == SHOAL_ECORRUPT;
    /* Cutting a large shard may take longer than the other node keeps a picture that is not read.
     */
    if (rc != SHOAL_ENOTFOUND) {
        replica_delta_release(&f->delta);
    }
    f->done(f->done_arg, rc);
}

void replica_copy_fetch(void *arg, uint64_t index, struct slice data, rlog_fetched *done,
                        void *done_arg)
{
    struct replica_copy *r = arg;
    struct state_fetch *f = &r->fetching;
    thread_join(&f->thread); /* it has called back, and ends */
    f->index = index;
    f->done = done;
    f->done_arg = done_arg;
    f->text = mem_strndup(data.data, data.len);
    if (f->text == NULL || thread_start(&f->thread, "fetch", fetch, r, NULL) != SHOAL_OK) {
        mem_free(f->text);
        done(done_arg, SHOAL_EBUSY);
    }
}

/* --- taking the shard's place ----------------------------------------------------------------- */

enum shoal_err replica_copy_restore(void *arg, uint64_t index, struct errbuf *why)
{
    struct replica_copy *r = arg;
    char mark[DISK_PATH_MAX];
    const int len = snprintf(mark, sizeof(mark), "%s/%" PRIu64 "/" SNAPSHOT_MARK, r->incoming,
                             index);
    if (len < 0 || (size_t)len >= sizeof(mark) || access(mark, F_OK) != 0) {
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
    const struct disk *disk = disk_of(r);
    char from[DISK_PATH_MAX + 24];
    char old[DISK_PATH_MAX + 8];
    char shards[DISK_PATH_MAX + 8];
    assert(replica_copy_waits(r));
    (void)snprintf(from, sizeof(from), "%s/%" PRIu64, r->incoming, atomic_load(&r->waits));
    (void)snprintf(old, sizeof(old), "%s/old", r->incoming);
    (void)snprintf(shards, sizeof(shards), "%s/shards", r->config.dir);
    enum shoal_err rc = disk->remove_tree(disk->arg, old, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk->rename(disk->arg, r->place, old, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk->rename(disk->arg, from, r->place, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk->sync_dir(disk->arg, shards, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = disk->sync_dir(disk->arg, r->incoming, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    atomic_store(&r->waits, 0);
    (void)disk->remove_tree(disk->arg, r->incoming, NULL); /* else the next fetch does it */
    return SHOAL_OK;
}
