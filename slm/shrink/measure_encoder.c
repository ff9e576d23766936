/* Encoders get tasks whose answers the passages themselves tell.
 *
 *     embedder     A sentence is cut out of its passage, and has to find the rest among all others
 *                  (the inverse cloze task: Lee, Chang and Toutanova, 2019).
 *     reranker     The same, among three others.
 *     entailment   A passage bears out its own sentence better than three of other passages.
 *     reader       The longest word of a sentence is replaced by "what", and has to be found. */
#include "base/mem.h"
#include "base/utf8.h"
#include "slm/embedder.h"
#include "slm/embedder_prefixes.h"
#include "slm/entailment.h"
#include "slm/floats.h"
#include "slm/reader.h"
#include "slm/reranker.h"
#include "slm/shrink/measure.h"
#include "text/overlap.h"
#include "text/sentence.h"

#include <string.h>

#define QUERY_BYTES_MAX 200
#define ARENA_BYTES_MAX ((size_t)1 << 30)
#define CHOICES 4
#define HITS 5

/* --- tasks ------------------------------------------------------------------------------------ */

struct cloze {
    struct slice query;
    struct slice rest; /* Its data is NULL without memory. */
};

static struct slice join(struct arena *arena, struct slice a, struct slice b, struct slice c)
{
    struct buf text;
    struct slice kept = { NULL, 0 };
    buf_init(&text, a.len + b.len + c.len + 1);
    (void)buf_append_slice(&text, a);
    (void)buf_append_slice(&text, b);
    (void)buf_append_slice(&text, c);
    return buf_keep(&text, arena, &kept) == SHOAL_OK ? kept : slice_make(NULL, 0);
}

/* Takes the sentence in the middle, or its beginning if it is long or most of the passage. */
static struct cloze cut_sentence(struct slice text, struct arena *arena)
{
    struct sentence s = { 0, text.len };
    struct sentence next;
    for (struct sentence_iter it = sentence_iter(text);
         sentence_next(&it, &next) && next.begin <= text.len / 2;) {
        s = next;
    }
    struct slice query = slice_make(text.data + s.begin, s.end - s.begin);
    query.len = utf8_cut(query, text.len / 2 < QUERY_BYTES_MAX ? text.len / 2 : QUERY_BYTES_MAX);
    const size_t end = s.begin + query.len;
    return (struct cloze){ query, join(arena, slice_make(text.data, s.begin), SLICE_LIT(""),
                                       slice_make(text.data + end, text.len - end)) };
}

/* Returns NULL without memory. */
static struct cloze *make_clozes(const struct measure_run *run, struct arena *arena)
{
    struct cloze *list = arena_array(arena, run->texts_len, sizeof(*list));
    for (size_t i = 0; list != NULL && i < run->texts_len; i++) {
        list[i] = cut_sentence(run->texts[i], arena);
        if (list[i].rest.data == NULL) {
            return NULL;
        }
    }
    return list;
}

static double squared_distance(const struct measure_result *before,
                               const struct measure_result *after)
{
    double sum = 0;
    for (size_t i = 0; i < before->values.len / sizeof(float); i++) {
        const double difference = (double)(measure__floats(before)[i] - measure__floats(after)[i]);
        sum += difference * difference;
    }
    return sum;
}

static void add_speed(const struct measure_run *run, const struct measure_result *after,
                      struct shrink_report *out)
{
    measure__add(out, (struct shrink_figure){ FIGURE_SPEED, "speed", "passages a CPU second",
                                              run->reference->speeds[0], after->speeds[0] });
}

/* --- embedders -------------------------------------------------------------------------------- */

/* The values are the cosines of each query with all passages. */
static enum shoal_err embed_clozes(const struct measure_run *run, struct embedder *e,
                                   struct arena *arena, struct measure_result *out,
                                   struct errbuf *why)
{
    const size_t len = run->texts_len;
    const size_t dim = embedder_info(e)->dim;
    struct embedder_prefixes prefixes;
    embedder_prefixes_read(run->file.path, run->config->base->name, &prefixes);
    const struct cloze *clozes = make_clozes(run, arena);
    struct slice *texts = arena_array(arena, 2 * len, sizeof(*texts));
    float *vectors = arena_array(arena, 2 * len, dim * sizeof(*vectors));
    if (clozes == NULL || texts == NULL || vectors == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        texts[i] = join(arena, slice_from_str(prefixes.query), clozes[i].query, SLICE_LIT(""));
        texts[len + i] = join(arena, slice_from_str(prefixes.passage), clozes[i].rest,
                              SLICE_LIT(""));
        if (texts[i].data == NULL || texts[len + i].data == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    shrink__progress(run->config, run->step, 0, 0);
    const double begun_s = measure__cpu_s();
    enum shoal_err rc = embedder_embed(e, texts, 2 * len, UINT64_MAX, vectors, NULL, why);
    out->speeds[0] = (double)len / fmax(measure__cpu_s() - begun_s, 1e-9);
    out->texts_len = len;
    for (size_t i = 0; rc == SHOAL_OK && i < len * len; i++) {
        const float cosine = floats__dot(vectors + i / len * dim, vectors + (len + i % len) * dim,
                                         dim);
        rc = buf_append(&out->values, &cosine, sizeof(cosine));
    }
    return rc;
}

static enum shoal_err run_embedder(const struct measure_run *run, struct measure_result *out,
                                   struct errbuf *why)
{
    const struct embedder_config config = { .model = run->file,
                                            .clock = run->config->clock,
                                            .threads = run->config->threads };
    struct embedder *e = NULL;
    struct arena arena;
    arena_init(&arena, ARENA_BYTES_MAX);
    enum shoal_err rc = embedder_open(&config, &e, why);
    rc = rc == SHOAL_OK ? embed_clozes(run, e, &arena, out, why) : rc;
    embedder_close(e);
    arena_release(&arena);
    return rc;
}

/* A search only sees the order, so a shift of all of a query's cosines is no loss. */
static double embedder_loss(const struct measure_result *before, const struct measure_result *after)
{
    const size_t len = before->texts_len;
    double loss = squared_distance(before, after);
    for (size_t query = 0; query < len; query++) {
        double shift = 0;
        for (size_t i = query * len; i < (query + 1) * len; i++) {
            shift += (double)(measure__floats(before)[i] - measure__floats(after)[i]);
        }
        loss -= shift * shift / (double)len;
    }
    return loss;
}

struct search_scores {
    const float *cosines;
    const float *overlaps;
    float overlap_weight;
    size_t len;
};

static bool is_hit(const struct search_scores *s, size_t passage)
{
    const float own = s->cosines[passage] + s->overlap_weight * s->overlaps[passage];
    size_t better = 0;
    for (size_t i = 0; i < s->len && better < HITS; i++) {
        const float score = s->cosines[i] + s->overlap_weight * s->overlaps[i];
        better += score > own || (score == own && i < passage);
    }
    return better < HITS;
}

struct search_counts {
    double found[2]; /* by the first model and by the second */
    double hits;
    double same_hits;
};

static void count_search(struct search_scores before, const float *after_cosines, size_t query,
                         struct search_counts *counts)
{
    struct search_scores after = before;
    after.cosines = after_cosines;
    counts->found[0] += is_hit(&before, query);
    counts->found[1] += is_hit(&after, query);
    for (size_t i = 0; i < before.len; i++) {
        const bool was_hit = is_hit(&before, i);
        counts->hits += was_hit;
        counts->same_hits += was_hit && is_hit(&after, i);
    }
}

static enum shoal_err count_searches(const struct measure_run *run, const float *after,
                                     struct arena *arena, struct search_counts counts[2])
{
    const size_t len = run->texts_len;
    const struct cloze *clozes = make_clozes(run, arena);
    struct overlap_text *texts = arena_array(arena, len, sizeof(*texts));
    float *overlaps = arena_array(arena, len, sizeof(*overlaps));
    if (clozes == NULL || texts == NULL || overlaps == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        texts[i].parts[0] = clozes[i].rest;
    }
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        struct arena scratch;
        arena_init(&scratch, ARENA_BYTES_MAX);
        rc = overlap_measure(clozes[i].query, texts, len, &scratch, overlaps, NULL);
        arena_release(&scratch);
        struct search_scores s = { measure__floats(run->reference) + i * len, overlaps, 0, len };
        count_search(s, after + i * len, i, &counts[0]);
        s.overlap_weight = run->config->overlap_weight;
        count_search(s, after + i * len, i, &counts[1]);
    }
    return rc;
}

static enum shoal_err report_embedder(const struct measure_run *run,
                                      const struct measure_result *after, struct shrink_report *out)
{
    const double len = (double)run->texts_len;
    struct search_counts c[2] = { 0 };
    struct arena arena;
    arena_init(&arena, ARENA_BYTES_MAX);
    const enum shoal_err rc = count_searches(run, measure__floats(after), &arena, c);
    arena_release(&arena);
    add_speed(run, after, out);
    measure__add(out, (struct shrink_figure){ FIGURE_SHARE, "vectors", "found among 5, by vectors",
                                              c[0].found[0] / len, c[0].found[1] / len });
    measure__add(out, (struct shrink_figure){ FIGURE_SHARE, "hybrid", "found among 5, hybrid",
                                              c[1].found[0] / len, c[1].found[1] / len });
    measure__add(out, (struct shrink_figure){ FIGURE_AGREEMENT, "same", "same 5 passages, hybrid",
                                              1, c[1].same_hits / c[1].hits });
    return rc;
}

const struct measure_ops measure__embedder = { run_embedder, embedder_loss, report_embedder };

/* --- models that read two texts --------------------------------------------------------------- */

/* Each task gives CHOICES scores, of which the first should be the highest. */
struct pair_model {
    struct reranker *reranker;
    struct entailment *entailment;
    struct reader *reader;
};

static struct slice longest_word(struct slice text)
{
    struct slice best = slice_make(text.data, 0);
    for (size_t begin = 0, end = 0; end <= text.len; end++) {
        if (end == text.len || strchr(" \n.,;:!?()\"", text.data[end]) != NULL) {
            best = end - begin > best.len ? slice_make(text.data + begin, end - begin) : best;
            begin = end + 1;
        }
    }
    return best;
}

/* The choices are an answer on the word, one before it, one behind it, and none. */
static enum shoal_err score_reader(struct reader *r, struct slice text, struct slice query,
                                   struct arena *arena, float *scores, struct errbuf *why)
{
    const struct slice word = longest_word(query);
    const size_t at = (size_t)(word.data - query.data);
    const size_t begin = (size_t)(word.data - text.data);
    const struct slice question = join(arena, slice_make(query.data, at), SLICE_LIT("what"),
                                       slice_make(word.data + word.len, query.len - at - word.len));
    struct reader_answer answer;
    TRY_ALLOC(question.data);
    TRY(reader_find(r, question, text, UINT64_MAX, &answer, why));
    size_t choice = answer.end <= begin ? 1 : 0;
    choice = answer.begin >= begin + word.len ? 2 : choice;
    choice = answer.begin == answer.end ? 3 : choice;
    scores[choice] = 1 + 1 / (1 + expf(-answer.score));
    return SHOAL_OK;
}

static enum shoal_err score_task(const struct pair_model *m, const struct measure_run *run,
                                 const struct cloze *clozes, size_t i, float *scores,
                                 struct errbuf *why)
{
    struct slice others[CHOICES];
    struct entailment_verdict verdicts[CHOICES];
    for (size_t k = 0; k < CHOICES; k++) {
        const struct cloze *other = &clozes[(i + k) % run->texts_len];
        others[k] = m->reranker != NULL ? other->rest : other->query;
    }
    if (m->reranker != NULL) {
        return reranker_score(m->reranker, clozes[i].query, others, CHOICES, UINT64_MAX, scores,
                              NULL, why);
    }
    TRY(entailment_judge(m->entailment, run->texts[i], others, CHOICES, UINT64_MAX, verdicts, why));
    for (size_t k = 0; k < CHOICES; k++) {
        scores[k] = verdicts[k].entailment;
    }
    return SHOAL_OK;
}

static enum shoal_err open_pair_model(const struct measure_run *run, struct pair_model *m,
                                      struct errbuf *why)
{
    const struct shrink_config *c = run->config;
    const struct reranker_config reranker = { run->file, c->clock, c->threads };
    const struct entailment_config entailment = { run->file, c->clock, c->threads };
    const struct reader_config reader = { run->file, c->clock, c->threads };
    if (c->base->kind == MODEL_RERANKER) {
        return reranker_open(&reranker, &m->reranker, why);
    }
    return c->base->kind == MODEL_READER ? reader_open(&reader, &m->reader, why)
                                         : entailment_open(&entailment, &m->entailment, why);
}

static enum shoal_err run_cross_encoder(const struct measure_run *run, struct measure_result *out,
                                        struct errbuf *why)
{
    struct pair_model m = { NULL, NULL, NULL };
    struct arena arena;
    arena_init(&arena, ARENA_BYTES_MAX);
    const struct cloze *clozes = make_clozes(run, &arena);
    enum shoal_err rc = clozes == NULL ? SHOAL_ENOMEM : open_pair_model(run, &m, why);
    const double begun_s = measure__cpu_s();
    for (size_t i = 0; clozes != NULL && rc == SHOAL_OK && i < run->texts_len; i++) {
        float scores[CHOICES] = { 0 };
        shrink__progress(run->config, run->step, i, run->texts_len);
        rc = m.reader != NULL
                 ? score_reader(m.reader, run->texts[i], clozes[i].query, &arena, scores, why)
                 : score_task(&m, run, clozes, i, scores, why);
        rc = rc == SHOAL_OK ? buf_append(&out->values, scores, sizeof(scores)) : rc;
    }
    out->texts_len = run->texts_len;
    out->speeds[0] = (double)(run->texts_len * (m.reader != NULL ? 1 : CHOICES)) /
                     fmax(measure__cpu_s() - begun_s, 1e-9);
    reranker_close(m.reranker);
    entailment_close(m.entailment);
    reader_close(m.reader);
    arena_release(&arena);
    return rc;
}

/* A model that gives all the same score has not chosen the first. */
static size_t choice_of(const struct measure_result *r, size_t task)
{
    const float *scores = measure__floats(r) + task * CHOICES;
    size_t best = 0;
    for (size_t k = 1; k < CHOICES; k++) {
        best = scores[k] >= scores[best] ? k : best;
    }
    return best;
}

static enum shoal_err report_cross_encoder(const struct measure_run *run,
                                           const struct measure_result *after,
                                           struct shrink_report *out)
{
    const double len = (double)run->texts_len;
    double right[2] = { 0, 0 };
    double same = 0;
    for (size_t i = 0; i < run->texts_len; i++) {
        right[0] += choice_of(run->reference, i) == 0;
        right[1] += choice_of(after, i) == 0;
        same += choice_of(run->reference, i) == choice_of(after, i);
    }
    add_speed(run, after, out);
    measure__add(out, (struct shrink_figure){ FIGURE_SHARE, "right", "right choice", right[0] / len,
                                              right[1] / len });
    measure__add(out,
                 (struct shrink_figure){ FIGURE_AGREEMENT, "same", "same choice", 1, same / len });
    return SHOAL_OK;
}

const struct measure_ops measure__cross_encoder = { run_cross_encoder, squared_distance,
                                                    report_cross_encoder };
