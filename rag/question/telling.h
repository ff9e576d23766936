/* Telling: the words of a person's turn that say what it is about. Stop words and small talk do
 * not, in English, German, French and Spanish.
 *
 * Private to the directory. Pure. Threads: any. */
#ifndef SHOAL_RAG_QUESTION_TELLING_H
#define SHOAL_RAG_QUESTION_TELLING_H

#include "rag/question/phrase.h"

/* A name has a capital, and does not begin the turn. */
bool telling_is_name(const struct phrase_words *words, size_t i);
bool telling_is(const struct phrase_words *words, size_t i);
/* Tells whether any word from `first` on is one. */
bool telling_is_any(const struct phrase_words *words, size_t first);

#endif
