/* Source left out: tells a reader what the selection (sync/selection.h) keeps out of a collection's
 * folders, so that a missing hit is not taken for a missing fact.
 *
 * Names are given only for a source on demand, which is one person's folder, and only if no rule of
 * that person's leaves them out: an ignore file may be meant to keep a name from an assistant. A
 * caller who may not read all files of a source is told no name and no count. Only the gateway that
 * runs a source knows any.
 *
 * Threads: as call.h. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_SOURCE_LEFT_OUT_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_SOURCE_LEFT_OUT_H

#include "server/service/call.h"

enum left_out_scope {
    LEFT_OUT_UNASKED, /* hidden files and secrets of a folder on demand, which no pattern names */
    LEFT_OUT_ALL
};

/* Gives the call a warning for call->part, if there is anything to tell. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err source_left_out_warn(struct call *call, enum left_out_scope scope);

#endif
