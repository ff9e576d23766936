/* A generator reads each passage alone, and predicts each token from those before it. The first
 * model's likeliest tokens are kept for each place. The divergence of Kullback and Leibler is
 * computed over those and one class for all others. */
#include "base/mem.h"
#include "slm/model.h"
#include "slm/shrink/measure.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_TOKENS_MAX 128 /* Each has a row of logits, which may take 1 MB. */
#define LIKELIEST 8
#define TIMED_TURNS 3
#define TIMED_WRITES 16
#define LAYER_OUTPUT "l_out-"
/* Tokens that are so far below the best add nothing to the sum of probabilities. */
#define LOGIT_RANGE 20

/* What a model says at one place. It has only floats, which hold the ids exactly. */
struct prediction {
    float actual; /* the log-probability of the token that follows */
    float best;   /* the id of the likeliest token */
    float ids[LIKELIEST];
    float logprobs[LIKELIEST];
};

struct generator_probe {
    const struct measure_run *run;
    struct model model;
    struct model_context context;
    struct buf state;  /* the output of the last layer that was not skipped */
    size_t skips;      /* how often a layer was skipped */
    enum shoal_err rc; /* of watching the graph */
};

/* --- watching the graph ----------------------------------------------------------------------- */

static int64_t weights_of(const struct measure_run *run, const struct ggml_tensor *t)
{
    const bool is_wanted = run->importance != NULL && t->op == GGML_OP_MUL_MAT &&
                           t->src[1]->type == GGML_TYPE_F32 && ggml_is_contiguous(t->src[1]);
    return is_wanted ? gguf_find_tensor(run->source->head, t->src[0]->name) : -1;
}

/* A column matters as much as its inputs are large, as in llama.cpp's importance matrix. */
static enum shoal_err add_importance(const struct ggml_tensor *input, float **sums)
{
    const size_t cols = (size_t)input->ne[0];
    const float *values = input->data;
    *sums = *sums != NULL ? *sums : mem_calloc(cols, sizeof(**sums));
    if (*sums == NULL) {
        return SHOAL_ENOMEM;
    }
    for (int64_t row = 0; row < ggml_nrows(input); row++, values += cols) {
        for (size_t i = 0; i < cols; i++) {
            (*sums)[i] += values[i] * values[i] + 1e-9F;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err pass_layer(struct generator_probe *p, struct ggml_tensor *output)
{
    const size_t layer = strtoul(output->name + strlen(LAYER_OUTPUT), NULL, 10);
    if (layer < SHRINK_LAYERS_MAX && p->run->skipped[layer] && p->state.len > 0 &&
        p->state.len == ggml_nbytes(output)) {
        memcpy(output->data, p->state.data, p->state.len);
        p->skips++;
        return SHOAL_OK;
    }
    buf_reset(&p->state);
    return buf_append(&p->state, output->data, ggml_nbytes(output));
}

/* libllama first asks whether a node is wanted, and calls again when it has computed it. */
static bool on_node(struct ggml_tensor *t, bool asks, void *arg)
{
    struct generator_probe *p = arg;
    const int64_t weights = weights_of(p->run, t);
    const bool is_output = p->run->skipped != NULL &&
                           strncmp(t->name, LAYER_OUTPUT, strlen(LAYER_OUTPUT)) == 0;
    if (asks) {
        return weights >= 0 || is_output;
    }
    if (p->rc == SHOAL_OK && weights >= 0) {
        p->rc = add_importance(t->src[1], &p->run->importance[weights]);
    } else if (p->rc == SHOAL_OK && is_output) {
        p->rc = pass_layer(p, t);
    }
    return true;
}

/* --- running ---------------------------------------------------------------------------------- */

static enum shoal_err decode(struct generator_probe *p, const llama_token *tokens, size_t first,
                             size_t end, bool has_all_logits, struct errbuf *why)
{
    struct model_batch *batch = &p->context.batch;
    if (first == 0) {
        llama_memory_clear(llama_get_memory(p->context.ctx), true);
    }
    batch->n_tokens = 0;
    for (size_t i = first; i < end; i++) {
        model__batch_put(batch, tokens[i], (llama_pos)i, 0, has_all_logits || i + 1 == end);
    }
    if (model__decode(&p->context) != 0) {
        return err_set(why, SHOAL_EIO, "the model failed on a text");
    }
    llama_synchronize(p->context.ctx);
    return p->rc;
}

static struct prediction predict(const float *logits, size_t len, llama_token actual,
                                 const struct prediction *reference)
{
    size_t top[LIKELIEST] = { 0 };
    size_t found = 0;
    for (size_t id = 0; id < len; id++) {
        if (found == LIKELIEST && logits[id] <= logits[top[LIKELIEST - 1]]) {
            continue;
        }
        size_t at = found < LIKELIEST ? found++ : LIKELIEST - 1;
        for (; at > 0 && logits[id] > logits[top[at - 1]]; at--) {
            top[at] = top[at - 1];
        }
        top[at] = id;
    }
    const float best = logits[top[0]];
    double sum = 0;
    for (size_t id = 0; id < len; id++) {
        sum += logits[id] < best - LOGIT_RANGE ? 0 : (double)expf(logits[id] - best);
    }
    const float total = best + (float)log(sum);
    struct prediction out = { .actual = logits[actual] - total, .best = (float)top[0] };
    for (size_t i = 0; i < LIKELIEST; i++) {
        out.ids[i] = reference != NULL ? reference->ids[i] : (float)top[i];
        out.logprobs[i] = logits[(size_t)out.ids[i]] - total;
    }
    return out;
}

static const struct prediction *predictions(const struct measure_result *r, size_t *len)
{
    *len = r->values.len / sizeof(struct prediction);
    return (const void *)r->values.data;
}

static enum shoal_err read_text(struct generator_probe *p, struct slice text,
                                struct measure_result *out, struct errbuf *why)
{
    const size_t vocabulary = (size_t)llama_vocab_n_tokens(p->model.vocab);
    llama_token *tokens = NULL;
    size_t len = 0;
    enum shoal_err rc = model__tokenize(&p->model, text, true, false, &tokens, &len);
    len = len < TEXT_TOKENS_MAX ? len : TEXT_TOKENS_MAX;
    rc = rc == SHOAL_OK && len > 1 ? decode(p, tokens, 0, len, true, why) : rc;
    for (size_t i = 0; rc == SHOAL_OK && i + 1 < len; i++) {
        size_t known = 0;
        const size_t at = out->values.len / sizeof(struct prediction);
        const struct prediction *reference = p->run->reference == NULL
                                                 ? NULL
                                                 : predictions(p->run->reference, &known);
        const struct prediction made = predict(llama_get_logits_ith(p->context.ctx, (int32_t)i),
                                               vocabulary, tokens[i + 1],
                                               at < known ? &reference[at] : NULL);
        rc = isfinite(made.actual) ? buf_append(&out->values, &made, sizeof(made))
                                   : err_set(why, SHOAL_EIO, "the model computes NaN or infinity");
    }
    mem_free(tokens);
    return rc;
}

/* Which tokens they are has no bearing on the time. The best turn counts. */
static enum shoal_err time_model(struct generator_probe *p, double speeds[2], struct errbuf *why)
{
    const llama_token tokens[TEXT_TOKENS_MAX + TIMED_WRITES] = { 0 };
    enum shoal_err rc = SHOAL_OK;
    for (size_t turn = 0; rc == SHOAL_OK && turn < TIMED_TURNS; turn++) {
        const double begun_s = measure__cpu_s();
        rc = decode(p, tokens, 0, TEXT_TOKENS_MAX, false, why);
        const double read_s = measure__cpu_s();
        for (size_t i = 0; rc == SHOAL_OK && i < TIMED_WRITES; i++) {
            rc = decode(p, tokens, TEXT_TOKENS_MAX + i, TEXT_TOKENS_MAX + i + 1, false, why);
        }
        speeds[0] = fmax(speeds[0], TEXT_TOKENS_MAX / fmax(read_s - begun_s, 1e-9));
        speeds[1] = fmax(speeds[1], TIMED_WRITES / fmax(measure__cpu_s() - read_s, 1e-9));
    }
    return rc;
}

static enum shoal_err run_generator(const struct measure_run *run, struct measure_result *out,
                                    struct errbuf *why)
{
    struct generator_probe p = { .run = run };
    struct llama_context_params params = llama_context_default_params();
    params.n_ctx = 2 * TEXT_TOKENS_MAX;
    params.n_batch = params.n_ubatch = TEXT_TOKENS_MAX;
    params.n_threads = params.n_threads_batch = (int32_t)model__threads(run->config->threads);
    params.cb_eval = run->skipped != NULL || run->importance != NULL ? on_node : NULL;
    params.cb_eval_user_data = &p;
    buf_init(&p.state, (size_t)1 << 30);
    enum shoal_err rc = model__open(&run->file, &p.model, why);
    rc = rc == SHOAL_OK ? model__context_init(&p.model, &params, &p.context, why) : rc;
    size_t tokens = 0;
    while (rc == SHOAL_OK && out->texts_len < run->texts_len && tokens < run->tokens_max) {
        shrink__progress(run->config, run->step, tokens, run->tokens_max);
        rc = read_text(&p, run->texts[out->texts_len++], out, why);
        (void)predictions(out, &tokens);
    }
    if (rc == SHOAL_OK && tokens == 0) {
        rc = err_set(why, SHOAL_EINVAL, "the texts are too short");
    } else if (rc == SHOAL_OK && run->skipped != NULL && p.skips == 0) {
        rc = err_set(why, SHOAL_EUNSUPPORTED, "the model's layers cannot be told apart");
    }
    rc = rc == SHOAL_OK && run->is_timed ? time_model(&p, out->speeds, why) : rc;
    buf_release(&p.state);
    model__context_release(&p.context);
    model__release(&p.model);
    return rc;
}

/* --- comparing -------------------------------------------------------------------------------- */

static double divergence(const struct measure_result *before, const struct measure_result *after)
{
    size_t len = 0;
    const struct prediction *a = predictions(before, &len);
    const struct prediction *b = predictions(after, &len);
    double sum = 0;
    for (size_t at = 0; at < len; at++) {
        double rest_a = 1;
        double rest_b = 1;
        for (size_t i = 0; i < LIKELIEST; i++) {
            const double p = exp((double)a[at].logprobs[i]);
            sum += p * (double)(a[at].logprobs[i] - b[at].logprobs[i]);
            rest_a -= p;
            rest_b -= exp((double)b[at].logprobs[i]);
        }
        sum += rest_a > 0 ? rest_a * log(rest_a / fmax(rest_b, 1e-9)) : 0;
    }
    return sum / (double)len;
}

static enum shoal_err report(const struct measure_run *run, const struct measure_result *after,
                             struct shrink_report *out)
{
    const struct measure_result *before = run->reference;
    size_t len = 0;
    const struct prediction *a = predictions(before, &len);
    const struct prediction *b = predictions(after, &len);
    double surprise[2] = { 0, 0 };
    double same = 0;
    for (size_t at = 0; at < len; at++) {
        surprise[0] -= (double)a[at].actual / (double)len;
        surprise[1] -= (double)b[at].actual / (double)len;
        same += a[at].best == b[at].best;
    }
    measure__add(out, (struct shrink_figure){ FIGURE_SPEED, "reading", "tokens read a CPU second",
                                              before->speeds[0], after->speeds[0] });
    measure__add(out,
                 (struct shrink_figure){ FIGURE_SPEED, "writing", "tokens written a CPU second",
                                         before->speeds[1], after->speeds[1] });
    measure__add(out, (struct shrink_figure){ FIGURE_PERPLEXITY, "perplexity", "perplexity",
                                              exp(surprise[0]), exp(surprise[1]) });
    measure__add(out, (struct shrink_figure){ FIGURE_AGREEMENT, "same", "same next token", 1,
                                              same / (double)len });
    return SHOAL_OK;
}

const struct measure_ops measure__generator = { run_generator, divergence, report };
