#include "slm/shrink/prune.h"

#include <math.h>
#include <string.h>

#define TRIAL_TEXTS 12
#define TRIAL_TOKENS 384
#define CANDIDATES 3

/* libllama derives some traits of a layer from its number: every fourth of SmolLM3 has no rotary
 * positions. Only a run of `period` layers can go without moving those. */
static const struct {
    const char *architecture;
    uint32_t period;
} families[] = {
    { "bert", 1 },    { "nomic-bert", 1 }, { "llama", 1 },  { "qwen2", 1 },   { "qwen3", 1 },
    { "granite", 1 }, { "phi3", 1 },       { "gemma2", 2 }, { "smollm3", 4 },
};

struct pruning {
    const struct measure_ops *ops;
    struct measure_run run;
    const char *scratch;
    size_t layers;
    size_t period;
    size_t first, end; /* These layers may go. */
    bool *removed;
    double losses[SHRINK_LAYERS_MAX]; /* of the last trial of the run that begins there */
    struct errbuf *why;
};

static uint32_t period_of(const struct tensor_file *source)
{
    const char *arch = gguf_head__string(source->head, "general.architecture");
    for (int64_t id = 0; id < gguf_get_n_kv(source->head); id++) {
        const char *key = gguf_get_key(source->head, id);
        if (gguf_get_kv_type(source->head, id) == GGUF_TYPE_ARRAY &&
            strncmp(key, arch, strlen(arch)) == 0 && strstr(key, ".classifier.") == NULL) {
            return 0; /* The layers have settings of their own. */
        }
    }
    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++) {
        if (strcmp(families[i].architecture, arch) == 0) {
            return families[i].period;
        }
    }
    return 0;
}

enum shoal_err prune__check(const struct shrink_config *config, const struct tensor_file *source,
                            struct errbuf *why)
{
    const uint32_t layers = tensor_file__number(source, "block_count");
    const uint32_t period = period_of(source);
    if (period == 0 || layers > SHRINK_LAYERS_MAX) {
        return err_set(why, SHOAL_EUNSUPPORTED, "layers of this %.32s model cannot be removed",
                       gguf_head__string(source->head, "general.architecture"));
    }
    const uint32_t most = config->base->kind == MODEL_GENERATOR && layers < 3 ? 0 : layers / 2;
    if (config->prune > most) {
        return err_set(why, SHOAL_EINVAL, "at most %u of its %u layers can be removed", most,
                       layers);
    }
    if (config->prune % period != 0) {
        return err_set(why, SHOAL_EINVAL,
                       "its layers repeat a pattern of %u: remove a multiple of that", period);
    }
    return SHOAL_OK;
}

/* Marks the next `period` layers from `at` on that are still there. False: too few are left. */
static bool mark_run(const struct pruning *p, size_t at, bool *marks)
{
    size_t left = p->period;
    if (marks[at]) {
        return false;
    }
    for (; at < p->end && left > 0; at++) {
        left -= marks[at] ? 0 : 1;
        marks[at] = true;
    }
    return left == 0;
}

/* A generator may have gigabytes, so it skips the layers in memory. */
static enum shoal_err try_without(struct pruning *p, size_t at)
{
    bool marks[SHRINK_LAYERS_MAX];
    memcpy(marks, p->removed, sizeof(marks));
    p->losses[at] = INFINITY;
    if (!mark_run(p, at, marks)) {
        return SHOAL_OK;
    }
    struct measure_run run = p->run;
    struct measure_result result;
    enum shoal_err rc = SHOAL_OK;
    measure__init(&result);
    if (run.config->base->kind == MODEL_GENERATOR) {
        run.skipped = marks;
    } else {
        struct rewrite plan;
        rc = rewrite__init(&plan, run.config, run.source);
        if (rc == SHOAL_OK) {
            rewrite__remove_layers(&plan, marks);
            rc = rewrite__write(&plan, p->scratch, NULL, p->why);
        }
        rewrite__release(&plan);
        run.file = (struct model_file){ .path = p->scratch };
    }
    rc = rc == SHOAL_OK ? p->ops->run(&run, &result, p->why) : rc;
    if (rc == SHOAL_OK) {
        p->losses[at] = p->ops->loss(run.reference, &result);
    }
    buf_release(&result.values);
    return rc;
}

/* Returns the layer with the least loss among those whose flag is as wanted, or `end`. */
static size_t least_loss(const struct pruning *p, const bool *is_tried, bool wanted)
{
    size_t best = p->end;
    for (size_t i = p->first; i < p->end; i++) {
        if (!p->removed[i] && is_tried[i] == wanted && isfinite(p->losses[i]) &&
            (best == p->end || p->losses[i] < p->losses[best])) {
            best = i;
        }
    }
    return best;
}

/* The first round tries every layer, and each later one the best candidates. */
static enum shoal_err remove_one_run(struct pruning *p, bool is_first)
{
    bool is_tried[SHRINK_LAYERS_MAX] = { false };
    const size_t trials = is_first ? p->end - p->first : CANDIDATES;
    for (size_t done = 0; done < trials;) {
        const size_t at = is_first ? p->first + done : least_loss(p, is_tried, false);
        if (at == p->end) {
            break;
        }
        shrink__progress(p->run.config, "trying layers", done, trials);
        TRY(try_without(p, at));
        is_tried[at] = true;
        done += is_first || isfinite(p->losses[at]);
    }
    const size_t best = least_loss(p, is_tried, true);
    return best < p->end && mark_run(p, best, p->removed)
               ? SHOAL_OK
               : err_set(p->why, SHOAL_EINVAL, "the model does not work with so few layers");
}

enum shoal_err prune__choose(const struct measure_run *whole, const char *scratch,
                             bool removed[SHRINK_LAYERS_MAX], struct errbuf *why)
{
    const enum model_kind kind = whole->config->base->kind;
    struct measure_result reference;
    struct pruning p = { .ops = measure__ops(kind),
                         .run = *whole,
                         .scratch = scratch,
                         .layers = tensor_file__number(whole->source, "block_count"),
                         .period = period_of(whole->source),
                         .why = why };
    /* A generator does not survive the loss of its first or its last layer. */
    p.first = kind == MODEL_GENERATOR ? 1 : 0;
    p.end = p.layers - p.first;
    p.removed = removed;
    p.run.texts_len = whole->texts_len < TRIAL_TEXTS ? whole->texts_len : TRIAL_TEXTS;
    p.run.tokens_max = TRIAL_TOKENS;
    measure__init(&reference);
    enum shoal_err rc = p.ops->run(&p.run, &reference, why);
    p.run.reference = &reference;
    for (size_t gone = 0; rc == SHOAL_OK && gone < whole->config->prune; gone += p.period) {
        rc = remove_one_run(&p, gone == 0);
    }
    buf_release(&reference.values);
    return rc;
}
