/* Sealed shard: a shard at one applied index, in objects of a store, which answers reads by
 * fetching ranges of them. docs/internals/sealed-format.md describes the bytes.
 *
 * It consists of a pack of blocks (blocks/block.h) and a head. The head is plain bytes that name
 * the pack's objects and have all that opening needs. Its owner stores it, alone or with the heads
 * of other shards, and protects it (block_head_encode). Head and objects may be foreign.
 *
 * An open one is a read-only struct shard, without a log, named files or threads. It is remote at
 * first. Once it has been read enough, and if it fits the cache, a job copies it to the local disk,
 * and it needs the store only for large attachments from then on.
 *
 * Threads: any. All calls may block on the store, unless they say otherwise. */
#ifndef SHOAL_SHARD_SEALED_SEALED_H
#define SHOAL_SHARD_SEALED_SEALED_H

#include "base/buf.h"
#include "shard/blocks/block_reader.h"
#include "shard/blocks/pack_writer.h"
#include "shard/shard.h"
#include "shard/snapshot.h"

#define SEALED_HEAD_BYTES_MAX ((size_t)1 << 30)

/* --- sealing ---------------------------------------------------------------------------------- */

struct seal_config {
    struct block_sink sink;
    const struct block_codec *codec; /* NULL: checksums */
    bool is_publication;             /* It omits the remembered operations. */
    uint64_t deadline_ns;            /* 0: none */
    const atomic_bool *cancel;       /* may be NULL */
};

/* Seals a live shard with what it has applied, and appends the head. It first indexes the growing
 * rows and rewrites the files that have deleted data, so nothing that was deleted before the call
 * is in the result. Reads and writes go on. What has not changed since an earlier sealing gives the
 * same objects. SHOAL_ECORRUPT, SHOAL_EBUSY (a damaged index is being rebuilt), SHOAL_ETIMEOUT,
 * SHOAL_ECANCELED, the failure of a build, and that of the sink. */
SHOAL_MUST_CHECK enum shoal_err shard_seal(struct shard *s, const struct seal_config *config,
                                           struct buf *head, struct errbuf *why);

struct sealed_info {
    uint64_t applied; /* log index */
    uint64_t points;
    int64_t first_expiry_us; /* as shard_first_expiry */
    struct slice objects;    /* in the head, for block_pack_decode */
};

/* Makes no request. SHOAL_ECORRUPT, SHOAL_EUNSUPPORTED (a later version). */
SHOAL_MUST_CHECK enum shoal_err sealed_describe(struct slice head, struct sealed_info *out,
                                                struct errbuf *why);

/* --- reading ---------------------------------------------------------------------------------- */

/* Both members are copied. What the place points to outlives whatever is opened from it. */
struct sealed_source {
    struct slice head;
    struct block_place place;
};

struct sealed_config {
    struct sealed_source source;
    uint64_t id;          /* for messages, 1.. */
    struct schema schema; /* SHOAL_ECONFLICT if the shard belongs to another collection */
    struct shard_options options;
    const char *dir;      /* for files without a name; created when needed; copied */
    struct pool *copiers; /* runs the local copy; outlives the shard. NULL: it stays remote */
    const struct clock *clock;
};

/* Opens it for shard_answer, shard_info, shard_schema, shard_applied, shard_set_options,
 * shard_set_expiry_clock and shard_close. Writes are SHOAL_EUNSUPPORTED. A request that cannot get
 * a block fails as block_read does, with the object's name, and the next one tries again.
 * SHOAL_ECORRUPT, SHOAL_EUNSUPPORTED, SHOAL_ECONFLICT, and the errors of block_read. */
SHOAL_MUST_CHECK enum shoal_err sealed_open(const struct sealed_config *config, struct shard **out,
                                            struct errbuf *why);

/* Makes the local copy now, unless there is one. SHOAL_ELIMITED: it does not fit the cache. */
SHOAL_MUST_CHECK enum shoal_err sealed_make_local(struct shard *s, struct errbuf *why);

struct sealed_status {
    bool is_local;
    bool should_close;     /* Other tenants want its room in the cache, which closing frees. */
    uint64_t memory_bytes; /* about what it holds while it is open */
    uint64_t local_bytes;  /* on the disk, beside cached blocks */
    uint64_t fetched_bytes;
};
/* Does not block. */
void sealed_status(struct shard *s, struct sealed_status *out);

/* --- turning it back -------------------------------------------------------------------------- */

/* Makes the directory of a live shard, with its word segments, and otherwise as
 * shard_snapshot_install does. `is_new_shard` is as in struct snapshot_source. */
SHOAL_MUST_CHECK enum shoal_err sealed_install(const struct shard_config *config,
                                               const struct sealed_source *source,
                                               bool is_new_shard, const atomic_bool *cancel,
                                               struct snapshot_info *out, struct errbuf *why);

/* A sealed shard as the members of a snapshot. One thread uses it at a time. */
struct sealed_snapshot;

/* Dumps the state to `scratch`, a new file that loses its name at once. Segments are fetched while
 * they are read, which is fast in ascending order. */
SHOAL_MUST_CHECK enum shoal_err sealed_snapshot_begin(const struct sealed_source *source,
                                                      const char *scratch,
                                                      const atomic_bool *cancel,
                                                      struct sealed_snapshot **out,
                                                      struct errbuf *why);
void sealed_snapshot_end(struct sealed_snapshot *p); /* NULL is fine */
SCOPE_POINTER(struct sealed_snapshot, sealed_snapshot_end);
/* As shard_snapshot_info. No member has a stamp. */
void sealed_snapshot_info(const struct sealed_snapshot *p, struct snapshot_info *out);
/* As shard_snapshot_read. It serves as snapshot_source.read, with the snapshot for `arg`. */
SHOAL_MUST_CHECK enum shoal_err sealed_snapshot_read(void *snapshot, size_t member, uint64_t offset,
                                                     void *buf, size_t len, struct errbuf *why);

#endif
