/* Comparing the replicas of a collection's shards, for `verify`.
 *
 * Each replica catches up with its leader, which compares their logs, and then hashes its points.
 * Digests of the same log entry must be equal. The digest of a majority wins, or else the leader's,
 * and replicas with another one are told to have themselves replaced.
 *
 * Under a stream of writes the replicas may never be met at one entry. Then only their logs are
 * compared.
 *
 * Threads: any. It blocks until all points are read. */
#ifndef SHOAL_SERVER_REPLICA_COMPARISON_H
#define SHOAL_SERVER_REPLICA_COMPARISON_H

#include "query/query.h"

struct gateway;

/* SHOAL_ECORRUPT names the shard and the nodes that differ. Other errors are those of a replica
 * that could not be compared. *unmet counts the shards in which a replica was left out. */
SHOAL_MUST_CHECK enum shoal_err replicas_compare(struct gateway *g, const struct collection *c,
                                                 const struct query_context *ctx, size_t *unmet,
                                                 struct errbuf *why);

#endif
