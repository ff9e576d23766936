/* Cross-encoder: what the reader and the reranker share. Both are BERT models that read a question
 * and a text in one pass. Private to the room.
 *
 * A pass is computed in a slot, which one caller has to itself. Callers wait for a free slot.
 *
 * Threads: acquire and give_back from any; the rest from the thread that opens or closes. */
#ifndef SHOAL_SLM_CROSS_ENCODER_H
#define SHOAL_SLM_CROSS_ENCODER_H

#include "base/clock.h"
#include "base/thread.h"
#include "slm/encoder/encoder_pass.h"

#define CROSS_ENCODER_SLOTS_MAX 16

struct cross_encoder {
    /* immutable after open */
    struct model model;
    const struct clock *clock;
    unsigned slots_len;
    struct encoder_pass slots[CROSS_ENCODER_SLOTS_MAX];

    struct mutex lock;
    struct cond freed;
    bool is_taken[CROSS_ENCODER_SLOTS_MAX]; /* guarded by lock */
};

/* What a model needs of its slots. */
struct cross_encoder_slots {
    unsigned len; /* More than CROSS_ENCODER_SLOTS_MAX are not made. */
    uint32_t threads_each;
    uint32_t tokens_min; /* A model with a shorter context is refused. */
    uint32_t tokens_max; /* A longer context is cut to this. */
    enum llama_pooling_type pooling;
};

/* Loads the model into a zeroed struct, which the caller releases after a failure, too. Errors as
 * embedder_open's. */
SHOAL_MUST_CHECK enum shoal_err cross_encoder__init(struct cross_encoder *e,
                                                    const struct model_file *file,
                                                    const struct clock *clock, uint32_t threads,
                                                    struct errbuf *why);
/* SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err cross_encoder__add_slots(struct cross_encoder *e,
                                                         const struct cross_encoder_slots *slots,
                                                         struct errbuf *why);
void cross_encoder__release(struct cross_encoder *e);

/* Waits for a free slot. Returns NULL if the deadline has passed, or passes first. */
struct encoder_pass *cross_encoder__acquire(struct cross_encoder *e, uint64_t deadline_ns);
void cross_encoder__give_back(struct cross_encoder *e, const struct encoder_pass *slot);

/* Appends a token to the one sequence of a pass. */
static inline void cross_encoder__put(struct encoder_pass *slot, llama_token token)
{
    model__batch_put(&slot->context.batch, token, slot->context.batch.n_tokens, 0, true);
}

#endif
