#include "server/rag/answer/answer_procedure.h"

#include "base/scan.h"
#include "server/rag/answer/listing.h"
#include "server/rag/answer/neighbours.h"
#include "server/rag/answer/procedure.h"
#include "server/rag/question/answer_kind.h"

#define TEXT_BYTES_MAX (1u << 22)
#define STEP_BYTES_MAX 1600

/* What is said in place of a quote. */
struct widened_quote {
    struct neighbours around;
    struct procedure procedure;
    struct part_range said; /* of the neighbours' parts; empty: the quote stays as it is */
    bool is_whole;          /* It has the procedure from its first step on. */
};

/* --- how much is meant ------------------------------------------------------------------------ */

static struct slice text_of(const struct widened_quote *w, struct part_range r)
{
    return r.first < r.end ? parts_span(&w->around.parts, r.first, r.end - 1) : SLICE_LIT("");
}

/* All steps are meant if the question asks for their heading. */
static enum shoal_err set_whole(const struct answer_search *s, const struct passage *p,
                                struct widened_quote *w)
{
    struct arena *arena = s->ctx->arena;
    const struct part_range lead = { w->procedure.introduction, w->procedure.steps.first };
    struct slice above;
    float share = 0;
    float of_steps = 0;
    enum shoal_err rc = answer_join(p->section, "\n", text_of(w, lead), arena, &above);
    rc = rc == SHOAL_OK ? listing_share(s->text, above, arena, &share) : rc;
    rc = rc == SHOAL_OK ? listing_share(s->text, text_of(w, w->procedure.quoted), arena, &of_steps)
                        : rc;
    /* A quote of several steps already looks like all of them, so less of the heading will do. */
    w->is_whole = w->procedure.quoted_len > 1 ? 3 * share > 1 : 2 * share > 1 && share >= of_steps;
    return rc;
}

static enum shoal_err widen(const struct answer_search *s, const struct answer_draft *d,
                            enum answer_kind kind, struct widened_quote *w, struct errbuf *why)
{
    const struct passage *p = &d->passages->list[d->sentences[0].citation];
    const struct slice text = d->sentences[0].quote;
    const bool announces = line_ends_with_any(text, ":");
    const bool is_list = d->step == ANSWER_STEP_POINTS;
    struct procedure *found = &w->procedure;
    bool has_step = announces;
    bool has_heading = false; /* Numbered sections are steps only if they are short. */
    for (size_t k = 0; k < p->parts.len; k++) {
        has_step |= p->parts.list[k].number > 0;
        has_heading |= p->parts.list[k].number > 0 && p->parts.list[k].level > 0;
    }
    enum shoal_err rc = has_step ? neighbours_find(s, p, &w->around, why) : SHOAL_OK;
    if (rc != SHOAL_OK || !has_step) {
        return rc;
    }
    const struct part_range quote = neighbours_locate(&w->around, p, text);
    /* A list has only the first sentence of each step, and so has room for more of them. */
    if (!procedure_find(&w->around.parts, quote, found) || (is_list && found->is_cut) ||
        (w->around.parts.list[found->steps.first].level > 0 && !has_heading)) {
        return SHOAL_OK;
    }
    w->is_whole = is_list || found->is_opened;
    if (!w->is_whole && answer_kind_is_open(kind) && quote.end <= found->steps.end) {
        rc = set_whole(s, p, w);
    }
    const size_t bytes = text_of(w, found->quoted).len;
    if (w->is_whole) {
        w->said = (struct part_range){ found->introduction, found->steps.end };
    } else if ((kind == ANSWER_KIND_STEPS || announces) && bytes > text.len &&
               bytes <= STEP_BYTES_MAX) {
        w->said = found->quoted;
    }
    return rc;
}

/* An answer that is a date, a number or a name is never widened. A list is widened only if its
 * items are numbered 1, 2, 3 and so on. */
static bool is_worth_widening(const struct answer_draft *d, enum answer_kind kind)
{
    bool counts_up = d->step == ANSWER_STEP_POINTS && d->sentences_len > 1;
    for (size_t i = 0; counts_up && i < d->sentences_len; i++) {
        const struct parts *p = &d->passages->list[d->sentences[i].citation].parts;
        const struct part_range r = parts_in(p, d->sentences[i].quote);
        counts_up = r.first < r.end && p->list[r.first].number == i + 1;
    }
    return !d->is_conflict &&
           (counts_up || (d->step == ANSWER_STEP_READ && !answer_kind_is_seen(kind)));
}

/* --- the new draft ---------------------------------------------------------------------------- */

/* Each passage gives a sentence. The draft has room for them, unless its passages are tiny. */
static enum shoal_err put_widened(const struct widened_quote *w, struct arena *arena,
                                  struct answer_draft *d, struct buf *out)
{
    const struct neighbours *n = &w->around;
    const struct part *parts = n->parts.list;
    size_t i = w->said.first;
    for (size_t k = 0; k < n->found->len && d->sentences_len < ANSWER_DRAFT_SENTENCES_MAX; k++) {
        const struct passage *p = &n->found->list[k];
        struct part_range own = neighbours_locate(n, p, p->text);
        own = (struct part_range){ own.first > i ? own.first : i,
                                   own.end < w->said.end ? own.end : w->said.end };
        if (own.first >= own.end) {
            continue;
        }
        if (i > w->said.first) {
            const bool is_apart = parts[i].block != parts[i - 1].block || parts[i].is_code;
            (void)buf_printf(out, "%s%*s",
                             is_apart         ? "\n\n"
                             : parts[i].opens ? "\n"
                                              : " ",
                             is_apart ? 0 : (int)parts[i].indent, "");
        }
        const struct slice text = text_of(w, (struct part_range){ i, own.end });
        const bool is_within = memmem(p->text.data, p->text.len, text.data, text.len) != NULL;
        const size_t begin = out->len;
        quote_put_lines(&n->parts, text, out);
        (void)answer_draft_add(d, p, is_within ? text : p->text, begin, out->len);
        i = own.end;
    }
    return (w->is_whole && w->procedure.is_cut) || i < w->said.end
               ? answer_draft_note(d, SLICE_LIT("(The document has further steps.)"), arena)
               : SHOAL_OK;
}

/* The steps take the place of all quotes. */
static enum shoal_err say_widened(const struct widened_quote *w, struct arena *arena,
                                  struct answer_draft *d)
{
    struct buf text;
    d->sentences_len = d->cited_len = 0;
    d->is_verbatim |= w->is_whole;
    /* The note of a list counts items that are there now. */
    d->note.len = d->step == ANSWER_STEP_POINTS ? 0 : d->note.len;
    buf_init(&text, TEXT_BYTES_MAX);
    (void)buf_append_str(&text, "The documents say:\n\n");
    const enum shoal_err rc = put_widened(w, arena, d, &text);
    for (size_t i = 0; i < d->cited_len && d->cited_len > 1; i++) {
        (void)buf_printf(&text, "%s[%zu]", i == 0 ? "\n\n" : " ", i + 1);
    }
    const enum shoal_err kept = buf_keep(&text, arena, &d->text);
    return rc == SHOAL_OK ? kept : rc;
}

/* --- what stays cut --------------------------------------------------------------------------- */

/* Tells whether part i goes on with the listing, list or table of the part before it. */
static bool goes_on(const struct parts *p, size_t i)
{
    const struct part *part = i > 0 && i < p->len ? &p->list[i] : NULL;
    return part != NULL &&
           (part->block == part[-1].block || (part->group == part[-1].group && part->is_separate &&
                                              part->depth > 0 && !part[-1].is_code));
}

/* One line or one item gets no note, for that was chosen and does not look like the whole. */
static enum shoal_err note_cut(const struct answer_search *s, struct answer_draft *d, size_t i,
                               struct errbuf *why)
{
    const struct passage *p = &d->passages->list[d->sentences[i].citation];
    const struct part_range own = parts_in(&p->parts, d->sentences[i].quote);
    if (d->step != ANSWER_STEP_READ || d->is_verbatim || own.end < own.first + 2) {
        return SHOAL_OK;
    }
    const struct part *last = &p->parts.list[own.end - 1];
    const bool is_introduced = last->above != PART_NONE && last->above >= own.first &&
                               last->above != last->item && p->parts.list[last->above].introduces;
    if (!last->is_code && !(is_introduced && (last->is_row || last->depth > 0))) {
        return SHOAL_OK;
    }
    struct neighbours n;
    const enum shoal_err rc = neighbours_find(s, p, &n, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct part_range r = neighbours_locate(&n, p, d->sentences[i].quote);
    const bool skips = p->parts.list[own.first].is_repeated && goes_on(&n.parts, r.first);
    const struct slice note = last->is_code ? SLICE_LIT("(That is a part of a longer listing.)")
                                            : SLICE_LIT("(That is a part of a longer list.)");
    return skips || goes_on(&n.parts, r.end) ? answer_draft_note(d, note, s->ctx->arena) : rc;
}

enum shoal_err answer_procedure(const struct answer_search *s, struct answer_draft *d,
                                struct errbuf *why)
{
    if (!answer_draft_answers(d)) {
        return SHOAL_OK;
    }
    struct widened_quote w = { .is_whole = false };
    struct slice asking;
    const enum answer_kind kind = answer_kind_of(s->text, &asking);
    enum shoal_err rc = is_worth_widening(d, kind) ? widen(s, d, kind, &w, why) : SHOAL_OK;
    if (rc == SHOAL_OK && w.said.end > 0) {
        rc = say_widened(&w, s->ctx->arena, d);
    }
    for (size_t i = 0; rc == SHOAL_OK && i < d->sentences_len; i++) {
        rc = note_cut(s, d, i, why);
    }
    return rc;
}
