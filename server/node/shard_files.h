/* Shard files: the way to a node's snapshots, wherever it is: pictures of its shards in pieces, and
 * pieces for shards that it makes. The node of this process is called, others are asked over the
 * wire. Nothing larger than a piece is in memory.
 *
 * Threads: one at a time, but several may call shard_files_read. */
#ifndef SHOAL_SERVER_SHARD_FILES_H
#define SHOAL_SERVER_SHARD_FILES_H

#include "query/channel.h"
#include "server/node/node.h"
#include "server/node/node_sleep.h"
#include "server/node/sealed_spool.h"
#include "shard/snapshot.h"

#define SHARD_FILES_PIECE (4u << 20)

struct shard_files {
    struct node *node;        /* NULL: behind the peer */
    struct channel_peer peer; /* the caller's */
    uint64_t trace_id;
    const struct clock *clock;
    uint64_t deadline_ns;
    struct sleep_turn turn; /* that the shard must have when its picture begins */
    struct snapshot_known known;
    /* Its picture is a spool (sealed_spool.h), which needs CLUSTER_0_7. */
    bool seals;
    bool is_publication;
    const struct cipher_key *key; /* of a spool, in either direction; NULL or zeroed: none */
};

struct shard_picture {
    uint64_t id;
    uint64_t applied, points;
    uint64_t turn; /* that was heeded; only a gateway of 0.6.0 checks it */
    struct snapshot_member *members;
    size_t members_len;
    struct arena arena; /* has the members; shard_files_end releases it */
};

SHOAL_MUST_CHECK enum shoal_err shard_files_begin(struct shard_files *f, uint64_t shard,
                                                  struct shard_picture *out, struct errbuf *why);
/* At most SHARD_FILES_PIECE bytes. */
SHOAL_MUST_CHECK enum shoal_err shard_files_read(struct shard_files *f,
                                                 const struct shard_picture *p, size_t member,
                                                 uint64_t offset, void *buf, size_t len,
                                                 struct errbuf *why);
/* Zeroed on return; one that never began is fine. */
void shard_files_end(struct shard_files *f, struct shard_picture *p);
/* Makes the shard at the node (node_restore). */
SHOAL_MUST_CHECK enum shoal_err shard_files_restore(struct shard_files *f, uint64_t shard,
                                                    const struct snapshot_source *source,
                                                    struct errbuf *why);
/* The same from a sealed shard, whose objects this process fetches. It needs CLUSTER_0_7. */
SHOAL_MUST_CHECK enum shoal_err shard_files_unseal(struct shard_files *f, uint64_t shard,
                                                   const struct sealed_source *source,
                                                   struct errbuf *why);

#endif
