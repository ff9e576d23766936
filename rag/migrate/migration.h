/* Migration: the door through which stored collections of documents reach today's form.
 *
 * A job looks at each collection that names an embedder: when the process starts, and whenever the
 * collection has new shards, as after a restore or a sleep. Shards tell the sizes of their indexes
 * without being opened. If these show that a step may be due, one gateway at a time runs it, and
 * then puts a record of the kind DOCUMENTS_MIGRATED_KIND into the catalog:
 *
 *     {"shard": the id of the collection's first shard, "steps": how many are done}
 *
 * Requests do not wait, so a step keeps every document readable. It must be safe to repeat, after a
 * kill at any point, and beside requests. A failure is listed as a problem, and is tried again. No
 * step runs while the cluster has a process of the release before.
 *
 * A backup or a snapshot saves each shard at another moment, and could miss a point that moves
 * between two. So steps take turns with both (server/documents/move_lock.h).
 *
 * To add a step, append it to the list in migration.c.
 *
 * Threads: start and stop from one. Steps run on the job's. */
#ifndef SHOAL_RAG_MIGRATE_MIGRATION_H
#define SHOAL_RAG_MIGRATE_MIGRATION_H

#include "base/job.h"
#include "server/backup/backups.h"
#include "server/directory/cluster_lock.h"
#include "server/gateway/gateway.h"

/* All members are private. */
struct migration {
    struct gateway *gateway;
    struct job job;
    struct cluster_lock lock;
    /* The move lock of the collection at hand, and then the locks of the backups' stores. */
    struct cluster_lock turns[1 + BACKUP_STORES_MAX];
    size_t turns_len;
    uint64_t yield_ns; /* when the others get their turn; 0: they have it */
    uint64_t *settled; /* the marks of the collections that need nothing; ascending */
    size_t settled_len;
};

/* `m` is zeroed, and `backups` may be NULL. Errors are those of job_start. */
SHOAL_MUST_CHECK enum shoal_err migration_start(struct migration *m, struct gateway *g,
                                                const struct backups *backups);
/* Waits for the job, and frees all. Does nothing if it was never started. */
void migration_stop(struct migration *m);

/* --- for steps -------------------------------------------------------------------------------- */

/* The work on one collection. */
struct migration_run {
    struct migration *migration;
    struct gateway *gateway;
    const struct collection *collection;
    const struct query_info *info; /* All shards have answered. */
    struct errbuf *why;
};

struct migration_step {
    const char *name;
    /* Returns false only if the collection certainly needs nothing. */
    bool (*may_be_due)(const struct query_info *info);
    /* `c` is the part of the collection under one shard key. */
    enum shoal_err (*run)(struct migration_run *run, const struct collection *c);
    bool waits_for_imports; /* It needs all points of each document (import_record.h). */
};

/* A step asks this before each piece of work that a backup must see whole. It waits while one is
 * made. SHOAL_ECANCELED: the process stops, or has lost the lock. Else as cluster_lock_try. */
SHOAL_MUST_CHECK enum shoal_err migration_run_continue(const struct migration_run *run);
/* Asks the same before a piece of work that only reads, and never waits. */
SHOAL_MUST_CHECK enum shoal_err migration_run_read_on(const struct migration_run *run);
/* A step that waits for imports asks this between what it has read and what it changes for that.
 * SHOAL_ECANCELED: one has begun. Else as directory_confirm. */
SHOAL_MUST_CHECK enum shoal_err migration_run_check_imports(const struct migration_run *run);
/* Returns the deadline for a piece of work that begins now. */
uint64_t migration_run_deadline_ns(const struct migration_run *run);

#endif
