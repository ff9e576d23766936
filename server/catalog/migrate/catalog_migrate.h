/* What the catalog knows of the forms in which earlier releases have stored it.
 *
 * Loading a map turns each such form into the present one, in memory. The next entry of the log,
 * at the latest the one that records the cluster version, writes the result in one transaction. So
 * after a kill or on a full disk catalog.mdb is either the old file or the new one, and both open.
 *
 * Entries that wait in an old log are replayed by the rules under which they were written, since
 * other copies have applied them so.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_MIGRATE_CATALOG_MIGRATE_H
#define SHOAL_SERVER_CATALOG_MIGRATE_CATALOG_MIGRATE_H

#include "base/json/json.h"
#include "server/catalog/catalog.h"

/* No log has a command for a lower cluster version. */
#define CATALOG_FIRST_CLUSTER_VERSION 5U

/* Under the old rules a drop leaves no fence, a second cancel turns a move round again, and a
 * repair waits for moves. */
static inline bool catalog_migrate_has_old_rules(const struct catalog_map *m)
{
    return m->cluster_version < CATALOG_FIRST_CLUSTER_VERSION;
}

/* Returns whether a stored map of this format has its collections inside, instead of in records. */
bool catalog_migrate_is_whole(uint64_t format);
/* Gives a shard back one replica if its map has let all of them go. */
void catalog_migrate_shard(struct catalog_shard *shard);
/* Appends the settings of a record, command or snapshot of 0.1.0, which has the body of the HTTP
 * request as "params". Errors are those of settings_member_get. */
SHOAL_MUST_CHECK enum shoal_err catalog_migrate_settings(struct json_value object, struct buf *out,
                                                         struct errbuf *why);

/* Reads such a body. It is defined beside the API's tables, in server/front/qdrant/settings.c. */
struct collection_settings;
SHOAL_MUST_CHECK enum shoal_err settings_parse_earlier(struct json_value v, struct arena *arena,
                                                       struct collection_settings *out,
                                                       struct errbuf *why);

#endif
