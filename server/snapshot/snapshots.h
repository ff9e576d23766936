/* Snapshots: the files of collections and single shards that this process keeps, taken and
 * recovered.
 *
 *     <data>/snapshots/<name>                        of all collections
 *     <data>/snapshots/<collection>/<name>           of one collection
 *     <data>/snapshots/<collection>/shard-2.<name>   of its shard 2
 *     <data>/snapshots/<collection>/<name>.sha256    a file's sum, told with it
 *     <data>/snapshots/.tmp/                         being written or uploaded; emptied at start
 *
 * Names are given here, never taken from a client; those that clients send are compared with a
 * narrow pattern before they become part of a path. Nothing is ever fetched from elsewhere.
 *
 * Taking: each shard's picture in turn goes into one archive (archive.h), written aside, synced and
 * renamed. Recovering: the archive is checked whole; the catalog gives ids and places to as many
 * shards as it has (a pending collection); every node makes its shards aside and checks them; then
 * one step of the catalog puts them in the place of the collection's old ones. Until that step the
 * collection is as it was, after it it is as in the file. What a restore leaves pending is given
 * up by its process, if need be after the next start. One shard of several is restored in the same
 * way (catalog_command_install_shard).
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_SNAPSHOTS_H
#define SHOAL_SERVER_SNAPSHOTS_H

#include "base/arena.h"
#include "base/clock.h"
#include "base/digest.h"
#include "base/disk.h"
#include "base/rand.h"
#include "base/warning.h"
#include "server/directory/directory.h"
#include "server/gateway/gateway.h"
#include "server/gateway/peers.h"
#include "server/node/node.h"

struct snapshots;

#define SNAPSHOT_NAME_MAX 200
/* It stands for the number of a shard where the whole collection is meant. */
#define SNAPSHOT_WHOLE SIZE_MAX

/* All outlive it. */
struct snapshots_config {
    const char *dir;      /* the data directory; copied */
    const char *identity; /* of the data directory; copied */
    struct directory *directory;
    struct node *node; /* NULL: this process holds no shards */
    struct peers *peers;
    struct gateway *gateway;
    const struct disk *disk;
    const struct clock *clock;
    const struct rand_source *rand;
};

struct snapshot_file {
    char name[SNAPSHOT_NAME_MAX + 1];
    uint64_t bytes;
    uint64_t points;                 /* told by snapshots_take alone */
    uint64_t created_s;              /* since 1970 */
    char sha256[DIGEST_HEX_LEN + 1]; /* empty: not known */
};

SHOAL_MUST_CHECK enum shoal_err snapshots_new(const struct snapshots_config *config,
                                              struct snapshots **out, struct errbuf *why);
/* What is under way ends with SHOAL_ECANCELED; what comes later is refused. */
void snapshots_stop(struct snapshots *s);
/* Waits for work in the background. The directory was stopped. NULL is fine. */
void snapshots_free(struct snapshots *s);

/* In all that follows an empty collection means all of them. A collection that is not there is
 * SHOAL_ENOTFOUND, but for snapshots_recover, which makes it. Deadlines: the clock's monotonic
 * time. */

SHOAL_MUST_CHECK enum shoal_err snapshots_create(struct snapshots *s, struct slice collection,
                                                 size_t shard, uint64_t deadline_ns,
                                                 struct snapshot_file *out, struct errbuf *why);
/* Returns the number of the shard that a file's name tells, or SNAPSHOT_WHOLE. */
size_t snapshots_shard_of(struct slice name);
/* A member of an earlier snapshot, whose bytes the caller has kept. */
struct kept_member {
    uint64_t stamp, checksum, bytes;
    uint64_t first_part, parts_len; /* where: the caller's own */
};
struct snapshot_reuse {
    const struct kept_member *kept; /* ascending by stamp. The file has holes in their place. */
    size_t kept_len;
    struct buf *stamps; /* gets a uint64_t for each member of the file; 0: it has none */
};
/* Returns NULL if it is not kept. */
const struct kept_member *snapshots_find_kept(const struct snapshot_reuse *r, uint64_t stamp);
/* Takes a snapshot into a temporary file, which the caller removes. *out has no name or time.
 * `reuse` may be NULL. */
SHOAL_MUST_CHECK enum shoal_err snapshots_take(struct snapshots *s, struct slice collection,
                                               const struct snapshot_reuse *reuse,
                                               uint64_t deadline_ns, char path[DISK_PATH_MAX],
                                               struct snapshot_file *out, struct errbuf *why);
/* Oldest first, in the arena, and with those of single shards. */
SHOAL_MUST_CHECK enum shoal_err snapshots_list(struct snapshots *s, struct slice collection,
                                               struct arena *arena, struct snapshot_file **out,
                                               size_t *len, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err snapshots_delete(struct snapshots *s, struct slice collection,
                                                 struct slice name, struct errbuf *why);
/* The file's path, to be read. SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err snapshots_find(struct snapshots *s, struct slice collection,
                                               struct slice name, char path[DISK_PATH_MAX],
                                               struct errbuf *why);
/* The path of a location: "file:///..." or a plain path, of a plain file below <data>/snapshots.
 * SHOAL_EINVAL (says so of URLs, and of what is not there), SHOAL_EDENIED (elsewhere). */
SHOAL_MUST_CHECK enum shoal_err snapshots_locate(struct snapshots *s, struct slice location,
                                                 char path[DISK_PATH_MAX], struct errbuf *why);
/* `sha256`: what the file's sum must be; empty: anything. The collection of that name in the file,
 * or the only one. SHOAL_EINVAL (the sum differs; made for other vectors), SHOAL_ECORRUPT,
 * SHOAL_ECONFLICT (made anew or deleted meanwhile), SHOAL_EFULL, SHOAL_ETIMEOUT. It returns when
 * each shard has one replica and the others are ordered. One shard needs a file of that shard of
 * this collection (else SHOAL_EINVAL), and all nodes (else SHOAL_EUNAVAILABLE). `warning` may be
 * NULL; it tells what became of that shard's payload indexes. */
SHOAL_MUST_CHECK enum shoal_err snapshots_recover(struct snapshots *s, struct slice collection,
                                                  size_t shard, const char *path,
                                                  struct slice sha256, uint64_t deadline_ns,
                                                  struct warning *warning, struct errbuf *why);
/* Restores a collection that sleeps from its snapshot, and does not wait for its shards.
 * SHOAL_ECONFLICT: it was woken, replaced or deleted meanwhile. */
SHOAL_MUST_CHECK enum shoal_err snapshots_wake(struct snapshots *s,
                                               const struct catalog_collection *asleep,
                                               const char *path, uint64_t deadline_ns,
                                               struct errbuf *why);
/* Waits until no shard of these collections lacks a replica, and returns how many still do. It
 * returns earlier at the deadline, at a stop, and when waiting cannot help, because the nodes that
 * are to take the replicas are full or do not answer. */
size_t snapshots_await_replicas(struct snapshots *s, const struct slice *collections, size_t len,
                                uint64_t deadline_ns);

/* Tells whether this data directory is old enough to have taken a snapshot of the collection in
 * that second since 1970. */
bool snapshots_could_have_taken(struct snapshots *s, struct slice collection, uint64_t when_s);

/* A path in .tmp for an upload, which the caller writes. */
SHOAL_MUST_CHECK enum shoal_err snapshots_upload_path(struct snapshots *s, char path[DISK_PATH_MAX],
                                                      struct errbuf *why);
/* Makes an upload one of the collection's snapshots; it is not checked yet. On failure the file is
 * gone, too. */
SHOAL_MUST_CHECK enum shoal_err snapshots_keep_upload(struct snapshots *s, struct slice collection,
                                                      size_t shard, const char *upload,
                                                      char path[DISK_PATH_MAX], struct errbuf *why);

/* Runs it on a thread of the snapshots' own, one after the other. SHOAL_EBUSY: too many wait. */
struct snapshots_job {
    void (*run)(struct snapshots_job *job);
};
SHOAL_MUST_CHECK enum shoal_err snapshots_submit(struct snapshots *s, struct snapshots_job *job);
/* Tells whether a job waits or runs. */
bool snapshots_are_busy(struct snapshots *s);

#endif
