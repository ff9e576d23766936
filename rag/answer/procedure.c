#include "rag/answer/procedure.h"

#include "base/scope.h"
#include "rag/answer/quote_heading.h"
#include "rag/answer/verify.h"
#include "rag/question/answer_kind.h"

/* Tells whether the headings above the part have all words of the question, and its own has none.
 */
static enum shoal_err is_in_subsection(struct slice question, const struct passage *p, size_t part,
                                       struct arena *arena, bool *out)
{
    SCOPED(buf_release) struct buf above = buf_make(arena->max);
    struct words asked;
    struct words own;
    TRY(buf_printf(&above, "%.*s\n%.*s\n", (int)p->title.len, p->title.data, (int)p->section.len,
                   p->section.data));
    for (size_t i = 0; i < part; i++) {
        if (p->parts.list[i].is_heading || p->parts.list[i].level > 0) {
            TRY(buf_append_slice(&above, parts_span(&p->parts, i, i)));
            TRY(buf_append_char(&above, '\n'));
        }
    }
    TRY(verify_has_words(buf_slice(&above), question, arena, out));
    TRY(words_of(question, arena, &asked));
    TRY(words_of(quote_heading_nearest(p, part), arena, &own));
    *out &= own.len > 0;
    for (const struct word *w = asked.list; w < asked.list + asked.len; w++) {
        *out &= !w->content || !words_has(&own, w->stem);
    }
    return SHOAL_OK;
}

enum shoal_err procedure_may_go_on(struct slice question, const struct answer_draft *d,
                                   struct arena *arena, bool *out)
{
    struct slice asking;
    const struct answer_sentence *last = &d->sentences[d->sentences_len - 1];
    const struct passage *p = &d->passages->list[last->citation];
    const struct part_range r = parts_in(&p->parts, last->quote);
    *out = false;
    if (answer_kind_of(question, &asking) != ANSWER_KIND_STEPS || r.first >= r.end) {
        return SHOAL_OK;
    }
    *out = r.end < p->parts.len && !p->parts.list[r.end].is_heading &&
           !answer_draft_form(d, last).has_code;
    return *out ? SHOAL_OK : is_in_subsection(asking, p, r.end - 1, arena, out);
}
