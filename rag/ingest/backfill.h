/* Backfill: the job that gives stored points the vectors that they lack. Those are the points of
 * a backlog (rag/backlog.h), and those that have only one vector while a collection has two
 * embedders (standby.h).
 *
 * A *pass* scrolls through the points of one ticket, or through those that a standby is about, and
 * embeds them as documents_embed.h would. Each write is guarded by the versions that were read, so
 * a point that was replaced or deleted meanwhile stays as it is. The points are the only record of
 * progress: any gateway can begin a pass at any time.
 *
 * A *round* takes the steps of all passes in turns, so that no tenant waits for another's backlog.
 * Between two steps it embeds the candidates of questions, and gives way to requests.
 *
 * Threads: init, start, stop and release from one. */
#ifndef SHOAL_RAG_INGEST_BACKFILL_H
#define SHOAL_RAG_INGEST_BACKFILL_H

#include "rag/backlog.h"
#include "server/directory/cluster_lock.h"

#define BACKFILL_PACES_MAX 256

/* What the last full page of a pass has cost, which sets the length of the next. It outlasts the
 * round. One displaces another with the same place. */
struct backfill_pace {
    uint64_t key; /* a hash of the collection's name, its schema's version and the ticket */
    uint64_t len, took_ns;
    uint64_t latency_ns; /* of a step with one request to a provider; 0: there was none */
};

struct backfill {
    struct backlog backlog; /* for the gateway's configuration; it has the job */
    struct gateway *gateway;
    /* The job alone uses these. */
    struct cluster_lock lock; /* It only saves double work. */
    uint64_t epoch, next_ns;  /* the map of the last round, and the time of the next */
    struct backfill_pace paces[BACKFILL_PACES_MAX];
};

/* `f` is zeroed. */
void backfill_init(struct backfill *f);
/* Errors as job_start. */
SHOAL_MUST_CHECK enum shoal_err backfill_start(struct backfill *f, struct gateway *g);
/* Waits for the job. The gateway is stopping, and its directory is stopped. */
void backfill_join(struct backfill *f);
void backfill_release(struct backfill *f);

#endif
