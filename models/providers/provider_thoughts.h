/* Provider thoughts: takes the thoughts off a text that begins with them between <think> and
 * </think>. Servers that do not know a model's template send them so. Private to provider_*.c.
 *
 * Threads: a filter belongs to one. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_THOUGHTS_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_THOUGHTS_H

#include "base/slice.h"

enum thought_place { THOUGHTS_AHEAD, THOUGHTS_UNDER_WAY, THOUGHTS_ENDED, THOUGHTS_PASSED };

/* It begins as zeros. */
struct thought_filter {
    enum thought_place place;
    size_t matched; /* bytes of the next tag that have come */
    bool has_thoughts;
};

/* Takes the thoughts, and white space before the text, off the beginning of the next piece. Returns
 * what stands before the rest of it: earlier bytes that looked like a tag, but were none. */
struct slice thought_filter_take(struct thought_filter *filter, struct slice *piece);

#endif
