#include "server/rag/answer/answer_comparison.h"

#include "server/rag/answer/mention.h"
#include "server/rag/calibration.h"
#include "server/rag/retrieve/ranking.h"

#include <assert.h>
#include <string.h>

/* Passages that are found for the question and for each thing. */
#define FOUND_MAX 8
/* Those of them that mention what is looked for and are read, and how many parts of each. */
#define COMMON_READ 2
#define OWN_READ 3
#define PARTS_EACH 6
#define PARTS_MAX ((COMMON_READ + OWN_READ) * PARTS_EACH)

/* A part of a passage that mentions the thing. */
struct compared_part {
    const struct passage *passage;
    struct slice quote;
    bool has_all; /* it mentions the other things too */
    float least;  /* how likely it is, whatever the reranking model says */
    float bonus;
};

/* One of the things. */
struct compared_thing {
    struct slice name;
    struct compared_part parts[PARTS_MAX];
    struct slice texts[PARTS_MAX]; /* the parts' quotes under their headings */
    size_t parts_len;
    const struct compared_part *best; /* NULL: no passage tells of it */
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

/* What the passage says of the thing. */
static enum shoal_err add_parts(const struct answer_search *s, struct compared_thing *side,
                                const struct passage *p, bool is_common)
{
    struct mention mentions[PARTS_EACH];
    struct arena *arena = s->ctx->arena;
    const bool is_aspect = s->question.aspect.len > 0;
    size_t len = 0;
    enum shoal_err rc = mention_list(side->name, p->section.len > 0 ? p->section : p->title,
                                     p->text, PARTS_EACH, arena, mentions, &len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    assert(side->parts_len + len <= PARTS_MAX);
    for (size_t i = 0; i < len; i++) {
        const struct mention *m = &mentions[i];
        struct compared_part *part = &side->parts[side->parts_len];
        *part = (struct compared_part){ .passage = p, .quote = m->text };
        rc = has_all(&s->question, m->text, arena, &part->has_all);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = answer_join(m->above, "\n", m->text, arena, &side->texts[side->parts_len++]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (!is_aspect) {
            part->bonus = (m->is_begin ? calibration.comparison.begins_bonus : 0) +
                          (part->has_all ? 0 : calibration.comparison.alone_bonus);
        } else if (is_common && memmem(m->text.data, m->text.len, " | ", 3) != NULL) {
            part->least = p->relevance; /* the model does not see that "EUR: 20" is cheaper */
        }
    }
    return SHOAL_OK;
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
            rc = add_parts(s, &sides[k], &found->list[i], true);
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
        read += is_common;
    }
    return SHOAL_OK;
}

static enum shoal_err find_passages(const struct answer_search *s, struct slice text,
                                    struct passages *out, struct errbuf *why)
{
    const struct passages_query q = {
        .text = text, .limit = FOUND_MAX, .filter = s->filter, .rerank = PASSAGES_RERANK_NOT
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
                              struct errbuf *why)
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
    rc = find_passages(s, text, found, why);
    for (size_t i = 0; rc == SHOAL_OK && i < found->len && read < OWN_READ; i++) {
        const size_t before = side->parts_len;
        if (!is_read(side, &found->list[i])) {
            rc = add_parts(s, side, &found->list[i], false);
        }
        read += side->parts_len > before;
    }
    return rc;
}

/* The part that tells most of the thing, as the reranking model judges; without one the first. */
static enum shoal_err choose_part(const struct answer_search *s, struct compared_thing *side,
                                  struct errbuf *why)
{
    float likely[PARTS_MAX] = { 0 };
    struct slice asked;
    float most = 0;
    const struct slice aspect = s->question.aspect;
    enum shoal_err rc = aspect.len > 0 ? answer_join(side->name, " ", aspect, s->ctx->arena, &asked)
                                       : answer_join(SLICE_LIT("What is"), " ", side->name,
                                                     s->ctx->arena, &asked);
    if (rc != SHOAL_OK || side->parts_len == 0) {
        return rc;
    }
    rc = ranking_read(s->models, s->ctx, asked, side->texts, side->parts_len, likely, NULL, why);
    if (rc == SHOAL_EUNAVAILABLE) {
        side->best = &side->parts[0];
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < side->parts_len; i++) {
        const struct compared_part *part = &side->parts[i];
        const float is_likely = likely[i] > part->least ? likely[i] : part->least;
        if (is_likely >= calibration.comparison.likely_min && is_likely + part->bonus > most) {
            side->best = part;
            most = is_likely + part->bonus;
        }
    }
    return SHOAL_OK;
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
    if (sides == NULL || common == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < q->subjects_len; i++) {
        sides[i].name = q->subjects[i];
    }
    enum shoal_err rc = find_passages(s, s->text, common, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = add_common(s, common, sides);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < q->subjects_len; i++) {
        rc = add_own(s, &sides[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = choose_part(s, &sides[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        there += sides[i].best != NULL;
    }
    if (there == 0 || (q->in_doubt && there < q->subjects_len)) {
        return SHOAL_OK;
    }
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
