#include "rag/retrieve/ranking.h"

#include "base/scope.h"
#include "models/routing/model_router.h"
#include "rag/calibration.h"
#include "rag/retrieve/definition.h"
#include "rag/retrieve/english.h"
#include "rag/retrieve/heading_match.h"
#include "rag/retrieve/keywords.h"
#include "rag/retrieve/recency.h"
#include "rag/retrieve/signals.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The reranker reads the passages that an answer is taken from, and further ones that it could make
 * the first. */
#define READ_MIN 3
#define READ_MAX 8
/* In a whole passage it overlooks the one row that answers. So it also reads so many snippets of
 * each of the first READ_MIN, and one of each up to READ_MAX. */
#define SNIPPETS_MAX 2
/* With recency it reads so many more: those that their age could bring to the front. With
 * their boosts they have at least this share of the first one's relevance. */
#define FRESH_READ_MAX 5
#define FRESH_SHARE_MIN 0.5F
#define TEXTS_MAX (PASSAGES_MAX + SNIPPETS_MAX * READ_MAX)
/* A search that has not asked for the reranker waits so long for it. A late call is lost, so this
 * leaves room for a slow machine. */
#define READ_MS 10000
/* The last contender is so rarely the one that answers that a context may do without it. */
#define ROOM_ENOUGH (READ_MAX - 1)
/* Below this, the estimate of the first passage's relevance is too often wrong to stand alone. */
#define ESTIMATE_MIN 0.5F
/* So many candidates are taken apart to find a heading or a definition. */
#define PRECEDENCES_MAX 32

struct candidate {
    struct passage passage;
    float order;    /* without the reranker's signal; greatest first */
    bool is_copy;   /* An earlier one has the same text. */
    bool has_quote; /* It has what the question quotes, or the name that is all of it. */
    bool defines;   /* It says what the question's keywords are (definition.h). */
};

/* Where the model has read the passage, its finding decides: it means the same in collections of
 * any size and subject. */
static float relevance(const struct passage *p)
{
    return isnan(p->logit)
               ? ranking_probability(calibration.fitted.retrieved.bias +
                                     calibration.fitted.retrieved.cosine * p->similarity +
                                     calibration.fitted.retrieved.overlap * p->overlap)
               : ranking_probability(calibration.fitted.reranked.bias +
                                     calibration.fitted.reranked.logit * p->logit);
}

float ranking_answers(float logit)
{
    return ranking_probability(calibration.fitted.answers.bias +
                               calibration.fitted.answers.logit * logit);
}

static int precedence(const struct candidate *c)
{
    return c->passage.asked_heading.len > 0 ? 3 : c->defines ? 2 : c->has_quote;
}

static float rank_of(const struct candidate *c)
{
    return c->order + c->passage.signals[SIGNAL_RERANKER];
}

static int compare_candidates(const void *a, const void *b)
{
    const struct candidate *x = a;
    const struct candidate *y = b;
    if (x->is_copy != y->is_copy) {
        return x->is_copy - y->is_copy;
    }
    if (precedence(x) != precedence(y)) {
        return precedence(y) - precedence(x);
    }
    const float own = rank_of(x);
    const float other = rank_of(y);
    return own != other ? (own < other) - (own > other)
                        : point_id_compare(&x->passage.id, &y->passage.id);
}

/* One question and its candidates. */
struct ranking {
    struct model_router *models;
    const struct query_context *ctx;
    const struct passages_query *query;
    struct candidate *list;
    size_t len;
    float reranker_weight; /* of a calibrated reranker */
    size_t read;           /* The reranker has scored so many of the first. */
};

static void move_forward(struct ranking *r, size_t from, size_t to)
{
    const struct candidate moved = r->list[from];
    memmove(&r->list[to + 1], &r->list[to], (from - to) * sizeof(moved));
    r->list[to] = moved;
}

static bool has_recency(const struct ranking *r)
{
    return r->query->tuning.recency.half_life_s > 0;
}

/* Puts each candidate before the first that it passes, but before none that is worth more. */
static void order_by_age(struct ranking *r, size_t first, size_t end)
{
    for (size_t i = first; i < end && !r->list[i].is_copy; i++) {
        const struct candidate *c = &r->list[i];
        size_t to = i;
        for (size_t k = i; k-- > first && precedence(&r->list[k]) <= precedence(c) &&
                           recency_worth(&r->list[k].passage) < recency_worth(&c->passage);) {
            const float gap = rank_of(&r->list[k]) - rank_of(c);
            to = recency_passes(&c->passage, &r->list[k].passage, gap) ? k : to;
        }
        move_forward(r, i, to);
    }
}

/* The list is sorted, so the copy that fits the question best is the one that keeps its place. */
static void move_copies_back(struct ranking *r)
{
    for (size_t i = 1; i < r->len; i++) {
        for (size_t k = 0; k < i && !r->list[i].is_copy; k++) {
            r->list[i].is_copy = slice_equal(r->list[i].passage.text, r->list[k].passage.text);
        }
    }
    qsort(r->list, r->len, sizeof(*r->list), compare_candidates);
}

/* Of a long section under a matching heading only the beginning counts. */
static enum shoal_err find_precedences(const struct ranking *r)
{
    struct arena *arena = r->ctx->arena;
    struct words asked;
    enum shoal_err rc = keywords_of(r->query->text, arena, &asked);
    const size_t most = r->len < PRECEDENCES_MAX ? r->len : PRECEDENCES_MAX;
    for (struct candidate *c = r->list; rc == SHOAL_OK && c < r->list + most; c++) {
        struct snippet *snippets = NULL;
        size_t len = 0;
        bool may_begin = true;
        for (const struct candidate *other = r->list; other < r->list + r->len; other++) {
            may_begin = may_begin && !heading_match_follows(&other->passage, &c->passage);
        }
        rc = ranking_snippets(&c->passage, arena, &snippets, &len);
        rc = rc == SHOAL_OK ? heading_match(r->query->text, &asked, snippets, len, may_begin, arena,
                                            &c->passage)
                            : rc;
        rc = rc == SHOAL_OK ? definition_is_in(&asked, c->passage.text, arena, &c->defines) : rc;
    }
    for (struct candidate *c = r->list; c < r->list + r->len; c++) {
        for (const struct candidate *other = r->list; other < r->list + r->len; other++) {
            if (heading_match_goes_on(&other->passage, &c->passage)) {
                c->passage.asked_heading.len = 0;
            }
        }
    }
    return rc;
}

static enum shoal_err order_first(struct ranking *r, const struct passage *found)
{
    float bonuses[PASSAGES_CANDIDATES_MAX];
    keywords_literal_bonuses(r->query->text, found, r->len, bonuses);
    for (size_t i = 0; i < r->len; i++) {
        struct candidate *c = &r->list[i];
        struct passage *p = &c->passage;
        const float bonus = bonuses[i];
        *p = found[i];
        c->has_quote = bonus >= KEYWORDS_QUOTE_BONUS;
        c->order = p->signals[SIGNAL_VECTORS] + p->signals[SIGNAL_WORDS] + p->signals[SIGNAL_NAME] +
                   calibration.ranking.topic_weight * p->topic + bonus;
        p->relevance = relevance(p);
    }
    qsort(r->list, r->len, sizeof(*r->list), compare_candidates);
    if (r->query->names_subject) {
        TRY(find_precedences(r));
        qsort(r->list, r->len, sizeof(*r->list), compare_candidates);
    }
    if (!r->query->tuning.keeps_copies) {
        move_copies_back(r);
    }
    return SHOAL_OK;
}

static float reranker_weight(const struct ranking *r, bool is_calibrated)
{
    return signals_factor(r->query, SIGNAL_RERANKER) *
           (is_calibrated ? r->reranker_weight : calibration.ranking.other_reranker_weight);
}

/* Returns how many of the first candidates the reranker reads. The less it counts, and the further
 * the first one leads, the fewer it could make the first. */
static size_t count_contenders(const struct ranking *r, size_t least)
{
    const size_t depth = r->query->tuning.rerank_depth;
    const size_t most = depth > 0 ? depth : READ_MAX;
    const float reach = calibration.ranking.reach_share *
                        reranker_weight(r, ranking__has_calibrated(r->models));
    size_t len = 0;
    while (len < r->len && len < most && !r->list[len].is_copy &&
           (len < least || len < depth || r->list[len].order + reach > r->list[0].order)) {
        len++;
    }
    return len;
}

/* Tells whether the caller takes the contenders, whichever their order is. */
static bool has_room(const struct ranking *r)
{
    const struct passages_budget *budget = &r->query->budget;
    const size_t contenders = count_contenders(r, READ_MIN);
    const size_t len = contenders < ROOM_ENOUGH ? contenders : ROOM_ENOUGH;
    uint64_t tokens = 0;
    for (size_t i = 0; i < len; i++) {
        tokens += budget->tokens_of(&r->list[i].passage);
    }
    return len <= 1 || (len <= r->query->limit && tokens <= budget->tokens);
}

/* The reranker takes nine tenths of a search, so by default it reads only where that can change the
 * result. Its scores also choose excerpts, and decide whether a newer passage passes an older. */
static bool needs_reranker(const struct ranking *r)
{
    const struct passages_query *q = r->query;
    if (r->len == 0 || q->rerank == PASSAGES_RERANK_NOT || q->tuning.by_words) {
        return false;
    }
    if (q->rerank == PASSAGES_RERANK || q->tuning.rerank_depth > 0 || q->compares_relevance ||
        q->highlights || has_recency(r)) {
        return true;
    }
    return q->budget.tokens > 0
               ? !has_room(r)
               : count_contenders(r, 1) > 1 || r->list[0].passage.relevance < ESTIMATE_MIN;
}

/* Brings behind the `len` contenders those that promise most, of the candidates that are newer than
 * one of them. Returns the new number of contenders. */
static size_t add_fresh_contenders(struct ranking *r, size_t len)
{
    float least_boost = INFINITY;
    for (size_t i = 0; i < len; i++) {
        least_boost = fminf(least_boost, r->list[i].passage.boost);
    }
    for (size_t added = 0; added < FRESH_READ_MAX && len < PASSAGES_MAX; added++) {
        size_t best = r->len;
        float most = FRESH_SHARE_MIN * r->list[0].passage.relevance;
        for (size_t i = len; i < r->len && !r->list[i].is_copy; i++) {
            const struct passage *p = &r->list[i].passage;
            if (p->boost > least_boost && p->boost * p->relevance > most) {
                most = p->boost * p->relevance;
                best = i;
            }
        }
        if (best < r->len) {
            move_forward(r, best, len++);
        }
    }
    return len;
}

/* Sets the reranker's signal of the first `len` candidates, which have their logits, and sorts
 * them. A calibrated reranker hardly orders the passages that it rejects: among those it only
 * prefers the question's words. The logits of another one are scaled by their own range. */
static void order_read(struct ranking *r, size_t len, const struct rank_stats *stats)
{
    const bool is_calibrated = ranking__is_calibrated(stats->model, stats->is_at_provider);
    float lowest = INFINITY;
    float highest = -INFINITY;
    for (size_t i = 0; i < len; i++) {
        lowest = fminf(lowest, r->list[i].passage.logit);
        highest = fmaxf(highest, r->list[i].passage.logit);
    }
    for (size_t i = 0; i < len; i++) {
        struct passage *p = &r->list[i].passage;
        const float scaled = is_calibrated ? log1pf(expf(p->logit / 2))
                                           : (p->logit - lowest) / fmaxf(FLT_MIN, highest - lowest);
        p->signals[SIGNAL_RERANKER] = reranker_weight(r, is_calibrated) * scaled;
        /* The calibration does not fit a provider's scores. llama-server gives a plain answer -3,
         * so they may raise a passage's relevance, but do not lower it. */
        p->relevance = stats->is_at_provider ? fmaxf(p->relevance, relevance(p)) : relevance(p);
    }
    qsort(r->list, len, sizeof(*r->list), compare_candidates);
    r->read = len;
}

/* What the reranker reads: the contenders in their order, and then snippets of them. */
struct reranker_input {
    struct slice texts[TEXTS_MAX];
    struct slice snippets[TEXTS_MAX]; /* without what stands above them */
    struct passage *of[TEXTS_MAX];
    size_t contenders, len;
    bool is_english; /* All of them are. */
};

static enum shoal_err add_text(struct reranker_input *in, struct passage *of,
                               const struct snippet *s, struct arena *arena)
{
    in->of[in->len] = of;
    in->snippets[in->len] = s->text;
    return snippet_join(s, arena, &in->texts[in->len++]);
}

static enum shoal_err list_texts(struct ranking *r, struct reranker_input *in)
{
    struct arena *arena = r->ctx->arena;
    *in = (struct reranker_input){ .contenders = count_contenders(r, READ_MIN),
                                   .is_english = true };
    in->contenders = has_recency(r) ? add_fresh_contenders(r, in->contenders) : in->contenders;
    for (size_t i = 0; i < in->contenders; i++) {
        struct passage *p = &r->list[i].passage;
        struct snippet whole = { .place = p->place, .text = p->text };
        whole.heading = passage_heading(p, &whole.outer);
        TRY(add_text(in, p, &whole, arena));
        in->is_english = in->is_english && english_is(p->text);
    }
    for (size_t i = 0; i < in->contenders && i < READ_MAX; i++) {
        struct snippet likely[SNIPPETS_MAX];
        size_t len = 0;
        TRY(ranking__likely_snippets(r->query->text, in->of[i], arena, likely,
                                     i < READ_MIN ? SNIPPETS_MAX : 1, &len));
        for (size_t k = 0; k < len; k++) {
            TRY(add_text(in, in->of[i], &likely[k], arena));
        }
    }
    return SHOAL_OK;
}

static bool lacks_model(enum shoal_err rc, const struct rank_stats *stats)
{
    return rc == SHOAL_EUNAVAILABLE && stats->model[0] == '\0';
}

static bool is_english(const struct ranking *r)
{
    return english_is(r->query->text) && (r->len == 0 || english_is(r->list[0].passage.text));
}

/* One model reads all contenders, since the scores of two cannot be compared. It is the English one
 * only if all are English, or if there is no other. SHOAL_ETIMEOUT: it had no time for some. */
static enum shoal_err read_contenders(struct ranking *r, struct rank_stats *stats,
                                      struct errbuf *why)
{
    const struct passages_query *q = r->query;
    struct reranker_input in;
    float scores[TEXTS_MAX];
    TRY(list_texts(r, &in));
    struct ranking_texts request = {
        .question = q->text,
        .is_english = is_english(r) && in.is_english,
        .list = in.texts,
        .len = in.len,
        .within_ms = q->rerank == PASSAGES_RERANK || q->tuning.rerank_depth > 0 ? 0 : READ_MS,
    };
    enum shoal_err rc = ranking__ask(r->models, r->ctx, &request, scores, stats, why);
    if (lacks_model(rc, stats) && is_english(r) && !in.is_english) {
        err_clear(why);
        request.is_english = true;
        rc = ranking__ask(r->models, r->ctx, &request, scores, stats, why);
    }
    TRY(rc);
    for (size_t i = 0; i < in.len; i++) {
        if (isnan(scores[i])) {
            return err_set(why, SHOAL_ETIMEOUT, "the reranker did not finish in time");
        }
    }
    /* A passage is as good as its best text. Going backwards meets its snippets first. */
    for (size_t i = in.len; i-- > 0;) {
        struct passage *p = in.of[i];
        if (isnan(p->logit) || scores[i] >= p->logit) {
            p->logit = scores[i];
            p->snippet = i < in.contenders ? p->snippet : in.snippets[i];
        }
    }
    order_read(r, in.contenders, stats);
    return SHOAL_OK;
}

/* A reranking that is late or fails leaves the first order, and says why. That there is no reranker
 * is a problem only to a request that sets a depth. */
static enum shoal_err rerank(struct ranking *r, struct passages *out, struct errbuf *why)
{
    struct rank_stats stats = { .tokens = 0 };
    const enum shoal_err rc = read_contenders(r, &stats, why);
    out->is_reranked = rc == SHOAL_OK;
    out->is_scored = out->is_reranked && !stats.is_at_provider;
    if ((rc != SHOAL_EUNAVAILABLE && rc != SHOAL_ETIMEOUT && rc != SHOAL_EBUSY) ||
        query_lacks_model(r->ctx, rc, why)) {
        return rc;
    }
    struct buf problem = buf_make((size_t)2 * ERRBUF_TEXT_MAX);
    if (!lacks_model(rc, &stats) || r->query->tuning.rerank_depth > 0) {
        (void)buf_printf(&problem, "The passages were not reranked: %s.", err_why(why, rc));
    }
    err_clear(why);
    return buf_keep(&problem, r->ctx->arena, &out->rerank_problem);
}

enum shoal_err ranking_sort(struct model_router *models, const struct query_context *ctx,
                            const struct passages_query *q, const struct signals_list *found,
                            struct passages *out, struct errbuf *why)
{
    struct ranking r = { .models = models,
                         .ctx = ctx,
                         .query = q,
                         .list = arena_array(ctx->arena, found->len, sizeof(*r.list)),
                         .len = found->len,
                         .reranker_weight = found->reranker_weight };
    if (r.list == NULL) {
        return SHOAL_ENOMEM;
    }
    TRY(order_first(&r, found->list));
    out->rerank_problem = SLICE_LIT("");
    out->is_scored = out->is_reranked = false;
    if (needs_reranker(&r)) {
        TRY(rerank(&r, out, why));
    }
    if (has_recency(&r)) {
        qsort(r.list + r.read, r.len - r.read, sizeof(*r.list), compare_candidates);
        order_by_age(&r, 0, r.read);
        order_by_age(&r, r.read, r.len);
    }
    out->len = r.len < q->limit ? r.len : q->limit;
    for (size_t i = 0; i < out->len; i++) {
        struct passage *p = &out->list[i];
        *p = r.list[i].passage;
        p->number = i + 1;
        p->is_explained = q->explains;
        /* What the model was not asked about is no more likely than what it was. */
        p->relevance = i == 0 ? p->relevance : fminf(p->relevance, p[-1].relevance);
    }
    out->is_english = is_english(&r);
    return SHOAL_OK;
}
