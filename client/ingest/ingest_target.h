/* Ingest target: the collection that files are stored in, which is made when there is the first to
 * store, and requests to it. Threads: any. */
#ifndef SHOAL_CLIENT_INGEST_INGEST_TARGET_H
#define SHOAL_CLIENT_INGEST_INGEST_TARGET_H

#include "base/json/json.h"
#include "client/handle.h"
#include "client/ingest/ingest_report.h"

struct ingest_target {
    struct shoal *db;
    const char *collection;
    const char *shard_key; /* NULL: none */
    uint32_t shards;       /* of a new collection; 0: 1 */
    struct ingest_report *report;
};

/* Whether there is the collection; if so, its shard key is made, where one is given. */
SHOAL_MUST_CHECK enum shoal_err target_find(const struct ingest_target *t, bool *is_there,
                                            struct errbuf *why);
/* Makes both when they are not there. */
SHOAL_MUST_CHECK enum shoal_err target_ensure(const struct ingest_target *t, struct errbuf *why);

/* "/v1/collections/NAME/documents<rest>". SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err target_path(const struct ingest_target *t, const char *rest,
                                            char out[HANDLE_PATH_MAX], struct errbuf *why);

/* Members of an answer; borrowed. Empty and 0 when they are missing. */
struct slice target_text(struct json_value v, const char *key);
uint64_t target_number(struct json_value v, const char *key);

#endif
