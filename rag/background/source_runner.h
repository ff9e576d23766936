/* Source runner: the steps that a gateway takes for each source. They keep its job (source_job.h)
 * going while the gateway has the source's cluster lock, and publish its status.
 *
 * Each step brings the runner into line with the catalog's map. A new value of the record replaces
 * the job. A new revision with the same value, or other shards, as after a restore, ask for a look
 * at everything. A job that keeps failing offers the lock to the others, which may have the folder.
 *
 * A source on demand needs no lock and publishes nothing. Its runner erases the removed text, since
 * such a server may not run long enough for the eraser.
 *
 * Threads: any. */
#ifndef SHOAL_RAG_BACKGROUND_SOURCE_RUNNER_H
#define SHOAL_RAG_BACKGROUND_SOURCE_RUNNER_H

#include "base/scope.h"
#include "rag/source/source_status.h"
#include "server/service/service.h"

struct source_runner;

/* `key` is the record's name. It and `dir` are copied. Errors are those of job_start. */
SHOAL_MUST_CHECK enum shoal_err source_runner_new(struct service *service, const char *key,
                                                  const char *dir, struct source_runner **out);
/* Ends its work and all waits for it. Never blocks. */
void source_runner_stop(struct source_runner *r);
void source_runner_free(struct source_runner *r);
SCOPE_POINTER(struct source_runner, source_runner_free);

/* Waits until the runner has acted on a map of this epoch, and returns whether it has. */
bool source_runner_await(struct source_runner *r, uint64_t epoch, uint64_t deadline_ns);
/* As follower_catch_up. SHOAL_ENOTFOUND: the source does not run here. */
SHOAL_MUST_CHECK enum shoal_err source_runner_catch_up(struct source_runner *r,
                                                       enum follower_stage stage,
                                                       uint64_t deadline_ns, struct errbuf *why);
/* Does the same for a read, which waits only briefly after another has waited in vain. A folder
 * without events is not listed for each read, unless its source is on demand. */
SHOAL_MUST_CHECK enum shoal_err source_runner_before_read(struct source_runner *r,
                                                          uint64_t deadline_ns);
/* As follower_await_removals, for the record of this revision, and only for a moment. A source that
 * fails, or may run on another gateway, is not waited for. */
bool source_runner_await_removals(struct source_runner *r, uint64_t revision);
/* As follower_look. Returns false if the source does not run here. */
bool source_runner_look(struct source_runner *r);
/* Waits a short time until the text that a source on demand has removed is erased. */
void source_runner_await_erasure(struct source_runner *r);
/* Adds what this gateway knows to the result of source_status_read. The rules are checked only if
 * failures are asked for. Never blocks. */
void source_runner_status(struct source_runner *r, size_t failures_max, struct source_status *s);
/* As follower_left_out. `out` stays as it is if the source does not run here. */
void source_runner_left_out(struct source_runner *r, struct left_out_entries out[SELECTION_RULES]);
/* As follower_notes. With `unseen`, the runner's own cursor is used, and those sums are reduced by
 * what earlier such calls have told. */
uint64_t source_runner_notes(struct source_runner *r, uint64_t cursor, struct ingest_sums *unseen,
                             struct source_notes *out);

#endif
