/* Marking: the sentences of a reply in Markdown, their marks, and the note that tells them.
 *
 * An item is judged with the line that introduces its list, and a row with the head of its table. A
 * listing is one sentence, which is supported if a passage has its lines. Headings without numbers
 * are not judged.
 *
 * Private to the directory. Threads: that of the answer. Errors as verify_sentence's. */
#ifndef SHOAL_SERVER_RAG_ASK_MARKING_H
#define SHOAL_SERVER_RAG_ASK_MARKING_H

#include "server/rag/answer/verify.h"
#include "server/rag/ask/answer_run.h"
#include "text/sentence.h"

/* Returns the sentence without a bullet, "Yes" or "No" before it, which claim nothing. */
struct slice marking_claim_of(struct slice sentence);
/* Gives the next sentence. A bare "Yes." comes with the one behind it. */
bool marking_next_sentence(struct sentence_iter *it, struct slice *out);
/* Calls verify_look_ahead for each sentence of the text r->sentence. */
SHOAL_MUST_CHECK enum shoal_err marking_look_ahead(const struct verify_request *r);
/* Judges and adds each sentence of r->sentence, which is the end of the answer's text. */
SHOAL_MUST_CHECK enum shoal_err marking_judge(struct answer_run *a, const struct verify_request *r,
                                              struct errbuf *why);
/* Adds bytes [begin, end) of the answer's text as a sentence. There must be room. */
SHOAL_MUST_CHECK enum shoal_err marking_add(struct answer_run *a, size_t begin, size_t end,
                                            const struct verification *v);
/* Sets a->check_note to the calculations, and with `has_doubts` to the sentences that fail too. */
SHOAL_MUST_CHECK enum shoal_err marking_note(struct answer_run *a, bool has_doubts);

#endif
