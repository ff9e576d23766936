/* Draft: what a step would answer. The one with most confidence is given.
 *
 * Private to the directory. Threads: these are plain values. */
#ifndef SHOAL_RAG_ANSWER_DRAFT_H
#define SHOAL_RAG_ANSWER_DRAFT_H

#include "rag/answer/answer.h"
#include "rag/answer/quote.h"

#define ANSWER_DRAFT_SENTENCES_MAX 64

struct answer_draft {
    enum answer_step step;
    float confidence;          /* 0..1 */
    struct passages *passages; /* The first `cited_len` are cited. */
    size_t cited_len;
    struct slice text; /* empty: the step has no answer */
    struct answer_sentence sentences[ANSWER_DRAFT_SENTENCES_MAX];
    size_t sentences_len;
    struct evidence evidence;
    struct slice note; /* what makes it less than it seems; may be empty */
    bool is_conflict;
    bool is_named_section; /* It quotes what the question names, and so leads. */
    bool has_computed;     /* It answers several questions, and not all of them by quotes. */
    bool is_unverifiable;  /* What a language model writes in its place is not verified either. */
};

/* Makes an empty draft with a copy of the passages. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err answer_draft_init(struct answer_draft *d, enum answer_step step,
                                                  const struct passages *found,
                                                  struct arena *arena);
/* Puts the passage among the cited ones, and returns its index. A passage keeps its first quote. */
size_t answer_draft_cite(struct answer_draft *d, const struct passage *p, struct slice quote);
/* Cites it for a new sentence, which is bytes [begin, end) of the text. There must be room. */
size_t answer_draft_add(struct answer_draft *d, const struct passage *p, struct slice quote,
                        size_t begin, size_t end);
/* Tells whether it has the confidence that an answer needs. */
bool answer_draft_answers(const struct answer_draft *d);
/* Tells whether it has nothing but quotes that the small models have chosen. */
bool answer_draft_is_quoted(const struct answer_draft *d);
/* Describes the quote of a sentence that cites one of its passages. */
struct quote_form answer_draft_form(const struct answer_draft *d, const struct answer_sentence *s);
/* Adds a text to its note, unless that has it. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err answer_draft_note(struct answer_draft *d, struct slice text,
                                                  struct arena *arena);

#endif
