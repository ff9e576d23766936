/* Batch: several requests that one thread answers from one shard together.
 *
 * Its searches take turns where an index would wait for memory (index/lanes.h).
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SHARD_BATCH_H
#define SHOAL_SHARD_SHARD_BATCH_H

#include "base/arena.h"
#include "base/point/shard_request.h"

struct shard;

/* The arguments of one shard_answer. Jobs may share an arena. */
struct shard_job {
    struct shard_request *request;
    struct arena *arena;
    struct shard_answer *answer;
};

/* As shard_answer for each job, on the caller's thread. Each has its own deadline, filter and work,
 * gets the answer that it would get alone, and fails by itself. */
void shard_answer_all(struct shard *s, const struct shard_job *jobs, size_t len);

#endif
