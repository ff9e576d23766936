#include "rag/answer/draft.h"

enum shoal_err answer_draft_init(struct answer_draft *d, enum answer_step step,
                                 const struct passages *found, struct arena *arena)
{
    *d = (struct answer_draft){ .step = step, .passages = arena_alloc(arena, sizeof(*found)) };
    if (d->passages == NULL) {
        return SHOAL_ENOMEM;
    }
    *d->passages = *found;
    return SHOAL_OK;
}

size_t answer_draft_cite(struct answer_draft *d, const struct passage *p, struct slice quote)
{
    const struct table_basis tables = p->digest.tables; /* The passage may lie in the list. */
    const size_t cited = passages_bring_forward(d->passages, d->cited_len, p);
    if (tables.reach != REACH_NO_TABLE) { /* Another draft may have only quoted it. */
        d->passages->list[cited].digest.tables = tables;
    }
    if (cited == d->cited_len) {
        d->passages->list[d->cited_len++].quote = quote;
    }
    return cited;
}

size_t answer_draft_add(struct answer_draft *d, const struct passage *p, struct slice quote,
                        size_t begin, size_t end)
{
    const size_t cited = answer_draft_cite(d, p, quote);
    d->sentences[d->sentences_len++] =
        (struct answer_sentence){ .begin = begin, .end = end, .citation = cited, .quote = quote };
    return cited;
}

bool answer_draft_answers(const struct answer_draft *d)
{
    return d->text.len > 0 && d->confidence >= calibration.fitted.answer_min;
}

struct quote_form answer_draft_form(const struct answer_draft *d, const struct answer_sentence *s)
{
    return quote_form(&d->passages->list[s->citation].parts, s->quote);
}

bool answer_draft_is_quoted(const struct answer_draft *d)
{
    return (d->step == ANSWER_STEP_READ || d->step == ANSWER_STEP_HOP) && !d->has_computed;
}

enum shoal_err answer_draft_note(struct answer_draft *d, struct slice text, struct arena *arena)
{
    if (text.len == 0 ||
        (d->note.len > 0 && memmem(d->note.data, d->note.len, text.data, text.len) != NULL)) {
        return SHOAL_OK;
    }
    struct buf note;
    buf_init(&note, d->note.len + text.len + 1);
    (void)buf_append_slice(&note, d->note);
    (void)buf_append_str(&note, d->note.len > 0 ? " " : "");
    (void)buf_append_slice(&note, text);
    return buf_keep(&note, arena, &d->note);
}
