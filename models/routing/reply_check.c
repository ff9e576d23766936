#include "models/routing/reply_check.h"

#include "base/hash.h"

#include <stdint.h>
#include <string.h>

/* Repetition is the share of a text's n-grams that it has had before. They are of bytes, so that
 * every script counts, and about three words long. */
#define GRAM_BYTES 16
#define REPEATED_MIN 8
/* The set of n-grams has a bit for each hash. Fewer than 4 in 100 are taken for another. */
#define SEEN_WORDS 1024
#define WORD_BITS 64

void reply_check_add(struct reply_check *c, struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        c->tail[c->len++ % REPLY_TAIL_BYTES] = text.data[i];
        c->has_content = c->has_content || (unsigned char)text.data[i] > ' ';
    }
}

/* Where the ring has wrapped, a few n-grams span its seam. They count as new ones. */
static bool loops(const struct reply_check *c)
{
    const size_t len = c->len < REPLY_TAIL_BYTES ? c->len : REPLY_TAIL_BYTES;
    uint64_t seen[SEEN_WORDS] = { 0 };
    size_t grams = 0;
    size_t repeated = 0;
    for (; grams + GRAM_BYTES <= len; grams++) {
        const uint64_t hash = hash64(c->tail + grams, GRAM_BYTES);
        uint64_t *word = &seen[(hash / WORD_BITS) % SEEN_WORDS];
        const uint64_t bit = UINT64_C(1) << (hash % WORD_BITS);
        repeated += (*word & bit) != 0;
        *word |= bit;
    }
    return repeated >= REPEATED_MIN && 2 * repeated > grams;
}

enum reply_fault reply_check_end(const struct reply_check *c, const char *finish)
{
    if (loops(c)) {
        return c->has_content ? REPLY_LOOPING : REPLY_EMPTY;
    }
    if (strcmp(finish, "canceled") == 0) { /* The reader has ended it, and not the model. */
        return REPLY_SOUND;
    }
    if (!c->has_content) {
        return REPLY_EMPTY;
    }
    return strcmp(finish, "stop") == 0 || strcmp(finish, "tool_calls") == 0 ? REPLY_SOUND
                                                                            : REPLY_CUT;
}
