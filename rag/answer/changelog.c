#include "rag/answer/changelog.h"

#include "base/scan.h"
#include "text/date.h"
#include "text/heading_path.h"

#include <ctype.h>

static bool has_word(struct slice text, const char *word)
{
    for (size_t at = 0; at < text.len; at++) {
        if ((at == 0 || !isalpha((unsigned char)text.data[at - 1])) &&
            line_begins(line_from(text, at), word)) {
            return true;
        }
    }
    return false;
}

bool changelog_is(const struct passage *p)
{
    static const char *const words[] = { "changelog", "change log", "changes",   "history",
                                         "release",   "news",       "what's new" };
    struct slice below = p->section;
    struct slice top = { NULL, 0 };
    const bool has_top = heading_path_next(&below, &top) && below.len > 0;
    bool is = false;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        is = is || has_word(p->place, words[i]) || (has_top && has_word(top, words[i]));
    }
    return is;
}

/* "3.2." is no version, but the number of a section. */
static uint64_t leading_version(struct slice text)
{
    struct version_number v;
    text = line_strip(text, "[vV");
    if (text.len == 0 || !isdigit((unsigned char)text.data[0]) || version_read(text, 0, &v) < 2) {
        return 0;
    }
    return line_begins(line_from(text, v.end), ".") ? 0 : v.key;
}

uint64_t changelog_version(struct slice text)
{
    const char *blank = memchr(text.data, ' ', text.len);
    const uint64_t first = leading_version(text);
    return first > 0 || blank == NULL
               ? first
               : leading_version(line_from(text, (size_t)(blank + 1 - text.data)));
}

struct slice changelog_release_of(const struct passage *p, const struct snippet *s)
{
    struct slice found = { NULL, 0 };
    struct slice rest = p->section;
    if (!changelog_is(p)) {
        return found;
    }
    for (struct slice heading; heading_path_next(&rest, &heading);) {
        found = changelog_version(heading) > 0 ? heading : found;
    }
    found = s->outer.len > 0 && changelog_version(s->outer) > 0 ? s->outer : found;
    return s->heading.len > 0 && changelog_version(s->heading) > 0 ? s->heading : found;
}
