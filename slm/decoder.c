#include "slm/decoder.h"

#include "base/log.h"
#include "base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CELLS_AT_FIRST 1024

static llama_memory_t memory_of(const struct decoder *d)
{
    return llama_get_memory(d->context.ctx);
}

static bool read_setting(const struct model *m, const char *name, char *out, size_t size)
{
    char key[96];
    (void)snprintf(key, sizeof(key), "%s.%s", m->info.arch, name);
    return llama_model_meta_val_str(m->llama, key, out, size) > 0;
}

/* A model with LongRoPE (Phi-3) encodes positions in one way up to its original length and in
 * another beyond it, and libllama chooses by the size of the context. Its context must not grow
 * across that length, or the keys that it has would no longer fit. */
static uint32_t cells_at_first(const struct model *m, uint32_t cells_max)
{
    char text[32];
    uint64_t cells = CELLS_AT_FIRST;
    const bool is_yarn = read_setting(m, "rope.scaling.type", text, sizeof(text)) &&
                         strcmp(text, "yarn") == 0;
    if (!is_yarn && read_setting(m, "rope.scaling.original_context_length", text, sizeof(text))) {
        const uint64_t original = strtoull(text, NULL, 10);
        cells = original >= cells && original < cells_max ? original + 1 : cells;
    }
    return cells < cells_max ? (uint32_t)cells : cells_max;
}

enum shoal_err decoder__init(struct decoder *d, const struct model *model,
                             const struct decoder_config *config, struct errbuf *why)
{
    *d = (struct decoder){
        .model = model,
        .params = llama_context_default_params(),
        .cells_max = config->cells_max,
        .is_divisible = !llama_model_is_recurrent(model->llama) &&
                        !llama_model_is_hybrid(model->llama) &&
                        llama_model_n_swa(model->llama) == 0,
        .spare = (llama_seq_id)config->sequences,
    };
    struct llama_context_params *p = &d->params;
    /* The parts of a split model have no room for two contexts, so it does not grow. */
    p->n_ctx = model->split != NULL ? config->cells_max : cells_at_first(model, config->cells_max);
    p->n_batch = p->n_ubatch = config->batch_tokens_max;
    p->n_seq_max = config->sequences + (d->is_divisible ? 1 : 0);
    p->n_outputs_max = config->outputs_max > p->n_seq_max ? config->outputs_max : p->n_seq_max;
    p->n_threads = p->n_threads_batch = (int32_t)config->threads;
    /* ggml's fast attention needs float16. With bfloat16, a token at position 1,500 takes twice as
     * long to read and to write. */
    p->type_k = p->type_v = GGML_TYPE_F16;
    p->kv_unified = true; /* A long request may use what short ones do not. */
    p->no_perf = true;
    p->abort_callback = config->abort;
    p->abort_callback_data = config->abort_arg;
    TRY(model__context_init(model, p, &d->context, why));
    if (memory_of(d) == NULL || llama_pooling_type(d->context.ctx) > LLAMA_POOLING_TYPE_NONE) {
        return err_set(why, SHOAL_EINVAL, "%s is no generating model", model->info.name);
    }
    return SHOAL_OK;
}

void decoder__release(struct decoder *d)
{
    model__context_release(&d->context);
}

/* --- copies ----------------------------------------------------------------------------------- */

static uint8_t *copy_state(struct llama_context *ctx, llama_seq_id seq, size_t *bytes)
{
    *bytes = llama_state_seq_get_size(ctx, seq);
    uint8_t *state = *bytes == 0 ? NULL : mem_alloc(*bytes);
    if (state != NULL && llama_state_seq_get_data(ctx, state, *bytes, seq) != *bytes) {
        mem_free(state);
        return NULL;
    }
    return state;
}

bool decoder__truncate(struct decoder *d, llama_seq_id seq, uint32_t from)
{
    return llama_memory_seq_rm(memory_of(d), seq, from == 0 ? -1 : (llama_pos)from, -1);
}

/* libllama copies only whole sequences. So the cells of a range are also given to the spare
 * sequence, which moves no data. */
uint8_t *decoder__save(struct decoder *d, llama_seq_id seq, uint32_t from, uint32_t to,
                       size_t *bytes)
{
    if (!d->is_divisible) {
        return copy_state(d->context.ctx, seq, bytes);
    }
    llama_memory_seq_cp(memory_of(d), seq, d->spare, (llama_pos)from, (llama_pos)to);
    uint8_t *state = copy_state(d->context.ctx, d->spare, bytes);
    (void)decoder__truncate(d, d->spare, 0);
    return state;
}

bool decoder__load(struct decoder *d, llama_seq_id seq, const uint8_t *state, size_t bytes)
{
    const llama_seq_id into = d->is_divisible ? d->spare : seq;
    if (llama_state_seq_set_data(d->context.ctx, state, bytes, into) == 0) {
        (void)decoder__truncate(d, into, 0);
        return false;
    }
    if (d->is_divisible) {
        llama_memory_seq_cp(memory_of(d), d->spare, seq, -1, -1);
        (void)decoder__truncate(d, d->spare, 0);
    }
    return true;
}

/* --- growth ----------------------------------------------------------------------------------- */

static uint32_t sequence_len(const struct decoder *d, llama_seq_id seq)
{
    return (uint32_t)(llama_memory_seq_pos_max(memory_of(d), seq) + 1);
}

static bool move_sequence(const struct decoder *d, llama_seq_id seq, struct llama_context *to)
{
    size_t bytes = 0;
    uint8_t *state = copy_state(d->context.ctx, seq, &bytes);
    const bool is_moved = state != NULL && llama_state_seq_set_data(to, state, bytes, seq) != 0;
    mem_free(state);
    return is_moved;
}

enum shoal_err decoder__reserve(struct decoder *d, uint32_t tokens)
{
    const uint32_t cells = llama_n_ctx(d->context.ctx);
    uint64_t needed = tokens;
    for (llama_seq_id seq = 0; seq < d->spare; seq++) {
        needed += sequence_len(d, seq);
    }
    if (needed <= cells || cells >= d->cells_max) {
        return SHOAL_OK;
    }
    uint64_t larger = 2 * (uint64_t)cells;
    while (larger < needed) {
        larger *= 2;
    }
    struct errbuf why = { 0 };
    struct model_context next = { .ctx = NULL };
    d->params.n_ctx = larger < d->cells_max ? (uint32_t)larger : d->cells_max;
    enum shoal_err rc = model__context_init(d->model, &d->params, &next, &why);
    for (llama_seq_id seq = 0; seq < d->spare && rc == SHOAL_OK; seq++) {
        if (sequence_len(d, seq) > 0 && !move_sequence(d, seq, next.ctx)) {
            rc = SHOAL_ENOMEM;
        }
    }
    if (rc != SHOAL_OK) {
        log_warn("a model's context cannot grow", LOG_U64("tokens", d->params.n_ctx),
                 LOG_ERR(rc, &why));
        model__context_release(&next);
        return SHOAL_ENOMEM;
    }
    model__context_release(&d->context);
    d->context = next;
    return SHOAL_OK;
}
