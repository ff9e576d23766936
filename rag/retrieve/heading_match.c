#include "rag/retrieve/heading_match.h"

#include "base/scan.h"
#include "rag/retrieve/keywords.h"
#include "text/heading_path.h"

#include <string.h>

#define LEAD_BYTES_MIN 32 /* Less before the first heading is a title again, or a logo's text. */

/* The number of "3.2 Usage" and the remark of "level (String)" need not be asked for. */
static enum shoal_err is_all_asked(const struct words *asked, struct slice heading,
                                   struct arena *arena, bool *out)
{
    const char *remark = memmem(heading.data, heading.len, " (", 2);
    struct words own = { .len = 0 };
    heading.len = remark == NULL ? heading.len : (size_t)(remark - heading.data);
    const enum shoal_err rc = keywords_of(heading, arena, &own);
    const size_t first = own.len > 1 && own.list[0].number;
    *out = own.len > 0;
    for (size_t i = first; i < own.len; i++) {
        *out = *out && words_has(asked, own.list[i].stem);
    }
    return rc;
}

/* "Why larch?" has the keywords of "What is larch?", and another question word. */
static bool asks_otherwise(struct slice question, struct slice heading)
{
    static const char *const words[] = { "why ", "when ", "where ", "who ", "how " };
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (line_begins(heading, words[i]) && line_begins(question, "what")) {
            return true;
        }
    }
    return false;
}

/* "Windows" under "Uninstallation" does not say how to install on Windows. */
static enum shoal_err asks_opposite(const struct words *asked, struct slice headings,
                                    const struct words *words, struct arena *arena, bool *out)
{
    enum shoal_err rc = SHOAL_OK;
    for (const struct word *w = words->list; rc == SHOAL_OK && w < words->list + words->len; w++) {
        const struct slice text = slice_make(headings.data + w->begin, w->end - w->begin);
        struct words undone;
        if (line_begins(text, "un") && !words_has(asked, w->stem)) {
            rc = words_of(line_from(text, 2), arena, &undone);
            *out = *out || (rc == SHOAL_OK && words_find(asked, 0, undone) < asked->len);
        }
    }
    return rc;
}

static enum shoal_err has_all_asked(const struct words *asked, const struct passage *p,
                                    const struct snippet *s, struct arena *arena, bool *out)
{
    enum { TEXTS = 4 };
    const struct slice texts[TEXTS] = { s->heading, s->outer, p->section, p->place };
    struct words above[TEXTS];
    bool is_opposite = false;
    enum shoal_err rc = SHOAL_OK;
    for (size_t k = 0; rc == SHOAL_OK && k < TEXTS; k++) {
        rc = words_of(texts[k], arena, &above[k]);
        rc = rc == SHOAL_OK ? asks_opposite(asked, texts[k], &above[k], arena, &is_opposite) : rc;
    }
    *out = rc == SHOAL_OK && !is_opposite;
    for (size_t i = 0; *out && i < asked->len; i++) {
        *out = false;
        for (size_t k = 0; k < TEXTS; k++) {
            *out = *out || words_has(&above[k], asked->list[i].stem);
        }
    }
    return rc;
}

/* A passage that begins with a subheading, or with a line that looks like one, may still be the
 * beginning of its own section. */
enum shoal_err heading_match(struct slice question, const struct words *asked,
                             const struct snippet *snippets, size_t len, bool may_begin,
                             struct arena *arena, struct passage *p)
{
    enum shoal_err rc = SHOAL_OK;
    if (p->section.len == 0 && p->text.len < LEAD_BYTES_MIN) {
        return SHOAL_OK;
    }
    for (const struct snippet *s = snippets; rc == SHOAL_OK && s < snippets + len; s++) {
        bool matches = false;
        if (s->heading.len == 0 || (s > snippets && slice_equal(s->heading, s[-1].heading))) {
            continue;
        }
        rc = is_all_asked(asked, s->heading, arena, &matches);
        if (rc == SHOAL_OK && !matches && s == snippets && may_begin) {
            rc = is_all_asked(asked, passage_heading(p, NULL), arena, &matches);
        }
        rc = rc == SHOAL_OK && matches ? has_all_asked(asked, p, s, arena, &matches) : rc;
        if (matches && !asks_otherwise(question, s->heading) &&
            !asks_otherwise(question, passage_heading(p, NULL))) {
            p->asked_heading = s->heading;
            break;
        }
    }
    return rc;
}

bool heading_match_follows(const struct passage *earlier, const struct passage *later)
{
    struct slice path = earlier->section;
    struct slice wanted = later->section;
    struct slice own;
    bool is_within = earlier->begin < later->begin &&
                     slice_equal(earlier->document, later->document);
    for (struct slice heading; is_within && heading_path_next(&wanted, &heading);) {
        is_within = heading_path_next(&path, &own) && slice_equal(own, heading);
    }
    return is_within;
}

bool heading_match_goes_on(const struct passage *earlier, const struct passage *later)
{
    return earlier->asked_heading.len > 0 && slice_equal(earlier->section, later->section) &&
           heading_match_follows(earlier, later);
}
