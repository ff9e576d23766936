/* Thought filter: takes a model's reasoning out of a text that comes in pieces. A server without a
 * parser for the model's template leaves the reasoning there, between two marks such as <think> and
 * </think>. If the template itself has written the first mark, the text has only the second.
 *
 * Nothing in such a text tells its beginning from that of an answer. So the caller says whether to
 * presume reasoning, and the text then waits for the closing mark.
 *
 * Private to provider_*.c. Threads: one at a time. */
#ifndef SHOAL_MODELS_PROVIDERS_THOUGHT_FILTER_H
#define SHOAL_MODELS_PROVIDERS_THOUGHT_FILTER_H

#include "base/buf.h"

enum thought_place { THOUGHTS_AHEAD, THOUGHTS_UNDER_WAY, THOUGHTS_PRESUMED, THOUGHTS_PASSED };

struct thought_rules {
    bool presumes_thoughts;
    bool expects_json; /* A text that begins as an object is the answer in any case. */
    bool trims;        /* Blanks before the answer are dropped, also without reasoning. */
    /* Marks count anywhere, since the answer has no cause to quote one. Otherwise they are text
     * once the answer has begun. */
    bool watches_answer;
};

struct thought_filter {
    struct thought_rules rules;
    /* What the last call has found. */
    struct buf thought;
    struct buf text;

    bool has_thoughts;
    bool has_lone_mark; /* Reasoning was closed that no mark had opened. */
    bool has_leaked;    /* Some of that had already passed for the answer. */

    /* The rest is private. */
    enum thought_place place;
    struct buf held;
    size_t searched; /* bytes of `held` in which no mark begins */
    size_t mark;     /* that has opened the reasoning */
    bool has_answered;
};

/* Each buffer takes up to `bytes_max`. */
void thought_filter_init(struct thought_filter *f, struct thought_rules rules, size_t bytes_max);
void thought_filter_release(struct thought_filter *f);

/* Sets f->thought and f->text to what has become certain. SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err thought_filter_take(struct thought_filter *f, struct slice piece);
/* Sets them to the rest. Presumed reasoning that was never closed is the answer if the model has
 * ended it by itself. Otherwise it is reasoning that has broken off. Errors as above. */
SHOAL_MUST_CHECK enum shoal_err thought_filter_end(struct thought_filter *f, bool is_whole);

/* Tells whether the text has any of the marks. */
bool thought_filter_finds_mark(struct slice text);

#endif
