/* Source patterns: finds a rule of a source whose pattern has wildcards and matches no document.
 * Patterns without wildcards are looked for in the listing (source_status.h).
 *
 * Threads: the job's. The call blocks. */
#ifndef SHOAL_RAG_BACKGROUND_SOURCE_PATTERNS_H
#define SHOAL_RAG_BACKGROUND_SOURCE_PATTERNS_H

#include "rag/background/source_job.h"

/* Looks for the documents of the next pattern, and keeps job->rules.unmatched up to date. A round
 * begins when the documents have changed. A later call tries again what has failed. */
void source_patterns_check(struct source_job *job, const struct source_status *s);

#endif
