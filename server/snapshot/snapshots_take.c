#include "base/err_cause.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/rand.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings.h"
#include "server/directory/directory_version.h"
#include "server/directory/protection_log.h"
#include "server/directory/vitals.h"
#include "server/documents/move_lock.h"
#include "server/gateway/gateway_seal.h"
#include "server/gateway/gateway_sleep.h"
#include "server/snapshot/archive.h"
#include "server/snapshot/snapshots_private.h"
#include "wire/handshake.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* How often a file is begun because a collection changed under it. */
#define TRIES 8
/* After a failure, this process may hear so much later than a node that a collection has changed.
 * A shard that is closed for a split has longer: its parts take its place when they have all. */
#define MAP_LAG_NS UINT64_C(1000000000)
#define SPLIT_END_NS UINT64_C(30000000000)

/* What is kept of a collection that is sealed, instead of a file. */
struct collection_sealing {
    const struct seal_order *order;
    struct buf heads[COLLECTION_SHARDS_MAX];
    struct buf *out;
};

/* Any replica of a shard will do that has the latest state. A node that fails is asked no more, for
 * any shard. When it does so while its picture is copied, the file has a part of it already, and is
 * begun anew. The file is also begun anew when a collection is dropped, made anew, split or moved
 * while it is taken. */
struct taking {
    struct snapshots *s;
    struct catalog_map *map;  /* from when the present collection was begun */
    struct archive_writer *w; /* It has one of these two. */
    struct collection_sealing *sealing;
    char *room;                         /* of a piece */
    const struct snapshot_reuse *reuse; /* may be NULL */
    uint64_t deadline_ns;
    uint64_t points;
    size_t only;               /* the number of the one shard to take, or SNAPSHOT_WHOLE */
    struct archive_shard head; /* of the present shard, as is the next */
    struct sleep_turn turn;
    size_t failed_len;
    uint64_t failed[CATALOG_NODES_MAX]; /* nodes */
    bool is_file;     /* Backups and sleep keep migrations out in their own ways. */
    bool again;       /* the last one of them failed halfway */
    bool is_outdated; /* the collection that failed has changed meanwhile */
};

static bool has_failed(const struct taking *t, uint64_t node)
{
    size_t i = 0;
    while (i < t->failed_len && t->failed[i] != node) {
        i++;
    }
    return i < t->failed_len;
}

static void note_failure(struct taking *t, uint64_t node, const struct errbuf *why)
{
    log_warn("a node failed while a snapshot was taken", LOG_U64("node", node),
             LOG_ERR(why->code, why));
    assert(t->failed_len < CATALOG_NODES_MAX && !has_failed(t, node));
    t->failed[t->failed_len++] = node;
}

enum shoal_err snapshots__files(struct snapshots *s, const struct catalog_map *m, uint64_t node,
                                uint64_t deadline_ns, struct shard_files *out, struct errbuf *why)
{
    *out = (struct shard_files){ .clock = s->config.clock, .deadline_ns = deadline_ns };
    const struct catalog_node *n = catalog_map_node(m, node);
    /* Until it has joined, the node here has no id, and the map may have its former address. */
    const bool is_self = n != NULL && directory_is_self(s->config.directory, n);
    if (s->config.node != NULL && (is_self || node_id(s->config.node) == node)) {
        out->node = s->config.node;
        return SHOAL_OK;
    }
    return n == NULL ? err_set(why, SHOAL_ECORRUPT, "a shard lies on a node that is not known")
                     : peers_get(s->config.peers, catalog_node_address(n).text, &out->peer, why);
}

void snapshots__files_release(struct shard_files *f)
{
    if (f->node == NULL && f->peer.release != NULL) {
        f->peer.release(f->peer.arg);
    }
    *f = (struct shard_files){ .node = NULL };
}

const struct kept_member *snapshots_find_kept(const struct snapshot_reuse *r, uint64_t stamp)
{
    return r == NULL || r->kept_len == 0 || stamp == 0
               ? NULL
               : bsearch(&stamp, r->kept, r->kept_len, sizeof(*r->kept), order_u64);
}

/* *of_node: it was the node that failed, rather than the file. */
static enum shoal_err copy_member(struct taking *t, struct shard_files *f,
                                  const struct shard_picture *p, size_t member, bool *of_node,
                                  struct errbuf *why)
{
    const struct snapshot_member *m = &p->members[member];
    const struct kept_member *kept = snapshots_find_kept(t->reuse, m->stamp);
    const uint64_t bytes = kept != NULL ? kept->bytes : m->bytes;
    size_t n = 0;
    TRY(t->reuse != NULL ? buf_append(t->reuse->stamps, &m->stamp, sizeof(m->stamp)) : SHOAL_OK);
    TRY(archive_put_member(t->w, &(struct snapshot_member){ m->segment, bytes, m->stamp }, why));
    if (kept != NULL) {
        return archive_skip(t->w, kept->checksum, why);
    }
    for (uint64_t at = 0; at < bytes; at += n) {
        if (atomic_load(&t->s->stop)) {
            return err_set(why, SHOAL_ECANCELED, "the server is stopping");
        }
        n = bytes - at < SHARD_FILES_PIECE ? (size_t)(bytes - at) : SHARD_FILES_PIECE;
        const enum shoal_err rc = shard_files_read(f, p, member, at, t->room, n, why);
        if (rc != SHOAL_OK) {
            *of_node = true;
            return rc;
        }
        TRY(archive_put(t->w, t->room, n, why));
    }
    return SHOAL_OK;
}

static enum shoal_err copy_picture(struct taking *t, struct shard_files *f,
                                   const struct shard_picture *p, bool *of_node, struct errbuf *why)
{
    t->head.applied = p->applied;
    t->head.points = p->points;
    enum shoal_err rc = archive_put_shard(t->w, &t->head, why);
    for (size_t i = 0; i < p->members_len && rc == SHOAL_OK; i++) {
        rc = copy_member(t, f, p, i, of_node, why);
    }
    return rc;
}

struct spool_reading {
    struct shard_files *f;
    const struct shard_picture *p;
    atomic_bool has_failed;
};

static enum shoal_err read_spool(struct spool_reading *r, size_t member, uint64_t offset,
                                 uint64_t bytes, struct buf *out, struct errbuf *why)
{
    TRY(buf_reserve(out, bytes));
    for (uint64_t at = 0; at < bytes; at += SHARD_FILES_PIECE) {
        const size_t n = min_u64(bytes - at, SHARD_FILES_PIECE);
        const enum shoal_err rc = shard_files_read(r->f, r->p, member, offset + at,
                                                   out->data + out->len, n, why);
        if (rc != SHOAL_OK) {
            atomic_store(&r->has_failed, true);
            return err_prefix(why, SHOAL_EUNAVAILABLE, "a sealed shard cannot be read");
        }
        out->len += n;
    }
    return SHOAL_OK;
}

static enum shoal_err read_object(void *reading, const struct spooled_object *object,
                                  struct buf *out, struct errbuf *why)
{
    return read_spool(reading, SPOOL_OBJECTS, object->offset, object->bytes, out, why);
}

static enum shoal_err store_spool(struct taking *t, struct spool_reading *r, size_t number,
                                  struct errbuf *why)
{
    struct buf *head = &t->sealing->heads[number];
    SCOPED(buf_release) struct buf list = buf_make(SPOOL_LIST_BYTES_MAX);
    if (r->p->members_len != SPOOL_MEMBERS_LEN) {
        return err_set(why, SHOAL_EPROTO, "a node has not sealed its shard");
    }
    buf_release(head);
    *head = buf_make(SEALED_HEAD_BYTES_MAX);
    TRY(read_spool(r, SPOOL_HEAD, 0, r->p->members[SPOOL_HEAD].bytes, head, why));
    TRY(read_spool(r, SPOOL_LIST, 0, r->p->members[SPOOL_LIST].bytes, &list, why));
    TRY(sealed_spool_check(buf_slice(&list), why));
    const struct sealed_batch batch = { .objects = (const void *)list.data,
                                        .len = list.len / sizeof(*batch.objects),
                                        .read = read_object,
                                        .arg = r };
    return t->sealing->order->store(t->sealing->order->arg, &batch, why);
}

static enum shoal_err copy_spool(struct taking *t, struct shard_files *f,
                                 const struct shard_picture *p, size_t number, bool *of_node,
                                 struct errbuf *why)
{
    struct spool_reading reading = { .f = f, .p = p };
    const enum shoal_err rc = store_spool(t, &reading, number, why);
    *of_node = atomic_load(&reading.has_failed);
    return rc;
}

/* One picture at a time: it keeps segments that are merged away meanwhile. A member's header has
 * the shard's number, so that is in the salt, beside the replica. */
static enum shoal_err take_from(struct taking *t, const struct catalog_shard *shard, size_t number,
                                uint64_t node, bool *of_node, struct errbuf *why)
{
    struct shard_files f;
    struct shard_picture p = { 0 };
    const size_t kept_len = t->reuse != NULL ? t->reuse->kept_len : 0;
    SCOPED(mem_free) uint64_t *stamps = mem_array(kept_len + 1, sizeof(*stamps));
    TRY_ALLOC(stamps);
    for (size_t i = 0; i < kept_len; i++) {
        stamps[i] = t->reuse->kept[i].stamp;
    }
    *of_node = true;
    enum shoal_err rc = snapshots__files(t->s, t->map, node, t->deadline_ns, &f, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    f.turn = t->turn;
    f.seals = t->sealing != NULL;
    f.is_publication = f.seals && t->sealing->order->is_publication;
    f.key = f.seals ? &t->sealing->order->key : NULL;
    f.known = (struct snapshot_known){ hash64_seeded(&node, sizeof(node), number), stamps,
                                       kept_len };
    rc = shard_files_begin(&f, shard->id, &p, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    *of_node = false;
    t->points += p.points;
    rc = f.seals ? copy_spool(t, &f, &p, number, of_node, why)
                 : copy_picture(t, &f, &p, of_node, why);
    t->again = *of_node;
done:
    shard_files_end(&f, &p);
    snapshots__files_release(&f);
    return rc;
}

static bool is_last_resort(const struct taking *t, uint64_t node)
{
    const struct catalog_node *n = catalog_map_node(t->map, node);
    return n == NULL || n->is_lost ||
           directory_is_sick(t->s->config.directory, identity_number(n->identity));
}

/* Lists the nodes that have the whole shard and did not fail, and returns how many. Sick ones come
 * last. The others keep their order, because only the same replica has the same stamps. */
static size_t list_nodes(const struct taking *t, const struct catalog_shard *shard,
                         uint64_t out[CATALOG_REPLICAS_MAX])
{
    size_t len = 0;
    size_t healthy = 0;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const uint64_t node = shard->replicas[i].node;
        if (shard->replicas[i].comes || has_failed(t, node)) {
            continue;
        }
        const size_t at = is_last_resort(t, node) ? len : healthy++;
        memmove(&out[at + 1], &out[at], (len++ - at) * sizeof(*out));
        out[at] = node;
    }
    return len;
}

/* Tells whether a map still has the collection's vectors, and the shard on the same nodes. */
static bool is_unchanged(const struct catalog_map *m, const struct catalog_collection *c,
                         const struct catalog_shard *shard)
{
    const struct catalog_collection *now = catalog_map_find(m, slice_from_str(c->name));
    if (now == NULL || now->schema.version != c->schema.version ||
        now->sleep.turn != c->sleep.turn) {
        return false;
    }
    for (size_t i = 0; i < catalog_serving_len(now); i++) {
        if (now->shards[i].id != shard->id) {
            continue;
        }
        bool same = true;
        for (size_t r = 0; r < shard->replicas_len; r++) {
            same = same && catalog_shard_on(&now->shards[i], shard->replicas[r].node) != NULL;
        }
        return same;
    }
    return false;
}

/* Sets is_outdated if the shard has changed, or does so within `wait_ns`. */
static void look_for_change(struct taking *t, const struct catalog_collection *c,
                            const struct catalog_shard *shard, uint64_t wait_ns)
{
    struct directory *d = t->s->config.directory;
    const uint64_t waited_ns = clock_mono_ns(t->s->config.clock) + wait_ns;
    const uint64_t until_ns = waited_ns < t->deadline_ns ? waited_ns : t->deadline_ns;
    uint64_t epoch = 0;
    do {
        struct catalog_map *m = directory_map(d);
        epoch = m->epoch;
        t->is_outdated = !is_unchanged(m, c, shard);
        catalog_map_unref(m);
    } while (!t->is_outdated && clock_mono_ns(t->s->config.clock) < until_ns &&
             directory_wait(d, epoch, until_ns) == SHOAL_OK);
}

static enum shoal_err refuse_changed(struct errbuf *why, const struct catalog_collection *c)
{
    return err_set_about(
        why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE,
        "collection %s was changed each time that its snapshot was taken; repeat the "
        "request",
        c->name);
}

static enum shoal_err take_shard(struct taking *t, const struct catalog_collection *c,
                                 size_t number, struct errbuf *why)
{
    const struct catalog_shard *shard = &c->shards[number];
    const struct catalog_slots slots = catalog_slots_of(c, number);
    const bool is_alone = t->only != SNAPSHOT_WHOLE;
    t->head = (struct archive_shard){ .key = shard->key,
                                      .slots_end = is_alone ? slots.end : shard->slots_end,
                                      .is_alone = is_alone,
                                      .slots_begin = slots.begin };
    enum shoal_err rc = err_set(why, SHOAL_EUNAVAILABLE, "no replica is left");
    uint64_t nodes[CATALOG_REPLICAS_MAX];
    const size_t len = list_nodes(t, shard, nodes);
    t->turn = node_sleep_turn(c, shard);
    look_for_change(t, c, shard, 0);
    for (size_t i = 0; i < len && !t->again && !t->is_outdated; i++) {
        bool of_node = false;
        err_clear(why);
        rc = take_from(t, shard, number, nodes[i], &of_node, why);
        if (rc == SHOAL_OK || !of_node) {
            return rc;
        }
        const uint64_t lag_ns = i + 1 == len ? MAP_LAG_NS : 0;
        look_for_change(t, c, shard, rc == SHOAL_ECONFLICT ? SPLIT_END_NS : lag_ns);
        if (!t->is_outdated) {
            note_failure(t, nodes[i], why);
        }
        t->again = t->again && i + 1 < len;
    }
    if (t->is_outdated) {
        return refuse_changed(why, c);
    }
    if (rc == SHOAL_EUNAVAILABLE || rc == SHOAL_ENOTLEADER) {
        return err_because(why, ERR_CAUSE_SHARD_MISSING,
                           err_prefix(why, SHOAL_EUNAVAILABLE, "shard %zu of `%s` did not answer",
                                      number, c->name));
    }
    /* A split that has not ended yet will, so the client is to repeat the request. */
    return rc == SHOAL_ECONFLICT ? err_set(why, SHOAL_EUNAVAILABLE, "%s", err_why(why, rc)) : rc;
}

/* Half a copy would restore as if it were all. A restored one keeps its mark, and is saved with it.
 * Documents are held in their shards by the lock, which the caller releases. */
static enum shoal_err make_ready(const struct taking *t, const struct catalog_collection *c,
                                 struct cluster_lock *lock, struct errbuf *why)
{
    struct collection_settings settings;
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    TRY(settings_parse(slice_from_str(c->settings), &arena, &settings, why));
    if (settings.copier != 0 && !c->shards[0].restored) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "a first write or init_from is still filling `%s`; repeat when it has "
                       "finished",
                       c->name);
    }
    if (t->is_file && t->only == SNAPSHOT_WHOLE && c->shards_len > 1 && settings.embedder.len > 0) {
        move_lock_init(lock, t->s->config.directory, c->name);
        TRY_PREFIX(move_lock_await(lock, t->s->config.clock, t->deadline_ns, why), why,
                   "collection %s", c->name);
    }
    return SHOAL_OK;
}

/* A backup copies a sleeper's parts itself, and comes here only if it cannot. */
static bool reads_sleepers(const struct taking *t)
{
    return t->is_file && t->sealing == NULL && t->only == SNAPSHOT_WHOLE;
}

static enum shoal_err take_collection(struct taking *t, const struct catalog_collection *c,
                                      struct errbuf *why)
{
    if (gateway_check_zones(t->s->config.gateway, &c->zones, why) != SHOAL_OK) {
        return err_prefix(why, SHOAL_EDENIED, "collection %s", c->name);
    }
    if (catalog_is_asleep(c) && c->sleep.is_sealed && reads_sleepers(t)) {
        t->points += c->sleep.points;
        return snapshots__put_sleeper(t->s, t->w, c, why);
    }
    if (catalog_is_asleep(c)) { /* It fell asleep again just now. */
        t->is_outdated = true;
        return refuse_changed(why, c);
    }
    SCOPED(cluster_lock_release) struct cluster_lock lock = { .directory = NULL };
    TRY(seal_await(t->s->config.directory, slice_from_str(c->name), t->deadline_ns, why));
    TRY(make_ready(t, c, &lock, why));
    enum shoal_err rc = t->w == NULL
                            ? SHOAL_OK
                            : archive_put_collection(t->w, slice_from_str(c->name),
                                                     slice_from_str(c->settings), &c->schema, why);
    if (rc == SHOAL_OK && t->only != SNAPSHOT_WHOLE) {
        rc = snapshots__find_shard(c, t->only, why);
    }
    const size_t len = catalog_serving_len(c);
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        rc = t->only == SNAPSHOT_WHOLE || t->only == i ? take_shard(t, c, i, why) : SHOAL_OK;
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* A picture of vectors that the file does not know would be of no use. */
    struct catalog_map *m = directory_map(t->s->config.directory);
    const struct catalog_collection *now = catalog_map_find(m, slice_from_str(c->name));
    t->is_outdated = now == NULL || now->schema.version != c->schema.version;
    catalog_map_unref(m);
    return t->is_outdated ? refuse_changed(why, c) : SHOAL_OK;
}

/* Gives the collection as it is now, or NULL. It lives until the next call. It is woken if need be.
 */
static enum shoal_err look_up(struct taking *t, struct slice name,
                              const struct catalog_collection **out, struct errbuf *why)
{
    const enum shoal_err rc = gateway_wake(gateway_parts(t->s->config.gateway), name,
                                           reads_sleepers(t) ? GATEWAY_READS : GATEWAY_FILES,
                                           t->deadline_ns, why);
    catalog_map_unref(t->map);
    t->map = directory_map(t->s->config.directory);
    *out = rc == SHOAL_OK ? catalog_map_find(t->map, name) : NULL;
    return rc;
}

/* A snapshot of all leaves out a collection that is dropped before its turn. */
static enum shoal_err take_all(struct taking *t, struct slice collection, struct errbuf *why)
{
    const struct catalog_collection *c = NULL;
    enum shoal_err rc = SHOAL_OK;
    t->points = 0;
    if (collection.len > 0) {
        rc = look_up(t, collection, &c, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        return c != NULL ? take_collection(t, c, why) : refuse_no_collection(why, collection);
    }
    struct catalog_map *m = directory_map(t->s->config.directory);
    for (size_t i = 0; i < m->collections_len && rc == SHOAL_OK; i++) {
        rc = look_up(t, slice_from_str(m->collections[i]->name), &c, why);
        rc = c == NULL ? rc : take_collection(t, c, why);
    }
    catalog_map_unref(m);
    return rc;
}

static enum shoal_err write_archive(struct taking *t, struct slice collection, const char *tmp,
                                    struct snapshot_file *out, struct errbuf *why)
{
    const uint64_t now_s = clock_wall_ns(t->s->config.clock) / 1000000000u;
    SCOPED(archive_writer_free) struct archive_writer *w = NULL;
    TRY(archive_writer_new(tmp, now_s, &w, why));
    t->w = w;
    /* An entry that is logged from now on has at least this time. */
    const uint64_t next_us = protection_log_now(t->s->config.directory);
    archive_put_origin(
        w, (struct archive_origin){ next_us - 1, directory_cluster(t->s->config.directory) });
    if (t->reuse != NULL) {
        buf_reset(t->reuse->stamps);
    }
    TRY(take_all(t, collection, why));
    return archive_finish(w, &out->bytes, out->sha256, why);
}

static enum shoal_err seal_collection(struct taking *t, struct slice name, struct errbuf *why)
{
    struct directory *d = t->s->config.directory;
    struct head_shard shards[COLLECTION_SHARDS_MAX];
    const uint64_t taken_us = protection_log_now(d) - 1; /* as in write_archive */
    TRY(take_all(t, name, why));
    const struct catalog_collection *c = catalog_map_find(t->map, name);
    const struct collection_head head = { .name = name,
                                          .settings = slice_from_str(c->settings),
                                          .schema = c->schema,
                                          .keyed = c->keyed,
                                          .taken_us = taken_us,
                                          .cluster = directory_cluster(d),
                                          .shards = shards,
                                          .shards_len = catalog_serving_len(c) };
    for (size_t i = 0; i < head.shards_len; i++) {
        shards[i] = (struct head_shard){ .key = c->shards[i].key,
                                         .slots_end = c->shards[i].slots_end,
                                         .head = buf_slice(&t->sealing->heads[i]) };
    }
    return collection_head_encode(&head, t->sealing->out);
}

/* `t` says what is wanted. */
static enum shoal_err take(struct taking t, struct slice collection, char path[DISK_PATH_MAX],
                           struct snapshot_file *out, struct errbuf *why)
{
    *out = (struct snapshot_file){ .bytes = 0 };
    enum shoal_err rc = snapshots_upload_path(t.s, path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    t.room = mem_alloc(SHARD_FILES_PIECE);
    if (t.room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot");
    }
    unsigned tries = 1;
    do {
        t.again = false;
        t.is_outdated = false;
        err_clear(why);
        rc = t.sealing != NULL ? seal_collection(&t, collection, why)
                               : write_archive(&t, collection, path, out, why);
    } while (rc != SHOAL_OK && (t.is_outdated ? tries++ < TRIES : t.again));
    out->points = t.points;
    catalog_map_unref(t.map);
    mem_free(t.room);
    return rc;
}

enum shoal_err snapshots_take(struct snapshots *s, struct slice collection,
                              const struct snapshot_reuse *reuse, uint64_t deadline_ns,
                              char path[DISK_PATH_MAX], struct snapshot_file *out,
                              struct errbuf *why)
{
    const struct taking t = {
        .s = s, .deadline_ns = deadline_ns, .only = SNAPSHOT_WHOLE, .reuse = reuse
    };
    return take(t, collection, path, out, why);
}

enum shoal_err snapshots_seal(struct snapshots *s, const struct seal_order *order, struct buf *head,
                              struct errbuf *why)
{
    struct collection_sealing sealing = { .order = order, .out = head };
    const struct taking t = { .s = s,
                              .deadline_ns = order->deadline_ns,
                              .only = SNAPSHOT_WHOLE,
                              .sealing = &sealing,
                              .is_file = order->is_publication };
    struct snapshot_file file;
    char path[DISK_PATH_MAX];
    assert(order->collection.len > 0);
    TRY(snapshots_check_sealing(s, why));
    const enum shoal_err rc = take(t, order->collection, path, &file, why);
    for (size_t i = 0; i < COLLECTION_SHARDS_MAX; i++) {
        buf_release(&sealing.heads[i]);
    }
    return rc;
}

enum shoal_err snapshots_check_sealing(struct snapshots *s, struct errbuf *why)
{
    return directory_version(s->config.directory) >= CLUSTER_0_7
               ? SHOAL_OK
               : err_set(why, SHOAL_ECONFLICT,
                         "the cluster still has processes of an earlier release; repeat when all "
                         "are upgraded");
}

enum shoal_err snapshots_create(struct snapshots *s, struct slice collection, size_t shard,
                                uint64_t deadline_ns, struct snapshot_file *out, struct errbuf *why)
{
    char tmp[DISK_PATH_MAX];
    char path[DISK_PATH_MAX];
    const struct taking t = { .s = s, .deadline_ns = deadline_ns, .only = shard, .is_file = true };
    TRY(take(t, collection, tmp, out, why));
    snapshots__name(s, collection, shard, out->name);
    TRY(snapshots__keep(s, collection, tmp, out->name, out->sha256, path, why));
    struct stat st;
    out->created_s = lstat(path, &st) == 0 ? (uint64_t)st.st_mtime : 0; /* as in the list */
    log_info("snapshot taken", LOG_STR("name", out->name), LOG_U64("bytes", out->bytes));
    return SHOAL_OK;
}
