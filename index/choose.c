#include "index/choose.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "index/index_ops.h"
#include "index/sketch/sketch.h"

#include <assert.h>
#include <math.h>
#include <string.h>

/* Of all rows, so many times fewer are tried, within bounds; then again so many times fewer. */
#define SAMPLE_SHARE 16
#define SAMPLE_ROWS_MIN 10000u
#define SAMPLE_ROWS_MAX 50000u
#define SECOND_SHARE 4
#define QUESTIONS 200
#define K 10
#define EFFORTS_MAX 40
#define PASSES 5

/* One index over the sample. */
struct trial {
    struct index_config config;
    struct index_built built;
    float *vectors; /* the sample in stored order, owned */
    struct index *index;
    /* The first effort that finds enough, and the one before it (0: none), whose recall is less.
     */
    uint32_t efforts[2];
    double recalls[2];
    double us[2]; /* the least of the passes so far */
};

enum { BEFORE, ENOUGH };

struct index_sample {
    const struct index_config *config;
    const atomic_bool *cancel;
    size_t rows;
    float *vectors;         /* rows x dim, owned */
    float *questions;       /* QUESTIONS x dim, owned: rows that are not in the sample */
    float truth[QUESTIONS]; /* the K-th best score of each */
};

/* --- the sample ------------------------------------------------------------------------------- */

/* Rows at equal distances, and questions from between them. */
static void draw(struct index_sample *s, const float *vectors, size_t rows)
{
    const size_t dim = s->config->dim;
    assert(s->rows > 0);
    for (size_t i = 0; i < s->rows; i++) {
        memcpy(s->vectors + i * dim, vectors + i * rows / s->rows * dim, dim * sizeof(float));
    }
    for (size_t i = 0; i < QUESTIONS; i++) {
        const size_t between = i * s->rows / QUESTIONS * rows / s->rows + 1;
        assert(between < rows);
        memcpy(s->questions + i * dim, vectors + between * dim, dim * sizeof(float));
    }
}

static enum shoal_err find_truth(struct index_sample *s, struct errbuf *why)
{
    for (size_t i = 0; i < QUESTIONS; i++) {
        struct index_hit hits[K];
        size_t n = 0;
        const struct index_query q = { .vector = s->questions + i * s->config->dim, .k = K };
        if (index__canceled(s->cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the build was cancelled");
        }
        enum shoal_err rc = index_scan(s->config, s->vectors, s->rows, &q, hits, &n, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        assert(n == K);
        s->truth[i] = hits[K - 1].score;
    }
    return SHOAL_OK;
}

static size_t sample_rows(size_t rows)
{
    const size_t share = rows / SAMPLE_SHARE;
    const size_t least = share < SAMPLE_ROWS_MIN ? SAMPLE_ROWS_MIN : share;
    return least > SAMPLE_ROWS_MAX ? SAMPLE_ROWS_MAX : least;
}

static enum shoal_err sample_init(struct index_sample *s, const float *vectors, size_t rows,
                                  struct errbuf *why)
{
    assert(s->rows * 2 <= rows); /* there is a row between two of the sample */
    s->vectors = mem_array(s->rows, s->config->dim * sizeof(float));
    s->questions = mem_array(QUESTIONS, s->config->dim * sizeof(float));
    if (s->vectors == NULL || s->questions == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory to choose an index");
    }
    draw(s, vectors, rows);
    return find_truth(s, why);
}

/* --- a trial ---------------------------------------------------------------------------------- */

static enum shoal_err trial_build(struct trial *t, const struct index_sample *s, struct errbuf *why)
{
    const size_t row_bytes = t->config.dim * sizeof(float);
    enum shoal_err rc = index_build(&t->config, s->vectors, s->rows, s->cancel, &t->built, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    t->vectors = mem_array(s->rows, row_bytes);
    if (t->vectors == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory to choose an index");
    }
    for (size_t i = 0; i < s->rows; i++) {
        const size_t from = t->built.order == NULL ? i : t->built.order[i];
        memcpy(t->vectors + i * t->config.dim, s->vectors + from * t->config.dim, row_bytes);
    }
    rc = index_open(&t->config, t->vectors, s->rows, slice_make(t->built.bytes, t->built.bytes_len),
                    &t->index, why);
    if (rc != SHOAL_OK || t->config.codec == INDEX_CODEC_NONE) {
        return rc;
    }
    return index_add_codes(t->index, &t->config, slice_make(t->built.codes, t->built.codes_len),
                           why);
}

static void trial_release(struct trial *t)
{
    index_close(t->index);
    index_built_release(&t->built);
    mem_free(t->vectors);
}

/* Asks all questions with one of the efforts. */
static enum shoal_err ask(struct trial *t, const struct index_sample *s, int which,
                          struct errbuf *why)
{
    size_t found = 0;
    const uint32_t effort = t->efforts[which];
    const uint64_t start_ns = clock_thread_cpu_ns();
    if (index__canceled(s->cancel)) {
        return err_set(why, SHOAL_ECANCELED, "the build was cancelled");
    }
    for (size_t i = 0; i < QUESTIONS; i++) {
        struct index_hit hits[K];
        size_t n = 0;
        const struct index_query q = {
            .vector = s->questions + i * s->config->dim, .k = K, .ef = effort, .nprobe = effort
        };
        enum shoal_err rc = index_search(t->index, &q, hits, &n, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        for (size_t j = 0; j < n; j++) {
            found += !distance_better(s->config->distance, s->truth[i], hits[j].score);
        }
    }
    const double us = (double)(clock_thread_cpu_ns() - start_ns) / 1e3 / QUESTIONS;
    t->us[which] = t->us[which] == 0 ? us : fmin(t->us[which], us);
    t->recalls[which] = (double)found / (QUESTIONS * K);
    return SHOAL_OK;
}

/* The least effort that finds enough. */
static enum shoal_err find_effort(struct trial *t, const struct index_sample *s, struct errbuf *why)
{
    t->efforts[ENOUGH] = t->config.kind == INDEX_HNSW ? K : 1;
    enum shoal_err rc = ask(t, s, ENOUGH, why);
    for (size_t i = 0; i < EFFORTS_MAX && rc == SHOAL_OK && t->recalls[ENOUGH] < CHOOSE_RECALL;
         i++) {
        const double more = fmax((double)t->efforts[ENOUGH] + 1, t->efforts[ENOUGH] * 1.15);
        t->efforts[BEFORE] = t->efforts[ENOUGH];
        t->recalls[BEFORE] = t->recalls[ENOUGH];
        t->us[BEFORE] = t->us[ENOUGH];
        t->us[ENOUGH] = 0;
        t->efforts[ENOUGH] = (uint32_t)more;
        rc = ask(t, s, ENOUGH, why);
    }
    return rc;
}

/* Microseconds of a search at CHOOSE_RECALL: between those of both efforts. */
static double us_at_recall(const struct trial *t)
{
    const double step = t->recalls[ENOUGH] - t->recalls[BEFORE];
    if (t->efforts[BEFORE] == 0 || t->recalls[ENOUGH] <= CHOOSE_RECALL || step <= 0) {
        return t->us[ENOUGH];
    }
    const double share = (CHOOSE_RECALL - t->recalls[BEFORE]) / step;
    return t->us[BEFORE] + share * (t->us[ENOUGH] - t->us[BEFORE]);
}

/* --- both kinds ------------------------------------------------------------------------------- */

enum { GRAPH, LISTS, KINDS };

static enum shoal_err trial_start(struct trial *t, const struct index_sample *s,
                                  enum index_kind kind, struct errbuf *why)
{
    t->config = *s->config;
    t->config.kind = kind;
    t->config.codec = index_codec_resolve(s->config->codec, kind, t->config.distance,
                                          t->config.dim);
    enum shoal_err rc = trial_build(t, s, why);
    return rc == SHOAL_OK ? find_effort(t, s, why) : rc;
}

/* Passes in turns, the best of which count: what else the machine does then slows both. */
static enum shoal_err compare(struct trial *trials, const struct index_sample *s,
                              struct errbuf *why)
{
    for (size_t i = 0; i < PASSES * KINDS; i++) {
        for (int which = BEFORE; which <= ENOUGH; which++) {
            struct trial *t = &trials[i % KINDS];
            enum shoal_err rc = t->efforts[which] == 0 ? SHOAL_OK : ask(t, s, which, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

/* Microseconds of a search with either kind, over so many of the rows. */
static enum shoal_err try_kinds(const struct index_config *config, const float *vectors,
                                size_t rows, size_t sample, const atomic_bool *cancel,
                                double us[KINDS], struct errbuf *why)
{
    struct index_sample s = { .config = config, .cancel = cancel, .rows = sample };
    struct trial trials[KINDS] = { 0 };
    enum shoal_err rc = sample_init(&s, vectors, rows, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = trial_start(&trials[GRAPH], &s, INDEX_HNSW, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = trial_start(&trials[LISTS], &s, INDEX_IVF_FLAT, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = compare(trials, &s, why);
done:
    for (size_t i = 0; i < KINDS; i++) {
        us[i] = us_at_recall(&trials[i]);
        trial_release(&trials[i]);
    }
    mem_free(s.vectors);
    mem_free(s.questions);
    return rc;
}

/* What a search takes over all rows, if it goes on growing as it does from the small sample to the
 * large one. */
static double us_over_all(double small_us, double large_us, size_t rows)
{
    const double growth = fmin(fmax(large_us / small_us, 1), SECOND_SHARE);
    const double times = (double)rows / (double)sample_rows(rows);
    return large_us * pow(growth, log(times) / log(SECOND_SHARE));
}

enum shoal_err index__choose(struct index_config *config, const float *vectors, size_t rows,
                             const atomic_bool *cancel, struct index_built *out, struct errbuf *why)
{
    assert(config->kind == INDEX_AUTO);
    const enum index_codec codec = index_codec_resolve(config->codec, INDEX_IVF_FLAT,
                                                       config->distance, config->dim);
    if (rows >= CHOOSE_LISTS_ROWS_MIN && config->group_of == NULL &&
        sketch_suits(INDEX_IVF_FLAT, codec, config->dim)) {
        config->kind = INDEX_IVF_FLAT;
        return SHOAL_OK;
    }
    if (rows < CHOOSE_ROWS_MIN || config->group_of != NULL) {
        config->kind = INDEX_HNSW;
        return SHOAL_OK;
    }
    double small[KINDS];
    double large[KINDS];
    const size_t sample = sample_rows(rows);
    enum shoal_err rc = try_kinds(config, vectors, rows, sample, cancel, large, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = try_kinds(config, vectors, rows, sample / SECOND_SHARE, cancel, small, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->graph_us = (float)us_over_all(small[GRAPH], large[GRAPH], rows);
    out->lists_us = (float)us_over_all(small[LISTS], large[LISTS], rows);
    config->kind = out->lists_us < out->graph_us ? INDEX_IVF_FLAT : INDEX_HNSW;
    log_info("index chosen", LOG_STR("index", index_kind_name(config->kind)), LOG_U64("rows", rows),
             LOG_F64("graph_us", (double)out->graph_us), LOG_F64("lists_us", (double)out->lists_us),
             LOG_F64("sample_graph_us", large[GRAPH]), LOG_F64("sample_lists_us", large[LISTS]));
    return SHOAL_OK;
}
