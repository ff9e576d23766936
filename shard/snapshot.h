/* Snapshot: a copy of a shard at one applied index, made while the shard is read and written, and a
 * new shard made from such a copy.
 *
 * A snapshot is a list of members, each a stream of bytes: the state (state_dump.h) and every
 * segment (segment_copy.h). Segments never change, so the snapshot refers to their files, which
 * stay until it ends. The state is copied when the snapshot begins, since a read transaction keeps
 * freed pages from being used again. After that the snapshot does not need the shard.
 *
 * A restored shard continues at the applied index of the snapshot, with all versions and remembered
 * operations. It is a new raft group and has no log yet. Its directory has a mark (SNAPSHOT_MARK),
 * which makes shard_open begin the log behind that index. The mark is written last: a directory
 * without it is incomplete.
 *
 * Threads: any; a snapshot is used by one thread at a time. */
#ifndef SHOAL_SHARD_SNAPSHOT_H
#define SHOAL_SHARD_SNAPSHOT_H

#include "shard/shard.h"

#include <stdatomic.h>

/* A file in the directory of a restored shard that was not opened yet. */
#define SNAPSHOT_MARK "restored"
/* Most members: the state and the segments. */
#define SNAPSHOT_MEMBERS_MAX 65536u

struct shard_snapshot;

struct snapshot_member {
    uint64_t segment; /* its id; 0: the state, which comes first */
    uint64_t bytes;
    uint64_t stamp; /* Members of one salt and one stamp have the same bytes. 0: not known. */
};

/* The members that the reader of a snapshot has already. They are neither checked nor dumped, and
 * cannot be read; a state among them is listed with 0 bytes. */
struct snapshot_known {
    uint64_t salt;
    const uint64_t *stamps; /* ascending */
    size_t len;
};

struct snapshot_info {
    uint64_t applied; /* log index */
    uint64_t points;
    const struct snapshot_member *members; /* valid as long as the snapshot */
    size_t members_len;
};

/* Checks all bytes of the segments first, so that no damage is copied. `scratch` is a new file for
 * the state, which loses its name at once. `known` may be NULL. SHOAL_ECORRUPT, SHOAL_EFULL,
 * SHOAL_EIO, SHOAL_ENOMEM, SHOAL_ECANCELED (cancel, which may be NULL, became true). */
SHOAL_MUST_CHECK enum shoal_err shard_snapshot_begin(struct shard *s, const char *scratch,
                                                     const struct snapshot_known *known,
                                                     const atomic_bool *cancel,
                                                     struct shard_snapshot **out,
                                                     struct errbuf *why);
void shard_snapshot_end(struct shard_snapshot *p); /* NULL is fine */
void shard_snapshot_info(const struct shard_snapshot *p, struct snapshot_info *out);
/* Reads `len` bytes of a member from `offset` on. SHOAL_EINVAL (beyond its end), SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err shard_snapshot_read(const struct shard_snapshot *p, size_t member,
                                                    uint64_t offset, void *buf, size_t len,
                                                    struct errbuf *why);

/* --- restoring -------------------------------------------------------------------------------- */

struct snapshot_source {
    /* Reads bytes of a member, never beyond its listed length. */
    enum shoal_err (*read)(void *arg, size_t member, uint64_t offset, void *buf, size_t len,
                           struct errbuf *why);
    void *arg;
    const struct snapshot_member *members;
    size_t members_len;
    /* It becomes no replica of the snapshot's shard, so it takes writes even if that was closed.
     * The ids do not tell, since another cluster or an older disk gives the same ones again. */
    bool is_new_shard;
};

/* Makes the directory of a shard, config->dir, which must not exist, and checks its content as
 * shard_verify does. Durable on success; on failure nothing is left. SHOAL_ECORRUPT,
 * SHOAL_ECONFLICT (other vectors than in config->schema), SHOAL_EUNSUPPORTED (of another version),
 * SHOAL_EFULL, SHOAL_EIO, SHOAL_ENOMEM, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err shard_snapshot_install(const struct shard_config *config,
                                                       const struct snapshot_source *source,
                                                       const atomic_bool *cancel,
                                                       struct snapshot_info *out,
                                                       struct errbuf *why);

#endif
