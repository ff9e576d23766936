#include "server/rag/answer/answer_cut.h"

#include "base/scan.h"
#include "server/rag/answer/joined.h"
#include "text/parts.h"

#define PARTS_MAX 256
#define BEHIND_BYTES 400 /* So much of what follows a quote tells what that is. */

/* Returns the part that begins the last sentence's item, or that sentence if it is of no item. */
static const struct part *last_item(const struct parts *p, size_t len)
{
    size_t i = len - 1;
    while (i > 0 && !p->list[i].is_separate && p->list[i - 1].block == p->list[i].block) {
        i--;
    }
    return &p->list[p->list[i].is_separate ? i : len - 1];
}

/* Sets *out to the note that the quote would get. It gets none if it is prose, or if it is one line
 * or one item, for that was chosen and does not look like the whole. */
static enum shoal_err choose_note(struct slice quote, struct arena *arena, struct slice *out)
{
    struct parts p;
    const enum shoal_err rc = parts_of(quote, PARTS_MAX, arena, &p);
    *out = (struct slice){ NULL, 0 };
    if (rc != SHOAL_OK || p.len < 2) {
        return rc;
    }
    const struct part *last = last_item(&p, p.len);
    if (last->is_code) {
        *out = SLICE_LIT("(That is a part of a longer listing.)");
    } else if (last->is_separate && last->above != PART_NONE && p.list[last->above].introduces) {
        *out = SLICE_LIT("(That is a part of a longer list.)");
    }
    return SHOAL_OK;
}

/* The quote is a part of the text. Tells whether more code or more items follow it. */
static enum shoal_err goes_on(struct slice text, struct slice quote, struct arena *arena, bool *out)
{
    const size_t end = (size_t)(quote.data - text.data) + quote.len;
    const size_t behind = text.len - end < BEHIND_BYTES ? text.len - end : BEHIND_BYTES;
    struct parts p;
    size_t next = 0;
    const enum shoal_err rc = parts_of(slice_make(quote.data, quote.len + behind), PARTS_MAX, arena,
                                       &p);
    while (rc == SHOAL_OK && next < p.len && p.list[next].begin < quote.len) {
        next++;
    }
    if (rc == SHOAL_OK && next > 0 && next < p.len) {
        const struct part *last = last_item(&p, next);
        *out = (last->is_code || last->is_separate) &&
               (p.list[next].block == last->block ||
                (last->is_separate && p.list[next].is_separate));
    }
    return rc;
}

/* Each further passage of a listing repeats its introduction, which is the passage's context. Tells
 * whether the text has more than blanks between that and the quote. */
static bool skips_beginning(struct slice text, struct slice quote, struct slice context)
{
    const struct slice before = line_trim(slice_make(text.data, (size_t)(quote.data - text.data)));
    context = line_trim(context);
    return before.len > 0 && (before.len < context.len ||
                              !slice_equal(line_from(before, before.len - context.len), context));
}

static enum shoal_err is_cut(const struct answer_search *s, const struct passage *p,
                             struct slice quote, bool *out, struct errbuf *why)
{
    struct arena *arena = s->ctx->arena;
    struct neighbours *around = NULL;
    struct joined_passages joined;
    const char *at = memmem(p->text.data, p->text.len, quote.data, quote.len);
    const size_t begin = at == NULL ? 0 : (size_t)(at - p->text.data);
    const bool has_context = begin < p->context.len;
    *out = false;
    if (at == NULL) {
        return SHOAL_OK;
    }
    if (!has_context && !line_is_blank(line_from(p->text, begin + quote.len))) {
        return goes_on(p->text, slice_make(at, quote.len), arena, out);
    }
    enum shoal_err rc = neighbours_find(s, p, &around, why);
    rc = rc == SHOAL_OK ? joined_make(around, arena, &joined) : rc;
    quote = rc == SHOAL_OK ? joined_find(&joined, p, quote) : quote;
    if (rc != SHOAL_OK || quote.len == 0) {
        return rc;
    }
    *out = has_context && skips_beginning(joined.text, quote, p->context);
    return *out ? SHOAL_OK : goes_on(joined.text, quote, arena, out);
}

enum shoal_err answer_cut_note(const struct answer_search *s, struct answer_draft *d,
                               struct errbuf *why)
{
    if (d->step != ANSWER_STEP_READ || d->is_verbatim || !answer_draft_answers(d)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < d->sentences_len; i++) {
        const struct answer_sentence *said = &d->sentences[i];
        struct slice note;
        bool is_part = false;
        rc = choose_note(said->quote, s->ctx->arena, &note);
        if (rc == SHOAL_OK && note.len > 0) {
            rc = is_cut(s, &d->passages->list[said->citation], said->quote, &is_part, why);
        }
        rc = rc == SHOAL_OK && is_part ? answer_draft_note(d, note, s->ctx->arena) : rc;
    }
    return rc;
}
