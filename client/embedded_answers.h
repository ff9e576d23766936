/* Embedded answers: what the command line borrows from the engine's way to answer, so that it keeps
 * no copy. Only programs that carry the engine have it.
 *
 * Threads: any. */
#ifndef SHOAL_CLIENT_EMBEDDED_ANSWERS_H
#define SHOAL_CLIENT_EMBEDDED_ANSWERS_H

#include "base/json/json.h"

/* What the words that a question shares with a passage count at most in a search. */
float embedded_overlap_weight(void);

struct embedded_example {
    struct slice question;
    struct slice messages; /* the conversation as JSON, with the question; may be empty */
    struct json_value response;
};

/* Writes the members of a list of chat messages: the prompt that a generator gets for the question
 * and the response's passages, and the response's answer as that prompt asks for it.
 * SHOAL_ENOTFOUND, with nothing written: the answer does not rest on passages of that prompt.
 * SHOAL_ETOOBIG the question; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err embedded_put_example(struct json_writer *w,
                                                     const struct embedded_example *example,
                                                     struct errbuf *why);

#endif
