/* What an open sealed shard has beside its struct shard. Private to shard/sealed/. */
#ifndef SHOAL_SHARD_SEALED_SEALED_SHARD_H
#define SHOAL_SHARD_SEALED_SEALED_SHARD_H

#include "shard/sealed/sealed_contents.h"
#include "shard/shard_private.h"

/* The making of the local copy (sealed_local.c). */
struct local_copy {
    struct pool *pool; /* immutable, as are the next two; NULL: there is no job */
    struct pool_job job;
    uint64_t bytes;
    atomic_bool is_made;
    _Atomic uint64_t due_ns; /* No job is submitted before. */
    struct mutex making;     /* held by whoever makes it; comes before the shard's `writer` */
    bool is_refused;         /* under `making`: its bytes were found malformed, for this reason: */
    struct errbuf refusal;

    struct mutex lock; /* guards the next */
    bool has_job;      /* that is queued or running */
    struct cond ended;
};

struct sealed_shard {
    struct sealed_calls calls; /* first: shard.sealed points here */
    struct sealed_contents contents;
    struct local_copy copy;
    struct errbuf words_failure; /* while it is opened */
};

static inline struct sealed_shard *sealed__of(const struct shard *s)
{
    assert(s->sealed != NULL);
    return (struct sealed_shard *)(uintptr_t)s->sealed;
}

void local_copy_init(struct shard *s, struct pool *pool);
/* Once the contents are open. */
void local_copy_measure(struct shard *s);
/* Submits the job if the shard has been read enough. It does not block. */
void local_copy_consider(struct shard *s);
/* Waits for the job, which ends early since the shard is closing. */
void local_copy_stop(struct shard *s);
void local_copy_release(struct shard *s);

#endif
