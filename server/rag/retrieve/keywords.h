/* Keywords: a question without the stop words of its language.
 *
 * text/overlap.h weighs a word by how few texts have it. Few passages of a manual have "how", "do"
 * or "I", and all that were found have "timeout". So by "How do I set a timeout?" as it stands, a
 * passage that says "do" would come first.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_RETRIEVE_KEYWORDS_H
#define SHOAL_SERVER_RAG_RETRIEVE_KEYWORDS_H

#include "text/overlap.h"
#include "text/words.h"

/* If the text has nothing but stop words, those are its keywords. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err keywords_of(struct slice text, struct arena *arena,
                                            struct words *out);
/* Does as overlap_measure() with the question's keywords. */
SHOAL_MUST_CHECK enum shoal_err keywords_overlap(struct slice question,
                                                 const struct overlap_text *texts, size_t len,
                                                 struct arena *arena, float *out);

#endif
