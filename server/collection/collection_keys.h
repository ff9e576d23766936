/* Collection keys: adding a shard key to a collection, and taking one away.
 *
 * The catalog has the key and its shards first; then the new shards learn of the payload indexes
 * that the others have (collection_indexes.h). Whoever dies between the two leaves a key without
 * indexes, which the same request makes good when it is repeated, though it is told that the key is
 * there.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_COLLECTION_KEYS_H
#define SHOAL_SERVER_COLLECTION_KEYS_H

#include "server/catalog/catalog_keys.h"
#include "server/directory/directory.h"

/* Adds the key. shards_len 0: as many as the collection's settings say. SHOAL_EEXISTS: it is there
 * already; SHOAL_ENOTFOUND, SHOAL_EINVAL, SHOAL_EFULL.
 * Or drops it, with all points that lie there. Then only its name and its collection's count. */
SHOAL_MUST_CHECK enum shoal_err collection_change_key(struct directory *d,
                                                      const struct catalog_key *key, bool add,
                                                      uint64_t deadline_ns, struct errbuf *why);

#endif
