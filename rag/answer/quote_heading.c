#include "rag/answer/quote_heading.h"

#include "rag/answer/changelog.h"
#include "rag/question/phrase.h"
#include "text/code.h"
#include "text/date.h"
#include "text/heading_path.h"
#include "text/parts.h"

/* A line such as "Default: 5" looks like a heading of what follows, and may be what is asked. */
static enum shoal_err is_asked_field(const struct candidates *all, struct slice heading, bool *out)
{
    const char *colon = heading.len == 0 ? NULL : memmem(heading.data, heading.len, ": ", 2);
    struct words name = { .len = 0 };
    const enum shoal_err rc = colon == NULL ? SHOAL_OK
                                            : words_of(slice_make(heading.data,
                                                                  (size_t)(colon - heading.data)),
                                                       all->ctx->arena, &name);
    *out = rc == SHOAL_OK && words_find(&all->asked, 0, name) < all->asked.len;
    return rc;
}

/* "Yes, from 18 on." says nothing without the question of its FAQ. */
static bool replies_to(struct slice heading, struct slice text)
{
    return parts_asks(heading) && phrase__opens("yes|no|not|ja|nein|oui|non|si", text);
}

enum shoal_err quote_heading_set(const struct candidates *all, const struct snippet *s,
                                 struct candidate_quote *q)
{
    const struct slice texts[] = { q->text, s->heading, s->outer };
    const bool is_wanted = answer_kind_is_seen(all->kind) && all->kind != ANSWER_KIND_NAME;
    bool has = !is_wanted || q->heading.len > 0;
    for (size_t i = 0; !has && i < sizeof(texts) / sizeof(texts[0]); i++) {
        TRY(answer_kind_is_in(all->kind, &all->asked, texts[i], all->ctx->arena, &has));
        q->heading = has && i > 0 ? texts[i] : q->heading;
    }
    struct date date;
    if (all->kind == ANSWER_KIND_DATE && q->heading.len == 0 && !date_find(q->text, &date) &&
        date_find(q->passage->document, &date) && date.day > 0) {
        q->heading = q->passage->document;
    }
    bool is_field = false;
    TRY(is_asked_field(all, s->heading, &is_field));
    if (q->heading.len == 0 && (is_field || replies_to(s->heading, q->text))) {
        q->heading = s->heading;
    }
    q->heading = q->heading.len > 0 ? q->heading : changelog_release_of(q->passage, s);
    if (q->heading.len == 0 && s->heading.len > 0 && code_is_identifier(s->heading) &&
        memmem(q->text.data, q->text.len, s->heading.data, s->heading.len) == NULL) {
        q->heading = s->heading;
    }
    const struct snippet above = { .outer = s->outer, .heading = s->heading, .lead = s->lead };
    return snippet_join(&above, all->ctx->arena, &q->above);
}

struct slice quote_heading_nearest(const struct passage *p, size_t part)
{
    struct slice heading = snippet_of(&p->parts, part).heading;
    struct slice path = heading.len > 0 ? SLICE_LIT("") : p->section;
    for (struct slice next; heading_path_next(&path, &next);) {
        heading = next;
    }
    return slice_equal(heading, p->title) ? SLICE_LIT("") : heading;
}
