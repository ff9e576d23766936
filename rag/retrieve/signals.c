#include "rag/retrieve/signals.h"

#include "base/scan.h"
#include "base/scope.h"
#include "rag/calibration.h"
#include "rag/retrieve/code_match.h"
#include "rag/retrieve/keyword_match.h"
#include "rag/retrieve/keywords.h"
#include "text/code.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

/* A word has this BM25 score if one passage in twenty has it. Commoner ones name no document. */
#define NAME_SCORE_FULL 3.0f
/* The best score by words is compared with the one of this rank. */
#define WORDS_RIVAL_RANK 8
/* The words count by this power of the share of the question that the best passage has. */
#define WORDS_POWER 3
/* No passage has all of a long question, and so many of its keywords hardly meet by chance. */
#define KEYWORDS_ENOUGH 8
/* This part of the words' signal is the overlap, and the rest is BM25. */
#define OVERLAP_PART (2.0f / 3)
/* A defined name decides if it is the whole query, and hardly counts if it is half of it. */
#define DEFINITION_POWER 4
#define WEIGHT_MAX 100

struct signal_scoring {
    const struct query_context *ctx;
    const struct passages_query *query;
    struct passage *list;
    size_t len;
    struct slice keywords;
};

static int compare_falling(const void *a, const void *b)
{
    const float x = *(const float *)a;
    const float y = *(const float *)b;
    return (x < y) - (x > y);
}

/* A cosine counts by how far it has come from that of the last neighbour towards 1. A component
 * that all of an embedder's vectors share does not change this. */
static void scale_vectors(const struct signal_scoring *s)
{
    float cosines[PASSAGES_CANDIDATES_MAX];
    size_t len = 0;
    for (size_t i = 0; i < s->len; i++) {
        cosines[len] = s->list[i].score;
        len += !s->list[i].is_by_words;
    }
    qsort(cosines, len, sizeof(*cosines), compare_falling);
    const float last = len == 0 ? 1 : cosines[(len < PASSAGES_MAX ? len : PASSAGES_MAX) - 1];
    if (len == 0 || last >= 1) {
        return;
    }
    const float clarity = sqrtf((cosines[0] - last) / (1 - last));
    for (struct passage *p = s->list; p < s->list + s->len; p++) {
        /* A passage without a vector counts as close as any, so its words decide. */
        const float cosine = p->is_by_words ? cosines[0] : p->score;
        p->signals[SIGNAL_VECTORS] = clarity * fmaxf(-1, (cosine - last) / (1 - last));
    }
}

/* Returns the share of the question that an overlap stands for. */
static float share_of_question(struct slice keywords, float overlap)
{
    float len = 0;
    for (size_t i = 0; i < keywords.len; i++) {
        len += (float)(!line_has_blank(keywords, i) && (i == 0 || line_has_blank(keywords, i - 1)));
    }
    return fminf(1, overlap * fmaxf(1, len / KEYWORDS_ENOUGH));
}

/* Writes the candidates' word signals to `out`, highest first. */
static void sort_word_signals(const struct signal_scoring *s, float *out)
{
    for (size_t i = 0; i < s->len; i++) {
        out[i] = s->list[i].signals[SIGNAL_WORDS];
    }
    qsort(out, s->len, sizeof(*out), compare_falling);
}

/* Returns the lower quartile of the word signals, but at most the eighth highest. */
static float common_match(const struct signal_scoring *s)
{
    float matches[PASSAGES_CANDIDATES_MAX] = { 0 };
    sort_word_signals(s, matches);
    const size_t most = s->len * 3 / 4;
    return matches[most > WORDS_RIVAL_RANK ? most - 1 : WORDS_RIVAL_RANK - 1];
}

/* BM25 knows how rare a word is in the collection. The overlap forgives typing errors, and prefers
 * a passage with all of the words to one that repeats a few. To a model, one version or part number
 * is like another, so those of the question count on their own. */
static void scale_words(const struct signal_scoring *s, float weight)
{
    float scores[PASSAGES_CANDIDATES_MAX] = { 0 };
    float best_overlap = 0;
    float best_name = NAME_SCORE_FULL;
    bool has_vectors = false;
    for (size_t i = 0; i < s->len; i++) {
        best_overlap = fmaxf(best_overlap, s->list[i].overlap);
        best_name = fmaxf(best_name, s->list[i].signals[SIGNAL_NAME]);
        has_vectors = has_vectors || s->list[i].signals[SIGNAL_VECTORS] > 0;
    }
    sort_word_signals(s, scores);
    const float best = scores[0] > 0 ? scores[0] : 1;
    if (has_vectors) {
        weight *= sqrtf(1 - scores[WORDS_RIVAL_RANK - 1] / best) *
                  powf(share_of_question(s->keywords, best_overlap), WORDS_POWER);
    }
    for (struct passage *p = s->list; p < s->list + s->len; p++) {
        p->signals[SIGNAL_WORDS] = (1 - OVERLAP_PART) * p->signals[SIGNAL_WORDS] / best +
                                   OVERLAP_PART * p->overlap;
    }
    /* Words that most candidates have would only sink the few that say it in other words. */
    const float common = has_vectors ? common_match(s) : 0;
    const struct slice question = s->query->text;
    const bool asks_for_code = code_is_in(question, question);
    for (struct passage *p = s->list; p < s->list + s->len; p++) {
        const bool has_code = asks_for_code &&
                              (code_is_in(question, p->text) || code_is_in(question, p->section));
        p->signals[SIGNAL_WORDS] = weight * fmaxf(0, p->signals[SIGNAL_WORDS] - common) +
                                   (has_code ? calibration.ranking.code_weight : 0);
        p->signals[SIGNAL_NAME] *= calibration.ranking.name_weight / best_name;
    }
}

/* Gives each candidate's match with the question as source code. *share_out is how much of what the
 * vectors have found is source code. */
static enum shoal_err match_code(const struct signal_scoring *s, struct code_match *matches,
                                 float *share_out)
{
    struct words asked;
    float code = 0;
    float all = 0;
    TRY(code_match_words(s->query->text, s->ctx->arena, &asked));
    for (size_t i = 0; i < s->len; i++) {
        TRY(code_match_find(&asked, &s->list[i], &matches[i]));
        const float nearness = fmaxf(0, s->list[i].signals[SIGNAL_VECTORS]) + FLT_EPSILON;
        code += matches[i].is_code ? nearness : 0;
        all += nearness;
    }
    *share_out = code / all;
    return SHOAL_OK;
}

enum shoal_err signals_measure(const struct collection *c, const struct query_context *ctx,
                               const struct passages_query *q, struct signals_list *found,
                               struct errbuf *why)
{
    struct signal_scoring s = { ctx, q, found->list, .len = found->len };
    const struct embedder_calibration *embedder = calibration_of_embedder(c->embedder);
    struct code_match matches[PASSAGES_CANDIDATES_MAX];
    float code_share = 0;
    if (s.len == 0) {
        return SHOAL_OK;
    }
    TRY(keywords_text(q->text, ctx->arena, &s.keywords));
    const struct keyword_match match = { c, ctx, s.keywords, q->topic, s.list, s.len };
    TRY(keyword_match_measure(&match, why));
    scale_vectors(&s);
    TRY(match_code(&s, matches, &code_share));
    /* Source code repeats its words everywhere, and the default rerankers misjudge it. */
    const float trust = 1 - code_share * (1 - calibration.ranking.source_code_factor);
    scale_words(&s, trust * embedder->words_weight);
    found->reranker_weight = trust * embedder->reranker_weight;
    for (size_t i = 0; i < s.len; i++) {
        float *signals = s.list[i].signals;
        signals[SIGNAL_NAME] += powf(matches[i].share, DEFINITION_POWER);
        for (enum passages_signal k = 0; k < SIGNAL_RERANKER; k++) {
            signals[k] *= signals_factor(q, k);
        }
    }
    return SHOAL_OK;
}

/* --- as JSON -------------------------------------------------------------------------------- */

static enum shoal_err take_weight(struct json_reader *r, struct json_value v, void *float_out)
{
    double number = 0;
    if (!json_f64(v, &number) || number < 0 || number > WEIGHT_MAX) {
        return err_set(r->why, SHOAL_EVALIDATION, "must be a number from 0 to %d", WEIGHT_MAX);
    }
    *(float *)float_out = (float)number;
    return SHOAL_OK;
}

#define KEY(key, signal) \
    .name = (key), .take = take_weight, .at = (signal) * sizeof(float), .type = &json_f32_type

static const struct json_key signal_keys[] = {
    { KEY("vectors", SIGNAL_VECTORS), .description = "The weight of the passage's vector." },
    { KEY("words", SIGNAL_WORDS),
      .description = "The weight of the keywords in its text and headings." },
    { KEY("name", SIGNAL_NAME),
      .description = "The weight of the path and the title of its document." },
    { KEY("reranker", SIGNAL_RERANKER), .description = "The weight of the reranker's score." },
};
const struct json_type signals_type = { .name = "Signals",
                                        JSON_OBJECT_TYPE(float[SIGNALS], signal_keys) };

enum shoal_err signals_take_weights(struct json_reader *r, struct json_value v, void *out)
{
    float given[SIGNALS] = { 1, 1, 1, 1 };
    TRY(JSON_READ_CLOSED(r, v, signal_keys, given));
    const float first = fmaxf(given[SIGNAL_VECTORS],
                              fmaxf(given[SIGNAL_WORDS], given[SIGNAL_NAME]));
    if (first == 0) {
        return err_set(r->why, SHOAL_EVALIDATION, "vectors, words or name must be above 0");
    }
    float *weights = arena_array(r->arena, SIGNALS, sizeof(*weights));
    TRY_ALLOC(weights);
    for (size_t i = 0; i < SIGNALS; i++) {
        weights[i] = given[i] / fmaxf(first, given[SIGNAL_RERANKER]);
    }
    ((struct passages_tuning *)out)->weights = weights;
    return SHOAL_OK;
}
