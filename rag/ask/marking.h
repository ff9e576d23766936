/* Marking: the sentences of a reply in Markdown, and the citation or the mark behind each.
 *
 * An item is checked with the line that introduces its list, and then alone. A row is checked with
 * the head of its table. A listing is one sentence, which is supported if a passage has its lines.
 * Headings and introductions of code without numbers are not checked.
 *
 * Private to the directory. Threads: that of the answer. Errors as verify_sentence's. */
#ifndef SHOAL_RAG_ASK_MARKING_H
#define SHOAL_RAG_ASK_MARKING_H

#include "rag/answer/verify.h"
#include "rag/ask/answer_run.h"

/* What stands above the next sentence. It begins zeroed, and lies in the request's arena. */
struct marking_context {
    struct slice lead; /* introduces its list or table */
    struct slice head; /* of its table */
};

/* Returns the first sentence or listing of a text. It is empty if there is none. */
struct slice marking_first(struct slice text);
/* Tells whether text that is still to come cannot change the sentence, or how it is checked. */
bool marking_is_complete(struct slice sentence, struct slice behind);
/* Calls verify_look_ahead for each sentence of the text r->sentence. */
SHOAL_MUST_CHECK enum shoal_err marking_look_ahead(const struct verify_request *r);
/* Moves the context on to r->sentence, and tells whether that claims anything by itself. */
SHOAL_MUST_CHECK enum shoal_err marking_advance(struct marking_context *c,
                                                const struct verify_request *r, struct slice behind,
                                                bool *is_claim);
SHOAL_MUST_CHECK enum shoal_err marking_check(const struct marking_context *c,
                                              const struct verify_request *r,
                                              struct verification *out, struct errbuf *why);
/* Tells whether the sentence gets a citation, and no mark of doubt. */
bool marking_supports(const struct verification *v);
/* Adds r->sentence to the answer, with the blanks before it. Unless the answer is bare, its
 * citation or mark follows. */
SHOAL_MUST_CHECK enum shoal_err marking_say(struct answer_run *a, const struct verify_request *r,
                                            struct slice blanks, const struct verification *v);
/* Records bytes [begin, end) of the answer's text as a sentence. The last place takes all that have
 * none. */
SHOAL_MUST_CHECK enum shoal_err marking_add(struct answer_run *a, size_t begin, size_t end,
                                            const struct verification *v);
/* Sets a->check_note to the calculations. */
SHOAL_MUST_CHECK enum shoal_err marking_note(struct answer_run *a);
/* Makes the note that names each marked sentence, on a line of its own. It may be empty. */
SHOAL_MUST_CHECK enum shoal_err marking_name_doubts(const struct answer_run *a, struct slice *out);

#endif
