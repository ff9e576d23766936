/* Definition: a sentence that says what a thing is.
 *
 * Every page of a manual has the name of its product, so neither words nor vectors tell which one
 * answers "What is larch?". The one that says "Larch is a .." does. This is known in English.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_RETRIEVE_DEFINITION_H
#define SHOAL_RAG_RETRIEVE_DEFINITION_H

#include "text/words.h"

/* Tells whether the text has "TERM is a .." at the beginning of a sentence, or ".. is called a
 * TERM". SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err definition_is_in(const struct words *term, struct slice text,
                                                 struct arena *arena, bool *out);

#endif
