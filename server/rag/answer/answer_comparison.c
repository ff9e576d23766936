/* A comparison is one question for each thing, whose answers stand side by side. Only a sentence
 * that names the thing, or stands under its name, speaks of it: to the models "plan A" and "plan B"
 * are next to equal. Such sentences also stand in for a list that no document has. */
#include "server/rag/answer/answer_points.h"
#include "server/rag/answer/candidate.h"
#include "server/rag/retrieve/english.h"
#include "text/words.h"

#define PASSAGES_READ 8
#define SENTENCES_EACH 4 /* of one passage */
#define SENTENCES_MAX 20

struct side_mentions {
    const struct passage *passages[SENTENCES_MAX];
    struct slice quotes[SENTENCES_MAX];
    struct slice texts[SENTENCES_MAX]; /* the sentences under their headings */
    size_t len;
};

/* Each word of the name counts, also the "A" of "plan A", which must then stand in its place. */
static enum shoal_err has_name(struct slice text, struct slice name, struct arena *arena, bool *out)
{
    struct words named;
    struct words said;
    if (words_of(name, arena, &named) != SHOAL_OK || words_of(text, arena, &said) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    *out = named.len > 0;
    for (size_t i = 0; i < named.len; i++) {
        *out &= named.list[i].content && words_has(&said, named.list[i].stem);
    }
    *out |= words_find(&said, 0, named) < said.len;
    return SHOAL_OK;
}

/* Quotes part i with those behind it while it is short, up to one that names another thing. */
static enum shoal_err quote_from(const struct answer_search *s, size_t thing, const struct parts *p,
                                 size_t i, struct slice *out)
{
    *out = parts_text(p, i);
    for (size_t next = i + 1;
         next <= parts_paragraph_last(p, i) && (float)out->len < calibration.reading.open_bytes_min;
         next++) {
        for (size_t k = 0; k < s->question.subjects_len; k++) {
            bool has = false;
            const enum shoal_err rc = has_name(parts_text(p, next), s->question.subjects[k],
                                               s->ctx->arena, &has);
            if (rc != SHOAL_OK || (has && k != thing)) {
                return rc;
            }
        }
        *out = parts_span(p, i, next);
    }
    return SHOAL_OK;
}

static enum shoal_err add_mentions(const struct answer_search *s, size_t thing,
                                   const struct passage *p, size_t most, struct side_mentions *m)
{
    const size_t end = m->len + most;
    for (size_t i = 0; i < p->parts.len && m->len < end && m->len < SENTENCES_MAX; i++) {
        const struct part *part = &p->parts.list[i];
        const struct snippet headed = { .heading = ranking_snippet(p, i).heading,
                                        .text = parts_text(&p->parts, i) };
        if (part->is_heading || part->is_code ||
            !(part->is_separate || parts_has_stop(headed.text))) {
            continue;
        }
        bool has = false;
        if (snippet_join(&headed, s->ctx->arena, &m->texts[m->len]) != SHOAL_OK ||
            has_name(m->texts[m->len], s->question.subjects[thing], s->ctx->arena, &has) !=
                SHOAL_OK ||
            (has && quote_from(s, thing, &p->parts, i, &m->quotes[m->len]) != SHOAL_OK)) {
            return SHOAL_ENOMEM;
        }
        m->passages[m->len] = p;
        m->len += has;
    }
    return SHOAL_OK;
}

/* Adds the point of one thing, which has no quote if no passage names it. */
static enum shoal_err tell_of(const struct answer_search *s, size_t thing, struct passages *found,
                              struct answer_points *out, struct errbuf *why)
{
    const struct slice name = s->question.subjects[thing];
    const struct slice aspect = s->question.aspect;
    struct passages *own = arena_array(s->ctx->arena, 1, sizeof(*own));
    struct passages_query q = { .topic = s->text,
                                .limit = PASSAGES_READ,
                                .filter = s->filter,
                                .rerank = PASSAGES_RERANK_NOT,
                                .names_subject = true };
    if (own == NULL || answer_join(aspect.len > 0 ? aspect : SLICE_LIT("What is"), " ", name,
                                   s->ctx->arena, &q.text) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    struct side_mentions m = { .len = 0 };
    enum shoal_err rc = passages_find(s->gateway, s->collection, s->ctx, &q, own, why);
    for (size_t i = 0; rc == SHOAL_OK && i < own->len; i++) {
        rc = add_mentions(s, thing, &own->list[i], SENTENCES_EACH, &m);
    }
    if (rc != SHOAL_OK || m.len == 0) {
        out->list[out->len++] = (struct answer_point){ .about = name };
        out->confidence = s->question.in_doubt ? 0 : calibration.fitted.answer_min;
        return rc;
    }
    float logits[SENTENCES_MAX];
    bool is_read = false;
    size_t best = 0;
    const struct ranking_texts texts = {
        .question = q.text, .is_english = english_is(s->text), .list = m.texts, .len = m.len
    };
    rc = answer_points_score(s, &texts, logits, &is_read, why);
    for (size_t i = 0; i < m.len; i++) {
        best = logits[i] > logits[best] ? i : best;
    }
    /* Without an aspect, whatever the documents say of the things is to the point. */
    const float least = aspect.len > 0 ? 0 : calibration.fitted.answer_min;
    out->confidence = fminf(out->confidence, fmaxf(least, ranking_answers(logits[best])));
    if (out->len > 0 && slice_equal(out->list[out->len - 1].quote, m.quotes[best])) {
        out->list[out->len - 1].about.len = 0; /* The sentence compares them itself. */
    } else {
        answer_points_add(out, found, m.passages[best], m.quotes[best])->about = name;
    }
    return rc;
}

enum shoal_err answer_comparison(const struct answer_search *s, struct passages *found,
                                 struct answer_points *out, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < s->question.subjects_len; i++) {
        rc = tell_of(s, i, found, out, why);
    }
    out->len = out->cited_len > 0 ? out->len : 0;
    return rc;
}

enum shoal_err answer_mentions(const struct answer_search *s, struct passages *found,
                               struct answer_points *out, struct errbuf *why)
{
    struct side_mentions m = { .len = 0 };
    float likely[SENTENCES_MAX];
    struct passages *own = arena_alloc(s->ctx->arena, sizeof(*own)); /* Citing reorders `found`. */
    if (own == NULL) {
        return SHOAL_ENOMEM;
    }
    *own = *found;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < own->len; i++) {
        rc = add_mentions(s, 0, &own->list[i], 1, &m);
    }
    if (rc != SHOAL_OK || m.len < 2) {
        return rc;
    }
    rc = ranking_read(s->models, s->ctx, s->question.subjects[0], m.quotes, m.len, likely, NULL,
                      why);
    for (size_t i = 0; rc == SHOAL_OK && i < m.len; i++) {
        if (likely[i] >= calibration.list.likely_min &&
            !quote_form(&m.passages[i]->parts, m.quotes[i]).has_row) {
            (void)answer_points_add(out, found, m.passages[i], m.quotes[i]);
        }
    }
    out->len = out->len > 1 ? out->len : 0;
    out->confidence = calibration.fitted.answer_min;
    return candidates_can_do_without(rc, why) ? SHOAL_OK : rc;
}
