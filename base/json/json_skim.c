/* The wanted members are copied into a small object, which the parser reads. Whatever is unusual is
 * left to the parser too, with the whole text: blanks before a key, an escape in one, long members,
 * and text that is no JSON. */
#include "base/json/json_skim.h"

#include <assert.h>
#include <string.h>

#define MEMBERS_BYTES_MAX 2048

/* `at` is an opening quote. Returns the closing one, or NULL. */
static const char *end_of_string(const char *at, const char *end)
{
    size_t escapes = 1;
    while (escapes % 2 == 1 && (at = memchr(at + 1, '"', (size_t)(end - at - 1))) != NULL) {
        for (escapes = 0; *(at - 1 - escapes) == '\\';) {
            escapes++;
        }
    }
    return at;
}

/* Returns the comma or the brace behind a member, or NULL. */
static const char *end_of_member(const char *at, const char *end)
{
    for (size_t depth = 0; at < end; at++) {
        if (*at == '"' && (at = end_of_string(at, end)) == NULL) {
            return NULL;
        }
        if (depth == 0 && (*at == ',' || *at == '}')) {
            return at;
        }
        depth += (size_t)(*at == '{' || *at == '[') - (size_t)(*at == '}' || *at == ']');
    }
    return NULL;
}

/* Returns the length of the object in `room`, or 0 if the whole text is to be parsed. */
static size_t copy_members(struct slice text, const struct slice *keys, size_t len, char *room)
{
    const char *end = text.data + text.len;
    const char *at = text.data;
    unsigned missing = (1U << len) - 1;
    size_t used = 0;
    for (char before = '{'; missing != 0 && *at != '}'; before = ',') {
        const char *key = at + 1;
        const char *quote = *at == before && key < end && *key == '"' ? end_of_string(key, end)
                                                                      : NULL;
        at = quote != NULL ? end_of_member(quote + 1, end) : NULL;
        if (at == NULL || memchr(key, '\\', (size_t)(quote - key)) != NULL) {
            return 0;
        }
        const struct slice name = slice_make(key + 1, (size_t)(quote - key - 1));
        const unsigned missed = missing;
        for (size_t i = 0; i < len; i++) {
            missing &= ~((unsigned)slice_equal(name, keys[i]) << i);
        }
        const size_t size = missing != missed ? (size_t)(at - key) + 1 : 0; /* with `before` */
        if (used + size >= MEMBERS_BYTES_MAX) {
            return 0;
        }
        memcpy(room + used, key - 1, size);
        used += size;
    }
    used += used == 0;
    room[0] = '{';
    room[used] = '}';
    return used + 1;
}

enum shoal_err json_skim(struct slice text, const struct slice *keys, size_t len,
                         struct json_doc **out, struct errbuf *why)
{
    assert(len <= JSON_SKIM_KEYS_MAX);
    char room[MEMBERS_BYTES_MAX];
    const size_t used = text.len > 0 && text.data[0] == '{' ? copy_members(text, keys, len, room)
                                                            : 0;
    return json_parse(used > 0 ? slice_make(room, used) : text, out, why);
}
