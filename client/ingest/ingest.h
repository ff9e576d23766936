/* What shoal_ingest(), shoal_add() and shoal_mirror() share. Threads: any. */
#ifndef SHOAL_CLIENT_INGEST_INGEST_H
#define SHOAL_CLIENT_INGEST_INGEST_H

#include "base/err.h"
#include "client/shoal.h"
#include "sync/report.h"

struct ingest_listener {
    bool (*event)(void *arg, const struct shoal_ingest_event *event);
    void *arg;
};

struct shoal_ingested ingest__sums(struct ingest_sums s);
/* Gives the event to the struct ingest_listener, and returns whether the call goes on. */
bool ingest__pass_on(void *arg, const struct ingest_event *e);
/* Does what shoal_add() does. With a `set`, the documents begin a mirror of it. */
enum shoal_err ingest__add(struct shoal *db, const char *collection, const char *set,
                           const struct shoal_add *what, struct ingest_listener listener,
                           struct ingest_sums *sums, struct errbuf *why);
/* Refuses what is no JSON, since these texts go into requests as they are. */
enum shoal_err ingest__check(const struct shoal_labels *labels, const char *original,
                             struct errbuf *why);

#endif
