#include "server/rag/answer/answer_comparison.h"

#include "server/rag/answer/listing.h"
#include "server/rag/answer/mention.h"
#include "server/rag/calibration.h"
#include "server/rag/ingest/documents_named.h"
#include "server/rag/retrieve/english.h"

#include <assert.h>
#include <math.h>

/* Passages that are found for the question and for each thing. */
#define FOUND_MAX 8
/* Those of them that mention what is looked for and are read, and how many parts of each. */
#define COMMON_READ 2
#define OWN_READ 3
#define BEGINNINGS_READ 1
#define PARTS_EACH 6
#define PARTS_MAX ((COMMON_READ + OWN_READ + BEGINNINGS_READ) * PARTS_EACH)

/* A part of a passage that mentions the thing. */
struct compared_part {
    const struct passage *passage;
    struct mention mention;
    struct slice quote; /* the mention, and what goes on to tell of the thing */
    bool has_all;       /* it mentions the other things too */
};

/* One of the things. */
struct compared_thing {
    struct slice name;
    struct compared_part parts[PARTS_MAX];
    struct slice texts[PARTS_MAX]; /* the parts' quotes under their headings */
    size_t parts_len;
    const struct compared_part *best; /* NULL: no passage tells of it */
    float confidence;                 /* of the best part */
};

/* Does one text speak of all things? */
static enum shoal_err has_all(const struct question *q, struct slice text, struct arena *arena,
                              bool *out)
{
    enum shoal_err rc = SHOAL_OK;
    *out = true;
    for (size_t i = 0; i < q->subjects_len && *out && rc == SHOAL_OK; i++) {
        rc = mention_find(q->subjects[i], text, arena, out);
    }
    return rc;
}

/* Adds the sentences behind the mention while it is short, up to one about another thing. */
static enum shoal_err grow_quote(const struct answer_search *s, const struct compared_thing *side,
                                 struct compared_part *part)
{
    const struct parts *p = &part->passage->parts;
    const size_t first = (size_t)(part->mention.part - p->list);
    for (size_t next = first + 1; next <= parts_paragraph_last(p, first) &&
                                  (float)part->quote.len < calibration.reading.open_bytes_min;
         next++) {
        for (size_t i = 0; i < s->question.subjects_len; i++) {
            const struct slice name = s->question.subjects[i];
            bool begins = false;
            const enum shoal_err rc = mention_begins(name, parts_text(p, next), s->ctx->arena,
                                                     &begins);
            if (rc != SHOAL_OK || (begins && name.data != side->name.data)) {
                return rc;
            }
        }
        part->quote = parts_span(p, first, next);
    }
    return SHOAL_OK;
}

/* What the passage says of the thing. */
static enum shoal_err add_parts(const struct answer_search *s, struct compared_thing *side,
                                const struct passage *p)
{
    struct mention mentions[PARTS_EACH];
    struct arena *arena = s->ctx->arena;
    size_t len = 0;
    enum shoal_err rc = mention_list(side->name, p->section.len > 0 ? p->section : p->title,
                                     &p->parts, PARTS_EACH, arena, mentions, &len);
    assert(side->parts_len + len <= PARTS_MAX);
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        const struct mention *m = &mentions[i];
        struct compared_part *part = &side->parts[side->parts_len];
        *part = (struct compared_part){ .passage = p, .mention = *m, .quote = m->text };
        rc = has_all(&s->question, m->text, arena, &part->has_all);
        rc = rc == SHOAL_OK && s->question.aspect.len == 0 ? grow_quote(s, side, part) : rc;
        rc = rc == SHOAL_OK
                 ? answer_join(m->above, "\n", m->text, arena, &side->texts[side->parts_len++])
                 : rc;
    }
    return rc;
}

/* From passages that speak of all things. */
static enum shoal_err add_common(const struct answer_search *s, const struct passages *found,
                                 struct compared_thing *sides)
{
    struct arena *arena = s->ctx->arena;
    size_t read = 0;
    for (size_t i = 0; i < found->len && read < COMMON_READ; i++) {
        bool is_common = false;
        enum shoal_err rc = has_all(&s->question, found->list[i].text, arena, &is_common);
        for (size_t k = 0; k < s->question.subjects_len && is_common && rc == SHOAL_OK; k++) {
            rc = add_parts(s, &sides[k], &found->list[i]);
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
        read += is_common;
    }
    return SHOAL_OK;
}

static enum shoal_err find_passages(const struct answer_search *s, struct slice text,
                                    const struct filter *filter, struct passages *out,
                                    struct errbuf *why)
{
    const struct passages_query q = {
        .text = text, .limit = FOUND_MAX, .filter = filter, .rerank = PASSAGES_RERANK_NOT
    }; /* their parts are ranked */
    return passages_find(s->gateway, s->collection, s->ctx, &q, out, why);
}

static bool is_read(const struct compared_thing *side, const struct passage *p)
{
    bool is = false;
    for (size_t i = 0; i < side->parts_len && !is; i++) {
        is = point_id_compare(&side->parts[i].passage->id, &p->id) == 0;
    }
    return is;
}

/* From passages that are found for the thing alone. */
static enum shoal_err add_own(const struct answer_search *s, struct compared_thing *side,
                              const struct filter *filter, size_t most, struct errbuf *why)
{
    struct arena *arena = s->ctx->arena;
    struct passages *found = arena_array(arena, 1, sizeof(*found));
    struct slice text;
    size_t read = 0;
    if (found == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = answer_join(side->name, " ", s->question.aspect, arena, &text);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_passages(s, text, filter, found, why);
    for (size_t i = 0; rc == SHOAL_OK && i < found->len && read < most; i++) {
        const size_t before = side->parts_len;
        if (!is_read(side, &found->list[i])) {
            rc = add_parts(s, side, &found->list[i]);
        }
        read += side->parts_len > before;
    }
    return rc;
}

static enum shoal_err describe(const struct answer_search *s, const struct compared_thing *side,
                               const struct compared_part *part, const struct passages *found,
                               float *f)
{
    const struct mention *m = &part->mention;
    f[FEATURE_COSINE] = part->passage->similarity;
    f[FEATURE_IS_FIRST] = (float)(found->len > 0 &&
                                  slice_equal(found->list[0].document, part->passage->document));
    f[FEATURE_BEGINS] = (float)m->is_begin;
    f[FEATURE_HAS_OTHERS] = (float)part->has_all;
    f[FEATURE_NOT_PROSE] = (float)m->part->is_row;
    f[FEATURE_ANSWER_BYTES] = logf((float)part->quote.len / 100);
    const struct slice headings[] = { m->above, passage_heading(part->passage, NULL) };
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < sizeof(headings) / sizeof(headings[0]); i++) {
        float has_name = 0;
        float is_name = 0;
        rc = listing_share(side->name, headings[i], s->ctx->arena, &has_name);
        rc = rc == SHOAL_OK ? listing_share(headings[i], side->name, s->ctx->arena, &is_name) : rc;
        f[FEATURE_HEADING_ASKED] = fmaxf(f[FEATURE_HEADING_ASKED], has_name * is_name);
    }
    return rc;
}

/* Chooses the part that tells most of the thing. `found` are the passages for the question. */
static enum shoal_err choose_part(const struct answer_search *s, struct compared_thing *side,
                                  const struct passages *found, struct answer_points *points,
                                  struct errbuf *why)
{
    float logits[PARTS_MAX];
    struct ranking_texts texts = { .is_english = english_is(s->text),
                                   .list = side->texts,
                                   .len = side->parts_len };
    bool is_read = false;
    const struct slice aspect = s->question.aspect;
    enum shoal_err rc = aspect.len > 0
                            ? answer_join(side->name, " ", aspect, s->ctx->arena, &texts.question)
                            : answer_join(SLICE_LIT("What is"), " ", side->name, s->ctx->arena,
                                          &texts.question);
    if (rc != SHOAL_OK || side->parts_len == 0) {
        return rc;
    }
    rc = answer_points_score(s, &texts, logits, &is_read, why);
    for (size_t i = 0; rc == SHOAL_OK && i < side->parts_len; i++) {
        const struct compared_part *part = &side->parts[i];
        struct trace_candidate c = { .text = part->quote,
                                     .document = part->passage->document,
                                     .regression = REGRESSION_SIDE };
        c.features[FEATURE_SENTENCE_LOGIT] = logits[i] / FEATURE_LOGIT_UNIT;
        rc = describe(s, side, part, found, c.features);
        /* The regression knows what tells of a thing, and the reranker what tells of an aspect. */
        const float confidence = aspect.len > 0 ? ranking_answers(logits[i])
                                                : answer_points_weigh(points, c, is_read);
        if (side->best == NULL || confidence > side->confidence) {
            side->best = part;
            side->confidence = confidence;
        }
    }
    return rc;
}

static void add_point(const struct compared_thing *side, struct slice about, struct passages *found,
                      struct answer_points *out)
{
    struct answer_point *p = &out->list[out->len++];
    *p = (struct answer_point){ .about = about };
    if (side->best != NULL) {
        p->quote = side->best->quote;
        p->passage = answer_points_cite(out, found, side->best->passage);
        found->list[p->passage].quote = p->quote;
    }
}

/* Does the part answer the question by itself? It does if it compares the things in the aspect that
 * was asked about, and if nothing else was found for the other one. */
static bool is_whole(const struct question *q, const struct compared_thing *sides, size_t i)
{
    const struct compared_part *best = sides[i].best;
    bool is = best != NULL && best->has_all && q->aspect.len > 0;
    for (size_t k = 0; k < i && best != NULL && !is; k++) {
        is = sides[k].best != NULL && slice_equal(sides[k].best->quote, best->quote);
    }
    return is;
}

enum shoal_err answer_comparison(const struct answer_search *s, struct passages *found,
                                 struct answer_points *out, struct errbuf *why)
{
    const struct question *q = &s->question;
    const struct slice nothing = { NULL, 0 };
    struct compared_thing *sides = arena_array(s->ctx->arena, q->subjects_len, sizeof(*sides));
    struct passages *common = arena_array(s->ctx->arena, 1, sizeof(*common));
    size_t there = 0;
    float least = 1;
    if (sides == NULL || common == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < q->subjects_len; i++) {
        sides[i].name = q->subjects[i];
    }
    enum shoal_err rc = find_passages(s, s->text, s->filter, common, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* A document about a thing says at its beginning what that is. */
    const struct filter *beginnings = NULL;
    rc = documents_beginnings(s->filter, s->ctx->arena, &beginnings);
    rc = rc == SHOAL_OK ? add_common(s, common, sides) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < q->subjects_len; i++) {
        rc = add_own(s, &sides[i], s->filter, OWN_READ, why);
        rc = rc == SHOAL_OK ? add_own(s, &sides[i], beginnings, BEGINNINGS_READ, why) : rc;
        rc = rc == SHOAL_OK ? choose_part(s, &sides[i], found, out, why) : rc;
        if (rc != SHOAL_OK) {
            return rc;
        }
        there += sides[i].best != NULL;
        least = fminf(least, sides[i].confidence);
    }
    if (there == 0 || (q->in_doubt && there < q->subjects_len)) {
        return SHOAL_OK;
    }
    /* Without an aspect, whatever the documents say of the things is to the point. */
    out->confidence = q->aspect.len > 0 ? least : fmaxf(least, calibration.fitted.answer_min);
    *found = *common; /* a copy, since citing sorts it */
    for (size_t i = 0; i < q->subjects_len; i++) {
        if (is_whole(q, sides, i)) {
            add_point(&sides[i], nothing, found, out);
            return SHOAL_OK;
        }
    }
    for (size_t i = 0; i < q->subjects_len; i++) {
        add_point(&sides[i], sides[i].name, found, out);
    }
    return SHOAL_OK;
}
