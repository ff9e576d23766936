#include "rag/answer/rival.h"

#include "base/scope.h"
#include "rag/answer/edition.h"
#include "rag/answer/verify.h"
#include "rag/retrieve/recency.h"

#include <math.h>

/* Tells whether the answer of `c` has a number that the other quote lacks. The reader's words may
 * also differ in a name, or in a word of the kind that is wanted, such as a weekday. */
static enum shoal_err has_other(const struct candidates *all, const struct answer_candidate *c,
                                struct slice other, bool are_read, bool *out)
{
    struct arena *arena = all->ctx->arena;
    const struct slice answer = are_read ? c->words : c->quotes[0].text;
    /* Only its sentence tells whether a capital makes a name. */
    const char *at = memmem(c->quotes[0].text.data, c->quotes[0].text.len, answer.data, answer.len);
    const struct slice text = at == NULL ? answer : c->quotes[0].text;
    const size_t begin = at == NULL ? 0 : (size_t)(at - text.data);
    struct words own;
    struct words others;
    *out = false;
    enum shoal_err rc = words_of(text, arena, &own);
    rc = rc == SHOAL_OK ? words_of(other, arena, &others) : rc;
    if (rc == SHOAL_OK && are_read && answer_kind_is_seen(all->kind)) {
        rc = answer_kind_is_in(all->kind, &others, answer, arena, out);
    }
    for (size_t i = 0; rc == SHOAL_OK && i < own.len; i++) {
        const struct word *w = &own.list[i];
        *out = *out || (w->begin >= begin && w->end <= begin + answer.len &&
                        (w->number || (w->name && are_read)) && !words_has(&others, w->stem));
    }
    return rc;
}

static enum shoal_err disagree(const struct candidates *all, const struct answer_candidate *a,
                               const struct answer_candidate *b, bool *out)
{
    const bool are_read = a->words.len > 0 && b->words.len > 0;
    const enum shoal_err rc = has_other(all, a, b->quotes[0].text, are_read, out);
    return rc == SHOAL_OK && *out ? has_other(all, b, a->quotes[0].text, are_read, out) : rc;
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

/* Tells whether the question names something of a's path or title that b's have not, such as a
 * customer or a year. */
static enum shoal_err is_named_apart(const struct candidates *all, const struct passage *a,
                                     const struct passage *b, bool *out)
{
    struct words own;
    struct words other;
    TRY(words_of(a->place, all->ctx->arena, &own));
    TRY(words_of(b->place, all->ctx->arena, &other));
    *out = false;
    for (const struct word *w = all->asked.list; w < all->asked.list + all->asked.len; w++) {
        *out |= w->content && words_has(&own, w->stem) && !words_has(&other, w->stem);
    }
    return SHOAL_OK;
}

/* Tells whether `c` is another document's answer. */
static enum shoal_err answers_too(const struct candidates *all, const struct answer_candidate *best,
                                  const struct answer_candidate *c, bool *out)
{
    const struct passage *own = best->quotes[0].passage;
    const struct passage *other = c->quotes[0].passage;
    const bool is_read = c->words.len > 0 ? c->score > 0 && c->features[FEATURE_WORDS_UNFIT] == 0
                                          : c->features[FEATURE_SENTENCE_LOGIT] > 0;
    bool is_apart = false;
    *out = false;
    if (slice_equal(own->document, other->document) || !speaks_for_document(all, c) ||
        (!is_read && c->confidence < calibration.rival.confidence_min)) {
        return SHOAL_OK;
    }
    TRY(is_named_apart(all, own, other, &is_apart));
    *out = !is_apart;
    return SHOAL_OK;
}

static enum shoal_err find_rival(const struct candidates *all, const struct answer_candidate *best,
                                 const struct answer_candidate **out)
{
    const bool is_fact = best->step == ANSWER_STEP_READ && !answer_kind_is_open(all->kind);
    *out = NULL;
    for (size_t i = 0; i < all->len && is_fact; i++) {
        const struct answer_candidate *c = &all->list[i];
        bool is = false;
        TRY(answers_too(all, best, c, &is));
        TRY(is ? disagree(all, best, c, &is) : SHOAL_OK);
        *out = is && (*out == NULL || c->confidence > (*out)->confidence) ? c : *out;
    }
    return SHOAL_OK;
}

/* Sets *out to the share of the words of a's quote, without its answer, that b's quote has. */
static enum shoal_err share_of_subject(const struct answer_candidate *a,
                                       const struct answer_candidate *b, struct arena *arena,
                                       float *out)
{
    struct words own;
    struct words answer;
    struct words other;
    float all = 0;
    float shared = 0;
    if (words_of(a->quotes[0].text, arena, &own) != SHOAL_OK ||
        words_of(a->words, arena, &answer) != SHOAL_OK ||
        words_of(b->quotes[0].text, arena, &other) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (const struct word *w = own.list; w < own.list + own.len; w++) {
        if (w->content && !w->number && !words_has(&answer, w->stem)) {
            all += 1;
            shared += (float)words_has(&other, w->stem);
        }
    }
    *out = all > 0 ? shared / all : 1;
    return SHOAL_OK;
}

/* Two quotes answer the same question if one says mostly what the other says, but for the answer.
 * Pay day and sick pay do not, nor do two pieces of code. */
static enum shoal_err answer_alike(const struct answer_candidate *a,
                                   const struct answer_candidate *b, struct arena *arena, bool *out)
{
    float shares[2] = { 0 };
    enum shoal_err rc = share_of_subject(a, b, arena, &shares[0]);
    rc = rc == SHOAL_OK ? share_of_subject(b, a, arena, &shares[1]) : rc;
    *out = 2 * fmaxf(shares[0], shares[1]) > 1 &&
           !quote_form(&a->quotes[0].passage->parts, a->quotes[0].text).has_code &&
           !quote_form(&b->quotes[0].passage->parts, b->quotes[0].text).has_code;
    return rc;
}

/* If neither is likely enough to be given, a language model may still answer. */
static enum shoal_err draft_conflict(const struct candidates *all, struct answer_candidate said,
                                     struct candidate_quote rival, struct answer_draft *out)
{
    said.quotes[1] = rival;
    said.quotes_len = 2;
    for (size_t i = 0; i < said.quotes_len; i++) {
        said.quotes[i].heading = said.quotes[i].passage->document;
    }
    const enum shoal_err rc = candidate_draft(&said, all->found, all->ctx->arena, out);
    out->is_conflict = answer_draft_answers(out);
    out->is_unverifiable = true;
    out->note = SLICE_LIT("(The documents differ on this.)");
    return rc;
}

/* The question may mean the other document, which is among the sources. */
static enum shoal_err draft_unverified(const struct candidates *all, struct answer_candidate said,
                                       struct answer_draft *out)
{
    said.confidence = fminf(said.confidence, calibration_unverified_max());
    return candidate_draft(&said, all->found, all->ctx->arena, out);
}

/* The newer answer's confidence is low just because the older has the question's words. It then
 * has that one's, but is not verified. */
static enum shoal_err draft_newer(const struct candidates *all, struct answer_candidate newer,
                                  const struct answer_candidate *older, struct answer_draft *out)
{
    if (newer.confidence >= calibration.fitted.answer_min) {
        return candidate_draft(&newer, all->found, all->ctx->arena, out);
    }
    newer.confidence = older->confidence;
    return draft_unverified(all, newer, out);
}

/* Finds a later section that lacks the answer, unless the question names the earlier edition. */
static enum shoal_err find_later(const struct candidates *all, const struct answer_candidate *best,
                                 struct later_section *out)
{
    const struct candidate_quote *own = &best->quotes[0];
    bool is_apart = false;
    bool agrees = false;
    TRY(edition_find_later(all->found, own, out));
    if (out->quote.passage == NULL) {
        return SHOAL_OK;
    }
    TRY(is_named_apart(all, own->passage, out->quote.passage, &is_apart));
    TRY(verify_has_words(out->quote.text, best->words.len > 0 ? best->words : own->text,
                         all->ctx->arena, &agrees));
    out->quote.passage = is_apart || agrees || best->step != ANSWER_STEP_READ ? NULL
                                                                              : out->quote.passage;
    return SHOAL_OK;
}

enum shoal_err rival_draft(const struct candidates *all, struct answer_draft *out)
{
    const struct answer_candidate *best = candidates_best(all);
    const struct answer_candidate *rival = NULL;
    struct later_section later;
    bool is_alike = false;
    TRY(find_rival(all, best, &rival));
    if (rival != NULL && recency_supersedes(rival->quotes[0].passage, best->quotes[0].passage)) {
        return draft_newer(all, *rival, best, out);
    }
    if (rival != NULL && recency_supersedes(best->quotes[0].passage, rival->quotes[0].passage)) {
        rival = NULL;
    }
    TRY(rival != NULL ? answer_alike(best, rival, all->ctx->arena, &is_alike) : SHOAL_OK);
    if (is_alike) {
        return draft_conflict(all, *best, rival->quotes[0], out);
    }
    TRY(find_later(all, best, &later));
    if (later.quote.passage != NULL && !later.is_unsure) {
        return draft_conflict(all, *best, later.quote, out);
    }
    if (later.quote.passage != NULL) {
        TRY(draft_unverified(all, *best, out));
        out->is_unverifiable = true;
        out->note = SLICE_LIT("(A later document of the same name may say otherwise.)");
        return SHOAL_OK;
    }
    return rival != NULL ? draft_unverified(all, *best, out)
                         : candidate_draft(best, all->found, all->ctx->arena, out);
}
