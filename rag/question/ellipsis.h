/* Ellipsis: a follow-up that has only the words that are new, such as "And children?".
 *
 * After "What does a ticket cost for adults?" it is read in one of two ways:
 *
 *     the new words replace some     "What does a ticket cost for children?"
 *     they are added                 "children (ticket)"
 *
 * With a preposition of their own they are added at the end: ".. for adults on Sundays?"
 *
 * The words that are replaced are those most like the new ones: in meaning, in their form, and in
 * the word before them. If none are like them enough, they are added.
 *
 * Threads: any. */
#ifndef SHOAL_RAG_QUESTION_ELLIPSIS_H
#define SHOAL_RAG_QUESTION_ELLIPSIS_H

#include "rag/question/phrase.h"

/* Sets cosines[i] to how alike in meaning text i and the first text are. */
struct likeness {
    enum shoal_err (*measure)(void *arg, const struct slice *texts, size_t len, float *cosines);
    void *arg;
};

struct ellipsis {
    struct slice words;       /* the new ones */
    struct slice preposition; /* before them, with its article; may be empty */
    const char *lead;         /* that preposition, or else the article; NULL: there is neither */
    size_t len;               /* of the new words */
};

struct ellipsis_reading {
    struct slice text;     /* may be empty */
    struct slice replaced; /* of the question; may be empty */
    bool is_loose;         /* The text has the subject in brackets. */
};

/* Tells whether a folded word is a preposition that leads to a circumstance. */
bool ellipsis_is_preposition(struct slice word);
/* Returns false if the turn is no ellipsis. *out points into its words. */
bool ellipsis_find(const struct phrase_words *turn, bool asks, struct ellipsis *out);
/* The question and the subject are those before it. Errors as those of `likeness`, and
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ellipsis_read(const struct ellipsis *e, struct slice question,
                                              struct slice subject, const struct likeness *likeness,
                                              struct arena *arena, struct ellipsis_reading *out);

#endif
