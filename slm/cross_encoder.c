#include "slm/cross_encoder.h"

#include <assert.h>

enum shoal_err cross_encoder__init(struct cross_encoder *e, const struct model_file *file,
                                   const struct clock *clock, uint32_t threads, struct errbuf *why)
{
    assert(clock != NULL);
    mutex_init(&e->lock);
    cond_init(&e->freed);
    e->clock = clock;
    if (threads > MODEL_THREADS_MAX) {
        return err_set(why, SHOAL_EINVAL, "threads: at most %d", MODEL_THREADS_MAX);
    }
    return model__open_encoder(file, &e->model, why);
}

enum shoal_err cross_encoder__add_slots(struct cross_encoder *e,
                                        const struct cross_encoder_slots *slots, struct errbuf *why)
{
    struct model_info *info = &e->model.info;
    if (info->context_tokens > slots->tokens_max) {
        info->context_tokens = slots->tokens_max;
    }
    if (info->context_tokens < slots->tokens_min) {
        return err_set(why, SHOAL_EINVAL, "%s has no room for a question and a text", info->name);
    }
    const struct encoder_pass_config config = { .tokens_max = info->context_tokens,
                                                .texts_max = 1,
                                                .threads = slots->threads_each,
                                                .pooling = slots->pooling };
    while (e->slots_len < slots->len && e->slots_len < CROSS_ENCODER_SLOTS_MAX) {
        TRY(encoder_pass__init(&e->slots[e->slots_len++], &e->model, &config, why));
    }
    return SHOAL_OK;
}

void cross_encoder__release(struct cross_encoder *e)
{
    for (unsigned i = 0; i < e->slots_len; i++) {
        assert(!e->is_taken[i]);
        encoder_pass__release(&e->slots[i]);
    }
    model__release(&e->model);
    cond_release(&e->freed);
    mutex_release(&e->lock);
}

static struct encoder_pass *take_free_slot(struct cross_encoder *e)
{
    for (unsigned i = 0; i < e->slots_len; i++) {
        if (!e->is_taken[i]) {
            e->is_taken[i] = true;
            return &e->slots[i];
        }
    }
    return NULL;
}

struct encoder_pass *cross_encoder__acquire(struct cross_encoder *e, uint64_t deadline_ns)
{
    if (clock_mono_ns(e->clock) >= deadline_ns) {
        return NULL;
    }
    mutex_lock(&e->lock);
    struct encoder_pass *slot = take_free_slot(e);
    while (slot == NULL && clock_wait_until(e->clock, &e->freed, &e->lock, deadline_ns)) {
        slot = take_free_slot(e);
    }
    mutex_unlock(&e->lock);
    return slot;
}

void cross_encoder__give_back(struct cross_encoder *e, const struct encoder_pass *slot)
{
    mutex_lock(&e->lock);
    assert(e->is_taken[slot - e->slots]);
    e->is_taken[slot - e->slots] = false;
    cond_broadcast(&e->freed); /* A signal could go to a caller whose deadline has just passed. */
    mutex_unlock(&e->lock);
}
