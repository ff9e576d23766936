/* Earlier questions: those of a conversation whose conditions may still hold.
 *
 * Threads: these are plain values. */
#ifndef SHOAL_RAG_EARLIER_H
#define SHOAL_RAG_EARLIER_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

struct earlier_questions {
    /* The last one stands before the present question, and each continues the one before it. */
    const struct slice *list;
    size_t len;
    /* The present question continues them too, as "And how much of that is paid?" does. Otherwise
     * it may have changed the subject, or not. */
    bool is_continued;
};

#endif
