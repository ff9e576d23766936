/* Measure: what a model makes of some passages, how fast, and how that differs from another
 * model's results. Private to the directory.
 *
 * The user's texts have no labels. A generator is judged by how well it predicts them, and an
 * encoder by a task that is made of each passage and one of its sentences.
 *
 * Threads: one. */
#ifndef SHOAL_SLM_SHRINK_MEASURE_H
#define SHOAL_SLM_SHRINK_MEASURE_H

#include "base/buf.h"
#include "slm/shrink/rewrite.h"

#include <assert.h>
#include <time.h>

struct measure_result {
    struct buf values; /* floats, in an order that the kind of model knows */
    size_t texts_len;  /* that were read */
    double speeds[2];  /* a CPU second: a generator's tokens read and written, or passages */
};

struct measure_run {
    const struct shrink_config *config;
    struct model_file file;
    const struct slice *texts;
    size_t texts_len;
    const char *step; /* for the config's progress, or NULL */
    /* the first model's result on the same texts; NULL if this is the first model */
    const struct measure_result *reference;

    /* The rest is for generators. */
    size_t tokens_max;   /* No further text is begun after so many. */
    bool is_timed;       /* Speeds are measured. */
    const bool *skipped; /* layers that pass their input on; may be NULL */
    /* If this is set, importance[i] gets the sum of the squared inputs of each column of the
     * source's tensor i, for mem_free. It stays NULL for a tensor that multiplies nothing. */
    float **importance;
    const struct tensor_file *source;
};

struct measure_ops {
    /* Fills a result that measure__init has prepared. The errors are those of opening the model. */
    enum shoal_err (*run)(const struct measure_run *run, struct measure_result *out,
                          struct errbuf *why);
    /* Returns how far the second result is from the first; 0 if they are equal. */
    double (*loss)(const struct measure_result *before, const struct measure_result *after);
    /* Adds the figures of speed and quality of a run with a reference. SHOAL_ENOMEM. */
    enum shoal_err (*report)(const struct measure_run *run, const struct measure_result *after,
                             struct shrink_report *out);
};

extern const struct measure_ops measure__generator;
extern const struct measure_ops measure__embedder;
extern const struct measure_ops measure__cross_encoder; /* rerankers, readers and entailment */

static inline const struct measure_ops *measure__ops(enum model_kind kind)
{
    if (kind == MODEL_GENERATOR) {
        return &measure__generator;
    }
    return kind == MODEL_EMBEDDER ? &measure__embedder : &measure__cross_encoder;
}

/* The caller releases r->values. */
static inline void measure__init(struct measure_result *r)
{
    *r = (struct measure_result){ .texts_len = 0 };
    buf_init(&r->values, (size_t)1 << 30);
}

static inline const float *measure__floats(const struct measure_result *r)
{
    return (const void *)r->values.data;
}

static inline void measure__add(struct shrink_report *report, struct shrink_figure figure)
{
    assert(report->figures_len < SHRINK_FIGURES_MAX);
    report->figures[report->figures_len++] = figure;
}

/* CPU time is that of all threads, and is hardly moved by other work on the machine. */
static inline double measure__cpu_s(void)
{
    struct timespec t = { 0 };
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

#endif
