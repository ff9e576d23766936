/* Seen ids: the ids that an import has had, so that no row replaces an earlier one unasked.
 *
 * It keeps a hash of 64 bits for each of the first SEEN_IDS_MAX. Later ones are only looked up.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_SEEN_IDS_H
#define SHOAL_CLIENT_CLI_SEEN_IDS_H

#include "base/hash_map.h"
#include "client/cli/transfer/point.h"

#define SEEN_IDS_MAX 10000000u

/* It begins zeroed. */
struct seen_ids {
    uint64_t *hashes;
    size_t len, cap;
    struct hash_map by_hash;
};

void seen_ids_release(struct seen_ids *s);
/* Notes the point's id within its shard key. SHOAL_EEXISTS: it was seen. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err seen_ids_add(struct seen_ids *s, const struct row_point *p);

#endif
