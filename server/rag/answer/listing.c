#include "server/rag/answer/listing.h"

#include "text/parts.h"
#include "text/words.h"

#include <string.h>
#include <strings.h>

#define PARTS_MAX 256
#define WORD_BYTES_MIN 3

/* Where the items that begin with part i end. Empty lines between them do not part them. */
static size_t items_end(const struct parts *p, size_t i)
{
    const size_t above = p->list[i].above;
    while (i < p->len && p->list[i].is_separate && p->list[i].above == above &&
           !parts_is_row(parts_text(p, i))) {
        i++;
    }
    return i;
}

enum shoal_err listing_find(struct slice text, size_t max, struct arena *arena, struct listing *out,
                            size_t *len)
{
    struct parts parts;
    *len = 0;
    const enum shoal_err rc = parts_of(text, PARTS_MAX, arena, &parts);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0, end; i < parts.len && *len < max; i = end) {
        const struct part *first = &parts.list[i];
        end = items_end(&parts, i);
        if (end == i) {
            end++;
            continue;
        }
        struct listing *l = &out[(*len)++];
        *l = (struct listing){ .whole = slice_make(text.data + first->begin,
                                                   parts.list[end - 1].end - first->begin),
                               .items = arena_array(arena, end - i, sizeof(*l->items)) };
        if (l->items == NULL) {
            return SHOAL_ENOMEM;
        }
        if (first->above != PART_NONE) {
            l->above = parts_text(&parts, first->above);
        }
        for (size_t k = i; k < end; k++) {
            l->items[l->items_len++] = parts_text(&parts, k);
        }
    }
    return SHOAL_OK;
}

/* Does the word tell what is meant? Not "types" of "file types", nor "de" and "in". */
static bool tells(struct slice subject, const struct word *w)
{
    static const char *const general[] = { "type",  "types", "kind",  "kinds",  "sort",   "sorts",
                                           "arten", "typen", "tipos", "method", "methods" };
    const struct slice word = slice_make(subject.data + w->begin, w->end - w->begin);
    bool is_general = word.len < WORD_BYTES_MIN;
    for (size_t i = 0; i < sizeof(general) / sizeof(general[0]) && !is_general; i++) {
        is_general = strlen(general[i]) == word.len &&
                     strncasecmp(word.data, general[i], word.len) == 0;
    }
    return w->content && !is_general;
}

enum shoal_err listing_share(struct slice subject, struct slice text, struct arena *arena,
                             float *out)
{
    struct words asked;
    struct words said;
    size_t telling = 0;
    size_t there = 0;
    *out = 0;
    enum shoal_err rc = words_of(subject, arena, &asked);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = words_of(text, arena, &said);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < asked.len; i++) {
        if (tells(subject, &asked.list[i])) {
            telling++;
            there += words_has(&said, asked.list[i].stem);
        }
    }
    *out = telling == 0 ? 0 : (float)there / (float)telling;
    return SHOAL_OK;
}

enum shoal_err listing_narrow(struct slice subject, struct slice heading, const struct slice *items,
                              size_t len, struct arena *arena, bool *is_wanted)
{
    struct words asked;
    struct words headed;
    struct words *said = arena_array(arena, len, sizeof(*said));
    if (said == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = words_of(subject, arena, &asked);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = words_of(heading, arena, &headed);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        is_wanted[i] = true;
        rc = words_of(items[i], arena, &said[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (size_t w = 0; w < asked.len; w++) {
        const uint64_t stem = asked.list[w].stem;
        bool any = false;
        for (size_t i = 0; i < len && !any; i++) {
            any = is_wanted[i] && words_has(&said[i], stem);
        }
        if (!any || !tells(subject, &asked.list[w]) || words_has(&headed, stem)) {
            continue;
        }
        for (size_t i = 0; i < len; i++) {
            is_wanted[i] = is_wanted[i] && words_has(&said[i], stem);
        }
    }
    return SHOAL_OK;
}
