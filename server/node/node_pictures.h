/* Node pictures: pictures of this node's shards while somebody reads them, piece by piece.
 *
 *     <data>/scratch/   their files; emptied at start
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_NODE_PICTURES_H
#define SHOAL_SERVER_NODE_PICTURES_H

#include "base/clock.h"
#include "base/disk.h"
#include "base/json/json_type.h"
#include "base/rand.h"
#include "server/node/sealed_spool.h"
#include "shard/snapshot.h"

#include <stdatomic.h>

/* Pictures at once; each pins the state's freed pages only while it begins, but keeps segments. */
#define NODE_PICTURES_MAX 64
/* A picture that nobody reads any more is ended after this. */
#define NODE_PICTURE_IDLE_MS 120000u

/* The key of a picture's members in a message: [[segment, bytes, stamp], ...], the state (0) first.
 * Releases before 0.6.0 have no stamps. */
#define NODE_PICTURE_MEMBERS(s, list, len)                              \
    JSON_FIELD_LIST("members", s, list, len, node_picture_member_type), \
        .required = true, .min = 1, .max = SNAPSHOT_MEMBERS_MAX
extern const struct json_type node_picture_member_type;

struct node_pictures;

struct node_pictures_config {
    const char *dir; /* the data directory; copied */
    const struct disk *disk;
    const struct clock *clock;
    const struct rand_source *rand;
};

/* Removes what an earlier process left in the scratch directory. */
SHOAL_MUST_CHECK enum shoal_err node_pictures_new(const struct node_pictures_config *config,
                                                  struct node_pictures **out, struct errbuf *why);
/* Cancels what is being taken, which ends with SHOAL_ECANCELED. */
void node_pictures_stop(struct node_pictures *ps);
void node_pictures_free(struct node_pictures *ps); /* no call is under way; NULL is fine */

/* *info is the picture's: valid until it ends. SHOAL_EBUSY: too many at once. `cancel` ends it
 * with SHOAL_ECANCELED; NULL: node_pictures_stop does. `known` as in shard_snapshot_begin. */
SHOAL_MUST_CHECK enum shoal_err node_picture_begin(struct node_pictures *ps, struct shard *shard,
                                                   const struct snapshot_known *known,
                                                   const atomic_bool *cancel, uint64_t *picture,
                                                   struct snapshot_info *info, struct errbuf *why);
/* The same for a picture that is a spool (sealed_spool.h). The config needs no sink or `cancel`. */
SHOAL_MUST_CHECK enum shoal_err node_picture_seal(struct node_pictures *ps, struct shard *shard,
                                                  const struct seal_config *config,
                                                  uint64_t *picture, struct snapshot_info *info,
                                                  struct errbuf *why);
/* SHOAL_ENOTFOUND: it has ended. */
SHOAL_MUST_CHECK enum shoal_err node_picture_read(struct node_pictures *ps, uint64_t picture,
                                                  size_t member, uint64_t offset, void *buf,
                                                  size_t len, struct errbuf *why);
void node_picture_end(struct node_pictures *ps, uint64_t picture); /* an unknown one is fine */
/* Ends pictures that nobody reads any more. */
void node_pictures_sweep(struct node_pictures *ps);

#endif
