/* The inside of the snapshots, shared by their files. Private to snapshots*.c:
 *     snapshots.c          life, names and files
 *     snapshots_take.c     from shards to a file
 *     snapshots_recover.c  from a file to shards
 *     snapshots_sealed.c   from a sealed collection to a file
 *     snapshots_obey.c     what has happened since the file was made
 *     snapshots_shard.c    what a restore of one shard checks
 *     snapshots_replicas.c the other replicas of those shards */
#ifndef SHOAL_SERVER_SNAPSHOTS_PRIVATE_H
#define SHOAL_SERVER_SNAPSHOTS_PRIVATE_H

#include "base/job.h"
#include "base/pool.h"
#include "base/thread.h"
#include "server/gateway/gateway_seal.h"
#include "server/node/shard_files.h"
#include "server/snapshot/archive.h"
#include "server/snapshot/snapshots.h"
#include "server/snapshot/snapshots_obey.h"
#include "server/snapshot/snapshots_sealed.h"

/* Parameters of one collection, and a command with them. */
#define SNAPSHOTS_COMMAND_MAX (2u << 20)

/* The collection that a running restore fills. */
struct snapshots_pending {
    char name[CATALOG_NAME_MAX + 1];
    struct snapshots_pending *next;
};

struct snapshots {
    struct snapshots_config config; /* strings are ours */
    char *dir;                      /* <data>/snapshots */
    char *tmp;                      /* <data>/snapshots/.tmp */
    char owner[80];                 /* of pending collections: CATALOG_PENDING<identity>/ */
    struct pool *pool;
    struct job cleaner; /* gives up what is pending without a restore that runs */
    atomic_size_t jobs; /* that wait or run */
    atomic_bool stop;
    struct mutex stores_mutex; /* It guards the next two, and is held during their call. */
    stored_protections_fn *read_stores;
    void *stores;
    struct mutex lender_mutex; /* likewise */
    image_lend_fn *lend;
    void *lender;
    struct mutex mutex; /* It guards what follows. */
    struct snapshots_pending *running;
};

/* The way to a node; release with peer.release. */
enum shoal_err snapshots__files(struct snapshots *s, const struct catalog_map *m, uint64_t node,
                                uint64_t deadline_ns, struct shard_files *out, struct errbuf *why);
void snapshots__files_release(struct shard_files *f);
/* Names a pending collection, and keeps the cleaner from it until snapshots__pending_end. */
void snapshots__pending_begin(struct snapshots *s, struct snapshots_pending *p);
void snapshots__pending_end(struct snapshots *s, struct snapshots_pending *p);
/* Gives up a pending collection. If that fails, the cleaner tries again. */
void snapshots__abandon(struct snapshots *s, struct slice pending);
/* Orders all replicas that a restored collection lacks. If that fails, the catalog still makes
 * them, one after the other. */
void snapshots__replicate(struct snapshots *s, struct slice collection, uint64_t deadline_ns);
/* The run of `cleaner`. */
enum shoal_err snapshots__clean(void *arg, struct errbuf *why);

/* What one restore obeys. The caller sets the first six members, and later the seal's shards. */
struct obeying {
    struct snapshots *s;
    struct slice name; /* that the collection gets */
    uint64_t deadline_ns;
    struct seal seal;
    struct protections logged;  /* what is later than the snapshot */
    struct protections present; /* the readers of the collection that is replaced */
    uint64_t trims;             /* of the log, when the stores were read */
    uint64_t erased, narrowed;  /* points */
};
void snapshots__obey_release(struct obeying *o);
/* The steps, in their order. The first reads the log and the stores. */
enum shoal_err snapshots__obey_begin(struct obeying *o, struct warning *warning,
                                     struct errbuf *why);
/* Makes an object of the rules or marks that a collection has got since; empty: none. */
enum shoal_err snapshots__obey_members(const struct obeying *o, enum protection_kind kind,
                                       struct slice name, struct arena *arena, struct slice *out);
void snapshots__obey_present(struct obeying *o);
enum shoal_err snapshots__seal(const struct obeying *o, const char *pending, struct errbuf *why);
/* Follows the catalog's step that puts the shards in place, and removes the seal. */
enum shoal_err snapshots__obey(struct obeying *o, const char *pending, struct errbuf *why);
/* Does that for a restore that no longer runs, or removes a seal that has no shards. */
enum shoal_err snapshots__finish_sealed(struct snapshots *s, const char *pending,
                                        struct errbuf *why);

/* SHOAL_ENOTFOUND: the collection has no shard of this number that takes points. */
enum shoal_err snapshots__find_shard(const struct catalog_collection *c, size_t shard,
                                     struct errbuf *why);
/* Checks that the file can take the place of that shard. SHOAL_EINVAL names what differs. */
enum shoal_err snapshots__check_shard(const struct archive_collection *from,
                                      const struct catalog_collection *c, size_t shard,
                                      struct errbuf *why);

/* Adds a collection that sleeps in sealed shards to a file. */
enum shoal_err snapshots__put_sleeper(struct snapshots *s, struct archive_writer *w,
                                      const struct catalog_collection *asleep, struct errbuf *why);

/* A new name for a snapshot. */
void snapshots__name(const struct snapshots *s, struct slice collection, size_t shard,
                     char out[SNAPSHOT_NAME_MAX + 1]);
/* The directory of a collection's snapshots, made. */
enum shoal_err snapshots__dir(struct snapshots *s, struct slice collection, char out[DISK_PATH_MAX],
                              struct errbuf *why);
/* Renames a file of .tmp to that name, durably, and notes its sum (may be NULL). On failure the
 * file is gone. */
enum shoal_err snapshots__keep(struct snapshots *s, struct slice collection, const char *tmp,
                               const char *name, const char *sha256, char path[DISK_PATH_MAX],
                               struct errbuf *why);
void snapshots__note_sum(struct snapshots *s, const char *path, const char *sha256);

#endif
