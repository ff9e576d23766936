/* Search jobs: deals the shard searches that one connection has brought at once among threads.
 *
 * Waking a thread and writing a reply cost as much as a small search. So searches share a job, and
 * their replies one write, where none can hold up another for long:
 *
 *     - A job is one tenant's, and takes its turn in the queue as any request does.
 *     - Its searches are forecast to take a millisecond together (server/node/node_searches.h).
 *       A lone message gets a thread for each shard that is worth one.
 *     - Their forecasts are reliable, or what may hold up one would hold up the others anyway: they
 *       go to one shard, and are parts of one bundle or differ only in their vectors.
 *
 * Nothing is kept for a later message.
 *
 * Threads: the jobs belong to the thread that adds to them, and then each to the one that runs it.
 * They share nothing, and need no lock. */
#ifndef SHOAL_SERVER_FRONT_NNG_SEARCH_JOBS_H
#define SHOAL_SERVER_FRONT_NNG_SEARCH_JOBS_H

#include "base/pool.h"
#include "wire/frame.h"
#include "wire/transport.h"

struct node;

struct search_jobs {
    struct node *node;
    const struct clock *clock;
    bool is_burst;            /* Several messages have come, so the node is under load. */
    struct search_job *first; /* NULL: none */
};

/* Takes the exchange over, and returns true, if the frame is a search that may share a job.
 * `message` tells the parts of one bundle from those of another. */
bool search_jobs_add(struct search_jobs *jobs, struct transport_exchange *x, const struct frame *f,
                     const void *message);
/* Returns the next job, or NULL. The caller has it run or refused, and either frees it. */
struct pool_job *search_jobs_take(struct search_jobs *jobs);
void search_job_refuse(struct pool_job *job, enum shoal_err rc, const struct errbuf *why);

#endif
