/* Readers log: writes the changes of readers that a gateway has made (query/readers_change.h) into
 * the catalog's log of protections.
 *
 * Such a change holds as soon as its shard has it, and a repeat would find nothing to change. So a
 * catalog that does not answer fails no write: the entries wait in memory, and a job writes them.
 *
 * Threads: any; init and release from one. */
#ifndef SHOAL_SERVER_GATEWAY_READERS_LOG_H
#define SHOAL_SERVER_GATEWAY_READERS_LOG_H

#include "base/job.h"
#include "query/readers_change.h"
#include "server/directory/directory.h"
#include "server/directory/protections.h"

/* All members are private, but for the listener. */
struct readers_log {
    struct readers_listener listener;
    struct directory *directory;
    const struct clock *clock;
    struct job job;
    struct mutex mutex; /* It guards what follows. */
    bool has_job;
    struct protections waiting;
};

/* The directory and the clock outlive it. */
void readers_log_init(struct readers_log *log, struct directory *d, const struct clock *clock);
void readers_log_release(struct readers_log *log);

#endif
