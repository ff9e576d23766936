#include "slm/encoder/encoder_pass.h"

#include "base/mem.h"
#include "slm/encoder/bert_pass.h"

#include <math.h>
#include <string.h>

static enum shoal_err init_llama(struct encoder_pass *p, const struct model *m,
                                 const struct encoder_pass_config *config, struct errbuf *why)
{
    struct llama_context_params params = llama_context_default_params();
    params.n_ctx = params.n_batch = params.n_ubatch = config->tokens_max;
    params.n_seq_max = config->texts_max;
    params.n_threads = params.n_threads_batch = (int32_t)config->threads;
    params.embeddings = true;
    params.pooling_type = config->pooling;
    params.kv_unified = true; /* One text may use the whole context. */
    params.no_perf = true;
    TRY(model__context_init(m, &params, &p->context, why));
    p->pooling = llama_pooling_type(p->context.ctx);
    return SHOAL_OK;
}

enum shoal_err encoder_pass__init(struct encoder_pass *p, const struct model *m,
                                  const struct encoder_pass_config *config, struct errbuf *why)
{
    if (m->bert == NULL) {
        return init_llama(p, m, config, why);
    }
    p->bert = m->bert;
    p->pooling = config->pooling == LLAMA_POOLING_TYPE_UNSPECIFIED ? m->bert->pooling
                                                                   : config->pooling;
    if (p->pooling == LLAMA_POOLING_TYPE_RANK &&
        (m->bert->pooler.len != m->bert->dim || m->bert->classifier.rows == NULL)) {
        return err_set(why, SHOAL_EINVAL, "the file of %s lacks a part of its classifier",
                       m->info.name);
    }
    p->context.batch.tokens = mem_array(config->tokens_max, sizeof(struct model_token));
    p->outputs = mem_array(config->texts_max + 2, m->bert->width_max * sizeof(*p->outputs));
    if (p->context.batch.tokens == NULL || p->outputs == NULL) {
        return SHOAL_ENOMEM;
    }
    return bert_pass__new(m->bert, config->tokens_max, config->threads, &p->bert_pass, why);
}

void encoder_pass__release(struct encoder_pass *p)
{
    model__context_release(&p->context);
    bert_pass__free(p->bert_pass);
    mem_free(p->outputs);
}

/* Applies a small linear layer in floats. `row` is scratch. */
static void apply(const struct bert_table *table, const float *in, float *out, float *row)
{
    for (size_t i = 0; i < table->len; i++) {
        bert__table_row(table, i, row);
        out[i] = table->bias == NULL ? 0 : table->bias[i];
        for (size_t f = 0; f < table->cols; f++) {
            out[i] += row[f] * in[f];
        }
    }
}

static float gelu(float x)
{
    return x / 2 * (1 + erff(x / sqrtf(2)));
}

/* Applies a norm without bias to one vector. A zeroed norm does nothing. */
static void normalize(const struct tile_norm *norm, float *x)
{
    float mean = 0;
    float variance = 0;
    for (size_t f = 0; f < norm->dim; f++) {
        mean += x[f] / (float)norm->dim;
    }
    for (size_t f = 0; f < norm->dim; f++) {
        variance += (x[f] - mean) * (x[f] - mean) / (float)norm->dim;
    }
    for (size_t f = 0; f < norm->dim; f++) {
        x[f] = (x[f] - mean) / sqrtf(variance + norm->epsilon) * norm->weight[f];
    }
}

/* Returns how the tokens become one vector, which a classifier then reads. */
static enum llama_pooling_type token_pooling(const struct encoder_pass *p)
{
    if (p->pooling != LLAMA_POOLING_TYPE_RANK) {
        return p->pooling;
    }
    return p->bert->classifies_mean ? LLAMA_POOLING_TYPE_MEAN : LLAMA_POOLING_TYPE_CLS;
}

/* Pools the states of a text's `len` tokens into `out`, behind which lies scratch. */
static void pool_text(const struct encoder_pass *p, const float *states, size_t len, float *out)
{
    const size_t dim = p->bert->dim;
    float *pooled = out + p->bert->width_max;
    float *row = pooled + p->bert->width_max;
    if (token_pooling(p) == LLAMA_POOLING_TYPE_MEAN) {
        memset(out, 0, dim * sizeof(*out));
        for (size_t t = 0; t < len; t++) {
            for (size_t f = 0; f < dim; f++) {
                out[f] += states[t * dim + f] / (float)len;
            }
        }
    } else {
        const size_t t = p->pooling == LLAMA_POOLING_TYPE_LAST ? len - 1 : 0;
        memcpy(out, states + t * dim, dim * sizeof(*out));
    }
    if (p->pooling == LLAMA_POOLING_TYPE_RANK) {
        const bool has_gelu = p->bert->relative != NULL || p->bert->is_modern;
        apply(&p->bert->pooler, out, pooled, row);
        for (size_t f = 0; f < dim; f++) {
            pooled[f] = has_gelu ? gelu(pooled[f]) : tanhf(pooled[f]);
        }
        normalize(&p->bert->pooler_norm, pooled);
        apply(&p->bert->classifier, pooled, out, row);
    }
    for (const struct bert_dense *d = p->bert->dense; d < p->bert->dense + p->bert->dense_len;
         d++) {
        apply(&d->weights, out, pooled, row);
        for (size_t f = 0; f < d->weights.len; f++) {
            out[f] = d->has_tanh ? tanhf(pooled[f]) : pooled[f];
        }
    }
}

bool encoder_pass__run(struct encoder_pass *p)
{
    const struct model_batch *batch = &p->context.batch;
    if (p->bert == NULL) {
        /* A decoder that is used as an encoder would remember the batch before. */
        llama_memory_clear(llama_get_memory(p->context.ctx), false);
        return model__decode(&p->context) == 0;
    }
    const size_t len = (size_t)batch->n_tokens;
    const bool is_first_enough = !p->wants_all_states && token_pooling(p) == LLAMA_POOLING_TYPE_CLS;
    p->states = bert_pass__run(p->bert_pass, batch,
                               is_first_enough ? len - (size_t)batch->tokens[len - 1].pos : len,
                               p->second_type_from);
    float *out = p->outputs;
    for (size_t end = 1; p->pooling != LLAMA_POOLING_TYPE_NONE && end <= len; end++) {
        if (end == len || batch->tokens[end].pos == 0) {
            const size_t text_len = (size_t)batch->tokens[end - 1].pos + 1;
            pool_text(p, p->states + (end - text_len) * p->bert->dim, text_len, out);
            out += p->bert->width_max;
        }
    }
    return true;
}

const float *encoder_pass__output(const struct encoder_pass *p, size_t i)
{
    const bool is_pooled = p->pooling != LLAMA_POOLING_TYPE_NONE;
    if (p->bert != NULL) {
        return is_pooled ? p->outputs + i * p->bert->width_max : p->states + i * p->bert->dim;
    }
    return is_pooled ? llama_get_embeddings_seq(p->context.ctx, (llama_seq_id)i)
                     : llama_get_embeddings_ith(p->context.ctx, (int32_t)i);
}
