/* Reply check: finds the faults of a reply that show without understanding it.
 *
 * Threads: a check belongs to its request. */
#ifndef SHOAL_MODELS_ROUTING_REPLY_CHECK_H
#define SHOAL_MODELS_ROUTING_REPLY_CHECK_H

#include "base/slice.h"

/* A model that has begun to loop does so to the end, so the end of a text is enough. */
#define REPLY_TAIL_BYTES 4096

/* Each is worse than the one before. So where a small max_tokens cuts the replies of two models,
 * one that loops or says nothing still compares as worse. */
enum reply_fault { REPLY_SOUND, REPLY_CUT, REPLY_LOOPING, REPLY_EMPTY, REPLY_FAILED };

/* A zeroed check has seen nothing. */
struct reply_check {
    char tail[REPLY_TAIL_BYTES]; /* a ring */
    size_t len;                  /* of the whole text */
    bool has_content;            /* more than white space, or a call of a tool */
};

void reply_check_add(struct reply_check *c, struct slice text);
/* Judges a reply that has ended without an error. `finish` is as in generate_stats. */
enum reply_fault reply_check_end(const struct reply_check *c, const char *finish);

#endif
