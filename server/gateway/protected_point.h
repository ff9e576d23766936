/* Protected point: the keys under which protections (server/directory/protections.h) name a point.
 *
 * A snapshot may have another version of a document, with other points. So a document is named by
 * its id and its tenant, which each of its points has in its payload. A shard key is part of every
 * name, since one id under two keys is two points.
 *
 * Threads: any. No call blocks. */
#ifndef SHOAL_SERVER_GATEWAY_PROTECTED_POINT_H
#define SHOAL_SERVER_GATEWAY_PROTECTED_POINT_H

#include "query/query.h"
#include "server/directory/protection_log.h"

/* A key of 0 means that the point has no such name. */
struct protected_point {
    uint64_t point;
    uint64_t document;
    uint64_t tenants_document; /* the same for a tenant's point whose id does not tell so */
    uint64_t tenant;
    bool has_tenant_list; /* Its payload has several in that place. */
    bool is_head, is_draft;
    struct slice readers; /* JSON; null: everybody */
};

/* `shard_key` is JSON, or empty. */
uint64_t protected_point_key(struct slice shard_key, const struct point_id *id);
uint64_t protected_document_key(struct slice shard_key, struct slice tenant, struct slice id);
/* Reads a record of `c` with its payload. The list lies in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err protected_point_read(const struct collection *c,
                                                     const struct shard_record *record,
                                                     struct arena *arena,
                                                     struct protected_point *out);
/* Adds the readers of such records. A head stands for its document. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err protected_points_add(struct protections *p,
                                                     const struct collection *c,
                                                     const struct query_records *points,
                                                     uint64_t time_us, struct arena *scratch);
/* Call it after logging what a write to `c` has done. SHOAL_EUNAVAILABLE: a restore has replaced
 * shards of `c`, and may have missed the entries. */
SHOAL_MUST_CHECK enum shoal_err protected_points_check(struct directory *d,
                                                       const struct collection *c,
                                                       struct errbuf *why);

#endif
