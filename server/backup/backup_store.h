/* Backup store: where backups lie, as objects with names: a directory, or a bucket of an
 * S3-compatible server.
 *
 * Names are of letters, digits, '.', '-' and '/'. An object is there whole or not at all.
 *
 * Threads: any. Calls block, for as long as the network takes. */
#ifndef SHOAL_SERVER_BACKUP_STORE_H
#define SHOAL_SERVER_BACKUP_STORE_H

#include "base/buf.h"
#include "base/clock.h"
#include "base/disk.h"
#include "base/err.h"
#include "base/rand.h"
#include "base/range_source.h"

#include <stdatomic.h>

/* The largest object. */
#define BACKUP_OBJECT_MAX (64u << 20)
/* So many parts of a snapshot are on their way at once. */
#define BACKUP_CALLS_MAX 16u
/* The object that lists all backups (backup_index.h). */
#define BACKUP_INDEX "index.json"

struct backup_store;

#define STORED_BYTES_UNKNOWN UINT64_MAX
struct stored_object {
    uint64_t bytes;
    bool is_archived; /* It is in a storage class that cannot be read at once. */
};

struct backup_store_ops {
    /* Replaces what has the name. */
    enum shoal_err (*put)(struct backup_store *s, const char *name, struct slice bytes,
                          struct errbuf *why);
    /* Appends the object. SHOAL_ENOTFOUND. */
    enum shoal_err (*get)(struct backup_store *s, const char *name, struct buf *out,
                          struct errbuf *why);
    /* SHOAL_OK: it is there. `out` may be NULL. SHOAL_ENOTFOUND. */
    enum shoal_err (*look)(struct backup_store *s, const char *name, struct stored_object *out,
                           struct errbuf *why);
    /* Gives a new object the bytes of another without sending them. Unless `may_share`, the two
     * must not lie in the same place of a disk. Some stores cannot do it, and fail. */
    enum shoal_err (*copy)(struct backup_store *s, const char *from, const char *to, bool may_share,
                           struct errbuf *why);
    /* One that is not there is fine. */
    enum shoal_err (*remove)(struct backup_store *s, const char *name, struct errbuf *why);
    void (*free)(struct backup_store *s);
};

struct backup_store {
    const struct backup_store_ops *ops;
    /* Reads ranges of its objects, and lives as long as the store. NULL in a store that only passes
     * calls on to another. */
    struct range_source *ranges;
};

/* All members outlive the store. */
struct backup_store_config {
    const struct disk *disk;
    const struct clock *clock;
    const struct rand_source *rand;
    const atomic_bool *cancel; /* once it is true, calls that wait end with SHOAL_ECANCELED */
    /* After this time a call is not repeated, and one that falls silent is given up. */
    const _Atomic uint64_t *deadline_ns;
    /* Learns after each successful call when a lifecycle rule will delete the object: in the
     * store's words, or empty for never. It may be NULL. */
    void (*note_expiry)(void *arg, const char *name, const char *expiry);
    void *arg;
    const char *subject; /* what errors call a bucket; NULL: the store of the backups */
    /* NAME=VALUE, in the place of all AWS_ variables unless there are none. The last of a name
     * counts. They are needed only while the store is opened. */
    const char *const *variables;
    size_t variables_len;
};

/* Opens /DIR, file:///DIR, or s3://BUCKET/PREFIX (s3_config.h). SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err backup_store_open(const char *url,
                                                  const struct backup_store_config *config,
                                                  struct backup_store **out, struct errbuf *why);
/* `place` is what follows the scheme. */
SHOAL_MUST_CHECK enum shoal_err backup_store_dir(const char *place, const struct disk *disk,
                                                 struct backup_store **out, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err backup_store_s3(const char *place,
                                                const struct backup_store_config *config,
                                                struct backup_store **out, struct errbuf *why);
/* Appends what such a store answers to a GET, and writes nothing. `target` is an escaped name or a
 * query, of up to S3_TARGET_MAX bytes. */
SHOAL_MUST_CHECK enum shoal_err backup_store_s3_read(struct backup_store *s, const char *target,
                                                     struct buf *out, struct errbuf *why);
/* Writes an object of such a store only if it has this ETag, or for an empty one only if it is
 * missing. SHOAL_ECONFLICT. */
SHOAL_MUST_CHECK enum shoal_err backup_store_s3_put_if(struct backup_store *s, const char *name,
                                                       struct slice bytes, const char *etag,
                                                       struct errbuf *why);

/* Takes the result of reading an object that must be there, and turns it into SHOAL_ECORRUPT if the
 * fault is the object's: it is lost or too large, or the store shows it and cannot read it. */
SHOAL_MUST_CHECK enum shoal_err backup_store_blame(struct backup_store *s, const char *name,
                                                   enum shoal_err rc, struct errbuf *why);
/* Looks for an object without reading it. SHOAL_ENOTFOUND; SHOAL_ECORRUPT: it has another size, or
 * is archived. */
SHOAL_MUST_CHECK enum shoal_err backup_store_expect(struct backup_store *s, const char *name,
                                                    uint64_t bytes, struct errbuf *why);
/* Returns SHOAL_ECORRUPT. */
enum shoal_err backup_store_refuse_damaged(const char *name, struct errbuf *why);

#endif
