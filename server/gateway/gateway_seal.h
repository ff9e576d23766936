/* Seal: keeps a restored collection from being served or saved until it obeys the erasures and
 * readers that are later than its snapshot (server/snapshot/snapshots_obey.c).
 *
 * A seal is a record of the catalog. It is made before the restored shards are put in place, so a
 * map that has them has the seal too.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_GATEWAY_GATEWAY_SEAL_H
#define SHOAL_SERVER_GATEWAY_GATEWAY_SEAL_H

#include "base/json/json_type.h"
#include "server/gateway/gateway.h"

/* The record has the name of the pending collection. */
#define SEAL_KIND "restore_seal"

struct seal {
    uint64_t first_shard, shards_len; /* The restored shards have consecutive ids. */
    uint64_t taken_us, cluster;       /* as the snapshot tells them */
    struct slice saved_name;          /* of the collection in the snapshot */
};
extern const struct json_type seal_type;

static inline bool seal_covers(const struct seal *s, uint64_t shard)
{
    return shard >= s->first_shard && shard - s->first_shard < s->shards_len;
}
/* SHOAL_EUNAVAILABLE: the collection of this name or alias is sealed. */
SHOAL_MUST_CHECK enum shoal_err seal_check(const struct catalog_map *m, struct slice name,
                                           struct errbuf *why);
/* Waits until that check passes. With a deadline of 0 it never blocks. */
SHOAL_MUST_CHECK enum shoal_err seal_await(struct directory *d, struct slice name,
                                           uint64_t deadline_ns, struct errbuf *why);
/* As gateway_collection_if_awake, but also for a sealed collection. */
SHOAL_MUST_CHECK enum shoal_err gateway_sealed_collection(struct gateway *g, struct slice name,
                                                          struct collection **out,
                                                          struct errbuf *why);

#endif
