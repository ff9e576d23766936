#include "server/rag/answer/rival.h"

#include "server/rag/answer/edition.h"
#include "server/rag/answer/verify.h"
#include "server/rag/ingest/documents_named.h"
#include "text/date.h"

#include <math.h>

#define NOTE_BYTES_MAX (1u << 16)

/* The reader's words disagree if neither has the other. Without them only numbers are compared. */
static enum shoal_err disagree(const struct candidates *all, const struct answer_candidate *a,
                               const struct answer_candidate *b, bool *out)
{
    const bool are_read = a->words.len > 0 && b->words.len > 0;
    const struct slice x = are_read ? a->words : a->quotes[0].text;
    const struct slice y = are_read ? b->words : b->quotes[0].text;
    bool x_in_y = false;
    bool y_in_x = false;
    enum shoal_err rc = verify_exactly(x, &b->quotes[0].text, 1, are_read, all->ctx->arena,
                                       &x_in_y);
    rc = rc == SHOAL_OK
             ? verify_exactly(y, &a->quotes[0].text, 1, are_read, all->ctx->arena, &y_in_x)
             : rc;
    *out = !x_in_y && !y_in_x;
    return rc;
}

/* Only a document's best candidate is compared, since its other sentences would always disagree. */
static bool speaks_for_document(const struct candidates *all, const struct answer_candidate *c)
{
    const struct slice document = c->quotes[0].passage->document;
    for (const struct answer_candidate *o = all->list; o < all->list + all->len; o++) {
        if (o->step == ANSWER_STEP_READ && o->confidence > c->confidence &&
            slice_equal(o->quotes[0].passage->document, document)) {
            return false;
        }
    }
    return c->step == ANSWER_STEP_READ && c->quotes_len == 1;
}

/* Tells whether `c` is another document's answer. An edition needs less confidence for that. */
static enum shoal_err answers_too(const struct candidates *all, const struct answer_candidate *best,
                                  const struct answer_candidate *c, bool *out)
{
    const struct passage *own = best->quotes[0].passage;
    const struct passage *other = c->quotes[0].passage;
    bool is_apart = false;
    *out = false;
    if (slice_equal(own->document, other->document) || !speaks_for_document(all, c) ||
        (c->quotes[0].is_of_other_year && !best->quotes[0].is_of_other_year)) {
        return SHOAL_OK;
    }
    const bool is_read = c->words.len > 0 ? c->score > 0 && c->features[FEATURE_WORDS_UNFIT] == 0
                                          : c->features[FEATURE_SENTENCE_LOGIT] > 0;
    const bool is_likely = edition_is_other(own, other)
                               ? is_read || c->confidence >= calibration.fitted.answer_min
                               : c->confidence >= calibration.rival.confidence_min;
    const enum shoal_err rc = is_likely ? edition_is_named_apart(all->question, own, other,
                                                                 all->ctx->arena, &is_apart)
                                        : SHOAL_OK;
    *out = is_likely && !is_apart;
    return rc;
}

static enum shoal_err find_rival(const struct candidates *all, const struct answer_candidate *best,
                                 const struct answer_candidate **out)
{
    const bool is_fact = best->step == ANSWER_STEP_READ && !answer_kind_is_open(all->kind);
    *out = NULL;
    for (size_t i = 0; i < all->len && is_fact; i++) {
        const struct answer_candidate *c = &all->list[i];
        bool is = false;
        enum shoal_err rc = answers_too(all, best, c, &is);
        rc = rc == SHOAL_OK && is ? disagree(all, best, c, &is) : rc;
        if (rc != SHOAL_OK) {
            return rc;
        }
        *out = is && (*out == NULL || c->confidence > (*out)->confidence) ? c : *out;
    }
    return SHOAL_OK;
}

enum shoal_err rival_choose_edition(const struct candidates *all,
                                    const struct answer_candidate **out)
{
    const struct answer_candidate *best = candidates_best(all);
    *out = best;
    for (const struct answer_candidate *c = all->list; c < all->list + all->len; c++) {
        const struct passage *chosen = (*out)->quotes[0].passage;
        const struct passage *other = c->quotes[0].passage;
        bool answers = false;
        bool is_asked = false;
        const enum shoal_err rc = answers_too(all, best, c, &answers);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (answers && edition_is_other(chosen, other) &&
            edition_compare(all->question, chosen, other, &is_asked) < 0) {
            *out = c;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err tell_of_older(const struct candidate_quote *older, struct arena *arena,
                                    struct slice *out)
{
    const struct slice name = older->passage->document;
    const unsigned year = edition_year(older->passage);
    struct buf note;
    buf_init(&note, NOTE_BYTES_MAX);
    (void)buf_printf(&note, "(An earlier edition, %.*s", (int)name.len, name.data);
    if (year > 0) {
        (void)buf_printf(&note, " of %u", year);
    }
    (void)buf_append_str(&note, ", says otherwise.)");
    return buf_keep(&note, arena, out);
}

/* A rival inherits the best one's confidence. A weak rival stays unverified. */
static struct answer_candidate in_place_of(const struct answer_candidate *best,
                                           const struct answer_candidate *rival)
{
    struct answer_candidate said = *rival;
    said.confidence = rival->confidence >= calibration.fitted.answer_min
                          ? best->confidence
                          : fminf(best->confidence, calibration_unverified_max());
    return said;
}

/* A quote from a series, such as minutes, may be outdated, so its date stands before it. */
static enum shoal_err draft_dated(const struct candidates *all, struct answer_candidate c,
                                  struct answer_draft *out)
{
    const struct passage *p = c.quotes[0].passage;
    struct date date;
    if (c.quotes[0].heading.len == 0 && edition_is_of_series(all->found, p)) {
        c.quotes[0].heading = date_find(p->title, &date) ? p->title : document_file(p->document);
    }
    return candidate_draft(&c, all->found, all->ctx->arena, out);
}

/* A newer edition may change more than numbers and names, so it answers if it can. If it cannot,
 * what the older one says may no longer hold. */
static enum shoal_err draft_undisputed(const struct candidates *all,
                                       const struct answer_candidate *best,
                                       struct answer_draft *out)
{
    struct arena *arena = all->ctx->arena;
    struct answer_candidate said = *best;
    const struct passage *successor = NULL;
    enum shoal_err rc = edition_find_successor(all->question, all->found, best->quotes[0].passage,
                                               arena, &successor);
    for (size_t i = 0; rc == SHOAL_OK && successor != NULL && i < all->len; i++) {
        const struct answer_candidate *c = &all->list[i];
        bool answers = false;
        rc = answers_too(all, best, c, &answers);
        if (answers && slice_equal(c->quotes[0].passage->document, successor->document)) {
            said = in_place_of(best, c);
            successor = NULL;
        }
    }
    rc = rc == SHOAL_OK ? draft_dated(all, said, out) : rc;
    if (rc != SHOAL_OK || successor == NULL) {
        return rc;
    }
    struct buf note;
    struct slice text;
    out->confidence = fminf(out->confidence, calibration_unverified_max());
    buf_init(&note, NOTE_BYTES_MAX);
    (void)buf_printf(&note, "(This may not hold in the edition %.*s, where no answer was found.)",
                     (int)successor->document.len, successor->document.data);
    rc = buf_keep(&note, arena, &text);
    return rc == SHOAL_OK ? answer_draft_note(out, text, arena) : rc;
}

enum shoal_err rival_draft(const struct candidates *all, struct answer_draft *out)
{
    struct arena *arena = all->ctx->arena;
    const struct answer_candidate *best = candidates_best(all);
    const struct answer_candidate *rival = NULL;
    enum shoal_err rc = find_rival(all, best, &rival);
    if (rc != SHOAL_OK || rival == NULL) {
        return rc == SHOAL_OK ? draft_undisputed(all, best, out) : rc;
    }
    const struct passage *own = best->quotes[0].passage;
    const struct passage *other = rival->quotes[0].passage;
    bool is_asked = false;
    const int order = edition_is_other(own, other)
                          ? edition_compare(all->question, own, other, &is_asked)
                          : 0;
    struct answer_candidate said = order >= 0 ? *best : in_place_of(best, rival);
    if (order == 0) {
        said.quotes[1] = rival->quotes[0];
        said.quotes_len = 2;
        said.quotes[0].heading = own->document;
        said.quotes[1].heading = other->document;
    }
    /* The models miss the question's year in the edition that held then. */
    if (is_asked) {
        said.confidence = fmaxf(said.confidence, calibration.fitted.answer_min);
    }
    /* A later one of the series may differ again, and the two may tell of different things. */
    if (order != 0 && !is_asked && edition_is_of_series(all->found, own)) {
        said.confidence = fminf(said.confidence, calibration_unverified_max());
    }
    rc = draft_dated(all, said, out);
    out->is_verbatim = order == 0 || !is_asked;
    if (order == 0) {
        out->is_conflict = true;
        out->note = SLICE_LIT("(The documents differ on this.)");
    } else if (rc == SHOAL_OK && !is_asked) {
        rc = tell_of_older(order > 0 ? &rival->quotes[0] : &best->quotes[0], arena, &out->note);
    }
    return rc;
}
