#include "server/rag/answer/answer_procedure.h"

#include "server/rag/answer/answer_kind.h"
#include "server/rag/answer/joined.h"
#include "server/rag/answer/listing.h"
#include "server/rag/answer/procedure.h"
#include "server/rag/answer/quote.h"

#define TEXT_BYTES_MAX (1u << 22)
#define QUOTES_MAX 4 /* So many first quotes of a draft may be widened. */
#define STEP_BYTES_MAX 1600

/* What is said in place of a quote. */
struct widened_quote {
    struct joined_passages joined;
    struct slice text; /* a part of the joined text; empty: the quote stays as it is */
    bool is_whole;     /* It has the procedure from its first step on. */
    bool is_cut;
    bool has_introduction;
};

/* --- how much is meant ------------------------------------------------------------------------ */

static bool has_within(struct slice text, struct slice part)
{
    return part.len > 0 && part.data >= text.data && part.data + part.len <= text.data + text.len;
}

static enum shoal_err asks_for_heading(const struct answer_search *s, const struct passage *p,
                                       const struct procedure *procedure, bool *out)
{
    struct arena *arena = s->ctx->arena;
    struct slice above;
    float share = 0;
    float of_steps = 0;
    enum shoal_err rc = answer_join(p->section, "\n", procedure->introduction, arena, &above);
    rc = rc == SHOAL_OK ? listing_share(s->text, above, arena, &share) : rc;
    rc = rc == SHOAL_OK ? listing_share(s->text, procedure->quoted, arena, &of_steps) : rc;
    /* A quote of several steps already looks like all of them, so less of the heading will do. */
    *out = procedure->quoted_len > 1 ? 3 * share > 1 : 2 * share > 1 && share >= of_steps;
    return rc;
}

static enum shoal_err widen(const struct answer_search *s, const struct answer_draft *d, size_t i,
                            enum answer_kind kind, struct widened_quote *out, struct errbuf *why)
{
    const struct passage *p = &d->passages->list[d->sentences[i].citation];
    struct slice quote = d->sentences[i].quote;
    const bool announces = quote.data[quote.len - 1] == ':';
    const bool is_list = d->step == ANSWER_STEP_POINTS;
    struct neighbours *around = NULL;
    struct procedure procedure;
    if (!announces && !procedure_has_step(p->text)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = neighbours_find(s, p, &around, why);
    rc = rc == SHOAL_OK ? joined_make(around, s->ctx->arena, &out->joined) : rc;
    quote = rc == SHOAL_OK ? joined_find(&out->joined, p, quote) : quote;
    /* A list has only the first sentence of each step, and so has room for more of them. */
    if (rc != SHOAL_OK || quote.len == 0 || !procedure_find(out->joined.text, quote, &procedure) ||
        (is_list && procedure.is_cut)) {
        return rc;
    }
    out->is_whole = is_list || procedure.is_opened;
    if (!out->is_whole && answer_kind_is_open(kind) && has_within(procedure.steps, quote)) {
        rc = asks_for_heading(s, p, &procedure, &out->is_whole);
    }
    if (out->is_whole) {
        const char *begin = procedure.introduction.data;
        out->text = slice_make(begin, (size_t)(procedure.steps.data + procedure.steps.len - begin));
        out->is_cut = procedure.is_cut;
        out->has_introduction = procedure.introduction.len > 0;
    } else if ((kind == ANSWER_KIND_STEPS || announces) && procedure.quoted.len > quote.len &&
               procedure.quoted.len <= STEP_BYTES_MAX) {
        out->text = procedure.quoted;
    }
    return rc;
}

/* Returns how many of the first quotes may be widened. An answer that is a date, a number or a name
 * is never widened. A list is widened only if its items are numbered 1, 2, 3 and so on. */
static size_t count_worth_widening(const struct answer_draft *d, enum answer_kind kind)
{
    if (!answer_draft_answers(d) || d->is_conflict) {
        return 0;
    }
    if (d->step == ANSWER_STEP_READ && !answer_kind_is_seen(kind)) {
        return d->sentences_len < QUOTES_MAX ? d->sentences_len : QUOTES_MAX;
    }
    bool counts_up = d->step == ANSWER_STEP_POINTS && d->sentences_len > 1;
    for (size_t i = 0; i < d->sentences_len; i++) {
        counts_up = counts_up && procedure_step_number(d->sentences[i].quote) == i + 1;
    }
    return counts_up;
}

/* --- the new draft ---------------------------------------------------------------------------- */

static struct answer_sentence *begin_sentence(struct answer_draft *d, const struct passage *p,
                                              struct slice quote, const struct buf *text)
{
    const size_t cited = answer_draft_cite(d, p, quote);
    d->sentences[d->sentences_len] =
        (struct answer_sentence){ .begin = text->len, .citation = cited, .quote = quote };
    return &d->sentences[d->sentences_len++];
}

static const char *gap_before(const char *at)
{
    size_t newlines = 0;
    for (; (unsigned char)at[-1] <= ' '; at--) {
        newlines += at[-1] == '\n';
    }
    return newlines > 1 ? "\n\n" : newlines > 0 ? "\n" : " ";
}

/* Each passage gives a sentence. The draft has room for them, unless its passages are tiny. */
static enum shoal_err put_widened(const struct widened_quote *w, struct arena *arena,
                                  struct answer_draft *d, struct buf *out)
{
    enum shoal_err rc = SHOAL_OK;
    struct slice rest = w->text;
    while (rc == SHOAL_OK && rest.len > 0 && d->sentences_len < ANSWER_DRAFT_SENTENCES_MAX) {
        struct slice quote;
        (void)buf_append_str(out, rest.len < w->text.len ? gap_before(rest.data) : "");
        const struct passage *p = joined_take(&w->joined, &rest, &quote);
        struct answer_sentence *said = begin_sentence(d, p, quote, out);
        rc = quote_put_lines(quote, arena, out);
        said->end = out->len;
    }
    return rc == SHOAL_OK && (w->is_cut || rest.len > 0)
               ? answer_draft_note(d, SLICE_LIT("(The document has further steps.)"), arena)
               : rc;
}

/* Tells whether quote i overlaps the widened text of another quote. The longer text is kept, and
 * among texts of equal length the first. */
static bool is_covered(const struct answer_draft *d, size_t i, const struct widened_quote *all,
                       size_t len)
{
    const struct answer_sentence *s = &d->sentences[i];
    const size_t own_len = i < len ? all[i].text.len : 0;
    for (size_t k = 0; k < len; k++) {
        const struct slice text = all[k].text;
        if (text.len == 0 || text.len < own_len || (text.len == own_len && k >= i)) {
            continue;
        }
        const struct slice quote = joined_find(&all[k].joined, &d->passages->list[s->citation],
                                               s->quote);
        if (quote.len > 0 && quote.data < text.data + text.len &&
            quote.data + quote.len > text.data) {
            return true;
        }
    }
    return false;
}

/* `w` is NULL for a quote that stays as it is. Among several, steps get their heading. */
static enum shoal_err put_quote(const struct answer_draft *old, size_t i,
                                const struct widened_quote *w, bool is_alone, struct arena *arena,
                                struct answer_draft *d, struct buf *out)
{
    const struct answer_sentence *s = &old->sentences[i];
    const struct passage *p = &old->passages->list[s->citation];
    const size_t first = d->sentences_len;
    enum shoal_err rc = SHOAL_OK;
    (void)buf_append_str(out, first > 0 ? "\n\n" : is_alone ? "The documents say:\n\n" : "");
    if (w == NULL) {
        struct answer_sentence *said = begin_sentence(d, p, s->quote, out);
        (void)buf_append(out, old->text.data + s->begin, s->end - s->begin);
        said->end = out->len;
    } else {
        const struct slice heading = passage_heading(p, NULL);
        if (!is_alone && w->is_whole && !w->has_introduction && heading.len > 0) {
            quote_put_line(heading, out);
            (void)buf_append_str(out, ":\n\n");
        }
        rc = put_widened(w, arena, d, out);
        d->is_verbatim |= w->is_whole;
    }
    const char *gap = w == NULL &&
                              memchr(old->text.data + s->begin, '\n', s->end - s->begin) == NULL
                          ? " "
                          : "\n\n";
    for (size_t k = first; k < d->sentences_len && (!is_alone || d->cited_len > 1); k++) {
        (void)buf_printf(out, "%s[%zu]", k == first ? gap : " ", d->sentences[k].citation + 1);
    }
    return rc;
}

static enum shoal_err say_widened(const struct widened_quote *all, size_t len, struct arena *arena,
                                  struct answer_draft *d)
{
    const struct answer_draft old = *d;
    struct buf text;
    size_t quotes = 0;
    for (size_t i = 0; i < old.sentences_len; i++) {
        quotes += !is_covered(&old, i, all, len);
    }
    enum shoal_err rc = answer_draft_init(d, old.step, old.passages, arena);
    d->confidence = old.confidence;
    d->evidence = old.evidence;
    d->successor = old.successor;
    d->is_verbatim = old.is_verbatim;
    d->is_unverifiable = old.is_unverifiable;
    /* The note of a list counts items that are there now. */
    d->note = old.step == ANSWER_STEP_POINTS ? d->note : old.note;
    buf_init(&text, TEXT_BYTES_MAX);
    for (size_t i = 0; rc == SHOAL_OK && i < old.sentences_len; i++) {
        if (!is_covered(&old, i, all, len) && d->sentences_len < ANSWER_DRAFT_SENTENCES_MAX) {
            const struct widened_quote *w = i < len && all[i].text.len > 0 ? &all[i] : NULL;
            rc = put_quote(&old, i, w, quotes == 1, arena, d, &text);
        }
    }
    const enum shoal_err kept = buf_keep(&text, arena, &d->text);
    return rc == SHOAL_OK ? kept : rc;
}

enum shoal_err answer_procedure(const struct answer_search *s, struct answer_draft *d,
                                struct errbuf *why)
{
    struct widened_quote all[QUOTES_MAX] = { { .is_whole = false } };
    struct slice asking;
    const enum answer_kind kind = answer_kind_of(s->text, &asking);
    const size_t len = count_worth_widening(d, kind);
    bool is_any = false;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        rc = widen(s, d, i, kind, &all[i], why);
        is_any = is_any || all[i].text.len > 0;
    }
    return rc == SHOAL_OK && is_any ? say_widened(all, len, s->ctx->arena, d) : rc;
}
