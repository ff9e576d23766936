/* Slice: borrowed bytes with a length. It owns nothing; whoever hands one out says how long the
 * bytes live. Strings in slices need not be terminated and may hold NUL. */
#ifndef SHOAL_BASE_SLICE_H
#define SHOAL_BASE_SLICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
    const char *data; /* may be NULL when len is 0 */
    size_t len;
};

#define SLICE_LIT(literal) ((struct slice){ (literal), sizeof(literal) - 1 })

static inline struct slice slice_make(const void *data, size_t len)
{
    struct slice s = { (const char *)data, len };
    return s;
}

static inline struct slice slice_from_str(const char *s)
{
    return slice_make(s, s == NULL ? 0 : strlen(s));
}

static inline bool slice_equal(struct slice a, struct slice b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0);
}

/* Below zero when a comes first. Order of the bytes; a prefix comes before what it begins. */
static inline int slice_compare(struct slice a, struct slice b)
{
    const size_t shorter = a.len < b.len ? a.len : b.len;
    const int order = shorter == 0 ? 0 : memcmp(a.data, b.data, shorter);
    return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

static inline bool slice_is(struct slice a, const char *s)
{
    return slice_equal(a, slice_from_str(s));
}

static inline bool slice_begins(struct slice a, const char *prefix)
{
    const size_t len = strlen(prefix);
    return a.len >= len && slice_is(slice_make(a.data, len), prefix);
}

static inline bool slice_contains(struct slice a, const char *part)
{
    return a.len > 0 && memmem(a.data, a.len, part, strlen(part)) != NULL;
}

#define SLICE_DECIMAL_MAX 20

/* The decimal digits of a number, somewhere in `room`. */
static inline struct slice slice_decimal(uint64_t n, char room[SLICE_DECIMAL_MAX])
{
    size_t at = SLICE_DECIMAL_MAX;
    do {
        room[--at] = (char)('0' + n % 10);
        n /= 10;
    } while (n > 0);
    return slice_make(room + at, SLICE_DECIMAL_MAX - at);
}

/* Adds as much of `s` as fits to the `len` bytes of a text that has `room` for them and its NUL.
 * Returns the new length. For what every request writes, where snprintf is too slow. */
static inline size_t slice_put(char *text, size_t room, size_t len, struct slice s)
{
    const size_t n = s.len < room - 1 - len ? s.len : room - 1 - len;
    if (n > 0) {
        memcpy(text + len, s.data, n);
    }
    text[len + n] = '\0';
    return len + n;
}

#endif
