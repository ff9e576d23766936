/* Keywords: a question without the stop words of its language.
 *
 * text/overlap.h weighs a word by how few texts have it. Few passages of a manual have "how", "do"
 * or "I", and all that were found have "timeout". So by "How do I set a timeout?" as it stands, a
 * passage that says "do" would come first.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_RETRIEVE_KEYWORDS_H
#define SHOAL_RAG_RETRIEVE_KEYWORDS_H

#include "rag/retrieve/passages.h"
#include "text/overlap.h"
#include "text/words.h"

/* A quote has this bonus, and so has a literal that is the whole query. */
#define KEYWORDS_QUOTE_BONUS 4.0f

/* *out is the question with blanks in place of its stop words. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err keywords_text(struct slice question, struct arena *arena,
                                              struct slice *out);
/* Names of files join what a question keeps apart. *out has the keywords, and each word of the
 * passages' paths and titles that they spell for the most part: "Blue Bay, Q2 of FY2024" spells
 * BLUEBAY and 2024Q2. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err keywords_in_names(struct slice keywords, const struct passage *list,
                                                  size_t len, struct arena *arena,
                                                  struct slice *out);
/* If the text has nothing but stop words, those are its keywords. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err keywords_of(struct slice text, struct arena *arena,
                                            struct words *out);
/* Does as overlap_measure() with the question's keywords. */
SHOAL_MUST_CHECK enum shoal_err keywords_overlap(struct slice question,
                                                 const struct overlap_text *texts, size_t len,
                                                 struct arena *arena, float *out);

/* out[i] is how much passage i rises for the literals of a query that it has (text/literal.h). A
 * quote outweighs all else. A name counts the more, the less else the query says: "FY2022" in a
 * long question must not beat a passage that says "fiscal 2022". */
void keywords_literal_bonuses(struct slice query, const struct passage *list, size_t len,
                              float *out);
/* Makes a filter for the chunks that may have a literal which counts much. It is NULL if the query
 * has none. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err keywords_literal_filter(struct slice query, struct arena *arena,
                                                        const struct filter **out);

#endif
