/* Changes: "What changed in 2.4?", "What changed between 2.2 and 2.4?" and "What is the latest
 * version?" are answered with all that a changelog (changelog.h) has under those versions.
 *
 * Private to the directory. Threads: any; blocks. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ANSWER_CHANGES_H
#define SHOAL_SERVER_RAG_ANSWER_ANSWER_CHANGES_H

#include "server/rag/answer/answer_points.h"

/* There are no points if no changelog has the versions. Errors as passages_find's. */
SHOAL_MUST_CHECK enum shoal_err answer_changes(const struct answer_search *s,
                                               struct passages *found, struct answer_points *out,
                                               struct errbuf *why);

#endif
