/* Source stamps: converts the lists of readers that version 0.4.0 left in a source's passages.
 *
 * That version stamped the rules into each passage as its own list. A collection that may have such
 * stamps keeps the rules that made them, until the source's gateway has removed every list of the
 * source's passages that equals its rule's. Other lists stay, so nobody gains access, and they get
 * marks (source_marks.h). Then those rules are retired (settings_access.h).
 *
 * Threads: the job's. The calls block. */
#ifndef SHOAL_RAG_BACKGROUND_SOURCE_STAMPS_H
#define SHOAL_RAG_BACKGROUND_SOURCE_STAMPS_H

#include "rag/background/source_job.h"

/* Gives marks to the source's hidden documents before the job first touches them, and again after a
 * restore. The follower's threads call it. Errors are those of source_marks_adopt. */
SHOAL_MUST_CHECK enum shoal_err source_stamps_adopt(struct service_store *store, struct call *call);
/* Removes a page of stamps, or retires their rules after the last. The job must have such rules.
 * Returns whether more should be done at once. A later call tries again what has failed. */
bool source_stamps_remove(struct source_job *job);

#endif
