/* Stored: finds the judged documents in a collection. A name is a document's id if the collection
 * has that. Otherwise it means the documents whose paths end with it.
 *
 * Threads: one; it blocks while requests are sent. */
#ifndef SHOAL_CLIENT_EVAL_STORED_H
#define SHOAL_CLIENT_EVAL_STORED_H

#include "client/eval/run.h"

/* Gives each outcome of the side its judgments, by the ids that the collection has, and notes the
 * documents that it lacks. If it cannot be listed, that is a note too, unless the run was canceled.
 */
SHOAL_MUST_CHECK enum shoal_err eval_find_stored(struct eval_run *run, size_t side,
                                                 struct errbuf *why);

#endif
