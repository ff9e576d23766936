#include "server/rag/retrieve/ranking.h"

#include "server/models/metered.h"
#include "server/rag/calibration.h"
#include "server/rag/retrieve/english.h"
#include "text/code.h"
#include "text/overlap.h"
#include "text/snippet.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define READ_MAX 8
#define READ_ALWAYS 10
/* The model reads so many snippets of one passage, and so many in all: of 200 questions the snippet
 * that answers best was among the first twelve as often as among all eighty. */
#define SNIPPETS_EACH 4
#define SNIPPETS_MAX 12
#define READ_BYTES 400 /* of a text that is no passage */
/* The answer should begin within a second, unless all were to be read. */
#define READ_MS 500

struct candidate {
    struct passage passage;
    float overlap;
    float read;  /* by the reranking model, a logit; NaN: it has not read it */
    float order; /* greatest first */
};

/* Where the model has read the passage, its finding decides: it means the same in collections of
 * any size and subject. For a question in another language it counts half. */
static float relevance(const struct candidate *c, bool is_english)
{
    const float seen = calibration.reranking.retrieved.bias +
                       calibration.reranking.retrieved.cosine * c->passage.score +
                       calibration.reranking.retrieved.overlap * c->overlap;
    const float read = calibration.reranking.reranked.bias +
                       calibration.reranking.reranked.logit * c->read;
    return ranking_probability(isnan(c->read) ? seen : is_english ? read : (seen + read) / 2);
}

static int compare_candidates(const void *a, const void *b)
{
    const struct candidate *x = a;
    const struct candidate *y = b;
    return x->order != y->order ? (x->order < y->order) - (x->order > y->order)
                                : point_id_compare(&x->passage.id, &y->passage.id);
}

/* Half of the time that is left, so that what was read by then can still be answered. */
static uint32_t half_left_ms(const struct query_context *ctx)
{
    const uint64_t now_ns = clock_mono_ns(ctx->clock);
    const uint64_t left_ns = ctx->deadline_ns > now_ns ? ctx->deadline_ns - now_ns : 0;
    const uint64_t half_ms = left_ns / 2000000;
    return half_ms < UINT32_MAX ? (uint32_t)half_ms : UINT32_MAX;
}

/* One question and its candidates. */
struct ranking {
    struct model_router *models;
    const struct query_context *ctx;
    struct slice question;
    bool is_english;
    enum passages_rerank rerank;
    struct candidate *list;
    size_t len;
};

static enum shoal_err order_first(struct ranking *r)
{
    struct arena *arena = r->ctx->arena;
    struct overlap_text *texts = arena_array(arena, r->len, sizeof(*texts));
    float *overlap = arena_array(arena, r->len, sizeof(*overlap));
    if (texts == NULL || overlap == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < r->len; i++) {
        const struct passage *p = &r->list[i].passage;
        texts[i] = (struct overlap_text){ .parts = { p->title, p->section, p->text } };
    }
    const enum shoal_err rc = overlap_measure(r->question, texts, r->len, arena, overlap, NULL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < r->len; i++) {
        struct candidate *c = &r->list[i];
        c->overlap = overlap[i];
        c->order = c->passage.score + calibration.reranking.overlap_weight * overlap[i];
        c->passage.relevance = relevance(c, r->is_english);
    }
    qsort(r->list, r->len, sizeof(*r->list), compare_candidates);
    return SHOAL_OK;
}

/* A piece of one candidate, as the model is to read it. */
struct ranked_piece {
    struct candidate *of;
    struct snippet snippet; /* its heading is the passage's, where the text has none above it */
    float order;            /* greatest first */
};

static int compare_pieces(const void *a, const void *b)
{
    const struct ranked_piece *x = a;
    const struct ranked_piece *y = b;
    return x->order != y->order ? (x->order < y->order) - (x->order > y->order)
                                : (x->snippet.text.data > y->snippet.text.data) -
                                      (x->snippet.text.data < y->snippet.text.data);
}

/* Orders the pieces by the question's words, and leaves out what stands above a piece and has none
 * that the piece lacks: the model would judge that instead. */
static enum shoal_err weigh_pieces(const struct ranking *r, struct ranked_piece *pieces, size_t len)
{
    enum { OWN, LED, UNDER, WAYS };
    struct arena *arena = r->ctx->arena;
    struct overlap_text *texts = arena_array(arena, WAYS * len, sizeof(*texts));
    float *overlap = arena_array(arena, WAYS * len, sizeof(*overlap));
    if (texts == NULL || overlap == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        const struct snippet *s = &pieces[i].snippet;
        texts[WAYS * i + OWN] = (struct overlap_text){ .parts = { s->heading, s->text } };
        texts[WAYS * i + LED] = (struct overlap_text){ .parts = { s->heading, s->lead, s->text } };
        texts[WAYS * i + UNDER] = (struct overlap_text){ .parts = { s->heading, s->outer,
                                                                    s->text } };
    }
    const enum shoal_err rc = overlap_measure(r->question, texts, WAYS * len, arena, overlap, NULL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        const float *o = &overlap[WAYS * i];
        const float led = o[LED] - o[OWN];
        const float under = o[UNDER] - o[OWN];
        struct snippet *s = &pieces[i].snippet;
        s->lead = led > calibration.reranking.context_gain_min ? s->lead
                                                               : (struct slice){ NULL, 0 };
        s->outer = under > calibration.reranking.context_gain_min ? s->outer
                                                                  : (struct slice){ NULL, 0 };
        pieces[i].order = pieces[i].of->order +
                          calibration.reranking.snippet_overlap_weight * (o[OWN] + led + under);
    }
    return SHOAL_OK;
}

/* All pieces of candidates [from, to), in the order in which they are worth reading. */
static enum shoal_err list_pieces(const struct ranking *r, size_t from, size_t to,
                                  struct ranked_piece **out, size_t *out_len)
{
    struct arena *arena = r->ctx->arena;
    struct snippet *lists[READ_ALWAYS];
    size_t lens[READ_ALWAYS];
    size_t len = 0;
    assert(to - from <= READ_ALWAYS);
    for (size_t i = from; i < to; i++) {
        const enum shoal_err rc = snippet_list(r->list[i].passage.text, arena, &lists[i - from],
                                               &lens[i - from]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        len += lens[i - from];
    }
    struct ranked_piece *pieces = arena_array(arena, len, sizeof(*pieces));
    if (pieces == NULL) {
        return SHOAL_ENOMEM;
    }
    len = 0;
    for (size_t i = from; i < to; i++) {
        for (size_t k = 0; k < lens[i - from]; k++) {
            struct snippet s = lists[i - from][k];
            if (s.heading.len == 0) {
                s.heading = passage_heading(&r->list[i].passage, &s.outer);
            }
            pieces[len++] = (struct ranked_piece){ .of = &r->list[i], .snippet = s };
        }
    }
    const enum shoal_err rc = weigh_pieces(r, pieces, len);
    qsort(pieces, len, sizeof(*pieces), compare_pieces);
    *out = pieces;
    *out_len = len;
    return rc;
}

/* If the question names a version or a part number, and some texts have it, the others answer
 * something else. */
static void lower_other_codes(struct slice question, const struct slice *texts, size_t len,
                              float *scores)
{
    bool has_code[SNIPPETS_MAX];
    bool any = false;
    for (size_t i = 0; i < len; i++) {
        has_code[i] = code_is_in(question, texts[i]);
        any = any || has_code[i];
    }
    for (size_t i = 0; i < len; i++) {
        scores[i] -= any && !has_code[i] ? calibration.reranking.other_code_penalty : 0;
    }
}

/* Has the likeliest pieces of candidates [from, to) read, and sorts all before `to`. A candidate is
 * as good as its best piece. */
static enum shoal_err read_some(struct ranking *r, size_t from, size_t to, struct errbuf *why)
{
    struct ranked_piece *pieces = NULL;
    struct slice texts[SNIPPETS_MAX];
    float scores[SNIPPETS_MAX];
    size_t len = 0;
    enum shoal_err rc = list_pieces(r, from, to, &pieces, &len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t most = SNIPPETS_EACH * (to - from);
    len = len < most ? len : most;
    len = len < SNIPPETS_MAX ? len : SNIPPETS_MAX;
    for (size_t i = 0; i < len; i++) {
        rc = snippet_join(&pieces[i].snippet, r->ctx->arena, &texts[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    const uint32_t within_ms = r->rerank == PASSAGES_RERANK ? half_left_ms(r->ctx) : READ_MS;
    const struct rank_request request = {
        .question = r->question, .texts = texts, .len = len, .within_ms = within_ms
    };
    struct rank_stats stats;
    rc = metered_rank(r->models, r->ctx, &request, scores, &stats, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    /* In other languages it tells what answers from what does not, but not what answers best. */
    lower_other_codes(r->question, texts, len, scores);
    for (size_t i = 0; i < len; i++) {
        struct candidate *c = pieces[i].of;
        const bool is_first = c->passage.snippet.text.len == 0;
        const float score = isnan(scores[i]) ? calibration.reranking.late_logit : scores[i];
        if (is_first || (r->is_english && score > c->read)) {
            c->passage.snippet = pieces[i].snippet;
        }
        c->read = is_first || score > c->read ? score : c->read;
    }
    for (size_t i = from; i < to; i++) {
        struct candidate *c = &r->list[i];
        c->read = isnan(c->read) ? calibration.reranking.unread_logit : c->read;
        c->order += r->is_english ? calibration.reranking.reranker_weight * c->read : 0;
        const float retrieved = c->passage.relevance;
        c->passage.relevance = relevance(c, r->is_english);
        /* The calibration does not fit a provider's scores. llama-server gives a plain answer -3,
         * so they may raise a passage's relevance, but do not make Shoal abstain. */
        if (stats.is_at_provider && retrieved > c->passage.relevance) {
            c->passage.relevance = retrieved;
        }
    }
    qsort(r->list, to, sizeof(*r->list), compare_candidates);
    return SHOAL_OK;
}

static size_t count_close(const struct ranking *r, size_t most)
{
    size_t n = 1;
    while (n < most && r->list[0].order - r->list[n].order < calibration.reranking.margin) {
        n++;
    }
    return n;
}

static enum shoal_err read_doubtful(struct ranking *r, struct errbuf *why)
{
    const size_t wanted = r->rerank == PASSAGES_RERANK ? READ_ALWAYS : READ_MAX;
    const size_t most = r->len < wanted ? r->len : wanted;
    const size_t close = r->rerank == PASSAGES_RERANK ? most : count_close(r, most);
    enum shoal_err rc = read_some(r, 0, close, why);
    if (rc == SHOAL_OK && close < most &&
        r->list[0].passage.relevance < calibration.reranking.relevant_min) {
        rc = read_some(r, close, most, why);
    }
    if (rc == SHOAL_EUNAVAILABLE || rc == SHOAL_ETIMEOUT || rc == SHOAL_EBUSY) {
        err_clear(why);
        return SHOAL_OK; /* the first order stands */
    }
    return rc;
}

enum shoal_err ranking_sort(struct model_router *models, const struct query_context *ctx,
                            struct slice question, enum passages_rerank rerank,
                            struct passage *list, size_t len, struct errbuf *why)
{
    struct ranking r = { .models = models,
                         .ctx = ctx,
                         .question = question,
                         .is_english = english_of(question) == ENGLISH,
                         .rerank = rerank,
                         .list = arena_array(ctx->arena, len, sizeof(*r.list)),
                         .len = len };
    if (r.list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        r.list[i] = (struct candidate){ .passage = list[i], .read = NAN };
    }
    enum shoal_err rc = order_first(&r);
    if (rc == SHOAL_OK && len > 0 && rerank != PASSAGES_RERANK_NOT &&
        english_of(question) != ENGLISH_NOT) {
        rc = read_doubtful(&r, why);
    }
    for (size_t i = 0; i < len; i++) {
        list[i] = r.list[i].passage;
        /* What the model was not asked about is no more likely than what it was. */
        if (i > 0 && list[i].relevance > list[i - 1].relevance) {
            list[i].relevance = list[i - 1].relevance;
        }
    }
    return rc;
}

static enum shoal_err put_windows(const struct query_context *ctx, struct slice question,
                                  const struct slice *texts, size_t len, struct slice *windows)
{
    struct overlap_text all[RANKING_TEXTS_MAX] = { 0 };
    float overlap[RANKING_TEXTS_MAX];
    const struct overlap_question *asked = NULL;
    for (size_t i = 0; i < len; i++) {
        all[i] = (struct overlap_text){ .parts = { texts[i] } };
    }
    enum shoal_err rc = overlap_measure(question, all, len, ctx->arena, overlap, &asked);
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        rc = overlap_window(asked, texts[i], READ_BYTES, ctx->arena, &windows[i]);
    }
    return rc;
}

enum shoal_err ranking_read(struct model_router *models, const struct query_context *ctx,
                            struct slice question, const struct slice *texts, size_t len,
                            float *likely, uint64_t *truncated, struct errbuf *why)
{
    struct slice windows[RANKING_TEXTS_MAX];
    bool is_cut[RANKING_TEXTS_MAX] = { false };
    assert(len <= RANKING_TEXTS_MAX);
    enum shoal_err rc = put_windows(ctx, question, texts, len, windows);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct rank_request request = { .question = question,
                                          .texts = windows,
                                          .len = len,
                                          .within_ms = half_left_ms(ctx),
                                          .truncated = is_cut };
    struct rank_stats stats;
    rc = metered_rank(models, ctx, &request, likely, &stats, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        likely[i] = isnan(likely[i]) || texts[i].len == 0 ? 0 : ranking_probability(likely[i]);
        if (truncated != NULL) {
            *truncated += is_cut[i] || (texts[i].len > READ_BYTES && windows[i].len < texts[i].len);
        }
    }
    return SHOAL_OK;
}
