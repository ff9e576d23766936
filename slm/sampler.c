#include "slm/sampler.h"

#include "base/mem.h"

#include <math.h>

#define PENALTY_MAX 2.0F
#define REPEAT_PENALTY_MAX 10.0F
#define REPEAT_LAST_N_DEFAULT 64
#define BIAS_MAX 100.0F
#define HISTORY_BYTES_MAX (64u << 20)
/* A grammar is asked about tokens down to this far below the best that it allows, times the
 * temperature. Each of the others is over 20,000 times less likely. */
#define LOGIT_SPAN 10.0F

/* The comparisons are written so that NaN fails. */
static enum shoal_err check(const struct sampler_params *params, int32_t vocab_len,
                            struct errbuf *why)
{
    const struct sampling_options *o = &params->options;
    const struct {
        const char *name;
        float value, min, max;
    } ranges[] = {
        { "temperature", params->temperature, 0, SAMPLER_TEMPERATURE_MAX },
        { "top_p", params->top_p, 0, 1 },
        { "min_p", o->min_p, 0, 1 },
        { "presence_penalty", o->presence_penalty, -PENALTY_MAX, PENALTY_MAX },
        { "frequency_penalty", o->frequency_penalty, -PENALTY_MAX, PENALTY_MAX },
        { "repeat_penalty", o->repeat_penalty, 0, REPEAT_PENALTY_MAX },
    };
    for (size_t i = 0; i < sizeof(ranges) / sizeof(*ranges); i++) {
        if (!(ranges[i].value >= ranges[i].min && ranges[i].value <= ranges[i].max)) {
            return err_set(why, SHOAL_EINVAL, "%s: from %g to %g", ranges[i].name,
                           (double)ranges[i].min, (double)ranges[i].max);
        }
    }
    if (o->biases_len > CHAT_LOGIT_BIASES_MAX) {
        return err_set(why, SHOAL_EINVAL, "logit_bias: at most %d tokens", CHAT_LOGIT_BIASES_MAX);
    }
    for (size_t i = 0; i < o->biases_len; i++) {
        if (o->biases[i].token >= (uint32_t)vocab_len || !(fabsf(o->biases[i].bias) <= BIAS_MAX)) {
            return err_set(why, SHOAL_EINVAL,
                           "logit_bias: this model has the tokens 0 to %d, and a bias is from -100 "
                           "to 100",
                           vocab_len - 1);
        }
    }
    return SHOAL_OK;
}

static bool chain_add(struct llama_sampler *chain, struct llama_sampler *part)
{
    if (part == NULL) {
        return false;
    }
    llama_sampler_chain_add(chain, part); /* takes it */
    return true;
}

static bool make_chain(struct sampler *s)
{
    const struct sampler_params *params = &s->params;
    struct llama_sampler_chain_params chain_params = llama_sampler_chain_default_params();
    chain_params.no_perf = true;
    s->chain = llama_sampler_chain_init(chain_params);
    bool ok = s->chain != NULL && chain_add(s->chain, llama_sampler_init_temp(params->temperature));
    if (ok && params->top_k > 0 && params->top_k < (uint32_t)llama_vocab_n_tokens(s->vocab)) {
        ok = chain_add(s->chain, llama_sampler_init_top_k((int32_t)params->top_k));
    }
    if (ok && params->top_p > 0 && params->top_p < 1) {
        ok = chain_add(s->chain, llama_sampler_init_top_p(params->top_p, 1));
    }
    if (ok && params->options.min_p > 0) {
        ok = chain_add(s->chain, llama_sampler_init_min_p(params->options.min_p, 1));
    }
    /* libllama takes one value of the seed for "draw one yourself": it must repeat like any. */
    const uint32_t seed = params->seed == LLAMA_DEFAULT_SEED ? 0 : params->seed;
    return ok && chain_add(s->chain, llama_sampler_init_dist(seed));
}

enum shoal_err sampler__init(struct sampler *s, const struct sampler_params *params,
                             const struct llama_vocab *vocab, const struct chat_tokens *prompt,
                             struct grammar *grammar, struct errbuf *why)
{
    *s = (struct sampler){ .vocab = vocab, .grammar = grammar };
    buf_init(&s->history, HISTORY_BYTES_MAX);
    const enum shoal_err rc = check(params, llama_vocab_n_tokens(vocab), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct sampling_options *o = &s->params.options;
    struct logit_bias *biases = mem_calloc(params->options.biases_len + 1, sizeof(*biases));
    s->params = *params;
    o->biases = biases;
    for (size_t i = 0; biases != NULL && i < o->biases_len; i++) {
        biases[i] = params->options.biases[i];
    }
    o->repeat_penalty = o->repeat_penalty == 0 ? 1 : o->repeat_penalty;
    o->repeat_last_n = o->repeat_last_n == 0 ? REPEAT_LAST_N_DEFAULT : o->repeat_last_n;
    const size_t before = prompt->len - prompt->begun_len;
    s->prompt_len = before < o->repeat_last_n ? before : o->repeat_last_n;
    if (prompt->len > 0) {
        (void)buf_append(&s->history, prompt->tokens + before - s->prompt_len,
                         (s->prompt_len + prompt->begun_len) * sizeof(llama_token));
    }
    return biases != NULL && s->history.failed == SHOAL_OK &&
                   (params->temperature == 0 || make_chain(s))
               ? SHOAL_OK
               : SHOAL_ENOMEM;
}

void sampler__release(struct sampler *s)
{
    if (s->chain != NULL) {
        llama_sampler_free(s->chain);
    }
    mem_free((void *)s->params.options.biases);
    mem_free(s->candidates);
    buf_release(&s->history);
    *s = (struct sampler){ .chain = NULL };
}

static llama_token_data *candidate_at(const struct sampler *s, size_t place)
{
    llama_token token = 0;
    memcpy(&token, s->history.data + place * sizeof(token), sizeof(token));
    return &s->candidates[token];
}

/* A candidate's probability, which is not known yet, marks that it has had a penalty. */
static void penalize(struct sampler *s)
{
    const struct sampling_options *o = &s->params.options;
    const size_t len = s->history.len / sizeof(llama_token);
    for (size_t i = len > o->repeat_last_n ? len - o->repeat_last_n : 0; i < len; i++) {
        llama_token_data *c = candidate_at(s, i);
        if (c->p == 0) {
            c->logit = c->logit > 0 ? c->logit / o->repeat_penalty : c->logit * o->repeat_penalty;
        }
        c->p = 1;
    }
    for (size_t i = s->prompt_len; i < len; i++) {
        llama_token_data *c = candidate_at(s, i);
        c->logit -= o->frequency_penalty + (c->p < 2 ? o->presence_penalty : 0);
        c->p = 2;
    }
}

static size_t fill_candidates(struct sampler *s, const float *logits)
{
    const struct sampling_options *o = &s->params.options;
    const llama_token len = llama_vocab_n_tokens(s->vocab);
    int32_t suppressed_len = 0;
    const llama_token *suppressed = llama_vocab_get_suppress_tokens(s->vocab, &suppressed_len);
    for (llama_token i = 0; i < len; i++) {
        s->candidates[i] = (llama_token_data){ i, isnan(logits[i]) ? -INFINITY : logits[i], 0 };
    }
    penalize(s);
    for (size_t i = 0; i < o->biases_len; i++) {
        const struct logit_bias b = o->biases[i];
        s->candidates[b.token].logit += b.bias == -BIAS_MAX ? -INFINITY : b.bias;
    }
    for (int32_t i = 0; i < suppressed_len; i++) {
        if (suppressed[i] >= 0 && suppressed[i] < len) {
            s->candidates[suppressed[i]].logit = -INFINITY;
        }
    }
    return (size_t)len;
}

/* Returns the likeliest candidate, or one with the logit -INFINITY. */
static llama_token_data likeliest(const llama_token_data *candidates, size_t len)
{
    llama_token_data best = { LLAMA_TOKEN_NULL, -INFINITY, 0 };
    for (const llama_token_data *c = candidates; c < candidates + len; c++) {
        if (c->logit > best.logit || (c->logit == best.logit && c->id < best.id)) {
            best = *c;
        }
    }
    return best;
}

/* Chooses among the first candidates, which it leaves in disorder. May return LLAMA_TOKEN_NULL. */
static llama_token choose(struct sampler *s, size_t len)
{
    const llama_token best = likeliest(s->candidates, len).id;
    llama_token_data_array array = { .data = s->candidates, .size = len, .selected = -1 };
    if (best == LLAMA_TOKEN_NULL || s->chain == NULL) {
        return best;
    }
    return llama_common__filter(s->chain, &array) && array.selected >= 0
               ? array.data[array.selected].id
               : LLAMA_TOKEN_NULL;
}

/* Moves the candidates above the floor to the front, and returns their number. */
static size_t gather(llama_token_data *candidates, size_t len, float floor)
{
    size_t gathered = 0;
    for (size_t i = 0; i < len; i++) {
        const llama_token_data c = candidates[i];
        if (c.logit > floor) {
            candidates[i] = candidates[gathered];
            candidates[gathered++] = c;
        }
    }
    return gathered;
}

/* Puts the candidates that the grammar allows first, and returns their number. */
static size_t find_allowed(struct sampler *s, size_t len)
{
    llama_token_data *all = s->candidates;
    const float span = LOGIT_SPAN * s->params.temperature;
    size_t checked = 0;
    float width = 1;
    len = grammar__sift(s->grammar, all, len) ? gather(all, len, -INFINITY) : 0;
    while (checked < len) {
        const float best = likeliest(all, checked).logit;
        const float next = likeliest(all + checked, len - checked).logit;
        if (next < best - span) {
            break;
        }
        width *= 2;
        size_t more = gather(all + checked, len - checked, next - width);
        more = more == 0 ? len - checked : more;
        if (!grammar__filter(s->grammar, all + checked, more)) {
            return 0;
        }
        checked += more;
    }
    return gather(all, checked, -INFINITY);
}

enum shoal_err sampler__pick(struct sampler *s, const float *logits, llama_token *out,
                             struct errbuf *why)
{
    if (s->candidates == NULL) {
        s->candidates = mem_calloc((size_t)llama_vocab_n_tokens(s->vocab), sizeof(*s->candidates));
        if (s->candidates == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    llama_token_data drawn = { .id = choose(s, fill_candidates(s, logits)) };
    if (drawn.id == LLAMA_TOKEN_NULL) {
        return err_set(why, SHOAL_EIO, "the model gives no token");
    }
    if (s->grammar != NULL && (!grammar__filter(s->grammar, &drawn, 1) || isinf(drawn.logit))) {
        drawn.id = choose(s, find_allowed(s, fill_candidates(s, logits)));
    }
    if (drawn.id == LLAMA_TOKEN_NULL ||
        (s->grammar != NULL && !grammar__accept(s->grammar, drawn.id))) {
        return err_set(why, SHOAL_EIO, "the model has no token that the grammar allows");
    }
    *out = drawn.id;
    return buf_append(&s->history, out, sizeof(*out));
}
