/* Source job: a follower (sync/follower.h) with all that it borrows, for one value of a source's
 * record, whatever its rules. A job is made first, which shows whether this gateway could run it,
 * and started once the gateway has the source's lock.
 *
 * Threads: one, but for the follower and the atomic members. The calls block. */
#ifndef SHOAL_RAG_BACKGROUND_SOURCE_JOB_H
#define SHOAL_RAG_BACKGROUND_SOURCE_JOB_H

#include "base/disk.h"
#include "base/scope.h"
#include "rag/background/source_rules.h"
#include "rag/ingest/vector_cache.h"
#include "rag/service/service_store.h"
#include "rag/source/origin/remote.h"
#include "rag/source/source_status.h"
#include "server/directory/cluster_lock.h"

/* A source on demand keeps replaced vectors here, within its directory. */
#define SOURCE_VECTORS_DIR "vectors"

struct source_job {
    struct service_store to; /* It comes first, so that its guard finds the job. */
    struct gateway *gateway;
    struct slice collection; /* its name, with a terminator */
    struct arena arena;
    struct source_settings settings;
    struct remote_origin remote; /* Of a folder it has only the place. */
    struct follower_config config;
    struct follower *follower; /* NULL before the start */
    const char *key;           /* the record's name */
    char stamps_path[DISK_PATH_MAX], scratch_dir[DISK_PATH_MAX];
    struct vector_cache cache; /* is initialised if `to` points to it */
    struct source_rules rules;
    atomic_bool is_canceled;

    /* The runner sets these before the start. */
    uint64_t stores_from_ns; /* Every gateway knows the rules by then. */
    const struct cluster_lock
        *lock; /* Calls of the store wait while it is not held. May be NULL. */
};

/* `key` outlives the job. SHOAL_EINVAL, SHOAL_EDENIED: this gateway cannot run it. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err source_job_new(struct service *service, const char *key,
                                               struct slice settings, struct source_job **out,
                                               struct errbuf *why);
/* `dir` gets the stamps, replaced vectors and what is fetched. Errors are those of the disk and of
 * follower_start. */
SHOAL_MUST_CHECK enum shoal_err source_job_start(struct source_job *job, const char *dir,
                                                 struct errbuf *why);
/* Returns whether the record, which may be NULL, has the job's settings, but for its rules. */
bool source_job_fits(const struct source_job *job, const struct catalog_record *r);
/* Returns whether the job fits, and no link has redirected its folder. */
bool source_job_is_valid(const struct source_job *job, const struct catalog_record *r);
/* Returns a reference to the job's collection, or NULL if that sleeps or cannot be had. */
struct collection *source_job_collection(const struct source_job *job);
/* Returns the context for one short step of work on the latest points. */
struct query_context source_job_context(const struct source_job *job, struct arena *arena);
/* Ends its work and all waits for it. It never blocks, and any thread may call it. */
void source_job_stop(struct source_job *job);
/* NULL is fine. */
void source_job_free(struct source_job *job);
SCOPE_POINTER(struct source_job, source_job_free);

#endif
