#include "rag/answer/combine.h"

#include "rag/question/question.h"

#define ADDED_MAX 2
#define REPEAT_BYTES 40 /* A quote repeats another if that has so much of its beginning. */

static size_t bytes_of(const struct answer_candidate *c)
{
    size_t bytes = 0;
    for (size_t i = 0; i < c->quotes_len; i++) {
        bytes += c->quotes[i].text.len;
    }
    return bytes;
}

static bool has_document(const struct answer_candidate *c, const struct answer_candidate *other)
{
    bool has = false;
    for (size_t i = 0; i < c->quotes_len; i++) {
        for (size_t k = 0; k < other->quotes_len; k++) {
            has = has ||
                  slice_equal(c->quotes[i].passage->document, other->quotes[k].passage->document);
        }
    }
    return has;
}

/* Neighbouring passages share sentences. */
static bool repeats(struct slice a, struct slice b)
{
    return memmem(a.data, a.len, b.data, b.len < REPEAT_BYTES ? b.len : REPEAT_BYTES) != NULL ||
           memmem(b.data, b.len, a.data, a.len < REPEAT_BYTES ? a.len : REPEAT_BYTES) != NULL;
}

/* Widens *to by the other quote, if they overlap or touch. */
static bool merge(struct candidate_quote *to, const struct candidate_quote *other)
{
    const struct parts *p = &to->passage->parts;
    const struct part_range a = parts_in(p, to->text);
    const struct part_range b = parts_in(p, other->text);
    const size_t end = a.end > b.end ? a.end : b.end;
    if (to->passage != other->passage || end == 0 || a.first > b.end || b.first > a.end) {
        return false;
    }
    to->text = parts_span(p, a.first < b.first ? a.first : b.first, end - 1);
    return true;
}

/* Quote i has grown, and may touch later ones now. */
static void merge_later(struct answer_candidate *c, size_t i)
{
    size_t len = i + 1;
    for (size_t k = len; k < c->quotes_len; k++) {
        if (!merge(&c->quotes[i], &c->quotes[k])) {
            c->quotes[len++] = c->quotes[k];
        }
    }
    c->quotes_len = len;
}

/* Returns false if there is no room for it. */
static bool add_quote(struct answer_candidate *c, struct candidate_quote q)
{
    for (size_t i = 0; i < c->quotes_len; i++) {
        if (merge(&c->quotes[i], &q)) {
            merge_later(c, i);
            return true;
        }
    }
    for (size_t i = 0; i < c->quotes_len; i++) {
        const struct slice said = c->quotes[i].text;
        /* A last line of a section may look like the heading of the next one. */
        const bool has_heading = q.heading.len > 0 &&
                                 memmem(said.data, said.len, q.heading.data, q.heading.len) != NULL;
        if (has_heading || (c->quotes[i].passage != q.passage && repeats(said, q.text))) {
            return true;
        }
    }
    if (c->quotes_len == CANDIDATE_QUOTES_MAX) {
        return false;
    }
    q.heading.len = slice_equal(q.heading, c->quotes[c->quotes_len - 1].heading) ? 0
                                                                                 : q.heading.len;
    c->quotes[c->quotes_len++] = q;
    return true;
}

/* Sets *out to the quotes of both. Returns whether that says more, and not too much. */
static bool join(const struct answer_candidate *c, const struct answer_candidate *other,
                 struct answer_candidate *out)
{
    *out = *c;
    for (size_t i = 0; i < other->quotes_len; i++) {
        if (!add_quote(out, other->quotes[i])) {
            return false;
        }
    }
    return bytes_of(out) > bytes_of(c) && bytes_of(out) <= COMBINE_BYTES_MAX;
}

/* One passage is as sure of half a question as of a whole one. So where a hop and one passage would
 * each do as an answer, both are said. */
static bool is_wanted(const struct answer_candidate *best, const struct answer_candidate *c)
{
    const bool has_hop = best->step == ANSWER_STEP_HOP || c->step == ANSWER_STEP_HOP;
    return c->confidence * (1 - best->confidence) >= calibration.reading.combine_gain_min ||
           (has_hop && c->confidence >= calibration.fitted.answer_min);
}

/* Adds the likeliest candidate that fits. Returns false if there is none. */
static bool add_next(const struct candidates *all, struct answer_candidate *combined)
{
    const struct answer_candidate so_far = *combined;
    const struct answer_candidate *next = NULL;
    for (const struct answer_candidate *c = all->list; c < all->list + all->len; c++) {
        struct answer_candidate both;
        if (is_wanted(&so_far, c) && (next == NULL || c->confidence > next->confidence) &&
            has_document(&so_far, c) && join(&so_far, c, &both)) {
            next = c;
            *combined = both;
        }
    }
    return next != NULL;
}

/* What stands before a document's first heading has no section of its own. */
static bool has_headings(const struct passages *found, const struct passage *of)
{
    bool has = of->section.len > 0;
    for (const struct passage *p = found->list; p < found->list + found->len; p++) {
        has = has || (p->section.len > 0 && slice_equal(p->document, of->document));
    }
    return has;
}

void combine_likeliest(struct candidates *all)
{
    const struct answer_candidate *best = candidates_best(all);
    if (best == NULL || all->kind == ANSWER_KIND_YES_NO || best->regression == REGRESSION_WORDS ||
        all->len == CANDIDATES_MAX_LEN) {
        return;
    }
    const struct passage *p = best->quotes[0].passage;
    struct answer_candidate combined = *best;
    struct question question;
    size_t added = 0;
    question_read(all->question, &question);
    while (added < ADDED_MAX && add_next(all, &combined)) {
        added++;
    }
    combined.regression = REGRESSION_FINAL;
    combined.features[FEATURE_HAS_SECTION] = (float)has_headings(all->found, p);
    combined.features[FEATURE_WANTS_SEVERAL] = (float)question_wants_several(&question);
    combined.features[FEATURE_BEST_LOGIT] = candidate_logit_feature(best->confidence);
    candidate_set_confidence(all, &combined);
    all->list[all->len++] = combined;
}
