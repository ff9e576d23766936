#include "slm/think.h"

#include "base/scan.h"

#include <assert.h>
#include <stdbool.h>

#define MARK_BEGIN "<think>"
#define MARK_END "</think>"

/* What the held bytes and one more are: the mark, a part of it, or an answer. */
static enum shoal_err begin(struct think *t, char c, struct buf *out)
{
    assert(t->held_len < sizeof(t->held));
    size_t blanks = 0;
    t->held[t->held_len++] = c;
    while (blanks < t->held_len && char_is_space(t->held[blanks])) {
        blanks++;
    }
    const size_t len = t->held_len - blanks;
    if (memcmp(t->held + blanks, MARK_BEGIN, len) != 0 || t->held_len == sizeof(t->held)) {
        return think__end(t, out);
    }
    if (len == strlen(MARK_BEGIN)) {
        t->state = THINK_WITHIN;
        t->held_len = 0;
    }
    return SHOAL_OK;
}

/* `held_len` bytes of the mark have come. No part of the mark but its first byte is like its
 * beginning, so after a mismatch only that byte may begin it anew. */
static void seek_end(struct think *t, char c)
{
    assert(t->held_len < strlen(MARK_END));
    t->held_len = c == MARK_END[t->held_len] ? t->held_len + 1 : c == MARK_END[0];
    if (t->held_len == strlen(MARK_END)) {
        t->state = THINK_BEHIND;
        t->held_len = 0;
    }
}

enum shoal_err think__push(struct think *t, struct slice text, struct buf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        const char c = text.data[i];
        enum shoal_err rc = SHOAL_OK;
        switch (t->state) {
        case THINK_BEGINS: rc = begin(t, c, out); break;
        case THINK_WITHIN: seek_end(t, c); break;
        case THINK_BEHIND:
            if (!char_is_space(c)) {
                t->state = THINK_ANSWERS;
                i--; /* this byte is the first of the answer */
            }
            break;
        case THINK_ANSWERS: return buf_append(out, text.data + i, text.len - i);
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

enum shoal_err think__end(struct think *t, struct buf *out)
{
    const bool answered = t->state == THINK_BEGINS;
    const size_t len = answered ? t->held_len : 0;
    t->state = answered ? THINK_ANSWERS : t->state;
    t->held_len = 0;
    return buf_append(out, t->held, len);
}
