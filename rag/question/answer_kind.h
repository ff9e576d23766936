/* Answer kind: what sort of thing a question asks for, told by its question word.
 *
 * The words are known in English, German, French, Spanish, Russian, Chinese and Japanese. In other
 * languages, and without such a word, any kind will do.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_QUESTION_ANSWER_KIND_H
#define SHOAL_RAG_QUESTION_ANSWER_KIND_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"
#include "text/words.h"

enum answer_kind {
    ANSWER_KIND_ANY,
    ANSWER_KIND_DATE,
    ANSWER_KIND_NUMBER,
    ANSWER_KIND_NAME,
    ANSWER_KIND_YES_NO, /* This is told in English alone. */
    ANSWER_KIND_STEPS,
    ANSWER_KIND_EXPLANATION,
    ANSWER_KIND_VERSION,
};

/* Returns the last sentence that ends as a question does, or else the whole text. */
struct slice answer_kind_last_question(struct slice text);
/* *asking is the part of the question that asks: its last question, without a polite opening. */
enum answer_kind answer_kind_of(struct slice question, struct slice *asking);
/* Tells whether a sentence begins as a question to the documents does. "Any ideas?" and "Can you
 * help me?" do not. */
bool answer_kind_has_cue(struct slice sentence);
/* Tells whether a section whose heading has the question's keywords would answer it. "Gate" answers
 * "What is the gate?", but need not answer "Where is the gate?". */
bool answer_kind_wants_section(struct slice question);
const char *answer_kind_word(enum answer_kind kind);

/* An open question has no few words for an answer. */
static inline bool answer_kind_is_open(enum answer_kind kind)
{
    return kind == ANSWER_KIND_STEPS || kind == ANSWER_KIND_EXPLANATION;
}

/* Whether words can be recognised as a thing of this kind. */
static inline bool answer_kind_is_seen(enum answer_kind kind)
{
    return kind == ANSWER_KIND_DATE || kind == ANSWER_KIND_NUMBER || kind == ANSWER_KIND_NAME ||
           kind == ANSWER_KIND_VERSION;
}

/* Tells whether the text has a date, a number, a name or a version that is not among the words of
 * the question. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err answer_kind_is_in(enum answer_kind kind, const struct words *asked,
                                                  struct slice text, struct arena *arena,
                                                  bool *out);

#endif
